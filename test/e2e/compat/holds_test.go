package compat

import (
	"database/sql"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	_ "modernc.org/sqlite"
)

// heldJobs get a timed pause, a skip and a mute. "print" and "broken" need version 8 of the records of jobs.
const heldJobs = `
  - {name: paused, schedule: "0 0 1 1 *", command: NOTE}
  - {name: skipped, schedule: "0 0 1 1 *", command: NOTE}
  - {name: skipped-last, schedule: "0 0 1 1 *", command: NOTE}
  - {name: muted, command: NOTE}
  - {name: broken, command: 'cat password; exit 1', pause_after_failures: 1}
  - {name: print, command: NOTE, output_limit: 2MiB}
`

// holidayJobs have two holidays that "clean" and "load" inherit. The due time before them fails until the file "finish" exists.
const holidayJobs = `
  - name: extract
    schedule: "0 3 24-27 12 *"
    except_on: [holidays]
    command: 'case $BELFRY_DUE in 2024-12-24*) test -e finish || exit 1;; esac; NOTE'
    retries: 1000
    retry_backoff: {initial: 2s, factor: 1}
    on_lost: retry
  - {name: clean, needs: [extract], command: NOTE}
  - {name: load, needs: [clean], command: NOTE}
  - {name: report, schedule: "0 7 24-27 12 *", needs: [load], command: NOTE}
calendars:
  holidays: [2024-12-25, 2024-12-26]
`

// eachReleaseWithHolds runs a test on topics, with the members of each release that has holds.
func eachReleaseWithHolds(t *testing.T, test func(t *testing.T, c *cluster)) {
	t.Helper()
	t.Parallel()
	for _, r := range sampledReleases() {
		if !r.Holds {
			continue
		}
		t.Run(r.Commit, func(t *testing.T) {
			t.Parallel()
			c := newTopics(t)
			c.start(released(t, r))
			test(t, c)
		})
	}
}

// TestUpgradeWithHolds has a release store each kind of hold, a drain with a run that waits for its end,
// and a skip that no scheduler has read.
func TestUpgradeWithHolds(t *testing.T) {
	eachReleaseWithHolds(t, func(t *testing.T, c *cluster) {
		token := c.awaitToken("ann")
		apply := []string{"apply", "-f", c.jobFile(heldJobs)}
		c.belfry(apply...)
		printed := c.belfry("run", "print")
		c.awaitState("print", printed, "succeeded")
		c.belfry("run", "broken")
		c.belfry("pause", "paused", "--for", "24h")
		c.belfry("skip", "skipped")
		c.belfry("mute", "muted", "--for", "24h")
		holds := map[string]map[string]any{}
		for job, field := range map[string]string{"paused": "paused_until", "skipped": "skip", "muted": "muted_until", "broken": "paused_after_failures"} {
			holds[job] = c.awaitHold(token, job, field)
		}
		c.belfry("drain", "worker", "--wait")
		waiting := c.belfry("run", "print")
		c.awaitState("print", waiting, "waiting")

		require.NoError(t, c.members[0].Leave(patience))
		c.belfry("skip", "skipped-last")
		c.kill()
		require.Equal(t, len(holds), c.rowsInHistory("holds"))
		require.Equal(t, 8, c.lastVersion("jobs", "broken"))
		require.Equal(t, 8, c.lastVersion("runs.cluster-a", printed))
		require.Equal(t, 10, c.lastVersion("commands", "skipped-last"))
		for job := range holds {
			require.Equal(t, 10, c.lastVersion("state", job), job)
		}

		c.start(current())
		require.NotRegexp(t, `(?m)^[-+~] `, c.belfry(apply...), "the same job file changes nothing")
		require.Equal(t, holds["skipped"], c.awaitHold(token, "skipped-last", "skip"))
		for job, want := range holds {
			require.Equal(t, want, c.holdsOf(job), "%s in Kafka", job)
			require.Equal(t, want, c.holdsOf(job, c.viaServer(token)...), "%s in the history", job)
		}
		c.await("the worker to be drained", func() bool { return strings.Contains(c.belfry("members", "-o", "json"), `"drained": true`) })
		require.Len(t, c.journal("print"), 1)
		c.belfry("undrain", "worker")
		c.awaitState("print", waiting, "succeeded")
		require.Len(t, c.journal("print"), 2)
		c.requireAllReadable()
	})
}

// TestUpgradeWithDeletedOutput requires that deleted output stays hidden, and so do its excerpts in the run and its dead letter.
func TestUpgradeWithDeletedOutput(t *testing.T) {
	eachReleaseWithHolds(t, func(t *testing.T, c *cluster) {
		token := c.awaitToken("ann")
		c.belfry("apply", "-f", c.jobFile(heldJobs))
		c.write("password", "swordfish\n")
		run := c.belfry("run", "broken")
		paths := []string{"/api/v1/runs/" + run, "/api/v1/runs/" + run + "/logs?format=text", "/api/v1/dead?job=broken"}
		awaitServer := func(showsPassword bool) {
			for _, path := range paths {
				c.await(fmt.Sprintf("%s to show the password: %t", path, showsPassword), func() bool {
					status, body := c.get(token, path)
					return status == http.StatusOK && strings.Contains(body, "swordfish") == showsPassword
				})
			}
		}
		awaitServer(true)
		c.belfry("logs", run, "--delete", "--yes")
		awaitServer(false)
		c.terminate()
		require.Equal(t, 1, c.rowsInHistory("deletions"))

		c.start(current())
		require.NotContains(t, c.belfry("logs", run), "swordfish")
		for _, path := range paths {
			status, body := c.get(token, path)
			require.Equal(t, http.StatusOK, status, path)
			require.NotContains(t, body, "swordfish", path)
		}
	})
}

// TestUpgradeWithUsedToken requires that the last use of a token is kept.
func TestUpgradeWithUsedToken(t *testing.T) {
	eachReleaseWithHolds(t, func(t *testing.T, c *cluster) {
		type token struct {
			ID         string `json:"id"`
			LastUsedAt string `json:"last_used_at"`
		}
		c.awaitToken("ann")
		var before []token
		c.await("the use of the token", func() bool {
			before = query[[]token](c, "token", "list")
			return before[0].LastUsedAt != ""
		})
		c.kill()

		c.start(current())
		require.Equal(t, before, query[[]token](c, "token", "list"))
	})
}

// TestUpgradeBeforeInheritedHolidays stops a release in a backfill whose requests and states name holidays
// in the field not_due. On those days, "report" must use the day before.
func TestUpgradeBeforeInheritedHolidays(t *testing.T) {
	eachReleaseWithHolds(t, func(t *testing.T, c *cluster) {
		stateOfLoadHas := func(text string) bool { return strings.Contains(string(c.lastValue("state", "load")), text) }
		c.belfry("apply", "-f", c.jobFile(holidayJobs))
		c.await("load to inherit its schedule", func() bool { return stateOfLoadHas("0 3 24-27 12 *") })
		c.belfry("backfill", "extract", "--from", "2024-12-24", "--to", "2024-12-27", "--downstream", "--parallel", "1")
		c.awaitYear("load", 2024, "waiting")
		c.terminate()
		if strings.HasSuffix(t.Name(), "011813e8") { // later releases inherit the holidays instead
			require.Contains(t, string(c.lastValue("commands", "load")), `"not_due":[`)
			require.Contains(t, string(c.lastValue("state", "load")), `"not_due":[`)
		}

		c.write("finish", "")
		c.start(current())
		c.requireHolidaysLeftOut()
	})
}

// requireHolidaysLeftOut waits for the backfills of holidayJobs, and checks what they have run.
func (c *cluster) requireHolidaysLeftOut() {
	c.t.Helper()
	c.await("the end of the backfills", func() bool { return len(query[[]backfillInfo](c, "backfill", "list")) == 0 })
	for job, days := range map[string][]int{"extract": {24, 27}, "clean": {24, 27}, "load": {24, 27}, "report": {24, 25, 26, 27}} {
		var ran []int
		for _, e := range c.journal(job) {
			if e.due.Year() == 2024 {
				ran = append(ran, e.due.Day())
			}
		}
		require.ElementsMatch(c.t, days, ran, job)
	}
	c.requireAllReadable()
}

// awaitToken creates a token, and returns it when the server has accepted it.
func (c *cluster) awaitToken(name string) string {
	c.t.Helper()
	token := query[struct{ Token string }](c, "token", "create", name, "--role", "admin").Token
	c.await("the server to know the token", func() bool {
		status, _ := c.get(token, "/api/v1/me")
		return status == http.StatusOK
	})
	return token
}

// viaServer returns the flags with which a command asks the server.
func (c *cluster) viaServer(token string) []string {
	return []string{"--server", "http://" + c.http, "--token-file", c.write("token", token)}
}

// holdsOf returns the holds that `show` prints with the flags.
func (c *cluster) holdsOf(job string, flags ...string) map[string]any {
	c.t.Helper()
	return query[struct{ Holds map[string]any }](c, append([]string{"show", job}, flags...)...).Holds
}

// awaitHold waits until the history has a hold of the job, and returns all of its holds.
func (c *cluster) awaitHold(token, job, field string) map[string]any {
	c.t.Helper()
	c.await(field+" of "+job, func() bool {
		_, body := c.get(token, "/api/v1/jobs/"+job)
		return strings.Contains(body, `"`+field+`":`) && strings.Contains(body, `"holds":`)
	})
	holds := c.holdsOf(job, c.viaServer(token)...)
	require.Contains(c.t, holds, field)
	return holds
}

// rowsInHistory returns the number of rows in a table of history.db. The server must have stopped.
func (c *cluster) rowsInHistory(table string) (rows int) {
	c.t.Helper()
	db, err := sql.Open("sqlite", c.path("data/server/history.db"))
	require.NoError(c.t, err)
	defer func() { _ = db.Close() }() // nothing was written
	require.NoError(c.t, db.QueryRowContext(c.t.Context(), "SELECT count(*) FROM "+table).Scan(&rows))
	return rows
}

// lastValue returns the value of the last record with a key, or nil if there is none.
func (c *cluster) lastValue(topic, key string) []byte {
	c.t.Helper()
	for _, r := range slices.Backward(c.records(topic)) {
		if string(r.Key) == key {
			return r.Value
		}
	}
	return nil
}
