package worker

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/shim"
)

// shimSessions holds the shims of this worker's runs, until the log has the end of each.
type shimSessions struct {
	mu    sync.Mutex
	byRun map[run.Key]*shim.Session
}

func (k *shimSessions) add(key run.Key, s *shim.Session) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.byRun == nil {
		k.byRun = map[run.Key]*shim.Session{}
	}
	k.byRun[key] = s
}

// settle releases the shim of a run, if it has one.
func (k *shimSessions) settle(key run.Key) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if s := k.byRun[key]; s != nil {
		delete(k.byRun, key)
		go s.Settle()
	}
}

// owner identifies this worker to shims.
func (w *worker) owner() shim.Owner {
	return shim.Owner{Installation: w.partitions.installation, Worker: w.o.Name}
}

// adopt takes over the commands that earlier processes of this worker have left. It returns
// when the log says so, or when ctx ends.
func (w *worker) adopt(ctx context.Context) {
	found, err := shim.Find(w.owner())
	if err != nil {
		w.o.Log.Warn("cannot reattach to the commands that the previous worker process started. Their runs are marked as lost", "error", err)
	}
	for _, s := range found {
		r, err := topic.DecodeRun(s.Memo, w.o.Cluster)
		if err != nil {
			w.o.Log.Warn("cannot reattach to a command that the previous worker process started. Its run is marked as lost", "error", err)
			continue
		}
		ev := w.state.Adopt(r, w.author(), w.now())
		w.o.Log.Info("reattached to a running command", "job", r.Job, "run", r.ID, "fence", r.Fence)
		if !w.write(ctx, ev, r.Shard) {
			return
		}
		w.o.OnEvent(ev, r)
		w.lastHeartbeat.withhold(r.Key())
		running, cancel := context.WithCancelCause(context.Background())
		w.running[r.Key()] = cancel
		w.runners.Go(func() {
			defer w.commands.begin(r.Key(), time.Now())()
			w.followDetached(running, r, s)
		})
	}
}

// write writes an event, as often as it takes. It returns false if ctx ends before that.
func (w *worker) write(ctx context.Context, ev run.Event, shard int32) bool {
	for {
		err := w.reports.ProduceSync(ctx, w.record(ev, shard))
		if err == nil {
			return true
		}
		w.reportFailed(ev.Type, ev.Run, err)
		select {
		case <-ctx.Done():
			return false
		case <-time.After(reportRetry):
		}
	}
}

// aloneFor returns how long the command of r may go on without a worker. No other worker starts a pinned
// run, and while the worker of up is away, so is the shard that could give a run up. Their limit only clears
// up after a worker that never returns.
func (w *worker) aloneFor(r *run.Run) time.Duration {
	if r.Pinned || w.o.Successor && !r.EndsOutOfTouch() {
		return 24 * time.Hour
	}
	return claim.HeartbeatLost
}

// startDetached starts a command that outlives this worker, and follows it to its end.
func (w *worker) startDetached(ctx context.Context, r run.Run, a executor.Attempt) {
	memo, err := topic.EncodeRun(r)
	if err != nil {
		w.ended(r, executor.NotStarted(err))
		return
	}
	o := w.o.Commands
	s, err := shim.Start(w.o.Shim, shim.Spec{
		Owner: w.owner(), Name: r.Key().String(), Memo: memo, Attempt: a, Alone: w.aloneFor(&r),
		Keeper: w.o.Keeper, Resources: o.Room.Run, RequireLimits: o.RequireLimits, DropRoot: !o.Privileged, Sealed: !o.Setuid,
	})
	if err != nil {
		w.cannotStart(context.WithoutCancel(ctx), r, err)
		return
	}
	w.followDetached(ctx, r, s)
}

// followDetached follows a command in a shim to its end. If the command goes on without this worker,
// nobody is told.
func (w *worker) followDetached(ctx context.Context, r run.Run, s *shim.Session) {
	w.shims.add(r.Key(), s)
	out := w.newOutput(r)
	logged := w.outputLog(&r)
	end, err := s.Attend(ctx, w.heartbeatAge, func(chunk run.Output, taken func()) {
		out.seq = max(out.seq, chunk.Seq)
		out.taken = taken
		out.send(chunk)
		if chunk.CutBytes > 0 { // a shim passes on only what is stored
			logged.Flush()
			logged.Output(executor.Stderr, fmt.Appendf(nil, "belfry: %d bytes of output are left out\n", chunk.CutBytes))
		}
		logged.Output(chunk.Stream, chunk.Data)
	})
	logged.Flush()
	switch {
	case errors.Is(err, shim.ErrLeft):
		return
	case err != nil:
		w.o.Log.Error("lost contact with a running command, which may still be running. Run belfry explain to check the run", "run", r.ID, "error", err)
		end = run.Outcome{State: run.StateLost, ExitCode: -1, Reason: run.ReasonKeeperLost, EndedAt: time.Now().UTC()}
	}
	end.OutputCutBytes += out.cutBytes
	w.ended(r, end)
}

// heartbeatAge returns how long ago this worker sent the latest heartbeat that Kafka has acknowledged.
func (w *worker) heartbeatAge() time.Duration {
	return w.mono() - w.acks.since()
}
