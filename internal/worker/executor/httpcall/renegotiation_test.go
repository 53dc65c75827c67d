package httpcall

import (
	"bufio"
	"context"
	"crypto/x509"
	"encoding/pem"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// Go's server cannot renegotiate, so the service is OpenSSL's.
func TestAServiceMayAskForTheCertificateAfterTheRequest(t *testing.T) {
	version, _ := exec.Command("openssl", "version").Output()
	if !strings.HasPrefix(string(version), "OpenSSL 3") {
		t.Skip("SKIPPED: it needs OpenSSL 3")
	}
	identity := unstarted(t, nil)
	identity.StartTLS()
	key, err := x509.MarshalPKCS8PrivateKey(identity.TLS.Certificates[0].PrivateKey)
	require.NoError(t, err)
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: identity.Certificate().Raw})
	text = append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	file := filepath.Join(t.TempDir(), "service.pem")
	require.NoError(t, os.WriteFile(file, text, 0o600))

	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	service := exec.CommandContext(ctx, "openssl", "s_server", "-tls1_2", "-state", "-naccept", "1", "-accept", "127.0.0.1:0", "-cert", file)
	input, err := service.StdinPipe()
	require.NoError(t, err)
	output, err := service.StdoutPipe()
	require.NoError(t, err)
	service.Stderr = service.Stdout
	require.NoError(t, service.Start())
	defer func() {
		cancel()
		_ = service.Wait() // it may have been killed
	}()
	lines := bufio.NewScanner(output)
	await := func(start string) (rest string) {
		for lines.Scan() {
			if rest, found := strings.CutPrefix(lines.Text(), start); found {
				return rest
			}
		}
		require.FailNow(t, "the service has ended without printing "+start)
		return ""
	}

	e := open(t, executor.Host{Up: true, Settings: executor.Settings{CallRoots: identity.roots}})
	certificate, _ := site.ClientCertificate(t)
	a := get("https://" + await("ACCEPT "))
	a.HTTP.ClientCert, a.SecretValues = "c", map[string]string{job.ClientCertSecret: certificate}
	done := make(chan ended, 1)
	go func() { done <- do(ctx, e, a) }()

	await("GET /")
	_, err = io.WriteString(input, "R\n") // renegotiate, and ask for a certificate
	require.NoError(t, err)
	await("SSL_accept:SSLv3/TLS read certificate verify")
	await("SSL_accept:SSLv3/TLS write finished")
	_, err = io.WriteString(input, "HTTP/1.1 204 No Content\r\n\r\n")
	require.NoError(t, err)
	r := <-done
	require.Equal(t, run.StateSucceeded, r.State, r.stderr)
}
