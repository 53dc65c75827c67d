package compat

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
)

// chainJobs stand still until the file "finish" exists: extract at 2012, and check at 2011. So
// the run of load for 2011 waits with one need met, and holds its output.
const chainJobs = `
  - name: extract
    schedule: "0 0 1 1 *"
    paused: true
    params: {region: {type: choice, options: [eu, us], default: eu}}
    outputs: [rows]
    command: 'case $BELFRY_DUE in 2012*) test -e finish || exit 1;; esac; NOTE; echo "rows=$BELFRY_PARAM_REGION-${BELFRY_DUE%%-*}" >>"$BELFRY_OUTPUT"'
    retries: 1000
    retry_backoff: {initial: 2s, factor: 1}
    on_lost: retry
  - name: check
    needs: [extract]
    command: 'case $BELFRY_DUE in 2011*) test -e finish || exit 1;; esac; NOTE'
    retries: 1000
    retry_backoff: {initial: 2s, factor: 1}
    on_lost: retry
  - {name: load, needs: [extract, check], command: 'NOTE; echo "$BELFRY_NEEDS_EXTRACT_ROWS" >>loaded'}
  - {name: announce, needs: [load], kafka: {topic: loads, value: done}}
`

// TestUpgradeOfAChain kills a release in the middle of a backfill with --downstream. This tree's
// binary finishes it, and then restores a backup that the release has made at that point.
func TestUpgradeOfAChain(t *testing.T) {
	t.Parallel()
	for _, r := range sampledReleases() {
		if !r.Needs {
			continue
		}
		t.Run(r.Commit, func(t *testing.T) {
			t.Parallel()
			c := newFolder(t)
			c.start(released(t, r))
			c.belfry("topics", "create", "--topic", "loads", "--partitions", "1")
			apply := []string{"apply", "-f", c.jobFile(chainJobs)}
			c.belfry(apply...)
			c.awaitInherited("check", "load", "announce")
			c.belfry("backfill", "extract", "--from", "2010-01-01", "--to", "2013-01-01", "--downstream", "--parallel", "1", "--param", "region=us")
			c.awaitYear("extract", 2012, "waiting", "queued", "claimed")
			c.awaitYear("announce", 2010, "succeeded")
			waiting := c.awaitYear("load", 2011, "waiting")
			c.belfry("backup", c.path("backup"), "--dir", c.path("data"), "--listen", c.brokers)
			c.kill()

			c.start(current())
			require.NotRegexp(t, `(?m)^[-+~] `, c.belfry(apply...), "the same job file changes nothing")
			c.awaitState("load", waiting, "waiting")
			c.write("finish", "")
			c.await("the end of the backfills", func() bool { return len(query[[]backfillInfo](c, "backfill", "list")) == 0 })
			c.awaitState("load", waiting, "succeeded")
			require.Equal(t, []string{"us-2010", "us-2011", "us-2012", "us-2013"}, strings.Fields(c.read("loaded")))
			require.Len(t, c.requireNoRepeat("extract"), 4)
			require.Len(t, c.requireNoRepeat("check"), 4)
			c.requireMessages("2010", "2011", "2012", "2013")
			c.requireAllReadable()
			c.terminate()

			c.belfry("restore", c.path("backup"), "--dir", c.path("data"), "--replace")
			c.write("loaded", "")
			c.start(current())
			require.NotRegexp(t, `(?m)^[-+~] `, c.belfry(apply...), "the backup has all jobs")
			c.awaitYear("announce", 2010, "succeeded")
			c.requireMessages("2010")
			c.belfry("backfill", "load", "--from", "2010-01-01", "--to", "2010-01-01")
			c.await("a run with the restored output", func() bool { return c.read("loaded") != "" })
			require.Equal(t, "us-2010\n", c.read("loaded"))
			require.Len(t, c.requireNoRepeat("extract"), 4)
			c.requireAllReadable()
		})
	}
}

// awaitInherited waits until the shards of the jobs have the schedule of extract. Until then they
// refuse a backfill.
func (c *cluster) awaitInherited(jobs ...string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	cl := c.kafka(kgo.ConsumeTopics(c.prefix+"state"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer cl.Close()
	for len(jobs) > 0 {
		fetches := cl.PollFetches(ctx)
		require.NoError(c.t, fetches.Err(), "waiting for %v", jobs)
		fetches.EachRecord(func(r *kgo.Record) {
			jobs = slices.DeleteFunc(jobs, func(job string) bool { return job == string(r.Key) && strings.Contains(string(r.Value), "0 0 1 1 *") })
		})
	}
}

// awaitYear waits until the run of a yearly job is in one of the states, and returns its ID.
func (c *cluster) awaitYear(job string, year int, states ...string) (id string) {
	c.t.Helper()
	c.await(job+" to be "+states[0], func() bool {
		for _, r := range c.runs(job) {
			if r.Due.UTC().Year() == year && slices.Contains(states, r.State) {
				id = r.Run
			}
		}
		return id != ""
	})
	return id
}

// requireMessages requires that the topic of announce has one message for each of the years.
func (c *cluster) requireMessages(years ...string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	cl := c.kafka(kgo.ConsumeTopics("loads"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer cl.Close()
	end := &kgo.Record{Topic: "loads"}
	require.NoError(c.t, cl.ProduceSync(ctx, end).FirstErr())
	var got []string
	for read := int64(-1); read < end.Offset; {
		fetches := cl.PollFetches(ctx)
		require.NoError(c.t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) {
			read = r.Offset
			for _, h := range r.Headers {
				if h.Key == "Belfry-Due" {
					got = append(got, string(h.Value[:4]))
				}
			}
		})
	}
	require.Equal(c.t, years, got)
}
