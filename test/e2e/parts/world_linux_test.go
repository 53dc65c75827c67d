package parts

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/test/harness/kafkatest"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const hookSecret = "0123456789abcdef0123"

// patience limits the time of each step, on two busy cores.
const patience = 3 * time.Minute

func binary(t *testing.T) string {
	t.Helper()
	path, err := site.Binary(t.Context(), t.TempDir())
	require.NoError(t, err)
	return path
}

// world is an installation with every optional part. Their files are in the folder share.
type world struct {
	t          *testing.T
	site       *site.Site
	dir, share string
	// flags has the arguments of each role that the world runs, by flag.
	flags    map[string]map[string]string
	running  []*site.Process
	services []*service
}

// newWorld returns a world of `belfry up`, or of the other three roles.
func newWorld(t *testing.T, inUp bool) *world {
	t.Helper()
	w := &world{t: t, dir: site.TempDir(t)}
	w.share = filepath.Join(w.dir, "share")
	address := func() string { return fmt.Sprint("127.0.0.1:", site.FreePort(t)) }
	brokers, web, provider, kubernetes := address(), address(), address(), address()
	if !inUp {
		brokers = strings.Join(kafkatest.InProcess(t).Brokers, ",")
	}
	w.site = &site.Site{Bin: binary(t), Dir: w.dir, Env: []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + w.dir, "TMPDIR=" + w.dir, "BELFRY_BROKERS=" + brokers,
	}}
	t.Cleanup(func() { site.ShowLogsIfFailed(t, w.dir) })
	t.Cleanup(w.site.Stop)

	certificate, key, err := host.NewCertificate("belfry", "test")
	require.NoError(t, err)
	w.write("share/chat-url", "http://127.0.0.1:1/")
	w.write("share/hook-secret", hookSecret)
	w.write("share/secrets/password", "secret")
	w.write("share/jobs/report.yaml", "jobs: [{name: report, timers: {}, command: 'true'}]\n")
	canary := w.write("canary.yaml", fmt.Sprintf("jobs: [{name: canary, seconds: true, schedule: '*/2 * * * * *', command: 'echo >>%s/beats'}]\n", w.dir))
	socket := filepath.Join(w.dir, "docker.sock")
	w.services = []*service{
		serve(t, "tcp", provider, fmt.Sprintf(`{"issuer": "http://%s", "authorization_endpoint": "http://%[1]s/auth", "token_endpoint": "http://%[1]s/token", "jwks_uri": "http://%[1]s/keys"}`, provider)),
		serve(t, "tcp", kubernetes, "{}"),
		serve(t, "unix", socket, "[]"),
	}
	scheduler := map[string]string{"jobs": canary + "\n" + filepath.Join(w.share, "jobs"), "lead": "1s", "clusters": "cluster-a"}
	worker := map[string]string{
		"drain": "1s", "call-ca": w.write("share/ca.pem", certificate), "call-proxy": "http://" + address(),
		"secrets-dir": filepath.Join(w.share, "secrets"), "secrets-helper": w.write("share/helper", "#!/bin/sh\nexit 1\n"),
		"container-socket": socket, "policy": w.write("policy.yaml", "namespaces: [db]\n"),
		"kubeconfig": w.write("share/kubeconfig", fmt.Sprintf(`{apiVersion: v1, kind: Config, current-context: c, users: [{name: u, user: {}}],
			contexts: [{name: c, context: {cluster: c, user: u}}], clusters: [{name: c, cluster: {server: 'http://%s'}}]}`, kubernetes)),
	}
	server := map[string]string{
		"http": web, "http-cert": w.write("share/cert.pem", certificate), "http-key": w.write("share/key.pem", key), "public-url": "https://" + web,
		"oidc-issuer": "http://" + provider, "oidc-client": "belfry", "oidc-grant": "ops=admin", "oidc-secret-file": w.write("share/oidc-secret", "secret"),
		"notices": w.write("share/notices.yaml", "{allow: [127.0.0.1], targets: {chat: {kind: slack, url_file: chat-url}}}"),
		"hooks":   w.write("share/hooks.yaml", "hooks: {report: {job: report, scheme: token, secret_file: hook-secret}}"),
	}
	if inUp {
		up := map[string]string{"dir": filepath.Join(w.dir, "data"), "listen": brokers, "hosts-listen": address()}
		for _, role := range []map[string]string{scheduler, worker, server} {
			maps.Copy(up, role)
		}
		w.flags = map[string]map[string]string{"up": up}
	} else {
		worker["cluster"], server["data"] = "cluster-a", filepath.Join(w.dir, "data")
		w.flags = map[string]map[string]string{"scheduler": scheduler, "worker": worker, "server": server}
	}
	for _, flags := range w.flags {
		flags["metrics-addr"], flags["pprof-addr"] = address(), address()
	}
	return w
}

func (w *world) write(name, content string) (path string) {
	w.t.Helper()
	path = filepath.Join(w.dir, name)
	require.NoError(w.t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(w.t, os.WriteFile(path, []byte(content), 0o755))
	return path
}

func (w *world) args(role string) (args []string) {
	for flag, value := range w.flags[role] {
		args = append(args, "--"+flag+"="+value)
	}
	return args
}

func (w *world) start() {
	w.t.Helper()
	for role := range w.flags {
		start := w.site.Up
		if role != "up" {
			start = func(args ...string) (*site.Process, error) {
				return w.site.Start(role, append([]string{role}, args...)...)
			}
		}
		p, err := start(w.args(role)...)
		require.NoError(w.t, err)
		w.running = append(w.running, p)
	}
}

// stop checks that SIGTERM ends each process, whatever hangs. It signals all of them first, because Linux lets
// no thread end that waits for the same file behind a thread of another process.
func (w *world) stop() {
	w.t.Helper()
	for _, p := range w.running {
		require.NoError(w.t, syscall.Kill(p.Pid(), syscall.SIGTERM))
	}
	for _, p := range w.running {
		site.Await(w.t, patience, p.Name+" to end", func() bool { return !p.Alive() })
		require.Zero(w.t, p.ExitCode(), p.Name)
	}
	w.running = nil
}

// await also fails if a process has ended.
func (w *world) await(what string, ok func() bool) {
	w.t.Helper()
	site.Await(w.t, patience, what, func() bool {
		for _, p := range w.running {
			require.True(w.t, p.Alive(), "%s has ended while waiting for %s", p.Name, what)
		}
		if ok() {
			return true
		}
		site.Until(w.t, time.Now().Add(time.Second))
		return false
	})
}

// jobGoesOn waits for more runs than were handed to the worker ahead of their time.
func (w *world) jobGoesOn() {
	w.t.Helper()
	runs := func() int {
		beats, _ := os.ReadFile(filepath.Join(w.dir, "beats"))
		return bytes.Count(beats, []byte("\n"))
	}
	before := runs()
	w.await("three more runs", func() bool { return runs() >= before+3 })
}

// belfry returns the output of a command, whatever its exit code.
func (w *world) belfry(args ...string) string {
	out, err := w.site.Run(w.t.Context(), args...)
	if err != nil {
		return err.Error()
	}
	return out
}

// get returns 0 if there is no answer.
func (w *world) get(url string) (status int, body string) {
	return w.request(http.MethodGet, url, http.Header{})
}

func (w *world) request(method, url string, header http.Header) (status int, body string) {
	ctx, cancel := context.WithTimeout(w.t.Context(), 5*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, url, nil)
	require.NoError(w.t, err)
	request.Header = header
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return 0, ""
	}
	defer func() { _ = response.Body.Close() }()
	text, _ := io.ReadAll(response.Body)
	return response.StatusCode, string(text)
}

// down returns the parts that the metrics of any process call down.
func (w *world) down() (parts []string) {
	for _, flags := range w.flags {
		_, metrics := w.get("http://" + flags["metrics-addr"] + "/metrics")
		for line := range strings.Lines(metrics) {
			rest, found := strings.CutPrefix(line, `belfry_part_down{part="`)
			if part, isDown := strings.CutSuffix(rest, "\"} 1\n"); found && isDown {
				parts = append(parts, part)
			}
		}
	}
	slices.Sort(parts)
	return slices.Compact(parts)
}

// service gives the same answer to each request, unless it hangs or is closed.
type service struct {
	t                      *testing.T
	network, address, body string
	server                 *http.Server
	hangs                  atomic.Bool
}

func serve(t *testing.T, network, address, body string) *service {
	s := &service{t: t, network: network, address: address, body: body}
	s.listen()
	t.Cleanup(s.close)
	return s
}

func (s *service) listen() {
	// After a restart, a process that a parallel test is starting may still have a copy of the closed listener.
	var l net.Listener
	var err error
	site.Await(s.t, patience, s.address+" to be free", func() bool {
		l, err = net.Listen(s.network, s.address)
		return !errors.Is(err, syscall.EADDRINUSE)
	})
	require.NoError(s.t, err)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.hangs.Load() {
			<-r.Context().Done()
		}
		w.Header().Set("Api-Version", "1.41")
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, s.body)
	})}
	s.server = server
	go func() { _ = server.Serve(l) }()
}

func (s *service) close() { _ = s.server.Close() }

// restart ends a hang, or listens again.
func (s *service) restart() {
	s.close()
	s.hangs.Store(false)
	s.listen()
}
