package shard_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
)

// TestClockComesBack lets a clock be ahead a few times. The world checks that nothing starts twice.
// In the end, the ledger must have each due time once, and none may be missed after the last correction.
func TestClockComesBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(t)
		j := job.Default()
		j.Name, j.Cluster, j.Command, j.Schedule, j.Overlap = "b", "cluster-a", []string{"true"}, "* * * * *", w.overlap["b"]
		j.CatchUp.Policy = rapid.SampledFrom([]job.CatchUpPolicy{job.CatchUpNone, job.CatchUpLast, job.CatchUpAll}).Draw(t, "catch up")
		j.CatchUp.Window = 5 * time.Minute
		w.jobs = append(w.jobs, shard.JobChanged{Name: j.Name, Job: new(j.WithDefaults()), AppliedAt: w.now})
		w.step()

		complete := func(t *rapid.T) {
			w.claim(t)
			w.start(t)
			w.finish(t)
		}
		actions := []func(*rapid.T){complete, w.pass, w.claim, w.start, w.finish, w.drop, w.abort}
		work := func() {
			for range rapid.IntRange(0, 12).Draw(t, "actions") {
				actions[rapid.IntRange(0, len(actions)-1).Draw(t, "action")](t)
			}
		}
		setClock := func(by time.Duration) {
			w.setClock(by)
			if rapid.Bool().Draw(t, "reloads") {
				w.requireReplay()
				w.rebuild()
			}
			w.settle()
		}
		w.ledger.setBack = true
		for range rapid.IntRange(1, 3).Draw(t, "jumps") {
			by := time.Duration(rapid.IntRange(600, 1800).Draw(t, "seconds")) * time.Second
			setClock(by)
			work()
			setClock(-by)
			work()
		}
		corrected := w.now
		for range 40 { // with results, so that the job forgets those of the early runs
			w.advance(w.now.Add(time.Minute))
			complete(t)
		}

		l := ledger.New(ledger.Options{})
		for _, r := range w.log {
			l.Fold(r.Event)
		}
		for due := midnight().Add(time.Minute); due.Before(w.now.Add(-time.Second)); due = due.Add(time.Minute) {
			entries := l.Entries(j.Name, due, due)
			require.Len(t, entries, 1, due)
			missed := entries[0].Skip != nil || entries[0].Run.Reason == run.ReasonMissed
			require.False(t, missed && due.After(corrected), due)
		}
	})
}

// jump sets the clock of a running scheduler.
func (p *player) jump(to time.Time) {
	p.watch.Observe(p.now, p.now.Sub(midnight())-p.jumped)
	p.jumped += to.Sub(p.now)
	p.now = to
	p.watch.Observe(p.now, p.now.Sub(midnight())-p.jumped)
	p.step(shard.ClockSeen{Evidence: p.watch.Evidence})
	p.settle()
}

// waitForClock lets the shard wait for its clock between two instants, and loads it again, as its owner does.
func (p *player) waitForClock(from, to time.Time) {
	if p.d.HasArg("back") {
		p.watch.BackFrom = p.now
	}
	p.now = to
	p.watch.Waited = run.Range{From: from, To: to}
	p.takeOver()
}

// printCancels prints what the owner tells workers if a run is cancelled during such a wait.
func (p *player) printCancels() {
	name, _, _ := strings.Cut(p.subject(), "@")
	id := p.runID(p.subject())
	p.print(shard.Effects{Control: p.core.Cancels(&run.Request{Type: run.RequestCancel, Job: name, Run: id}, p.now)})
}

// The second step back comes from an earlier time than the first, so only the time of the loading step shows it.
func TestClockStepsBackRightAfterALoad(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(t)
		j := job.Default()
		j.Name, j.Cluster, j.Command, j.Schedule = "b", "cluster-a", []string{"true"}, "* * * * *"
		j.CatchUp.Policy = job.CatchUpNone
		w.jobs = append(w.jobs, shard.JobChanged{Name: j.Name, Job: new(j.WithDefaults()), AppliedAt: w.now})
		w.step()
		w.ledger.setBack = true
		for _, by := range []time.Duration{1845 * time.Second, -1845 * time.Second, 645 * time.Second} {
			w.setClock(by)
			w.settle()
		}
		w.from = int64(len(w.log)) // as after a stop, there are no events to replay, which would have the time too
		w.rebuild()
		w.setClock(-645 * time.Second)
		w.settle()
		st, _ := w.core.State(j.Name)
		require.False(t, st.Through.After(minute(1)), "the job stays decided through %s", st.Through)
	})
}
