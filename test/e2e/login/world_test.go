package login

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// patience is how long a test waits for anything. Keycloak needs minutes to start on a busy machine.
const patience = 8 * time.Minute

// world is "belfry up" for Kafka and the runs, and a server behind nginx that trusts Keycloak.
type world struct {
	*site.Site
	// brokers and direct are the addresses of Kafka and of the server.
	brokers, direct string
	// url leads through nginx as the manual configures it, and impatient through one with a short timeout.
	url, impatient string
	issuer         string
	web            *http.Client

	server       *site.Process
	stopKeycloak func()
}

func newWorld(t *testing.T) *world {
	t.Helper()
	keycloak := os.Getenv("BELFRY_TEST_KEYCLOAK")
	if keycloak == "" {
		t.Skip("SKIPPED: it needs Keycloak, nginx and Chromium; make suite NAME=login runs it")
	}
	dir := site.TempDir(t)
	program, err := site.Binary(t.Context(), dir)
	require.NoError(t, err)
	w := &world{brokers: site.FreeAddress(t), direct: site.FreeAddress(t)}
	w.Site = &site.Site{Bin: program, Dir: dir, Env: []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "TMPDIR=" + dir, "BELFRY_BROKERS=" + w.brokers}}
	t.Cleanup(func() { w.stop(t) })
	w.startNginx(t)
	w.startKeycloak(t, keycloak)

	_, err = w.Up("--dir", w.path("data"), "--listen", w.brokers, "--http", "", "--clusters", "shop,data", "--drain", "1s")
	require.NoError(t, err)
	site.Await(t, patience, "Kafka", func() bool {
		token, err := w.Run(t.Context(), "token", "create", "ci", "--role", "admin")
		w.write(t, "token", token)
		return err == nil
	})
	w.write(t, "secret", "made-up")
	site.Await(t, patience, "Keycloak", func() bool { return w.status(w.issuer+"/.well-known/openid-configuration") == http.StatusOK })
	w.startServer(t)
	return w
}

func (w *world) stop(t *testing.T) {
	w.Stop()
	site.Reap("BELFRY_BROKERS=" + w.brokers)
	for _, name := range []string{"server", "nginx", "keycloak", "up"} {
		if text := w.read(name + ".log"); t.Failed() {
			t.Logf("the end of %s.log:\n%s", name, text[max(0, len(text)-4000):])
		}
	}
}

func (w *world) path(name string) string { return filepath.Join(w.Dir, name) }

func (w *world) write(t *testing.T, name, text string) string {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(w.path(name)), 0o700))
	require.NoError(t, os.WriteFile(w.path(name), []byte(text), 0o600))
	return w.path(name)
}

// read returns what a file contains so far.
func (w *world) read(name string) string {
	text, _ := os.ReadFile(w.path(name))
	return string(text)
}

// status returns the status of a GET, or 0 if nothing answers.
func (w *world) status(url string) int {
	answer, err := w.web.Get(url)
	if err != nil {
		return 0
	}
	_ = answer.Body.Close()
	return answer.StatusCode
}

// start starts a program with its output in NAME.log. wait returns when it has ended, and kill ends it with its children.
func (w *world) start(t *testing.T, name string, cmd *exec.Cmd) (wait func() error, kill func()) {
	t.Helper()
	log, err := os.Create(w.path(name + ".log"))
	require.NoError(t, err)
	defer func() { require.NoError(t, log.Close()) }()
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, &syscall.SysProcAttr{Setpgid: true}
	require.NoError(t, cmd.Start())
	ended := make(chan struct{})
	var result error
	go func() { result = cmd.Wait(); close(ended) }()
	kill = sync.OnceFunc(func() {
		select {
		case <-ended:
		default:
			_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
			<-ended
		}
	})
	t.Cleanup(kill)
	return func() error { <-ended; return result }, kill
}

// shortTimeout is that of Envoy. A server needs less to check a large file.
const shortTimeout = "15s"

// startNginx runs the manual's block, with only the server's port changed, and a copy with shortTimeout.
func (w *world) startNginx(t *testing.T) {
	t.Helper()
	model := httptest.NewTLSServer(nil) // for its certificate of 127.0.0.1
	w.web = model.Client()
	model.Close()
	key, err := x509.MarshalPKCS8PrivateKey(model.TLS.Certificates[0].PrivateKey)
	require.NoError(t, err)
	w.write(t, "key.pem", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
	w.write(t, "cert.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: model.Certificate().Raw})))

	location := strings.ReplaceAll(repo.CodeBlock(t, "docs/operating/server.md", "proxy_pass"), "127.0.0.1:8080", w.direct)
	short := strings.Replace(location, "proxy_read_timeout 16m", "proxy_read_timeout "+shortTimeout, 1)
	require.NotEqual(t, location, short)
	usual, impatient := site.FreeAddress(t), site.FreeAddress(t)
	w.url, w.impatient = "https://"+usual+"/cron", "https://"+impatient+"/cron"
	config := w.write(t, "nginx.conf", fmt.Sprintf(`
		daemon off; master_process off; pid nginx.pid; error_log stderr;
		events {}
		http {
			access_log off; gzip on; gzip_types application/json;
			client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
			ssl_certificate cert.pem; ssl_certificate_key key.pem;
			server { listen %s ssl;
			%s
			}
			server { listen %s ssl;
			%s
			}
		}`, usual, location, impatient, short))
	nginx, err := exec.LookPath("nginx")
	if err != nil {
		nginx = "/usr/sbin/nginx" // which ordinary users of Debian do not have in their PATH
	}
	w.start(t, "nginx", exec.Command(nginx, "-p", w.Dir, "-c", config, "-e", "stderr"))
}

// startKeycloak starts a copy of an installation, because Keycloak keeps its data in its own folder.
func (w *world) startKeycloak(t *testing.T, installed string) {
	t.Helper()
	require.NoError(t, os.CopyFS(w.path("keycloak"), os.DirFS(installed)))
	realm, err := os.ReadFile("testdata/realm.json")
	require.NoError(t, err)
	w.write(t, "keycloak/data/import/realm.json", strings.Replace(string(realm), "CALLBACK", w.url+"/login/oidc/callback", 1))
	port := fmt.Sprint(site.FreePort(t))
	w.issuer = "http://127.0.0.1:" + port + "/realms/company"
	_, w.stopKeycloak = w.start(t, "keycloak", exec.Command("sh", w.path("keycloak/bin/kc.sh"), "start-dev", "--http-host", "127.0.0.1", "--http-port", port, "--import-realm"))
}

func (w *world) startServer(t *testing.T) {
	t.Helper()
	var err error
	w.server, err = w.Start("server", "server", "--data", w.path("server"), "--http", w.direct, "--proxy", "127.0.0.1", "--public-url", w.url,
		"--oidc-issuer", w.issuer, "--oidc-client", "belfry", "--oidc-secret-file", w.path("secret"), "--oidc-all-grants",
		"--oidc-grant", "/shop=editor@cluster=shop", "--oidc-grant", "/data=editor@cluster=data", "--oidc-grant", "*@example.com=viewer",
		"--oidc-grant", "ops=admin") // without the slash that Keycloak sends
	require.NoError(t, err)
	site.Await(t, patience, "the server", func() bool {
		require.True(t, w.server.Alive(), "the server has exited")
		return w.status(w.url+"/readyz") == http.StatusOK
	})
}

// command starts the command line against the server at url, with its output in NAME.log.
func (w *world) command(t *testing.T, name, url string, args ...string) (wait func() error) {
	t.Helper()
	cmd := exec.Command(w.Bin, append(args, "--server", url, "--server-ca", w.path("cert.pem"), "--token-file", w.path("token"))...)
	cmd.Env = w.Env
	wait, _ = w.start(t, name, cmd)
	return wait
}

// must runs a command through nginx, and returns its output.
func (w *world) must(t *testing.T, args ...string) string {
	t.Helper()
	err := w.command(t, "command", w.url, args...)()
	require.NoError(t, err, w.read("command.log"))
	return w.read("command.log")
}
