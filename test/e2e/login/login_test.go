package login

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// TestBehindKeycloakAndNginx has one installation for all its parts, because Keycloak takes long to start.
func TestBehindKeycloakAndNginx(t *testing.T) {
	w := newWorld(t)
	command := fmt.Sprintf(`echo first line; until test -e %s; do sleep 0.1; done; echo last line`, w.path("go"))
	w.must(t, "apply", "-f", w.write(t, "jobs.yaml", fmt.Sprintf(`{clusters: [shop, data], jobs: [
  {name: shop/invoices, cluster: shop, command: %[1]q}, {name: data/import, cluster: data, command: %[1]q}]}`, command)))

	t.Run("two teams", w.twoTeams)
	t.Run("a refusal", w.refusal)
	t.Run("a restart", w.restart)
	t.Run("a timeout", w.timeout)
	t.Run("Keycloak stops", w.keycloakStops)
}

// runJob starts a job on its page, and waits until the page of the run shows its output.
func (w *world) runJob(b *browser, job string) {
	b.t.Helper()
	require.NoError(b.t, os.RemoveAll(w.path("go")))
	b.open(w.url + "/jobs/" + job)
	b.click("button[value=run]")
	b.sees("#log", "first line")
}

// finishJob lets the command end, and waits until the page shows that.
func (w *world) finishJob(b *browser) {
	b.t.Helper()
	w.write(b.t, "go", "")
	b.sees("#log", "last line")
	b.sees("#state", "succeeded")
}

func (w *world) twoTeams(t *testing.T) {
	for _, member := range []struct {
		user, name, job, other string
		readsAll               bool
	}{
		{"ann", "ann@example.com", "shop/invoices", "data/import", true},
		{"dan", "unverified:dan@example.com", "data/import", "shop/invoices", false}, // as an admin creates a user
	} {
		t.Run(member.user, func(t *testing.T) {
			b := w.login(t, member.user, "/jobs")
			b.sees("main", member.job)
			require.True(t, b.is(`location.pathname === "/cron/jobs"`))
			require.Equal(t, member.readsAll, b.is(`document.getElementById("job-`+member.other+`")`), "the grant for *@example.com")
			require.True(t, b.is(`document.querySelector('button[value="`+member.job+`"]')`))
			require.False(t, b.is(`document.querySelector('button[value="`+member.other+`"]')`))

			w.runJob(b, member.job)
			w.finishJob(b)
			require.Regexp(t, `"by": *"`+regexp.QuoteMeta(member.name)+`"`, w.must(t, "audit", "-o", "json"))

			b.click(`form[action$="/logout"] button`)
			b.until(`location.pathname === "/cron/login"`)
			b.open(w.url + "/jobs")
			b.until(`location.pathname === "/cron/login"`)
		})
	}
}

func (w *world) refusal(t *testing.T) {
	w.login(t, "eve", "/").sees("main", "has not verified the address")
	require.Regexp(t, `login failed.*eve@example.com.*the provider calls a group /ops`, w.read("server.log"))
}

// restart follows one run on its page and with the command line.
func (w *world) restart(t *testing.T) {
	b := w.login(t, "ann", "/")
	require.NoError(t, os.RemoveAll(w.path("go")))
	wait := w.command(t, "follow", w.url, "run", "shop/invoices", "--follow")
	site.Await(t, patience, "the first line", func() bool { return strings.Contains(w.read("follow.log"), "first line") })
	b.open(w.url + "/runs?job=shop/invoices&state=unfinished")
	b.click("main a[href*='/runs/']")
	b.sees("#log", "first line")

	require.NoError(t, w.server.Leave(patience))
	site.Await(t, patience, "the proxy's error", func() bool { return strings.Contains(w.read("follow.log"), "502 Bad Gateway") })
	w.startServer(t)
	w.finishJob(b)
	require.NoError(t, wait(), w.read("follow.log"))
	require.Equal(t, 1, strings.Count(w.read("follow.log"), "first line"))
	require.Contains(t, w.read("follow.log"), "last line")
}

func (w *world) keycloakStops(t *testing.T) {
	b := w.login(t, "ann", "/")
	w.stopKeycloak()
	require.NoError(t, w.server.Leave(patience))
	w.startServer(t)

	w.runJob(b, "shop/invoices")
	w.finishJob(b)
	w.must(t, "run", "data/import", "--follow")
	require.Equal(t, http.StatusServiceUnavailable, w.status(w.url+"/login/oidc"))
	b.click(`form[action$="/logout"] button`)
	b.sees("main", "Single sign-on is unavailable")
}

// timeout freezes the server when it has stored the first job of a large file, until nginx has given up.
func (w *world) timeout(t *testing.T) {
	const jobs = 20_000
	file := []string{"clusters: [shop]", "jobs:"}
	for i := range jobs {
		file = append(file, fmt.Sprintf("- {name: bulk%d, schedule: '@yearly', command: 'true'}", i))
	}
	names := topic.Names{Prefix: topic.DefaultPrefix}
	login := scram.Auth{User: "belfry", Pass: strings.TrimSpace(w.read("data/secret"))}.AsSha256Mechanism()
	kafka, err := kgo.NewClient(kgo.SeedBrokers(w.brokers), kgo.SASL(login), kgo.ConsumeTopics(names.Jobs(), names.Audit()))
	require.NoError(t, err)
	defer kafka.Close()
	stored := map[string]int{}
	read := func() {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		fetches := kafka.PollFetches(ctx)
		require.NoError(t, fetches.Err(), "stored: %v", stored)
		for r := range fetches.RecordsAll() {
			if strings.HasPrefix(string(r.Key), "bulk") {
				stored[r.Topic]++
			}
		}
	}

	wait := w.command(t, "apply", w.impatient, "apply", "-f", w.write(t, "bulk.yaml", strings.Join(file, "\n")))
	for stored[names.Jobs()] == 0 {
		read()
	}
	require.NoError(t, w.server.Freeze())
	require.Error(t, wait(), "the server was frozen too late")
	require.NoError(t, w.server.Thaw())
	require.Regexp(t, `(?s)the proxy .*nginx.* 504 .*The change may have been made`, w.read("apply.log"))

	for stored[names.Jobs()] < jobs || stored[names.Audit()] < jobs {
		read()
	}
	require.Equal(t, map[string]int{names.Jobs(): jobs, names.Audit(): jobs}, stored)
}
