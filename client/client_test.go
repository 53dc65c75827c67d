package client_test

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/belfry-cron/belfry/client"
)

func TestOnlySignedCallsFire(t *testing.T) {
	const body = `{"key":"a"}`
	for name, c := range map[string]struct {
		key, sent string
		age       time.Duration
		status    int
	}{
		"signed":      {"new", body, 0, http.StatusOK},
		"earlier key": {"old", body, 0, http.StatusOK},
		"other key":   {"bad", body, 0, http.StatusUnauthorized},
		"other body":  {"new", `{"key":"b"}`, 0, http.StatusUnauthorized},
		"replayed":    {"new", body, time.Hour, http.StatusUnauthorized},
	} {
		fired := false
		handler, err := client.TimerHandler("whsec_bmV3\nwhsec_b2xk", func(_ context.Context, f client.Firing) error {
			fired = f.Key == "a" && f.Run == "id"
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		at, mac := fmt.Sprint(time.Now().Add(-c.age).Unix()), hmac.New(sha256.New, []byte(c.key))
		mac.Write([]byte("id." + at + "." + body))
		r, w := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", strings.NewReader(c.sent)), httptest.NewRecorder()
		r.Header = http.Header{"Webhook-Id": {"id"}, "Webhook-Timestamp": {at}, "Webhook-Signature": {"v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))}}
		if handler.ServeHTTP(w, r); w.Code != c.status || fired != (c.status == http.StatusOK) {
			t.Errorf("%s: status %d, fired %v", name, w.Code, fired)
		}
	}
}

func TestRetryIsTheSameRequest(t *testing.T) {
	bodies := make(chan string, 2)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if bodies <- string(body); len(bodies) == 1 {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		_, _ = io.WriteString(w, `{"results":[{"result":"too_late"}]}`)
	}))
	defer server.Close()
	if err := (&client.Client{URL: server.URL}).CancelTimer(t.Context(), "expire", "a"); !errors.Is(err, client.ErrTooLate) {
		t.Fatal(err)
	}
	if first, second := <-bodies, <-bodies; first != second || !strings.Contains(first, `"id":`) {
		t.Errorf("sent %s, and then %s", first, second)
	}
}

func TestRedirectIsFollowedWholeOrNamed(t *testing.T) {
	for status, want := range map[int]string{301: "redirects to http", 303: "redirects to http", 308: "already fired"} {
		routes := http.NewServeMux()
		routes.Handle("/", http.RedirectHandler("/new", status))
		routes.HandleFunc("/new", func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, `{"results":[{"result":"too_late"}]}`)
		})
		server := httptest.NewServer(routes)
		t.Cleanup(server.Close)
		if err := (&client.Client{URL: server.URL}).CancelTimer(t.Context(), "expire", "a"); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%d: %v", status, err)
		}
	}
}

func TestRetriesOutlastARestart(t *testing.T) {
	var tries atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if tries.Add(1) <= 4 {
			panic(http.ErrAbortHandler)
		}
		_, _ = io.WriteString(w, `{"results":[{"result":"cancelled"}]}`)
	}))
	defer server.Close()
	if err := (&client.Client{URL: server.URL}).CancelTimer(t.Context(), "expire", "a"); err != nil {
		t.Fatal(err)
	}
}

// TestOnServer is run by Belfry's test of the example, once order 18 has expired.
func TestOnServer(t *testing.T) {
	belfry := &client.Client{URL: os.Getenv("BELFRY_TEST_SERVER"), Token: os.Getenv("BELFRY_TEST_TOKEN")}
	if belfry.URL == "" {
		t.Skip("SKIPPED: it needs a server; make test-long runs it")
	}
	timer, err := belfry.Timer(t.Context(), "expire", "18")
	if err != nil || timer.State != "fired" {
		t.Fatal(timer, err)
	}
	if run, err := belfry.Run(t.Context(), timer.Run); err != nil || run.Job != "expire" || run.State == "" {
		t.Fatal(run, err)
	}
	first, err := belfry.StartRun(t.Context(), "expire", client.RunOptions{IdempotencyKey: "k"})
	if again, _ := belfry.StartRun(t.Context(), "expire", client.RunOptions{IdempotencyKey: "k"}); first == "" || again != first {
		t.Fatal(first, again, err)
	}
}

func TestWaitRunOutlastsAnOutage(t *testing.T) {
	statuses := []int{http.StatusOK, http.StatusBadGateway, http.StatusNotFound, http.StatusInternalServerError}
	var tries atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if try := int(tries.Add(1)); try <= len(statuses) {
			w.WriteHeader(statuses[try-1])
			_, _ = io.WriteString(w, "{}")
			return
		}
		_, _ = io.WriteString(w, `{"row":{"state":"succeeded"},"ledger":{"ended_at":"2027-01-04T10:00:00Z"}}`)
	}))
	defer server.Close()
	belfry := &client.Client{URL: server.URL, RetryFor: time.Nanosecond}
	if result, err := belfry.WaitRun(t.Context(), "id"); err != nil || result.Err() != nil {
		t.Fatal(result, err)
	}
	tries.Store(1)
	if _, err := belfry.WaitRun(t.Context(), "id"); !strings.Contains(fmt.Sprint(err), "a proxy in front of the server responded with 502") {
		t.Fatal("a server that has never answered is not waited for:", err)
	}
}
