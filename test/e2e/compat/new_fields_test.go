package compat

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestReleaseRefusesNewFields gives members of b836665 jobs whose commands they would run if they
// ignored the fields that they do not know.
func TestReleaseRefusesNewFields(t *testing.T) {
	t.Parallel()
	old, c := released(t, Releases()[1]), newTopics(t)
	c.start(old)
	token := query[struct{ Token string }](c, "token", "create", "ci", "--role", "editor").Token
	c.awaitOwners("scheduler")
	c.await("the server to know the token", func() bool { status, _ := c.get(token, "/api/v1/jobs"); return status == http.StatusOK })

	with := func(name, fields string) string { return strings.Replace(everySecond(name), "{", "{"+fields+", ", 1) }
	jobs := []string{"params", "labels", "container"}
	file := c.jobFile(everySecond("tick") + with("params", "params: {region: {type: string}}") +
		with("labels", "runs_on: {disk: ssd}") + with("container", "isolation: container, image: tools"))
	c.version = current()
	c.await("apply to name the old members", func() bool {
		_, err := c.site(current()).Run(t.Context(), "apply", "-f", file, "--dry-run")
		return err != nil && strings.Contains(err.Error(), "first upgrade scheduler scheduler, worker worker")
	})
	_, err := c.site(current()).Run(t.Context(), "apply", "-f", file)
	require.ErrorContains(t, err, "exit status 2")
	require.ErrorContains(t, err, "job params has fields that older schedulers or workers cannot read")
	viaServer := c.site(current())
	viaServer.Env = append(viaServer.Env, "BELFRY_TOKEN="+token)
	_, err = viaServer.Run(t.Context(), "apply", "-f", file, "--server", "http://"+c.http)
	require.ErrorContains(t, err, "is not a field of a job")
	require.Empty(t, query[[]jobInfo](c, "jobs"))

	// The old members come back after the jobs were applied.
	c.terminate()
	c.belfry("apply", "-f", file)
	c.startWorker(old, "old-worker")
	for _, v := range []version{current(), old} {
		scheduler := c.startScheduler(v, "scheduler")
		c.awaitRunning("tick")
		c.awaitRunning("tick")
		require.NoError(t, scheduler.Leave(patience))
	}
	require.True(t, slices.ContainsFunc(c.unreadable(), func(reason string) bool { return strings.Contains(reason, "unknown record version 3") }))
	for _, name := range jobs {
		require.Empty(t, c.journal(name), name)
	}

	c.startScheduler(current(), "scheduler")
	c.startWorker(current(), "new-worker")
	c.awaitRunning("params")
	c.requireNoRepeat("params")
	c.requireNoRepeat("tick")
}

// TestReleaseRefusesVersion6 checks the newest release that knows neither exit_codes nor when: succeeded.
func TestReleaseRefusesVersion6(t *testing.T) {
	t.Parallel()
	requireRefused(t, Releases()[3], "6", "exit_codes: {succeed: 24}", "notify: {when: succeeded, to: hook}")
}

// TestReleaseRefusesVersion7 checks release 0.5.
func TestReleaseRefusesVersion7(t *testing.T) {
	t.Parallel()
	requireRefused(t, Releases()[4], "7", "env_file: /dev/null", "notify: {when: failing, in_a_row: 2, to: hook}")
}

// requireRefused checks that a release runs no job with a field for newer workers, or with one for newer schedulers.
func requireRefused(t *testing.T, release Release, version, forWorkers, forSchedulers string) {
	old, c := released(t, release), newTopics(t)
	with := func(name, fields string) string { return strings.Replace(everySecond(name), "{", "{"+fields+", ", 1) }
	c.version = current()
	c.belfry("topics", "create")
	c.belfry("apply", "-f", c.jobFile(everySecond("tick")+with("first", forWorkers)+with("second", forSchedulers)))
	c.startWorker(old, "worker")
	c.startScheduler(old, "scheduler")
	c.awaitRunning("tick")
	c.awaitRunning("tick")
	require.True(t, slices.ContainsFunc(c.unreadable(), func(reason string) bool { return strings.Contains(reason, "unknown record version "+version) }))
	require.Empty(t, c.journal("first"))
	require.Empty(t, c.journal("second"))
}

// TestReleaseRefusesVersion8 checks release 0.6.
func TestReleaseRefusesVersion8(t *testing.T) {
	t.Parallel()
	requireRefused(t, Releases()[5], "8", "pause_after_failures: 2", "notify: {when: output, to: hook}")
}

// TestHoldsNeedNewerMembers checks that nothing is sent that release 0.6 would ignore.
func TestHoldsNeedNewerMembers(t *testing.T) {
	t.Parallel()
	old, c := released(t, Releases()[5]), newTopics(t)
	c.version = current()
	c.belfry("topics", "create")
	c.belfry("apply", "-f", c.jobFile(everySecond("tick")))
	c.startWorker(old, "worker")
	scheduler := c.startScheduler(old, "scheduler")
	c.awaitRunning("tick")
	refused := func(why string, args ...string) {
		_, err := c.site(current()).Run(t.Context(), args...)
		require.ErrorContains(t, err, why)
	}
	refused("first upgrade scheduler scheduler", "pause", "tick", "--for", "1h")
	refused("first upgrade scheduler scheduler", "skip", "tick")
	refused("first upgrade scheduler scheduler", "mute", "tick", "--for", "1h")

	require.NoError(t, scheduler.Leave(patience))
	c.startScheduler(current(), "scheduler")
	refused("worker worker is too old to be drained", "drain", "worker")
	c.belfry("skip", "tick")
	c.awaitRunning("tick")
	require.Empty(t, c.unreadable())
}

// TestReleaseRefusesVersion9 checks release 0.8, which would never send the notice.
func TestReleaseRefusesVersion9(t *testing.T) {
	t.Parallel()
	requireRefused(t, Releases()[7], "9", "notify: {when: stalled, to: hook}", "notify: {when: [failing, stalled], to: hook}")
}
