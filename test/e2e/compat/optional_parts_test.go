package compat

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
)

// eachReleaseWithOptionalParts runs a test for each release that has the file worked-settings.
func eachReleaseWithOptionalParts(t *testing.T, test func(t *testing.T, old version)) {
	t.Helper()
	t.Parallel()
	for _, r := range sampledReleases() {
		if !r.OptionalParts {
			continue
		}
		t.Run(r.Commit, func(t *testing.T) {
			t.Parallel()
			test(t, released(t, r))
		})
	}
}

// TestUpgradeWithWorkedSettings removes a file with which a release has worked. That must count as an outage,
// and not as a mistake that prevents the start.
func TestUpgradeWithWorkedSettings(t *testing.T) {
	eachReleaseWithOptionalParts(t, func(t *testing.T, old version) {
		c := newFolder(t)
		c.write("chat-url", newChat(t).url)
		targets := c.write("targets.yaml", targetsFile)
		c.serverFlags = []string{"--notices", targets}
		c.start(old)
		c.belfry("apply", "-f", c.jobFile("  - {name: once, command: NOTE}\n"))
		c.terminate()
		require.FileExists(t, c.path("data/worked-settings"))
		require.NoError(t, os.Remove(targets))

		c.start(current())
		c.awaitState("once", c.belfry("run", "once"), "succeeded")
	})
}

// TestUpgradeWithOrphanedRun has a release store a run of a deleted job whose name was reused. The run's
// failure must not count for the new job.
func TestUpgradeWithOrphanedRun(t *testing.T) {
	eachReleaseWithOptionalParts(t, func(t *testing.T, old version) {
		const deleted = "  - {name: reused, on_worker_exit: keep, command: 'NOTE; until test -e finish; do sleep 0.1; done; exit 1'}\n"
		c := newFolder(t)
		t.Cleanup(func() { c.write("finish", "") })
		c.start(old)
		c.belfry("apply", "-f", c.jobFile(deleted))
		orphan := c.belfry("run", "reused")
		c.awaitState("reused", orphan, "started")
		c.belfry("delete", "reused", "--yes")
		c.belfry("apply", "-f", c.jobFile("  - {name: reused, command: NOTE}\n"))
		c.awaitState("reused", c.belfry("run", "reused"), "succeeded")
		isOrphaned := func(r *kgo.Record) bool { return bytes.Contains(r.Value, []byte(`"orphaned"`)) }
		c.await("the orphaned run in the state", func() bool { return slices.ContainsFunc(c.records("state"), isOrphaned) })
		c.terminate()

		c.start(current())
		c.write("finish", "")
		c.await("the end of the orphaned run", func() bool {
			return !slices.ContainsFunc(c.runs("reused"), func(r runInfo) bool { return r.State == "started" })
		})
		require.NotContains(t, c.belfry("jobs"), "failing")
		require.Len(t, c.journal("reused"), 2)
		require.Equal(t, 1, strings.Count(c.read("journal"), orphan))
		c.requireAllReadable()
	})
}
