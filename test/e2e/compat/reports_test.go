package compat

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

const reportedJobs = `
  - {name: done, command: NOTE}
  - {name: overdue, command: NOTE, expect_success_within: 1s, notify: {when: no_success, to: chat}}
  - {name: broken, command: 'false', notify: {when: failed, to: chat}}
`

// TestUpgradeWithReports kills a release that has stored daily totals, a revocation, a commit log and
// an incident that says who was told of which deadline.
func TestUpgradeWithReports(t *testing.T) {
	t.Parallel()
	for _, r := range sampledReleases() {
		if !r.Reports {
			continue
		}
		t.Run(r.Commit, func(t *testing.T) {
			t.Parallel()
			old, c := released(t, r), newFolder(t)
			chat := newChat(t)
			c.write("chat-url", chat.url)
			c.serverFlags = []string{"--notices", c.write("targets.yaml", targetsFile)}
			c.start(old)
			token, revoked := c.awaitToken("ann"), c.awaitToken("bob")
			c.belfry("token", "revoke", "bob")
			c.belfry("apply", "-f", c.jobFile(reportedJobs))
			c.belfry("run", "done")
			c.awaitSettledNotices(1)
			want := reportTotals{MissedDeadlines: 1}
			want.Manual.Succeeded = 1
			c.await("the totals", func() bool { return c.totals(token) == want })
			c.kill()
			require.FileExists(t, c.path("data/kafka/belfry-commits.log"))

			c.start(current())
			require.Equal(t, want, c.totals(token))
			status, _ := c.get(revoked, "/api/v1/me")
			require.Equal(t, http.StatusUnauthorized, status)
			require.Len(t, query[[]jobInfo](c, "jobs", "--health", "not_in_time"), 1)

			// The end of a mute sends the conditions of which a target has not been told.
			c.belfry("mute", "overdue", "--for", "1h")
			c.awaitHold(token, "overdue", "muted_until")
			c.belfry("mute", "overdue", "--undo")
			c.await("the end of the mute", func() bool { return len(c.holdsOf("overdue")) == 0 })
			c.belfry("run", "broken")
			c.await("the notice of the failure", func() bool { return chat.received()["broken failed"] > 0 })
			require.Equal(t, map[string]int{"overdue no_success": 1, "broken failed": 1}, chat.received())
			c.requireAllReadable()
		})
	}
}

type reportTotals struct {
	MissedDeadlines int `json:"missed_deadlines"`
	Manual          struct{ Succeeded int }
}

func (c *cluster) totals(token string) reportTotals {
	c.t.Helper()
	return query[struct{ Total reportTotals }](c, append([]string{"report"}, c.viaServer(token)...)...).Total
}
