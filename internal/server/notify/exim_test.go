package notify

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// eximConfig has no routers and no transports, so Exim can only put mail into its queue.
const eximConfig = `
exim_user = nobody
exim_group = nogroup
primary_hostname = mail.test
keep_environment =
spool_directory = %[1]s/spool
log_file_path = %[1]s/spool/%%slog
pid_file_path = %[1]s/spool/pid
notifier_socket =
local_interfaces = 127.0.0.1.%[2]d : 127.0.0.1.%[3]d
tls_on_connect_ports = %[3]d
tls_certificate = %[1]s/cert.pem
host_lookup =
rfc1413_hosts =
queue_only
acl_smtp_rcpt = accept authenticated = *

begin authenticators
plain:
  driver = plaintext
  public_name = PLAIN
  server_prompts = :
  server_advertise_condition = ${if def:tls_in_cipher}
  server_condition = ${if and{{eq{$auth2}{belfry}}{eq{$auth3}{%[4]s}}}}
`

// TestEmailOnExim sends mail to Debian's default mail server.
func TestEmailOnExim(t *testing.T) {
	program := os.Getenv("BELFRY_TEST_EXIM")
	if program == "" {
		t.Skip("SKIPPED: mail to a real Exim is tested by make suite NAME=mail")
	}
	dir := t.TempDir()
	require.NoError(t, os.Chmod(filepath.Dir(dir), 0o755)) // Exim gives up root
	require.NoError(t, os.Chmod(dir, 0o777))
	cert, ca := certificate(t)
	key, err := x509.MarshalPKCS8PrivateKey(cert.PrivateKey)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "cert.pem"), append([]byte(ca), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...), 0o644))
	submission, implicit, config := site.FreePort(t), site.FreePort(t), filepath.Join(dir, "exim.conf")
	require.NoError(t, os.WriteFile(config, fmt.Appendf(nil, eximConfig, dir, submission, implicit, mailPassword), 0o644))
	exim := exec.Command(program, "-C", config, "-bdf")
	exim.Stderr = os.Stderr
	require.NoError(t, exim.Start())
	t.Cleanup(func() { _, _ = exim.Process.Signal(syscall.SIGTERM), exim.Wait() })

	for scheme, port := range map[string]int{"smtp": submission, "smtps": implicit} {
		addr := fmt.Sprint("127.0.0.1:", port)
		site.Await(t, 30*time.Second, "Exim listens", func() bool {
			conn, err := net.Dial("tcp", addr)
			return err == nil && conn.Close() == nil
		})
		send := func(login string) error {
			fields := `url: "` + scheme + `://ADDR", ca_file: ca, ` + login + addresses
			return New(Options{URL: "https://example.org", Settings: mailSettings(t, addr, ca, fields, "127.0.0.1")}).Test(t.Context(), "mail")
		}
		require.NoError(t, send(withLogin), scheme)
		require.ErrorContains(t, send("user: belfry, secret_file: wrong, "), "code 535; check user and secret_file")
		require.ErrorContains(t, send(""), "needs user and secret_file: 550")
	}
	queued, err := filepath.Glob(filepath.Join(dir, "spool/input/*-H"))
	require.NoError(t, err)
	require.Len(t, queued, 2)
	for _, name := range queued {
		header, err := os.ReadFile(name)
		require.NoError(t, err)
		require.Contains(t, string(header), "Subject: [Belfry] belfry: test")
		require.Contains(t, string(header), "with esmtpsa", "encrypted and authenticated")
		body, err := os.ReadFile(strings.TrimSuffix(name, "H") + "D")
		require.NoError(t, err)
		require.Contains(t, string(body), "https://example.org/notices")
	}
}
