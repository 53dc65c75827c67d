package worker_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/worker"
)

func TestStagedRunStartsOnItsDueTime(t *testing.T) {
	inWorld(t, func(w *world) {
		s := newScript()
		stop := w.start(s, nil)
		r := newRun("early", 2*time.Second)
		w.stage(r)

		claimed := w.awaitEvent(run.EventClaimed, r)
		requireBefore(t, claimed.At, r.NotBefore, "claimed ahead")
		require.Equal(t, "w1", claimed.By)
		require.NotZero(t, claimed.Incarnation)
		require.NotZero(t, claimed.Heartbeat)
		w.await("a heartbeat that holds it", func(_ []run.Event, heartbeats []member.Heartbeat) bool {
			last := heartbeats[len(heartbeats)-1] // the keys leave the run out
			return claimed.Claim == 1 && slices.Equal(last.Claims.Held, []run.Row{{1, 1}}) && last.Claims.Last == 1 && last.Unlisted == 1
		})

		began := <-s.started
		require.False(t, began.at.Before(r.NotBefore), "started %s early", r.NotBefore.Sub(began.at))
		requireBefore(t, began.at, r.NotBefore.Add(500*time.Millisecond), "started on time")
		require.Equal(t, string(r.ID), began.command.Identity.RunID)
		starting := w.awaitEvent(run.EventStarting, r)
		requireBefore(t, starting.At, r.NotBefore, "announced ahead")

		finished := w.awaitEvent(run.EventFinished, r)
		require.Equal(t, run.StateSucceeded, finished.Outcome.State)
		require.Equal(t, "hello from early", finished.Outcome.Tail)
		w.await("a heartbeat without it", func(_ []run.Event, heartbeats []member.Heartbeat) bool {
			last := heartbeats[len(heartbeats)-1]
			return last.Unlisted+last.Staged()+last.Running() == 0 && last.Runs.Free == 1
		})
		stop()

		chunks := w.read(w.names.Output(cluster))
		require.NotEmpty(t, chunks)
		first, err := topic.DecodeOutput(chunks[0])
		require.NoError(t, err)
		require.Equal(t, "hello from early", string(first.Data))
		require.Equal(t, r.Fence, first.Fence)
		last, err := topic.DecodeOutput(chunks[len(chunks)-1])
		require.NoError(t, err)
		require.True(t, last.Last)
	})
}

func TestRecallAndCancel(t *testing.T) {
	inWorld(t, func(w *world) {
		known := newRun("known", time.Hour)
		w.control(run.Control{Type: run.ControlRecall, Run: known.ID, Fence: known.Fence, Reason: run.ReasonPaused})

		s := newScript("long")
		stop := w.start(s, nil)
		recalled, long := newRun("recalled", time.Hour), newRun("long", 0)
		for _, r := range []run.Run{known, recalled, long} {
			w.stage(r)
		}
		require.Equal(t, run.ReasonPaused, w.awaitEvent(run.EventDropped, known).Reason)

		w.awaitEvent(run.EventClaimed, recalled)
		w.control(run.Control{Type: run.ControlRecall, Run: recalled.ID, Fence: recalled.Fence, Reason: run.ReasonEdited})
		require.Equal(t, run.ReasonEdited, w.awaitEvent(run.EventDropped, recalled).Reason)

		require.Equal(t, "long", (<-s.started).command.Command[0])
		w.control(run.Control{Type: run.ControlCancel, Run: long.ID, Fence: long.Fence, Reason: run.ReasonReplaced})
		outcome := w.awaitEvent(run.EventFinished, long).Outcome
		require.Equal(t, run.StateCancelled, outcome.State)
		require.Equal(t, run.ReasonReplaced, outcome.Reason)
		stop()
		require.Empty(t, s.started)
	})
}

func TestDrain(t *testing.T) {
	inWorld(t, func(w *world) {
		s := newScript("stuck")
		stop := w.start(s, func(o *worker.Options) { o.Drain = time.Second })
		stuck, waiting, staged := newRun("stuck", 0), newRun("waiting", 0), newRun("staged", time.Hour)
		w.stage(stuck)
		<-s.started
		w.stage(staged)
		w.awaitEvent(run.EventClaimed, staged)
		w.stage(waiting)
		w.awaitEvent(run.EventClaimed, waiting)
		stop()

		require.Equal(t, run.ReasonDraining, w.awaitEvent(run.EventReturned, waiting).Reason)
		require.Equal(t, run.ReasonDraining, w.awaitEvent(run.EventReturned, staged).Reason)
		outcome := w.awaitEvent(run.EventFinished, stuck).Outcome
		require.Equal(t, run.StateLost, outcome.State)
		require.Equal(t, run.ReasonDraining, outcome.Reason)
		require.GreaterOrEqual(t, outcome.EndedAt.Sub(outcome.StartedAt), time.Second, "it had the drain time")
		w.await("a farewell", func(_ []run.Event, heartbeats []member.Heartbeat) bool {
			last := heartbeats[len(heartbeats)-1]
			return last.Leaving && last.Unlisted+last.Staged()+last.Running() == 0
		})
		require.Empty(t, s.started, "nothing was started while draining")
	})
}

func TestUnreadableRecordsGoToDeadLetters(t *testing.T) {
	inWorld(t, func(w *world) {
		good := newRun("good", 0)
		noShard := newRun("no-shard", 0)
		noShard.Shard = shards
		w.produce(w.names.Runs(cluster), "key", []byte("not JSON"))
		w.produce(w.names.Runs(cluster), "later", []byte(`{"v":99,"run":"x","job":"j"}`))
		w.stage(noShard)
		elsewhere := newRun("elsewhere", 0)
		elsewhere.Cluster = "cluster-z"
		w.stage(elsewhere)
		value, err := topic.EncodeRun(newRun("copied", 0))
		require.NoError(t, err)
		w.produce(w.names.Runs(cluster), "another", value)
		// A record of the first releases, which had neither clusters nor
		// shards, is read as well.
		w.produce(w.names.Runs(cluster), "old", []byte(`{"run":"old","job":"old","command":["old"],"attempt":1}`))
		w.stage(good)

		s := newScript()
		stop := w.start(s, nil)
		w.awaitEvent(run.EventFinished, good)
		old := w.awaitEvent(run.EventFinished, run.Run{ID: "old"})
		require.Equal(t, cluster, old.Cluster)
		stop()

		var reasons []string
		for i, value := range w.read(w.names.DeadOf(cluster)) {
			letter, err := topic.DecodeDeadLetter(value)
			require.NoError(t, err)
			require.Equal(t, w.names.Runs(cluster), letter.Topic)
			require.Equal(t, int64(i), letter.Offset)
			reasons = append(reasons, letter.Reason)
			if i == 0 {
				require.Equal(t, "key", string(letter.Key))
				require.Equal(t, "not JSON", string(letter.Value))
			}
		}
		require.Len(t, reasons, 5)
		require.Contains(t, reasons[1], "unknown record version 99")
		require.Contains(t, reasons[2], "the run names shard 2, but those of job")
		require.Contains(t, reasons[3], `belongs in that cluster's queue, not in that of "`+cluster+`"`)
		require.Contains(t, reasons[4], "belongs under its run's ID")
	})
}

// TestUnknownEndOfAClaim checks that a worker starts no run of a claim if it
// does not know how the transaction ended, and polls the run again.
func TestUnknownEndOfAClaim(t *testing.T) {
	inWorld(t, func(w *world) {
		var failed atomic.Bool
		w.broker.ControlKey(kmsg.EndTxn.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			if failed.Swap(true) {
				return nil, nil, false
			}
			resp := req.ResponseKind().(*kmsg.EndTxnResponse)
			resp.ErrorCode = kerr.ProducerFenced.Code
			return resp, nil, true
		})
		s := newScript()
		stop := w.start(s, nil)
		r := newRun("again", 0)
		w.stage(r)
		w.awaitEvent(run.EventFinished, r)
		stop()
		require.True(t, failed.Load(), "the fault did not land")
		require.Len(t, s.started, 1)
		require.Equal(t, 1, w.count(run.EventClaimed, r))
		require.Equal(t, 1, w.count(run.EventFinished, r))
	})
}

// TestAbortedClaim checks what a worker does if its group removes it in the
// middle of its first claim: the run is not its own, and is polled again.
func TestAbortedClaim(t *testing.T) {
	inWorld(t, func(w *world) {
		var failed atomic.Bool
		w.broker.ControlKey(kmsg.TxnOffsetCommit.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			if failed.Swap(true) {
				return nil, nil, false
			}
			resp := req.ResponseKind().(*kmsg.TxnOffsetCommitResponse)
			for _, rt := range req.(*kmsg.TxnOffsetCommitRequest).Topics {
				t := kmsg.NewTxnOffsetCommitResponseTopic()
				t.Topic, t.TopicID = rt.Topic, rt.TopicID
				for _, rp := range rt.Partitions {
					p := kmsg.NewTxnOffsetCommitResponseTopicPartition()
					p.Partition, p.ErrorCode = rp.Partition, kerr.IllegalGeneration.Code
					t.Partitions = append(t.Partitions, p)
				}
				resp.Topics = append(resp.Topics, t)
			}
			return resp, nil, true
		})
		s := newScript()
		stop := w.start(s, nil)
		r := newRun("again", 0)
		w.stage(r)
		w.awaitEvent(run.EventFinished, r)
		stop()
		require.True(t, failed.Load(), "the fault did not land")
		require.Len(t, s.started, 1)
		require.Equal(t, 1, w.count(run.EventClaimed, r))
	})
}

// TestSilentWorkerGivesBack checks that a worker which could not write for so
// long that its run may be placed again does not start the run afterwards.
func TestSilentWorkerGivesBack(t *testing.T) {
	inWorld(t, func(w *world) {
		s := newScript("long")
		stop := w.start(s, func(o *worker.Options) { o.Slots = 2 })
		long, held := newRun("long", 0), newRun("held", 7*time.Second)
		w.stage(long)
		<-s.started
		w.stage(held)
		w.awaitEvent(run.EventClaimed, held)

		heal := w.fault(kmsg.Produce.Int16())
		<-time.After(6 * time.Second)
		require.NotZero(t, heal(), "the fault did not land")
		require.Equal(t, run.ReasonOutOfTouch, w.awaitEvent(run.EventReturned, held).Reason)
		w.control(run.Control{Type: run.ControlCancel, Run: long.ID, Fence: long.Fence})
		w.awaitEvent(run.EventFinished, long)
		stop()
		require.Empty(t, s.started, "given back and started")
		require.Zero(t, w.count(run.EventStarting, held))
	})
}

func TestQueuesHaveSlotsOfTheirOwn(t *testing.T) {
	inWorld(t, func(w *world) {
		s := newScript("long")
		stop := w.start(s, nil)
		long, second, retry := newRun("long", 0), newRun("second", 0), newRun("retry", 0)
		retry.Attempt = 2
		w.stage(long)
		<-s.started
		w.stage(second)
		w.awaitEvent(run.EventClaimed, second)
		w.stage(retry)
		w.awaitEvent(run.EventFinished, retry)
		require.Zero(t, w.count(run.EventStarting, second), "it took the retries' slot")

		// The run waits for a slot, and other workers have free ones.
		w.control(run.Control{Type: run.ControlFree, Cluster: cluster, FreeSlots: 5})
		require.Equal(t, run.ReasonNoSlot, w.awaitEvent(run.EventReturned, second).Reason)
		stop()
	})
}

func TestWorkersShareAQueue(t *testing.T) {
	inWorld(t, func(w *world) {
		first, second := newScript(), newScript()
		stopFirst := w.start(first, nil)
		stopSecond := w.start(second, func(o *worker.Options) { o.Name = "w2" })
		var runs []run.Run
		for _, name := range []string{"a", "b", "c", "d", "e", "f", "g", "h"} {
			r := newRun(name, 300*time.Millisecond)
			r.OnLost = job.LostRetry
			runs = append(runs, r)
			w.stage(r)
			if name == "d" {
				stopFirst()
			}
		}
		for _, r := range runs {
			w.await("the end of "+r.Job, func(events []run.Event, _ []member.Heartbeat) bool {
				return slices.ContainsFunc(events, func(ev run.Event) bool {
					return ev.Key() == r.Key() && (ev.Type == run.EventFinished || ev.Type == run.EventReturned)
				})
			})
			require.LessOrEqual(t, w.count(run.EventStarting, r), 1)
		}
		stopSecond()
	})
}

func TestOfTwoUnderOneNameTheNewerStays(t *testing.T) {
	inWorld(t, func(w *world) {
		s := newScript("long")
		quit, older := w.begin(s, nil)
		defer quit()
		long, held := newRun("long", 0), newRun("held", time.Hour)
		w.stage(long)
		<-s.started
		w.stage(held)
		w.awaitEvent(run.EventClaimed, held)

		stop := w.start(newScript(), nil)
		var newer int64
		w.await("a heartbeat of the newer", func(_ []run.Event, heartbeats []member.Heartbeat) bool {
			newer = heartbeats[len(heartbeats)-1].Incarnation
			return newer > heartbeats[0].Incarnation
		})
		w.control(run.Control{Type: run.ControlReplaced, Cluster: "cluster-c", Member: "w1", Incarnation: newer})
		w.control(run.Control{Type: run.ControlReplaced, Cluster: cluster, Member: "w2", Incarnation: newer})
		w.control(run.Control{Type: run.ControlReplaced, Cluster: cluster, Member: "w1", Incarnation: newer})
		require.ErrorIs(t, <-older, worker.ErrReplaced)
		require.Equal(t, run.ReasonNameTaken, w.awaitEvent(run.EventReturned, held).Reason)
		ended := w.awaitEvent(run.EventFinished, long)
		require.Equal(t, run.StateLost, ended.Outcome.State)
		require.Equal(t, run.ReasonNameTaken, ended.Outcome.Reason)

		next := newRun("next", 0)
		w.stage(next)
		require.Greater(t, w.awaitEvent(run.EventFinished, next).Incarnation, ended.Incarnation)
		stop()
	})
}

// TestAFencedWorkerWhoseNameIsTakenEnds checks that a worker which can claim no
// more learns without a scheduler that another has taken its name.
func TestAFencedWorkerWhoseNameIsTakenEnds(t *testing.T) {
	inWorld(t, func(w *world) {
		quit, older := w.begin(newScript(), nil)
		defer quit()
		stop := w.start(newScript(), nil)
		ended := make(chan error, 1)
		go func() { ended <- <-older }()
		for i := 0; ; i++ {
			r := newRun(fmt.Sprint("run-", i), 0)
			w.stage(r)
			select {
			case err := <-ended:
				require.ErrorIs(t, err, worker.ErrReplaced)
				last := newRun("last", 0)
				w.stage(last)
				w.awaitEvent(run.EventFinished, last)
				stop()
				return
			case <-time.After(200 * time.Millisecond):
				require.Less(t, i, 150, "the older did not end")
			}
		}
	})
}

// TestAnIdleWorkerWhoseNameIsTakenEnds checks the same of a worker that claims nothing: it
// learns of the other when it loses its place in the group.
func TestAnIdleWorkerWhoseNameIsTakenEnds(t *testing.T) {
	inWorld(t, func(w *world) {
		quit, older := w.begin(newScript(), nil)
		defer quit()
		stop := w.start(newScript(), nil)
		require.ErrorIs(t, <-older, worker.ErrReplaced)
		stop()
	})
}

// TestIncarnationExceedsTheOneSchedulersKnow checks that a worker takes a higher incarnation
// than the one that schedulers report, even if the heartbeats of that incarnation are gone.
func TestIncarnationExceedsTheOneSchedulersKnow(t *testing.T) {
	inWorld(t, func(w *world) {
		ahead := time.Now().Add(time.Hour).UnixNano()
		w.control(run.Control{Type: run.ControlReplaced, Cluster: cluster, Member: "w1", Incarnation: ahead})
		stop := w.start(newScript(), nil)
		w.await("a heartbeat", func(_ []run.Event, heartbeats []member.Heartbeat) bool {
			return len(heartbeats) > 0 && heartbeats[0].Incarnation == ahead+1
		})
		stop()
	})
}

func TestIncarnationGrowsAfterTheClockWasSetBack(t *testing.T) {
	inWorld(t, func(w *world) {
		ahead := time.Now().Add(time.Hour).UnixNano()
		value, err := topic.EncodeHeartbeat(member.Heartbeat{ID: "w1", Role: member.RoleWorker, Incarnation: ahead, Seq: 7, Cluster: cluster})
		require.NoError(t, err)
		w.produce(w.names.Members(), "w1", value)
		stop := w.start(newScript(), nil)
		w.await("a heartbeat", func(_ []run.Event, heartbeats []member.Heartbeat) bool {
			return heartbeats[len(heartbeats)-1].Incarnation == ahead+1
		})
		stop()
	})
}

// TestGroupWithoutMemory checks that a run which was claimed before is not
// executed again after the group has lost its offsets, unless its shard says
// that it still counts.
func TestGroupWithoutMemory(t *testing.T) {
	inWorld(t, func(w *world) {
		s := newScript()
		stop := w.start(s, nil)
		done := newRun("done", 0)
		w.stage(done)
		w.awaitEvent(run.EventFinished, done)
		<-s.started
		stop()

		w.mute.Store(true)
		group := w.names.Group(cluster, string(run.QueueRuns))
		responses, err := kadm.NewClient(w.cl).DeleteGroups(w.t.Context(), group)
		require.NoError(t, err)
		require.NoError(t, responses.Error())
		stop = w.start(s, nil)
		fresh := newRun("fresh", 0)
		w.stage(fresh)
		w.awaitEvent(run.EventFinished, fresh)
		require.False(t, w.awaitEvent(run.EventClaimed, fresh).Confirm, "it is new")
		require.Equal(t, run.ReasonUnconfirmed, w.awaitEvent(run.EventReturned, done).Reason)
		stop()
		require.Len(t, s.started, 1)
		require.Equal(t, 1, w.count(run.EventStarting, done))
	})
}

// TestOldRunsAreConfirmed checks that a run which was staged long ago starts
// only once its shard says that it still counts.
func TestOldRunsAreConfirmed(t *testing.T) {
	inWorld(t, func(w *world) {
		old := newRun("old", 0)
		old.StagedAt = old.StagedAt.Add(-2 * time.Minute)
		s := newScript()
		w.mute.Store(true)
		stop := w.start(s, nil)
		w.stage(old)
		require.True(t, w.awaitEvent(run.EventClaimed, old).Confirm)
		<-time.After(10 * time.Second)
		require.Empty(t, s.started)
		w.control(run.Control{Type: run.ControlConfirm, Run: old.ID, Fence: old.Fence, Member: "w1"})
		w.awaitEvent(run.EventFinished, old)
		stop()
	})
}

// TestUnreadControlStartsNothing checks that a worker starts nothing while it
// cannot learn where control ends, even if all else works: a recall might stand
// there.
func TestUnreadControlStartsNothing(t *testing.T) {
	inWorld(t, func(w *world) {
		s := newScript()
		stop := w.start(s, nil)
		heal := w.fault(kmsg.ListOffsets.Int16())
		<-time.After(100 * time.Millisecond) // a look-up at the instant of the claim would count
		r := newRun("held", time.Second)
		w.stage(r)
		w.awaitEvent(run.EventClaimed, r)
		require.Equal(t, run.ReasonOutOfTouch, w.awaitEvent(run.EventReturned, r).Reason)
		w.await("a heartbeat without partitions", func(_ []run.Event, heartbeats []member.Heartbeat) bool {
			last := heartbeats[len(heartbeats)-1]
			return len(last.Runs.Partitions) == 0
		})
		require.NotZero(t, heal(), "the fault did not land")
		next := newRun("next", 0)
		w.stage(next)
		w.awaitEvent(run.EventFinished, next)
		w.await("a heartbeat with partitions", func(_ []run.Event, heartbeats []member.Heartbeat) bool {
			return len(heartbeats[len(heartbeats)-1].Runs.Partitions) > 0
		})
		stop()
		require.Len(t, s.started, 1)
	})
}

// TestControlMayBeAway checks that a run starts on time if it was claimed
// before control was last read to its end, even if that end cannot be looked up
// any more.
func TestControlMayBeAway(t *testing.T) {
	inWorld(t, func(w *world) {
		s := newScript()
		stop := w.start(s, nil)
		r := newRun("held", 20*time.Second)
		w.stage(r)
		w.awaitEvent(run.EventClaimed, r)
		<-time.After(2 * claim.ControlEvery)
		heal := w.fault(kmsg.ListOffsets.Int16())
		began := <-s.started
		requireBefore(t, began.at, r.NotBefore.Add(50*time.Millisecond), "started on time")
		require.NotZero(t, heal(), "the fault did not land")
		w.awaitEvent(run.EventFinished, r)
		stop()
	})
}

// TestAnIsolationThatTheWorkerLacks checks that a worker returns a run whose
// isolation it lacks, that heartbeats say which isolations a worker has, and that
// one that has it gets the run.
func TestAnIsolationThatTheWorkerLacks(t *testing.T) {
	inWorld(t, func(w *world) {
		host, machines := newScript(), newScript()
		stop := w.start(host, nil)
		r := newRun("untrusted", 0)
		r.Isolation, r.Image, r.Resources = job.IsolationMicroVM, "tools:7", job.Resources{Memory: job.GiB}
		w.stage(r)
		require.Equal(t, run.ReasonNoIsolation, w.awaitEvent(run.EventReturned, r).Reason)
		stop()

		stop = w.start(host, func(o *worker.Options) { o.Executors[job.KindMicroVM] = machines })
		w.await("a heartbeat that tells of virtual machines", func(_ []run.Event, heartbeats []member.Heartbeat) bool {
			return slices.Equal(heartbeats[len(heartbeats)-1].Isolations, []job.Isolation{job.IsolationMicroVM})
		})
		r.Fence++
		w.stage(r)
		w.awaitEvent(run.EventFinished, r)
		stop()
		c := (<-machines.started).command
		require.Equal(t, r.Resources, c.Resources)
		require.Equal(t, "tools:7", c.Image)
		require.Empty(t, host.started)
	})
}

// TestHeavyRunsTakeSlotsOfTheirOwn checks that other runs start at once while
// all slots for heavy runs are taken.
func TestHeavyRunsTakeSlotsOfTheirOwn(t *testing.T) {
	inWorld(t, func(w *world) {
		s := newScript("long")
		stop := w.start(s, func(o *worker.Options) { o.HeavySlots = 1 })
		long, longer, short := newRun("long", 0), newRun("longer", 0), newRun("short", 0)
		long.Class, longer.Class = job.ClassHeavy, job.ClassHeavy
		w.stage(long)
		w.awaitEvent(run.EventStarting, long)
		w.stage(longer)
		w.awaitEvent(run.EventClaimed, longer)
		w.stage(short)
		w.awaitEvent(run.EventFinished, short)
		w.await("a heartbeat that tells of heavy slots", func(_ []run.Event, heartbeats []member.Heartbeat) bool {
			last := heartbeats[len(heartbeats)-1]
			return last.Heavy.Total == 1 && last.Heavy.Free == 0 && last.Runs.Free == 1
		})
		stop()
		require.Len(t, s.started, 2)
	})
}

// TestARunThatFitsNowhere checks that workers hand on a run for which they lack
// room, and that the run fails with a reason after several of them have done
// so.
func TestARunThatFitsNowhere(t *testing.T) {
	inWorld(t, func(w *world) {
		s := newScript()
		stop := w.start(s, func(o *worker.Options) { o.Commands.Room.Memory = job.GiB })
		r := newRun("huge", 0)
		r.Resources.Memory = 2 * job.GiB
		w.stage(r)
		require.Equal(t, run.ReasonNoRoom, w.awaitEvent(run.EventReturned, r).Reason)
		r.Fence, r.Hops = r.Fence+1, run.MaxHops
		w.stage(r)
		o := w.awaitEvent(run.EventFinished, r).Outcome
		stop()
		require.Equal(t, run.StateFailed, o.State)
		require.Equal(t, run.ReasonNeverFits, o.Reason)
		require.Empty(t, s.started)
	})
}

// TestSecretsReachOnlyTheCommand checks that the value of a secret is in no
// record, even if the command prints it, and that the command does not start
// without a value.
func TestSecretsReachOnlyTheCommand(t *testing.T) {
	inWorld(t, func(w *world) {
		s := newScript()
		stop := w.start(s, func(o *worker.Options) {
			o.Commands.Secrets.Variables = map[string]string{"BELFRY_SECRET_A": "hello from"}
		})
		known, missing := newRun("known", 0), newRun("missing", 0)
		known.Secrets, missing.Secrets = map[string]string{"TOKEN": "a"}, map[string]string{"TOKEN": "b"}
		w.stage(known)
		require.Equal(t, "*** known", w.awaitEvent(run.EventFinished, known).Outcome.Tail)
		require.Equal(t, "hello from", (<-s.started).command.SecretValues["TOKEN"])
		w.stage(missing)
		o := w.awaitEvent(run.EventFinished, missing).Outcome
		stop()
		require.Equal(t, run.StateFailed, o.State)
		require.Equal(t, "secret b for TOKEN: not found on this worker", o.StartFailure)
		require.Empty(t, s.started)
		for _, value := range w.read(w.names.Output(cluster)) {
			chunk, err := topic.DecodeOutput(value)
			require.NoError(t, err)
			require.NotContains(t, string(chunk.Data), "hello from")
		}
	})
}
