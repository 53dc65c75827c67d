package compat

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"
)

// The commands of the jobs append a line to the file "journal". It shows what
// has really run, whatever Belfry's records say.

// entry is a line of the journal.
type entry struct {
	job, run, attempt string
	due               time.Time
}

// runInfo is a run as the commands and the API show it.
type runInfo struct {
	Run       string    `json:"run"`
	State     string    `json:"state"`
	Trigger   string    `json:"trigger"`
	Due       time.Time `json:"due"`
	NotBefore time.Time `json:"not_before"`
}

// jobFile writes a job file. In the jobs, NOTE stands for a command that writes
// to the journal.
func (c *cluster) jobFile(jobs string) string {
	c.t.Helper()
	note := `echo "$BELFRY_JOB $BELFRY_RUN_ID $BELFRY_ATTEMPT $BELFRY_DUE" >>journal`
	return c.write("jobs.yaml", fmt.Sprintf("clusters: [cluster-a]\ndefaults: {working_dir: %q}\njobs:\n%s",
		c.dir, strings.ReplaceAll(jobs, "NOTE", note)))
}

// everySecond returns a job that is due every second and catches up with all
// due times. It has no retries, so none of them may run twice.
func everySecond(name string) string {
	return "  - {name: " + name + ", schedule: '* * * * * *', seconds: true, catch_up: {policy: all, window: 1h}, command: 'NOTE'}\n"
}

// journal returns the lines of a job.
func (c *cluster) journal(job string) (entries []entry) {
	c.t.Helper()
	for line := range strings.Lines(c.read("journal")) {
		f := strings.Fields(line)
		if !strings.HasSuffix(line, "\n") || f[0] != job {
			continue
		}
		due, err := time.Parse(time.RFC3339, f[3])
		require.NoError(c.t, err)
		entries = append(entries, entry{job: f[0], run: f[1], attempt: f[2], due: due})
	}
	return entries
}

// runs returns all runs of a job.
func (c *cluster) runs(job string) []runInfo {
	c.t.Helper()
	return query[[]runInfo](c, "runs", "--job", job, "--limit", "0")
}

// awaitState waits until a run is in a state.
func (c *cluster) awaitState(job, id, state string) {
	c.t.Helper()
	c.await(fmt.Sprintf("run %s of %s to be %s", id, job, state), func() bool {
		return slices.ContainsFunc(c.runs(job), func(r runInfo) bool { return r.Run == id && r.State == state })
	})
}

// awaitRunning waits until each job has run a due time that is still to come.
func (c *cluster) awaitRunning(jobs ...string) {
	c.t.Helper()
	now := time.Now()
	for _, job := range jobs {
		c.awaitDueAfter(job, now)
	}
}

// awaitDueAfter waits until a job has run a due time after an instant.
func (c *cluster) awaitDueAfter(job string, at time.Time) {
	c.t.Helper()
	c.await(job+" to run with "+c.version.Commit, func() bool {
		return slices.ContainsFunc(c.journal(job), func(e entry) bool { return e.due.After(at) })
	})
}

// requireNoRepeat fails if a due time of the job has run twice. It returns the
// due times that have run, in seconds since 1970.
func (c *cluster) requireNoRepeat(job string) map[int64]bool {
	c.t.Helper()
	ran := map[int64]bool{}
	var twice []time.Time
	for _, e := range c.journal(job) {
		if ran[e.due.Unix()] {
			twice = append(twice, e.due)
		}
		ran[e.due.Unix()] = true
	}
	require.Empty(c.t, twice, "due times of %s that ran twice", job)
	return ran
}

// stagedAhead is how far ahead of their due time workers may hold runs.
const stagedAhead = 3 * time.Second

// requireIdleSince fails if the job has repeated a due time, or has run one that
// workers could not have held at the given time.
func (c *cluster) requireIdleSince(job string, since time.Time) {
	c.t.Helper()
	for due := range c.requireNoRepeat(job) {
		require.LessOrEqual(c.t, due, since.Add(stagedAhead).Unix(), "%s was not to run any more", job)
	}
}

// requireEverySecond waits until each due time so far of everySecond jobs has
// run exactly once. A run that was lost with its worker is dead instead.
func (c *cluster) requireEverySecond(jobs ...string) {
	c.t.Helper()
	until := time.Now().Unix()
	c.awaitRunning(jobs...)
	for _, job := range jobs {
		done := map[int64]bool{}
		complete := func() bool {
			maps.Copy(done, c.requireNoRepeat(job))
			due := c.journal(job)[0].due.Unix()
			for done[due] {
				due++
			}
			return due > until
		}
		c.await("all due times of "+job, func() bool {
			if complete() {
				return true
			}
			for _, r := range c.runs(job) {
				done[r.Due.Unix()] = done[r.Due.Unix()] || r.State == "dead"
			}
			return complete()
		})
	}
}

// unreadable returns the reasons of the dead letters that are not runs.
func (c *cluster) unreadable() (reasons []string) {
	c.t.Helper()
	for _, l := range query[[]deadLetter](c, "dead", "list") {
		if l.Record.Run == "" {
			reasons = append(reasons, l.Reason)
		}
	}
	return reasons
}

// requireAllReadable fails if a member has met a record that it cannot read.
func (c *cluster) requireAllReadable() {
	c.t.Helper()
	require.Empty(c.t, c.unreadable())
}
