package worker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor/shim"
)

// reportWait is how long after the drain time the loop waits until the last commands have
// ended and the last events are in the log.
const reportWait = 20 * time.Second

// loop owns the state: it passes inputs to it, carries out the effects, and wakes when
// the state asks for it. It returns when a drain has finished, and fails if that takes
// too long.
func (w *worker) loop(ctx context.Context) error {
	defer close(w.stopped)
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	w.stepped = w.now()
	drain := ctx.Done()
	var expired, tooLate <-chan time.Time
	for !w.state.Done() {
		if drain == nil && len(w.running) == 0 && w.o.LockedOut != nil && w.o.LockedOut() {
			tooLate = time.After(0)
		}
		w.sleep(timer)
		select {
		case a := <-w.requests:
			w.handle(a)
		case <-timer.C:
			w.step(claim.Tick{})
		case <-w.batch.due:
			w.flushEvents()
		case <-drain:
			drain = nil
			if errors.Is(context.Cause(ctx), ErrReplaced) {
				tooLate = time.After(reportWait)
				w.step(claim.Replaced{})
				break
			}
			w.o.Log.Info("draining", "limit", w.o.Drain)
			expired = time.After(w.o.Drain)
			w.step(claim.Drain{})
		case <-expired:
			expired, tooLate = nil, time.After(reportWait)
			w.step(claim.DrainExpired{})
		case <-tooLate:
			b := w.state.Heartbeat(w.now())
			w.step(claim.Unreported{})
			w.killAll()
			return fmt.Errorf("worker %s stopped before Kafka accepted its reports about %d runs: they will count as lost",
				w.o.Name, b.Runs)
		}
		w.wakeClaimers()
		busy := w.state.NeedsControlEnd(w.now())
		w.progress.setNeeded(busy)
		if busy {
			w.busy.Store(true)
		}
	}
	return nil
}

// sleep sets the timer to when the state asks to be woken. It asks as of the last step, because
// the state takes all earlier instants for done, and one may have passed since.
func (w *worker) sleep(timer *time.Timer) {
	if in, ok := w.state.Wake(w.stepped); ok {
		timer.Reset(in - (w.mono() - w.stepped.Mono))
		return
	}
	timer.Stop()
}

// loopRequest is an input for the state, or a function for the loop to call.
type loopRequest struct {
	in   claim.Input
	call func()
}

// handle handles an ask, together with the inputs that have arrived since, up to the first
// call.
func (w *worker) handle(a loopRequest) {
	var inputs []claim.Input
	for a.call == nil {
		inputs = append(inputs, a.in)
		if len(w.requests) == 0 {
			w.step(inputs...)
			return
		}
		a = <-w.requests // cannot block: only the loop receives
	}
	if len(inputs) > 0 {
		w.step(inputs...)
	}
	a.call()
}

func (w *worker) step(inputs ...claim.Input) {
	for _, in := range inputs {
		if ended, ok := in.(claim.Exited); ok {
			w.forgetRunner(ended.Key)
		}
		if committed, ok := in.(claim.Committed); ok {
			w.forgetRunner(committed.Key)
		}
		if refused, ok := in.(claim.Refused); ok {
			w.forgetRunner(refused.Key)
		}
		if told, ok := in.(claim.Controlled); ok && told.Control.Type == run.ControlFree {
			w.clock.Observe(told.Control.At, w.mono())
		}
		if settled, ok := in.(claim.Settled); ok {
			w.shims.settle(settled.Key)
			w.release(settled.Key)
			w.lookedUp.Delete(settled.Key)
		}
	}
	w.stepped = w.now()
	for _, e := range w.state.Steps(inputs, w.stepped) {
		w.perform(e)
	}
	for _, waiting := range w.awaitingStep {
		close(waiting)
	}
	w.awaitingStep = nil
	w.followDrain()
	if w.batch.urgent {
		w.flushEvents()
	}
}

// perform carries out one effect without waiting for its end.
func (w *worker) perform(e claim.Effect) {
	switch e := e.(type) {
	case claim.Exec:
		ctx, cancel := context.WithCancelCause(context.Background())
		w.running[e.Run.Key()] = cancel
		decided := w.now()
		// `starting` was in the log before; it is shown now that the command starts.
		w.o.OnEvent(w.author().Event(run.EventStarting, &e.Run, time.Now()), e.Run)
		w.runners.Go(func() { w.execute(ctx, e, decided) })
	case claim.SendHeartbeat:
		w.heartbeater.Soon()
	case claim.LookUpControl:
		w.progress.refresh()
	case claim.ReadLane:
		go w.readLane(e)
	case claim.Kill:
		w.o.Log.Info("killing a command", "run", e.Key.ID, "fence", e.Key.Fence, "reason", e.Reason)
		if cancel := w.running[e.Key]; cancel != nil {
			cancel(errors.New(e.Reason))
		}
	case claim.Leave:
		w.o.Log.Info("leaving a command running for the next worker process", "run", e.Key.ID, "fence", e.Key.Fence)
		if cancel := w.running[e.Key]; cancel != nil {
			cancel(shim.ErrLeft)
			delete(w.running, e.Key)
		}
	case claim.SendStarting, claim.SendFinished, claim.SendReturned, claim.SendDropped:
		ev, r, _ := w.author().Report(e, time.Now())
		w.count(ev)
		w.batch.add(report{ev, r, w.record(ev, r.Shard)}, w.mono())
	}
}

// count counts an event by which a run ends or leaves this worker.
func (w *worker) count(ev run.Event) {
	if ev.Type == run.EventFinished {
		w.metrics.outcomes.WithLabelValues(ev.Outcome.State.Label()).Inc()
	}
	if ev.Type == run.EventReturned {
		w.metrics.returns.WithLabelValues(run.ReasonLabel(ev.Reason)).Inc()
	}
	if ev.Type == run.EventDropped {
		w.metrics.drops.WithLabelValues(run.ReasonLabel(ev.Reason)).Inc()
	}
}

func (w *worker) forgetRunner(k run.Key) {
	if cancel := w.running[k]; cancel != nil {
		cancel(nil)
		delete(w.running, k)
	}
}

// killAll kills every command.
func (w *worker) killAll() {
	for _, cancel := range w.running {
		cancel(errors.New(run.ReasonDraining))
	}
}

// wakeClaimers wakes each claimer that may poll again.
func (w *worker) wakeClaimers() {
	for q, woken := range w.idleClaimers {
		if w.state.CanPoll(q, w.now()) {
			close(woken)
			delete(w.idleClaimers, q)
		}
	}
}

// send sends the loop an input, or drops it once the loop has ended.
func (w *worker) send(in claim.Input) {
	select {
	case w.requests <- loopRequest{in: in}:
	case <-w.stopped:
	}
}

// inLoop lets the loop call f, and waits for it. It returns false if the loop has ended
// without calling f.
func (w *worker) inLoop(f func()) bool {
	done := make(chan struct{})
	select {
	case w.requests <- loopRequest{call: func() { f(); close(done) }}:
	case <-w.stopped:
		return false
	}
	select {
	case <-done:
		return true
	case <-w.stopped:
	}
	select {
	case <-done: // it was the last that the loop did
		return true
	default:
		return false
	}
}
