package compat

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestReleaseRefusesNewFields gives members of release 0.11 jobs whose commands they would run if they
// ignored the fields that they do not know.
func TestReleaseRefusesNewFields(t *testing.T) {
	t.Parallel()
	all := Releases()
	withoutSteps := all[slices.IndexFunc(all, func(r Release) bool { return r.Steps })-1]
	old, c := released(t, withoutSteps), newTopics(t)
	c.start(old)
	token := query[struct{ Token string }](c, "token", "create", "ci", "--role", "editor").Token
	c.awaitOwners("scheduler")
	c.await("the server to know the token", func() bool { status, _ := c.get(token, "/api/v1/jobs"); return status == http.StatusOK })

	with := func(name, fields string) string { return strings.Replace(everySecond(name), "{", "{"+fields+", ", 1) }
	jobs := []string{"shell", "signal"}
	file := c.jobFile(everySecond("tick") + with("shell", "shell: sh -e") + with("signal", "stop_signal: SIGINT"))
	c.version = current()
	c.await("apply to name the old members", func() bool {
		_, err := c.site(current()).Run(t.Context(), "apply", "-f", file, "--dry-run")
		return err != nil && strings.Contains(err.Error(), "first upgrade scheduler scheduler, worker worker")
	})
	_, err := c.site(current()).Run(t.Context(), "apply", "-f", file)
	require.ErrorContains(t, err, "exit status 2")
	require.ErrorContains(t, err, "job shell has fields that older schedulers or workers cannot read")
	viaServer := c.site(current())
	viaServer.Env = append(viaServer.Env, "BELFRY_TOKEN="+token)
	_, err = viaServer.Run(t.Context(), "apply", "-f", file, "--server", "http://"+c.http)
	require.ErrorContains(t, err, "is not a field of a job")
	require.Empty(t, query[[]jobInfo](c, "jobs"))

	// The old members come back after the jobs were applied.
	c.terminate()
	c.belfry("apply", "-f", file)
	c.startWorker(old, "old-worker")
	for _, v := range []version{old, current(), old} {
		scheduler := c.startScheduler(v, "scheduler")
		c.awaitRunning("tick")
		c.awaitRunning("tick")
		require.NoError(t, scheduler.Leave(patience))
	}
	require.True(t, slices.ContainsFunc(c.unreadable(), func(reason string) bool { return strings.Contains(reason, "unknown record version 11") }))
	for _, name := range jobs {
		require.Empty(t, c.journal(name), name)
	}

	c.startScheduler(current(), "scheduler")
	c.startWorker(current(), "new-worker")
	c.awaitRunning("shell")
	c.requireNoRepeat("shell")
	c.requireNoRepeat("tick")
}
