package parts

import (
	"database/sql"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	_ "modernc.org/sqlite" // to lock the history

	"github.com/belfry-cron/belfry/test/harness/share"
)

// refuse removes the files and closes the services.
func (w *world) refuse() (restore func()) {
	require.NoError(w.t, os.Rename(w.share, w.share+".unmounted"))
	for _, s := range w.services {
		s.close()
	}
	return func() {
		require.NoError(w.t, os.Rename(w.share+".unmounted", w.share))
		w.restartServices()
	}
}

// hang makes the files and the services hang.
func (w *world) hang() (restore func()) {
	unmount := share.Hang(w.t, w.share)
	for _, s := range w.services {
		s.hangs.Store(true)
	}
	return func() {
		unmount()
		w.restartServices()
	}
}

func (w *world) restartServices() {
	for _, s := range w.services {
		s.restart()
	}
}

// takePorts listens on the addresses of these flags. A port can only refuse, and only before its process has it.
func (w *world) takePorts(names ...string) (release func()) {
	var taken []net.Listener
	for _, flags := range w.flags {
		for _, name := range names {
			if address := flags[name]; address != "" {
				l, err := net.Listen("tcp", address)
				require.NoError(w.t, err)
				taken = append(taken, l)
			}
		}
	}
	release = func() {
		for _, l := range taken {
			_ = l.Close()
		}
	}
	w.t.Cleanup(release)
	return release
}

// lockHistory leaves a transaction open, as an sqlite3 shell can.
func (w *world) lockHistory() (unlock func()) {
	path := filepath.Join(w.dir, "data", "history.db")
	if w.flags["up"] != nil {
		path = filepath.Join(w.dir, "data", "server", "history.db")
	}
	db, err := sql.Open("sqlite", path+"?_txlock=immediate&_pragma=busy_timeout(60000)")
	require.NoError(w.t, err)
	tx, err := db.BeginTx(w.t.Context(), nil)
	require.NoError(w.t, err)
	return func() {
		require.NoError(w.t, tx.Rollback())
		require.NoError(w.t, db.Close())
	}
}

// expected returns the optional flags that the world has, and whose parts notice the fault.
func (w *world) expected(atStart bool) (all []optionalFlag) {
	for name, flag := range optionalFlags() {
		noticed := atStart || !flag.onlyAtStart
		for _, flags := range w.flags {
			if flags[name] != "" && noticed {
				all = append(all, flag)
			}
		}
	}
	return append(all, optionalFlag{part: "history", named: "the history is down"})
}

// awaitNamed waits until status and doctor name each part, and checks that they do not blame Kafka.
func (w *world) awaitNamed(expected []optionalFlag) {
	w.t.Helper()
	for _, command := range []string{"status", "doctor"} {
		var said string
		for _, flag := range expected {
			names := regexp.MustCompile(flag.named).MatchString
			w.await(fmt.Sprintf("%s to say %q", command, flag.named), func() bool {
				if !names(said) {
					said = strings.Join(strings.Fields(w.belfry(command)), " ")
				}
				return names(said)
			})
		}
		require.NotContains(w.t, said, "--brokers")
	}
}

func (w *world) awaitDown(expected []optionalFlag) {
	w.t.Helper()
	for _, flag := range expected {
		if flag.part != "metrics" {
			w.await("the metric of "+flag.part, func() bool { return slices.Contains(w.down(), flag.part) })
		}
	}
}

// awaitReady waits until the roles whose main work is to run jobs say that they are ready.
func (w *world) awaitReady(roles ...string) {
	w.t.Helper()
	for _, role := range roles {
		if flags := w.flags[role]; flags != nil {
			w.await(role+" to be ready", func() bool {
				status, _ := w.get("http://" + flags["metrics-addr"] + "/readyz")
				return status == http.StatusOK
			})
		}
	}
}

// webAddress returns the value of --http.
func (w *world) webAddress() string { return w.flags["up"]["http"] + w.flags["server"]["http"] }

// awaitAllWell waits until all parts work.
func (w *world) awaitAllWell() {
	w.t.Helper()
	w.awaitReady("up", "scheduler", "worker", "server")
	w.await("all parts to work", func() bool { return len(w.down()) == 0 })
	w.await("single sign-on", func() bool {
		status, _ := w.get("https://" + w.webAddress() + "/login/oidc")
		return status == http.StatusSeeOther
	})
	w.await("status to find no problem", func() bool {
		said := strings.Join(strings.Fields(w.belfry("status", "--output", "json")), "")
		return strings.Contains(said, `"problems":[]`) && strings.Contains(said, `"jobs":2`)
	})
}

// TestJobsGoOn breaks all optional parts at once: first while the processes run, and then before a restart.
func TestJobsGoOn(t *testing.T) {
	for layout, inUp := range map[string]bool{"up": true, "three roles": false} {
		for fault, cause := range map[string]func(*world) func(){"refuse": (*world).refuse, "hang": (*world).hang} {
			t.Run(layout+"/"+fault, func(t *testing.T) {
				t.Parallel()
				w := newWorld(t, inUp)
				w.start()
				w.awaitAllWell()

				restore, unlock := cause(w), w.lockHistory()
				w.awaitDown(w.expected(false))
				w.awaitNamed(w.expected(false))
				require.NotContains(t, w.belfry("status"), "are fine")
				w.jobGoesOn()
				w.awaitReady("up", "scheduler", "worker")
				restore()
				unlock()
				w.awaitAllWell()

				restore = cause(w)
				w.stop()
				unlock = w.lockHistory()
				releaseMetrics, releaseWeb, releaseOthers := w.takePorts("metrics-addr"), w.takePorts("http"), w.takePorts("pprof-addr", "hosts-listen")
				w.start()
				w.jobGoesOn()
				w.awaitNamed(w.expected(true))
				releaseMetrics()
				w.awaitDown(w.expected(true))
				w.awaitReady("up", "scheduler", "worker")

				releaseWeb()
				w.await("the web address", func() bool { return !slices.Contains(w.down(), "web") })
				for _, scheme := range []string{"http", "https"} {
					status, _ := w.get(scheme + "://" + w.webAddress() + "/healthz")
					require.NotEqual(t, http.StatusOK, status, "nothing is served without the certificate")
				}
				restore()
				unlock()
				releaseOthers()
				w.awaitAllWell()
				w.stop()
			})
		}
	}
}

// TestMistakesAreRefused has the exit codes of release 0.10.
func TestMistakesAreRefused(t *testing.T) {
	t.Parallel()
	for flag, code := range map[string]int{
		"jobs": 2, "notices": 2, "hooks": 2, "call-ca": 2, "oidc-secret-file": 2, "http-cert": 1, "kubeconfig": 1, "container-socket": 1,
		"http": 1, "metrics-addr": 1, "pprof-addr": 1, "hosts-listen": 1,
	} {
		t.Run(flag, func(t *testing.T) {
			w := newWorld(t, true)
			if optionalFlags()[flag].onlyAtStart && flag != "oidc-secret-file" {
				w.takePorts(flag)
			} else {
				w.flags["up"][flag] = filepath.Join(w.dir, "typo")
			}
			for range 2 { // a start that was refused does not count as one that has worked
				w.start()
				require.Equal(t, code, w.running[0].ExitCode())
				w.running = nil
			}
			log, err := os.ReadFile(filepath.Join(w.dir, "up.log"))
			require.NoError(t, err)
			require.NotRegexp(t, "--brokers|The broker in this process", string(log))
		})
	}
}

func TestVirtualMachinesThatHang(t *testing.T) {
	t.Parallel()
	w := newWorld(t, true)
	dead := t.TempDir()
	share.Hang(t, dead)
	up := w.flags["up"]
	up["microvm"], up["microvm-kernel"], up["microvm-jailer"], up["image-dir"] = "firecracker", dead+"/kernel", dead+"/jailer", dead+"/images"
	w.start()
	w.jobGoesOn()
	w.awaitNamed([]optionalFlag{{named: "executor microvm"}})
	w.stop()
}

func TestWebhooksWorkWhileTheHistoryCannotBeOpened(t *testing.T) {
	t.Parallel()
	w := newWorld(t, true)
	w.start()
	w.awaitAllWell()
	w.stop()
	path := filepath.Join(w.dir, "data", "server", "history.db")
	require.NoError(t, os.Rename(path, path+".away"))
	require.NoError(t, os.Mkdir(path, 0o700))

	w.start()
	w.await("an accepted delivery", func() bool {
		status, _ := w.request(http.MethodPost, "https://"+w.webAddress()+"/hooks/report", http.Header{"X-Gitlab-Token": {hookSecret}})
		return status == http.StatusAccepted
	})
	w.await("its run", func() bool { return strings.Contains(w.belfry("runs", "report"), "succeeded") })
	w.jobGoesOn()
	require.Contains(t, w.down(), "history")
}

// The URL has an admin's login code, which the other program would get.
func TestThereIsNoLoginURLWhileAnotherProgramHasThePort(t *testing.T) {
	t.Parallel()
	w := newWorld(t, true)
	hasURL := func() bool { return strings.Contains(w.belfry("open", "--dir", w.flags["up"]["dir"]), "code=") }
	w.start()
	w.awaitAllWell()
	require.True(t, hasURL())
	w.stop()

	release := w.takePorts("http")
	w.start()
	w.awaitReady("up")
	require.False(t, hasURL())
	release()
	w.await("the URL", hasURL)
}
