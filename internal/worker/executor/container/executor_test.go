package container

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/moby/moby/api/types/mount"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

func open(t testing.TB, o Options, h executor.Host) *Executor {
	e, err := New(t.Context(), o, h)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, e.Close()) })
	return e
}

func at(socket string) executor.ContainerSettings { return executor.ContainerSettings{Socket: socket} }

func attempt(image string) executor.Attempt {
	return executor.Attempt{Action: job.Action{Isolation: job.IsolationContainer, Image: image}}
}

// runOnce returns the outcome of a, and its output from both streams.
func runOnce(t testing.TB, e *Executor, a executor.Attempt) (run.Outcome, string) {
	var out strings.Builder
	o := e.Run(t.Context(), a, func(_ string, p []byte) { out.Write(p) })
	return o, out.String()
}

// fakeEngine is an engine for the faults that a real one does not show on request.
type fakeEngine struct {
	*Executor

	mu       sync.Mutex
	requests []string
}

// newFakeEngine answers requests by their method and the last element of their path.
func newFakeEngine(t *testing.T, o Options, answers map[string]http.HandlerFunc) *fakeEngine {
	o.Socket, o.Keychain = filepath.Join(t.TempDir(), "s"), authn.NewMultiKeychain()
	l, err := net.Listen("unix", o.Socket)
	require.NoError(t, err)
	f := &fakeEngine{}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request := r.Method + " " + filepath.Base(r.URL.Path)
		switch {
		case strings.HasSuffix(r.URL.Path, "/containers/json"):
			say("[]")(w, r)
			return
		case strings.HasSuffix(request, " _ping"), request == "GET events":
			w.Header().Set("Api-Version", "1.41")
			if answer := answers[request]; answer != nil {
				answer(w, r)
			}
			return
		case r.Method == http.MethodDelete:
			request = r.Method
		}
		f.mu.Lock()
		f.requests = append(f.requests, request)
		f.mu.Unlock()
		if answer := answers[request]; answer != nil {
			answer(w, r)
			return
		}
		w.Header().Set("Api-Version", "1.41")
		say("{}")(w, r)
	})}
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Close() })
	f.Executor = open(t, o, executor.Host{Name: "w1"})
	f.taken()
	return f
}

// taken returns the requests since the last call, without those of sweeps, pings and events.
func (f *fakeEngine) taken() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	requests := f.requests
	f.requests = nil
	return requests
}

func say(text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, text) }
}

// hangUp writes text to the connection and closes it.
func hangUp(text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			_, _ = io.WriteString(conn, text)
			_ = conn.Close()
		}
	}
}

func TestOpenNeedsTheEngine(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "s")
	_, err := Open(t.Context(), executor.Host{Settings: executor.Settings{Container: at(socket)}})
	require.ErrorContains(t, err, "the container engine at "+socket+" does not answer")
}

func TestASweepOfAHangingEngineEndsWithItsContext(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	var hangs atomic.Bool
	ping := func(_ http.ResponseWriter, r *http.Request) {
		if hangs.Load() {
			stop()
			<-r.Context().Done()
		}
	}
	f := newFakeEngine(t, Options{}, map[string]http.HandlerFunc{"HEAD _ping": ping, "GET _ping": ping})
	hangs.Store(true)
	defer hangs.Store(false)

	require.ErrorIs(t, f.sweep(ctx, labelInstance, f.instance), context.Canceled)
}

func TestUnansweredStart(t *testing.T) {
	f := newFakeEngine(t, Options{}, map[string]http.HandlerFunc{
		"POST attach": hangUp("HTTP/1.1 101 UPGRADED\r\n\r\n"), "POST start": hangUp(""),
	})
	o, _ := runOnce(t, f.Executor, attempt("registry.test/a:1"))
	require.Equal(t, run.StateLost, o.State, o)
	require.Equal(t, run.ReasonEngineLost, o.Reason)
	require.Equal(t, []string{"GET json", "POST create", "POST attach", "POST start", "DELETE"}, f.taken(), "nothing is repeated")
}

func TestUnansweredCreateOfALiveEngine(t *testing.T) {
	f := newFakeEngine(t, Options{}, map[string]http.HandlerFunc{"POST create": hangUp("")})
	o, _ := runOnce(t, f.Executor, attempt("registry.test/a:1"))
	require.Contains(t, o.StartFailure, "creating the container")
	require.Empty(t, o.Reason, "given back, the attempt would get a second container")
}

func TestSignalsOfTheEngine(t *testing.T) {
	for signal, want := range map[string]run.State{"15": run.StateLost, "9": run.StateLost, "28": run.StateLost, "1": run.StateSucceeded} {
		f := newFakeEngine(t, Options{}, map[string]http.HandlerFunc{
			"POST attach": hangUp("HTTP/1.1 101 UPGRADED\r\n\r\n"), "GET json": say(`{"Config": {"StopSignal": "SIGWINCH"}}`),
			"GET events": say(`{"Action": "kill", "Actor": {"Attributes": {"signal": "` + signal + `"}}} {"Action": "die"}`),
		})
		o, _ := runOnce(t, f.Executor, attempt("registry.test/a:1"))
		require.Equal(t, want, o.State, "exit code 0 after signal %s: %+v", signal, o)
	}
}

func TestPodmanNamesNoSignal(t *testing.T) {
	for action, want := range map[string]run.State{"stop": run.StateLost, "kill": run.StateLost, "start": run.StateSucceeded} {
		f := newFakeEngine(t, Options{}, map[string]http.HandlerFunc{
			"POST attach": hangUp("HTTP/1.1 101 UPGRADED\r\n\r\n"), "GET json": say(`{"Config": {"StopSignal": "SIGWINCH"}}`),
			"GET events": say(`{"Action": "` + action + `"} {"Action": "die"}`),
		})
		o, _ := runOnce(t, f.Executor, attempt("registry.test/a:1"))
		require.Equal(t, want, o.State, "exit code 0 after %s: %+v", action, o)
	}
}

func TestPodmanCreatesNoFolder(t *testing.T) {
	if _, err := os.Stat("/run/.containerenv"); err == nil {
		t.Skip("SKIPPED: a worker in a container of Podman does not check folders")
	}
	f := newFakeEngine(t, Options{}, map[string]http.HandlerFunc{"GET version": say(`{"Components": [{"Name": "Podman Engine"}]}`)})
	dir := t.TempDir()
	require.NoError(t, f.checkVolumes(t.Context(), []mount.Mount{{Type: mount.TypeBind, Source: dir}}))
	require.ErrorContains(t, f.checkVolumes(t.Context(), []mount.Mount{{Type: mount.TypeBind, Source: dir + "/typo"}}), "/typo does not exist")
}

func TestImageWithItsOwnInit(t *testing.T) {
	a, s6 := attempt("registry.test/a:1"), image{entryPoint: []string{"/init"}}
	require.True(t, hasOwnInit(&a, s6))
	require.False(t, hasOwnInit(&a, image{}))
	a.Command = []string{"backup"}
	require.False(t, hasOwnInit(&a, s6))
}

func TestRequiredLimits(t *testing.T) {
	f := newFakeEngine(t, Options{ContainerSettings: executor.ContainerSettings{RequireLimits: true}}, map[string]http.HandlerFunc{
		"POST create": say(`{"Warnings": ["Your kernel does not support memory limit capabilities. Limitation discarded."]}`),
	})
	o, _ := runOnce(t, f.Executor, attempt("registry.test/a:1"))
	require.Contains(t, o.StartFailure, "cannot set a limit: Your kernel does not support memory limit")
	require.Equal(t, []string{"GET json", "POST create", "DELETE"}, f.taken())
}

func TestSharedPull(t *testing.T) {
	pulling, fail := make(chan struct{}, 2), make(chan struct{})
	f := newFakeEngine(t, Options{}, map[string]http.HandlerFunc{
		"GET json": http.NotFound,
		"POST create": func(w http.ResponseWriter, r *http.Request) {
			pulling <- struct{}{}
			<-fail
			say(`{"status": "Downloading"} {"errorDetail": {"message": "no space left"}}`)(w, r)
		},
	})
	a := attempt("registry.test/a:1")
	ctx, cancel := context.WithCancelCause(t.Context())
	go func() { <-pulling; cancel(errors.New("somebody cancelled it")) }()
	require.Equal(t, run.StateCancelled, f.Run(ctx, a, nil).State, "a cancel does not wait for the pull")

	joined := f.beginPull(a.Image)
	close(fail)
	<-joined.done
	require.Equal(t, []string{"GET json", "POST create"}, f.taken(), "the pull went on for the next run")

	o, _ := runOnce(t, f.Executor, a)
	require.Equal(t, run.ReasonImagePull, o.Reason)
	require.Equal(t, "pulling image registry.test/a:1: no space left", o.StartFailure)
	require.Len(t, f.taken(), 2, "a failure is not remembered")
}

func TestNoPolicyNoMounts(t *testing.T) {
	f := newFakeEngine(t, Options{}, nil)
	volume, network := attempt("registry.test/a:1"), attempt("registry.test/a:1")
	volume.Volumes, network.Network = []string{"data"}, "host"
	for want, a := range map[string]executor.Attempt{`volumes: "data" is not listed`: volume, `networks: "host" is not listed`: network} {
		o, _ := runOnce(t, f.Executor, a)
		require.Contains(t, o.StartFailure, want)
	}
	require.Empty(t, f.taken())
}

func TestSetExit(t *testing.T) {
	for code, want := range map[int]run.Outcome{
		0: {}, 3: {ExitCode: 3}, 128: {ExitCode: 128}, 143: {ExitCode: run.NoExitCode, Signal: "SIGTERM"}, 255: {ExitCode: 255},
	} {
		var o run.Outcome
		setExit(&o, code)
		require.Equal(t, want, o, code)
	}
}
