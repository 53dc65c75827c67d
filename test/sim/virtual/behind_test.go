//go:build synctests

package virtual

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/scheduler/owner"
)

// holdCommits keeps the transactions of a shard from ending until the fault is removed. It returns when one waits.
func (w *world) holdCommits(shard int32) *kfake.FaultHandle {
	owner := owner.TransactionalID(w.names, shard)
	held := w.fake.Fault(kfake.Fault{
		Keys: []kmsg.Key{kmsg.EndTxn}, Err: kerr.CoordinatorLoadInProgress, Count: -1,
		When: func(r kmsg.Request) bool { return r.(*kmsg.EndTxnRequest).TransactionalID == owner },
	})
	for held.Hits() == 0 {
		w.pass(10 * time.Millisecond)
	}
	return held
}

// A process that is frozen during a commit is in the same position as this one, whose commit outlasts the lead.
func TestAShardReadsChangesBeforeItCatchesUpAfterALongCommit(t *testing.T) {
	const name = "quick-changed"
	changes := map[string]func(*world){
		"pause": func(w *world) { w.ask(run.Request{Type: run.RequestPause, Job: name}) },
		"edit":  func(w *world) { w.apply(job.Job{Name: name, Schedule: "@yearly"}) },
	}
	for what, change := range changes {
		t.Run(what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newSizedWorld(t, 1, 1, 1)
				w.lead = 2 * time.Second
				defer w.stopAll()
				w.start("scheduler-1")
				w.start("worker-1")
				w.apply(job.Job{Name: name, Schedule: "* * * * * *", Seconds: true, CatchUp: job.CatchUp{Policy: job.CatchUpAll, Window: time.Hour}})
				w.pass(10 * time.Second)

				held := w.holdCommits(0)
				// The consumer waits with this record, and so has not read the change when the commit ends.
				w.apply(job.Job{Name: "quick-other"})
				w.pass(2 * w.lead) // beyond the runs of that commit
				changed := time.Now()
				change(w)
				w.pass(20 * time.Second)
				held.Remove()
				w.pass(20 * time.Second)

				starts := w.startsOf(name)
				require.NotEmpty(t, starts)
				for _, s := range starts {
					require.Less(t, s.due, changed)
				}
			})
		})
	}
}

// A commit that is shorter than admission.Grace does not end the term, and without a lead no run is staged.
func TestAShardReadsChangesBeforeItDecidesAfterAShortFreeze(t *testing.T) {
	const name = "quick-changed"
	changes := map[string]func(*world){
		"pause": func(w *world) { w.ask(run.Request{Type: run.RequestPause, Job: name}) },
		"edit":  func(w *world) { w.apply(job.Job{Name: name, Schedule: "@yearly"}) },
	}
	for what, change := range changes {
		t.Run(what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newSizedWorld(t, 1, 1, 1)
				w.lead = 0
				defer w.stopAll()
				w.start("scheduler-1")
				w.start("worker-1")
				w.apply(job.Job{Name: name, Schedule: "* * * * * *", Seconds: true, Overlap: job.OverlapAllow})
				w.pass(10 * time.Second)

				held := w.holdCommits(0)
				// The consumer waits with this record, and so has not read the change when the commit ends.
				w.apply(job.Job{Name: "quick-other"})
				w.pass(200 * time.Millisecond)
				changed := time.Now()
				change(w)
				w.pass(3 * time.Second)
				held.Remove()
				w.pass(20 * time.Second)

				starts := w.startsOf(name)
				require.NotEmpty(t, starts)
				for _, s := range starts {
					require.Less(t, s.due, changed)
				}
			})
		})
	}
}
