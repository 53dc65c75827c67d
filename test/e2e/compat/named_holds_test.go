package compat

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// eachReleaseWithNamedHolds runs a test for each release that has pause --hold.
func eachReleaseWithNamedHolds(t *testing.T, test func(t *testing.T, old version)) {
	t.Helper()
	t.Parallel()
	for _, r := range sampledReleases() {
		if !r.NamedHolds {
			continue
		}
		t.Run(r.Commit, func(t *testing.T) {
			t.Parallel()
			test(t, released(t, r))
		})
	}
}

// TestUpgradeWithNamedHolds has a release store a hold with a run that waits for it, a pause with its reason,
// and a hold that no scheduler has read.
func TestUpgradeWithNamedHolds(t *testing.T) {
	eachReleaseWithNamedHolds(t, func(t *testing.T, old version) {
		const jobs = "  - {name: held, command: NOTE}\n  - {name: held-last, command: NOTE}\n  - {name: paused, command: NOTE}\n"
		c := newTopics(t)
		c.start(old)
		token := c.awaitToken("ann")
		awaitShown := func(job, text string) {
			for _, via := range [][]string{nil, c.viaServer(token)} {
				c.await(job+" to show "+text, func() bool { return strings.Contains(c.belfry(append([]string{"show", job}, via...)...), text) })
			}
		}
		c.belfry("apply", "-f", c.jobFile(jobs))
		c.belfry("pause", "held", "--hold", "deploy", "--reason", "new schema", "--wait-for-runs")
		c.belfry("pause", "paused", "--reason", "disk swap")
		waiting := c.belfry("run", "held")
		c.awaitState("held", waiting, "waiting")
		awaitShown("held", "new schema")
		awaitShown("paused", "disk swap")

		require.NoError(t, c.members[0].Leave(patience))
		c.belfry("pause", "held-last", "--hold", "deploy", "--reason", "unread")
		c.kill()
		require.Equal(t, 12, c.lastVersion("state", "held"))
		require.Equal(t, 12, c.lastVersion("commands", "held-last"))
		require.Equal(t, 1, c.rowsInHistory("held"))
		require.Equal(t, 1, c.rowsInHistory("pauses"))

		c.start(current())
		awaitShown("held", "new schema")
		awaitShown("held-last", "unread")
		awaitShown("paused", "disk swap")
		require.Empty(t, c.journal("held"))
		c.belfry("resume", "held*", "--hold", "deploy")
		c.awaitState("held", waiting, "succeeded")
		require.Len(t, c.journal("held"), 1)
		c.requireAllReadable()
	})
}

// TestUpgradeDuringGrace has a release replace the join file of a host, whose worker still has the old one.
func TestUpgradeDuringGrace(t *testing.T) {
	eachReleaseWithNamedHolds(t, func(t *testing.T, old version) {
		c := newFolder(t)
		c.hostsListen = site.FreeAddress(t)
		c.start(old)
		add := []string{"host", "add", "web1", "--cluster", "cluster-a"}
		c.write("web1.join", c.belfry(add...)+"\n")
		c.belfry(append(add, "--replace", "--grace", "24h")...)
		require.Contains(t, string(c.lastValue("access", "~host/web1")), `"old_files"`)
		c.terminate()

		c.start(current())
		c.join(current(), "web1")
		c.await("the host with its old file", func() bool { return strings.Contains(c.belfry("host", "list"), "live") })
		c.belfry("host", "revoke-old", "web1")
		c.requireAllReadable()
	})
}
