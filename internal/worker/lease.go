package worker

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// takeoverSeq is how far the numbers of an attempt's output jump with each takeover. Readers skip
// the numbers that they have seen, and no worker writes that many chunks.
const takeoverSeq = 10_000_000

// leases is what a worker knows about its attempts that other workers can adopt.
type leases struct {
	// silenceEnded is when a heartbeat last ended a silence of more than claim.HeartbeatStale, by
	// the monotonic clock.
	silenceEnded atomic.Int64
	// releases holds by run.Key what to do once the log has the outcome, as a func().
	releases sync.Map
}

// noteSilence is called before the acknowledgement of a heartbeat is recorded, which would hide
// the silence before it.
func (w *worker) noteSilence() {
	if w.heartbeatAge() > claim.HeartbeatStale {
		w.leases.silenceEnded.Store(int64(w.mono()))
	}
}

// inTouchSince returns when the worker started, or when its last silence ended.
func (w *worker) inTouchSince() time.Time {
	return time.Now().Add(time.Duration(w.leases.silenceEnded.Load()) - w.mono())
}

// silentSince reports whether shards may have taken this worker for lost at any time after since.
func (w *worker) silentSince(since time.Duration) bool {
	return w.heartbeatAge() > claim.HeartbeatStale || time.Duration(w.leases.silenceEnded.Load()) > since
}

// executeAdoptable runs an attempt that goes on without this worker, whose start was decided at
// the monotonic time since.
func (w *worker) executeAdoptable(ctx context.Context, r run.Run, a executor.Attempt, since time.Duration) {
	a.Lease = executor.Lease{Takeover: r.Takeovers > 0, NotBefore: r.NotBefore, Expired: func() bool { return w.silentSince(since) }}
	if r.Stop != "" {
		var cancel context.CancelCauseFunc
		ctx, cancel = context.WithCancelCause(ctx)
		cancel(errors.New(r.Stop))
	}
	out, goesOn := w.newOutput(r), false
	out.seq = r.Takeovers * takeoverSeq
	stream := executor.NewStream(a.OutputLimits(), func(chunk run.Output) {
		chunk.Last = chunk.Last && !goesOn
		out.send(chunk)
	})
	outcome := w.run(ctx, &r, a, stream.Output)
	if w.returnUnavailable(&r, &outcome) {
		return
	}
	goesOn = outcome.State == run.StateLost && run.HandsOver(outcome.Reason)
	stream.Close(&outcome)
	outcome.OutputCutBytes += out.cutBytes

	// After a takeover, what is left keeps an earlier worker that stood still from starting it again.
	if e, ok := w.o.Executors[a.Kind()].(executor.Releaser); ok && outcome.State != run.StateLost && r.Takeovers == 0 {
		w.leases.releases.Store(r.Key(), func() {
			if a.Lease.Expired() { // the shard may have ignored the outcome
				return
			}
			if err := e.Release(context.Background(), a); err != nil {
				w.o.Log.Warn("cannot clean up after an attempt. Its resources remain until they expire", "run", r.ID, "error", err)
			}
		})
	}
	w.ended(r, outcome)
}

// release is called by the loop when the log has the last event of a run.
func (w *worker) release(key run.Key) {
	if release, ok := w.leases.releases.LoadAndDelete(key); ok {
		w.runners.Go(release.(func()))
	}
}
