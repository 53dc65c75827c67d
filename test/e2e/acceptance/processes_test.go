package acceptance

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
)

func TestUp(t *testing.T) {
	broker, web := site.FreeAddress(t), site.FreeAddress(t)
	s := newSite(t, "BELFRY_BROKERS="+broker)
	targets, received := serveHook(t)
	flags := []string{"--dir", filepath.Join(s.Dir, "data"), "--listen", broker, "--http", web, "--hosts-listen", site.FreeAddress(t), "--notices", targets}
	up, err := s.Up(flags...)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, up.Leave(patience)) })
	awaitMember(t, s, "up-cluster-a")
	joinHosts(t, s)
	installation{s, received, "http://" + web, s}.accept(t)
	t.Run("deployment", func(t *testing.T) {
		deployUnderLoad(t, s, func() {
			up.Kill()
			up, err = s.Up(flags...)
			require.NoError(t, err)
		})
	})
}

// TestLeastRights follows "Permissions" in docs/operating/kafka.md, on a Kafka that refuses what was not granted.
func TestLeastRights(t *testing.T) {
	roles := []string{"scheduler", "server", "operator"}
	k := kafkatest.Run(t, kafkatest.Options{Version: need(t, "BELFRY_TEST_ACCEPTANCE", "acceptance"), Brokers: 1, Users: roles})
	as := func(user string) *site.Site {
		return newSite(t, "BELFRY_BROKERS="+k.Brokers()[0], "BELFRY_SASL_MECHANISM=PLAIN", "BELFRY_SASL_USER="+user, "BELFRY_SASL_PASSWORD="+user, "BELFRY_CREATE_TOPICS=false")
	}
	admin := as(kafkatest.Admin)
	belfry(t, admin, "topics", "create", "--clusters", "cluster-a", "--timers")
	for _, role := range roles {
		belfry(t, admin, "acls", role, "--principal", "User:"+role, "--apply")
	}
	targets, received := serveHook(t)
	scheduler, err := as("scheduler").Start("scheduler", "scheduler")
	require.NoError(t, err)
	t.Cleanup(scheduler.Kill)
	web := site.FreeAddress(t)
	start(t, as("server"), "server", "server", "--http", web, "--data", t.TempDir(), "--notices", targets)
	t.Run("token rotation", func(t *testing.T) { rotation(t, admin, web) })
	joinHosts(t, admin)
	installation{as("operator"), received, "http://" + web, admin}.accept(t)
	deployUnderLoad(t, as("operator"), func() {
		scheduler.Kill()
		start(t, as("scheduler"), "successor", "scheduler")
	})
}

// joinHosts starts workers that have nothing but their join files.
func joinHosts(t *testing.T, admin *site.Site) {
	s := newSite(t)
	for n := range hosts {
		name := fmt.Sprint("host-", n)
		file := filepath.Join(s.Dir, name+".join")
		require.NoError(t, os.WriteFile(file, []byte(belfry(t, admin, "host", "add", name, "--cluster", "cluster-a")), 0o600))
		start(t, s, name, "worker", "--join", file)
	}
	for _, name := range s.Names() {
		awaitMember(t, admin, name)
	}
}

// serveHook returns a file of targets for a receiver in this process.
func serveHook(t *testing.T) (targets string, received func() string) {
	var mu sync.Mutex
	var bodies strings.Builder
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		_, _ = io.Copy(&bodies, r.Body)
	}))
	t.Cleanup(hook.Close)
	return filepath.Join(writeTargets(t, hook.Listener.Addr().String()), "notices.yaml"), func() string {
		mu.Lock()
		defer mu.Unlock()
		return bodies.String()
	}
}
