package cli_test

import (
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"
	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

// serveCalls starts a service for jobs with `http`, writes its certificate to CA-FILE and
// sets SERVICE. /busy wants a signature by the key in KEY-FILE and refuses first attempts.
// /silent hangs up.
//
//	service CA-FILE KEY-FILE
func serveCalls(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: service CA-FILE KEY-FILE")
	}
	verifier, err := standardwebhooks.NewWebhook(strings.TrimSpace(ts.ReadFile(args[1])))
	ts.Check(err)
	mux := http.NewServeMux()
	mux.HandleFunc("/silent", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	mux.HandleFunc("POST /busy", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		switch attempt := r.Header.Get("Belfry-Attempt"); {
		case verifier.Verify(body, r.Header) != nil:
			w.WriteHeader(http.StatusUnauthorized)
		case attempt == "1":
			w.WriteHeader(http.StatusServiceUnavailable)
		default:
			_, _ = fmt.Fprintf(w, "attempt %s of %s by %s", attempt, r.Header.Get("Belfry-Job"), r.Header.Get("Authorization"))
		}
	})
	server := httptest.NewTLSServer(mux)
	ts.Defer(server.Close)
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	ts.Setenv("SERVICE", server.URL)
}
