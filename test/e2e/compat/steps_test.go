package compat

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestUpgradeWithSteps has a release store jobs that choose their shell and their signal, one of them under a name that
// a deleted job had. The dead letter of that job must stay the deleted job's.
func TestUpgradeWithSteps(t *testing.T) {
	t.Parallel()
	for _, r := range sampledReleases() {
		if !r.Steps {
			continue
		}
		t.Run(r.Commit, func(t *testing.T) {
			t.Parallel()
			c := newStore(t)
			c.start(released(t, r))
			c.belfry("apply", "-f", c.jobFile("  - {name: reused, command: 'exit 1'}\n"))
			failed := c.belfry("run", "reused")
			c.awaitState("reused", failed, "dead")
			c.belfry("delete", "reused", "--yes")
			file := c.jobFile("  - {name: reused, shell: bash, stop_signal: SIGINT, stop_grace: 3s, command: '[[ -n $BASH ]] && NOTE'}\n" +
				"  - {name: lenient, last_exit_code_only: true, command: 'false; NOTE'}\n")
			c.belfry("apply", "-f", file)
			c.awaitState("reused", c.belfry("run", "reused"), "succeeded")
			c.belfry("pause", "lenient", "--hold", "upgrade")
			held := c.belfry("run", "lenient")
			c.awaitState("lenient", held, "waiting")
			c.terminate()

			c.start(current())
			require.NotContains(t, c.belfry("apply", "-f", file, "--dry-run"), "update")
			c.belfry("resume", "lenient", "--hold", "upgrade")
			c.awaitState("lenient", held, "succeeded")
			c.awaitState("reused", c.belfry("run", "reused"), "succeeded")
			_, err := c.site(current()).Run(t.Context(), "dead", "requeue", failed)
			require.ErrorContains(t, err, "deleted")
			require.Len(t, c.journal("reused"), 2)
			c.requireAllReadable()
		})
	}
}
