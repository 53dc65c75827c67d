package compat

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
)

// eachReleaseWithStalls runs a test on topics, with the members of each release that has when: stalled.
func eachReleaseWithStalls(t *testing.T, test func(t *testing.T, c *cluster)) {
	t.Helper()
	t.Parallel()
	for _, r := range sampledReleases() {
		if !r.Stalls {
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

// TestUpgradeWithStalledRule has a release store a job of version 9, and a replay of it that no scheduler has read.
func TestUpgradeWithStalledRule(t *testing.T) {
	eachReleaseWithStalls(t, func(t *testing.T, c *cluster) {
		const job = "  - {name: watched, command: 'NOTE; test -e finish', notify: {when: stalled, to: chat}}\n"
		token := c.awaitToken("ann")
		apply := []string{"apply", "-f", c.jobFile(job)}
		c.belfry(apply...)
		failed := c.belfry("run", "watched")
		c.awaitState("watched", failed, "dead")
		require.NoError(t, c.members[0].Leave(patience))
		c.post(token, "/runs/"+failed+"/replay", "")
		c.kill()
		require.Equal(t, 9, c.lastVersion("jobs", "watched"))
		require.Equal(t, 11, c.lastVersion("commands", "watched"))

		c.write("finish", "")
		c.start(current())
		require.NotRegexp(t, `(?m)^[-+~] `, c.belfry(apply...), "the same job file changes nothing")
		c.await("the replay to succeed", func() bool {
			return slices.ContainsFunc(c.runs("watched"), func(r runInfo) bool { return r.State == "succeeded" })
		})
		require.Len(t, c.journal("watched"), 2)
		c.requireAllReadable()
	})
}

// TestUpgradeAfterClockSetBack stops a release whose clock has come back from an hour ahead. The due times
// that it has reopened must run, and those that ran early must not run again.
func TestUpgradeAfterClockSetBack(t *testing.T) {
	eachReleaseWithStalls(t, func(t *testing.T, c *cluster) {
		release := c.version
		token := c.awaitToken("ann")
		c.belfry("apply", "-f", c.jobFile(everySecond("tick")))
		c.awaitRunning("tick")
		c.terminate()
		reopenedFrom := time.Now().Add(2 * stagedAhead).Truncate(time.Second)
		earlyFrom := reopenedFrom.Add(20 * time.Second)
		earlyTo := earlyFrom.Add(2 * time.Second)
		ahead := reopenedFrom.Add(time.Hour)
		c.storeJumpAhead("tick", ahead, []skippedPeriod{
			{From: reopenedFrom, To: earlyFrom.Add(-time.Second), At: ahead, Skipped: true},
			{From: earlyTo.Add(time.Second), To: ahead, At: ahead, Skipped: true},
		})

		c.start(release)
		if release.NamedHolds { // from 0.10 on, a scheduler that has not seen the clock come back waits for an operator
			c.await("clock accept", func() bool {
				_, err := c.site(release).Run(t.Context(), "clock", "accept")
				return err == nil && strings.Contains(string(c.lastValue("state", "tick")), `"reopened":[`)
			})
		}
		c.awaitDueAfter("tick", reopenedFrom)
		c.terminate()
		require.Contains(t, string(c.lastValue("state", "tick")), `"reopened":[`)
		isSetBack := func(r *kgo.Record) bool { return bytes.Contains(r.Value, []byte(`"clock_set_back"`)) }
		require.True(t, slices.ContainsFunc(c.records("events"), isSetBack))

		c.start(current())
		c.awaitRunning("tick")
		c.awaitDueAfter("tick", earlyTo)
		c.await("the reopened due times", func() bool { return c.requireNoRepeat("tick")[earlyFrom.Unix()-1] })
		ran := c.requireNoRepeat("tick")
		for due := earlyFrom.Unix(); due <= earlyTo.Unix(); due++ {
			require.False(t, ran[due], "%s ran early, and again", time.Unix(due, 0))
		}
		require.Contains(t, c.belfry("explain", "tick"), "succeeded")
		require.Contains(t, c.belfry(append([]string{"explain", "tick"}, c.viaServer(token)...)...), "succeeded")
		c.requireAllReadable()
	})
}

// skippedPeriod is an entry of clock.unstarted in a state of release 0.9.
type skippedPeriod struct {
	From    time.Time `json:"from"`
	To      time.Time `json:"to"`
	At      time.Time `json:"at"`
	Skipped bool      `json:"skipped"`
}

// storeJumpAhead changes a job's state as a scheduler of release 0.9 does whose clock jumps ahead, because
// the test cannot set the clock. No scheduler may be running.
func (c *cluster) storeJumpAhead(job string, ahead time.Time, skipped []skippedPeriod) {
	c.t.Helper()
	record := c.lastRecords("state", job)[0]
	var state map[string]any
	decoder := json.NewDecoder(bytes.NewReader(record.Value))
	decoder.UseNumber()
	require.NoError(c.t, decoder.Decode(&state))
	state["through"] = ahead
	state["clock"] = map[string]any{"caught_up": ahead, "unstarted": skipped}
	value, err := json.Marshal(state)
	require.NoError(c.t, err)
	record.Value = value
	c.produce(record)
}
