//go:build synctests

package virtual

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/scheduler/owner"
)

// refuseEvents calls the next so many writes of a shard to the events too large. It returns how many are left.
func (w *world) refuseEvents(shard int32, times int64) (left *atomic.Int64) {
	left = new(atomic.Int64)
	left.Store(times)
	events, owner := w.fake.TopicInfo(w.names.Events()).TopicID, owner.TransactionalID(w.names, shard)
	w.fake.ControlKey(kmsg.Produce.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		w.fake.KeepControl()
		req := r.(*kmsg.ProduceRequest)
		ofShard := req.TransactionID != nil && *req.TransactionID == owner
		toEvents := slices.ContainsFunc(req.Topics, func(t kmsg.ProduceRequestTopic) bool { return t.TopicID == events })
		if !ofShard || !toEvents || left.Load() == 0 {
			return nil, nil, false
		}
		left.Add(-1)
		return failure(req, nil, kerr.MessageTooLarge), nil, true
	})
	return left
}

// withTwoShards runs f in virtual time, with a scheduler and a worker on one broker.
func withTwoShards(t *testing.T, f func(t *testing.T, w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := newSizedWorld(t, 1, 1, trialShards)
		w.kafka.Refusals = new(kafka.Refusals)
		defer w.stopAll()
		w.start("scheduler-1")
		w.start("worker-1")
		w.pass(10 * time.Second)
		f(t, w)
	})
}

func TestAJobIsSetAsideByTheFifthRefusal(t *testing.T) {
	const name = "quick-asked"
	for refusals, starts := range map[int64]int{4: 1, 5: 0} {
		withTwoShards(t, func(t *testing.T, w *world) {
			w.apply(job.Job{Name: name})
			w.pass(time.Second)
			left := w.refuseEvents(shardOf(name), refusals)
			w.ask(run.Request{Type: run.RequestRun, Job: name})
			w.pass(20 * time.Second)
			require.Zero(t, left.Load())
			require.Len(t, w.startsOf(name), starts, "after %d refusals", refusals)
		})
	}
}

// An edit brings a job back that was set aside, but a lock has no definition.
func TestALockThatWasSetAsideIsTriedAgain(t *testing.T) {
	withTwoShards(t, func(t *testing.T, w *world) {
		lockShard := shardOf(run.LockKey("database"))
		name := inShard("quick-locked", 1-lockShard)
		w.apply(job.Job{Name: name, Lock: "database", LockPermits: 1})
		w.refuseEvents(lockShard, 5)
		w.ask(run.Request{Type: run.RequestRun, Job: name})
		w.pass(50 * time.Second)
		require.Empty(t, w.startsOf(name))
		w.pass(90 * time.Second)
		require.Len(t, w.startsOf(name), 1)
	})
}

// The refusals of a process make it unready.
func TestADroppedNoticeCountsAsARefusal(t *testing.T) {
	withTwoShards(t, func(t *testing.T, w *world) {
		require.NoError(t, w.fake.DeleteTopic(w.names.Notices()))
		w.apply(job.Job{Name: failingJob, Notify: []job.Notify{{When: []job.When{job.WhenFailed}, To: []string{noticeTarget}}}})
		w.ask(run.Request{Type: run.RequestRun, Job: failingJob})
		w.pass(10 * time.Second)
		refused := w.kafka.Refusals.List()
		require.Len(t, refused, 1)
		require.Equal(t, w.names.Notices(), refused[0].Topic)
	})
}

func TestDependantsGoOnWhenTheirNeedIsNoLongerSetAside(t *testing.T) {
	withTwoShards(t, func(t *testing.T, w *world) {
		up, down := inShard("quick-up", 0), inShard("quick-down", 1)
		all := job.CatchUp{Policy: job.CatchUpAll, Window: time.Hour}
		w.apply(job.Job{Name: up, Schedule: "0 1 0 * * *", Seconds: true, CatchUp: all})
		w.apply(job.Job{Name: down, Schedule: "0 1 0 * * *", Seconds: true, Needs: []job.Need{{Job: up}}})
		w.pass(time.Second)
		w.refuseEvents(0, 5)
		w.pass(time.Minute)
		require.Empty(t, w.startsOf(up))

		w.stop(w.members["scheduler-1"])
		w.start("scheduler-1")
		w.pass(70 * time.Second)
		require.Len(t, w.startsOf(down), 1)
	})
}

func TestAJobThatWasSetAsideAsksForTheAnswersThatItHasMissed(t *testing.T) {
	up, down := inShard("hung-up", 0), inShard("quick-down", 1)
	for name, remedy := range map[string]func(*world){
		"edit": func(w *world) {
			edited := w.jobs[down]
			edited.Description = "edited"
			w.apply(edited)
		},
		"restart": func(w *world) {
			w.stop(w.members["scheduler-1"])
			w.start("scheduler-1")
		},
	} {
		withTwoShards(t, func(t *testing.T, w *world) {
			w.apply(job.Job{Name: up, Schedule: "15 0 0 * * *", Seconds: true, Action: job.Action{Timeout: 20 * time.Second}})
			w.apply(job.Job{Name: down, Schedule: "15 0 0 * * *", Seconds: true, Needs: []job.Need{{Job: up, On: job.OnAlways}}})
			w.pass(10 * time.Second)
			w.refuseEvents(1, 5)
			w.ask(run.Request{Type: run.RequestRun, Job: down})
			w.pass(30 * time.Second)
			require.Empty(t, w.startsOf(down))

			remedy(w)
			w.pass(10 * time.Second)
			require.Len(t, w.startsOf(down), 1, "after the %s", name)
		})
	}
}
