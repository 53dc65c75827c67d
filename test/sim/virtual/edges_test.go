//go:build synctests

package virtual

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// withMembers runs f in virtual time, with a scheduler and a worker on three brokers.
func withMembers(t *testing.T, f func(t *testing.T, w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 3)
		w.slots = 64
		defer w.stopAll()
		w.start("scheduler-1")
		w.start("worker-1")
		w.pass(10 * time.Second)
		f(t, w)
	})
}

// edges applies n jobs that are due each second, and for each a job that needs it.
func (w *world) edges(n int) (from time.Time) {
	w.t.Helper()
	all := job.CatchUp{Policy: job.CatchUpAll, Window: time.Hour}
	for i := range n {
		up := fmt.Sprint("quick-up-", i)
		w.apply(job.Job{Name: up, Schedule: "* * * * * *", Seconds: true, Jitter: time.Second, CatchUp: all})
		w.apply(job.Job{Name: fmt.Sprint("quick-down-", i), Needs: []job.Need{{Job: up}}, CatchUp: all})
	}
	w.pass(5 * time.Second)
	return time.Now().Truncate(time.Second)
}

// requireEdges requires that both jobs of each edge have started once and in order for each due
// time until now. It returns the longest time from the end of the one to the start of the other.
func (w *world) requireEdges(n int, from time.Time) (worst time.Duration) {
	w.t.Helper()
	until := time.Now()
	w.pass(10 * time.Second)
	for i := range n {
		for due := from; due.Before(until); due = due.Add(time.Second) {
			other := func(s start) bool { return !s.due.Equal(due) }
			up := slices.DeleteFunc(w.startsOf(fmt.Sprint("quick-up-", i)), other)
			down := slices.DeleteFunc(w.startsOf(fmt.Sprint("quick-down-", i)), other)
			require.Len(w.t, up, 1, "edge %d at %s", i, due)
			require.Len(w.t, down, 1, "edge %d at %s", i, due)
			gap := down[0].at.Sub(up[0].at) - 100*time.Millisecond
			require.GreaterOrEqual(w.t, gap, time.Duration(0), "edge %d at %s", i, due)
			worst = max(worst, gap)
		}
	}
	return worst
}

// countCommits counts the transactions of shards from now on, and makes the end of each take d.
func (w *world) countCommits(d time.Duration) *atomic.Int64 {
	var n atomic.Int64
	w.fake.ControlKey(kmsg.EndTxn.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		w.fake.KeepControl()
		if strings.Contains(r.(*kmsg.EndTxnRequest).TransactionalID, "scheduler") {
			n.Add(1)
			w.fake.SleepControl(func() { w.pass(d) })
		}
		return nil, nil, false
	})
	return &n
}

func TestEdgesTakeFewerTransactionsUnderLoad(t *testing.T) {
	const seconds = 20
	for _, c := range []struct {
		edges         int
		commit, worst time.Duration
		most          float64 // transactions of shards for each edge
	}{
		{1, time.Millisecond, 400 * time.Millisecond, 3.5},
		{20, 100 * time.Millisecond, 1500 * time.Millisecond, 1.2},
	} {
		withMembers(t, func(t *testing.T, w *world) {
			from, commits := w.edges(c.edges), w.countCommits(c.commit)
			w.pass(seconds * time.Second)
			each := float64(commits.Load()) / float64(seconds*c.edges)
			worst := w.requireEdges(c.edges, from)
			t.Logf("%d edges a second: %.2f transactions each, at worst %s", c.edges, each, worst)
			require.LessOrEqual(t, each, c.most)
			require.LessOrEqual(t, worst, c.worst)
		})
	}
}

// With edges each second, shards carry effects for most of the time. The kills go through all
// phases of a second.
func TestCarriedEffectsAreDecidedAgainAfterAKill(t *testing.T) {
	withMembers(t, func(_ *testing.T, w *world) {
		const n = 5
		from := w.edges(n)
		for range 10 {
			w.pass(4 * time.Second)
			w.killFor(100*time.Millisecond, []string{"scheduler-1"})
		}
		w.requireEdges(n, from)
	})
}

func TestRequestedRunsDoNotWaitForABatch(t *testing.T) {
	withMembers(t, func(t *testing.T, w *world) {
		w.apply(job.Job{Name: "quick-asked"})
		w.pass(time.Second)
		for i := range 10 {
			w.ask(run.Request{Type: run.RequestRun, Job: "quick-asked"})
			w.pass(150 * time.Millisecond)
			require.Len(t, w.startsOf("quick-asked"), i+1)
		}
	})
}
