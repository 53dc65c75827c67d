//go:build synctests

package worker_test

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
	"github.com/belfry-cron/belfry/internal/worker"
)

// observed starts a worker. The returned function waits until one of the codes
// is the reason why the worker is not ready. Without codes, it waits until the
// worker is ready.
func (w *world) observed(s *script) (await func(codes ...readiness.Code), stop func()) {
	w.t.Helper()
	facts := make(chan func() readiness.Worker, 1)
	stop = w.start(s, func(o *worker.Options) { o.Observe = func(f func() readiness.Worker) { facts <- f } })
	ask := <-facts
	return func(codes ...readiness.Code) {
		w.t.Helper()
		limit := time.After(patience)
		for {
			reasons := ask().Reasons(time.Now())
			if len(codes) == 0 && len(reasons) == 0 ||
				slices.ContainsFunc(reasons, func(r readiness.Reason) bool { return slices.Contains(codes, r.Code) }) {
				return
			}
			select {
			case <-time.After(50 * time.Millisecond):
			case <-limit:
				require.Fail(w.t, "waited in vain", "for %v, not %+v", codes, reasons)
			}
		}
	}, stop
}

// TestNotReadyWhileRunsDoNotStart checks a worker with a run that must not
// start, because nobody has confirmed it.
func TestNotReadyWhileRunsDoNotStart(t *testing.T) {
	inWorld(t, func(w *world) {
		s := newScript()
		await, stop := w.observed(s)
		await()
		w.mute.Store(true)
		r := newRun("held", 0)
		r.StagedAt = r.StagedAt.Add(-2 * claim.ConfirmAfter)
		w.stage(r)
		await(readiness.RunsOverdue)
		w.control(run.Control{Type: run.ControlConfirm, Run: r.ID, Fence: r.Fence, Member: "w1"})
		w.awaitEvent(run.EventFinished, r)
		await()
		stop()
	})
}

// TestAHeartbeatStandsInForTheEvent checks that a run starts although events cannot
// be written, when a lane has a heartbeat that announces it. Later, the events are
// written in the right order.
func TestAHeartbeatStandsInForTheEvent(t *testing.T) {
	inWorld(t, func(w *world) {
		heal := w.refuseEvents()
		s := newScript()
		await, stop := w.observed(s)
		await()
		r := newRun("announced", time.Second)
		w.stage(r)
		began := <-s.started
		require.Less(t, began.at.Sub(r.NotBefore), 100*time.Millisecond)
		w.await("a heartbeat that announces it", func(_ []run.Event, heartbeats []member.Heartbeat) bool {
			return slices.ContainsFunc(heartbeats, func(b member.Heartbeat) bool { return b.Claims.Announces(1) && b.Lanes == 1 })
		})
		require.Zero(t, w.count(run.EventStarting, r)+w.count(run.EventFinished, r))
		heal()
		w.awaitEvent(run.EventFinished, r)
		require.Equal(t, 1, w.count(run.EventStarting, r), "before it")
		await()
		stop()
	})
}

// TestAnyLaneWillDo checks that runs start in time with one of three lanes
// while events cannot be written. The heartbeats contain the number of lanes.
func TestAnyLaneWillDo(t *testing.T) {
	inWorldOf(t, 3, func(w *world) {
		s := newScript()
		await, stop := w.observed(s)
		await()
		heal := w.refuseEvents()
		members := w.broker.TopicInfo(w.names.Members())
		var healed atomic.Bool
		w.broker.ControlKey(kmsg.Produce.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
			w.broker.KeepControl()
			req := request.(*kmsg.ProduceRequest)
			ofMembers := req.Topics[0].Topic == members.Topic || req.Topics[0].TopicID == members.TopicID
			if ofMembers && req.Topics[0].Partitions[0].Partition != 1 && !healed.Load() {
				return nil, errors.New("cut"), true
			}
			return nil, nil, false
		})
		r := newRun("announced", 20*time.Second)
		w.stage(r)
		began := <-s.started
		require.Less(t, began.at.Sub(r.NotBefore), 100*time.Millisecond)
		heal()
		healed.Store(true)
		w.awaitEvent(run.EventFinished, r)
		w.await("heartbeats in three lanes", func(_ []run.Event, heartbeats []member.Heartbeat) bool {
			return heartbeats[len(heartbeats)-1].Lanes == topic.DefaultLanes
		})
		stop()
	})
}

// refuseEvents lets the broker refuse writes to events outside of transactions,
// until heal is called.
func (w *world) refuseEvents() (heal func()) {
	var healed atomic.Bool
	events := w.broker.TopicInfo(w.names.Events())
	w.broker.ControlKey(kmsg.Produce.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		w.broker.KeepControl()
		req := request.(*kmsg.ProduceRequest)
		ofEvents := req.Topics[0].Topic == events.Topic || req.Topics[0].TopicID == events.TopicID
		if healed.Load() || req.TransactionID != nil || !ofEvents {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.ProduceResponse)
		for _, t := range req.Topics {
			refused := kmsg.NewProduceResponseTopic()
			refused.Topic, refused.TopicID = t.Topic, t.TopicID
			for _, p := range t.Partitions {
				answer := kmsg.NewProduceResponseTopicPartition()
				answer.Partition, answer.ErrorCode = p.Partition, kerr.KafkaStorageError.Code
				refused.Partitions = append(refused.Partitions, answer)
			}
			resp.Topics = append(resp.Topics, refused)
		}
		return resp, nil, true
	})
	return func() { healed.Store(true) }
}

// TestNotReadyWhileClaimsFail checks a worker whose claims do not finish.
func TestNotReadyWhileClaimsFail(t *testing.T) {
	inWorld(t, func(w *world) {
		s := newScript()
		await, stop := w.observed(s)
		await()
		heal := w.fault(kmsg.EndTxn.Int16())
		r := newRun("unclaimed", 0)
		w.stage(r)
		await(readiness.ClaimsFailing, readiness.ClaimStuck)
		require.Positive(t, heal())
		w.awaitEvent(run.EventFinished, r)
		await()
		stop()
	})
}

func TestHeartbeatsSayThatClaimsAreDenied(t *testing.T) {
	inWorld(t, func(w *world) {
		stop := w.start(newScript(), func(*worker.Options) {})
		awaitDenied := func(want bool) {
			w.await("a heartbeat about denied claims", func(_ []run.Event, heartbeats []member.Heartbeat) bool {
				return len(heartbeats) > 0 && heartbeats[len(heartbeats)-1].ClaimsDenied == want
			})
		}
		awaitDenied(false)
		fault := w.broker.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: w.names.Events(), Err: kerr.TopicAuthorizationFailed, Count: -1})
		w.stage(newRun("denied", 0))
		awaitDenied(true)
		fault.Remove()
		awaitDenied(false)
		stop()
	})
}
