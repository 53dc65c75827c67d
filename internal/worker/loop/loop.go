package loop

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/worker/cpuuse"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/shim"
	"github.com/belfry-cron/belfry/internal/worker/heartbeats"
	"github.com/belfry-cron/belfry/internal/worker/inbox"
	"github.com/belfry-cron/belfry/internal/worker/incarnation"
	"github.com/belfry-cron/belfry/internal/worker/metrics"
	"github.com/belfry-cron/belfry/internal/worker/reporting"
	"github.com/belfry-cron/belfry/internal/worker/running"
	"github.com/belfry-cron/belfry/internal/worker/status"
)

// reportWait is how long after the drain time the loop waits until the last commands have
// ended and the last events are in the log.
const reportWait = 20 * time.Second

// Config is what a Loop uses.
type Config struct {
	// These are as in worker.Options, where DrainTime is called Drain.
	Cluster   string
	Executors executor.Table
	DrainTime time.Duration
	LockedOut func() bool
	OnEvent   func(run.Event, run.Run)

	// The loop publishes these for other goroutines.
	Control *status.Control
	Drain   *status.Drain
	Summary *status.Summary

	Self    *incarnation.Self
	Inbox   *inbox.Inbox
	Metrics *metrics.Metrics
	Log     *slog.Logger

	// These are the parts that the loop calls.
	Runner      *running.Runner
	Reporter    *reporting.Reporter
	Heartbeater *heartbeats.Heartbeater
	// Meter belongs to FollowCPUUse once that runs.
	Meter *cpuuse.Meter
}

// Loop owns a worker's claim.State. It passes inputs to the state, hands the effects to the other parts, and
// answers their questions. Except for FollowCPUUse, it belongs to the goroutine that called worker.Run.
type Loop struct {
	cfg     Config
	state   *claim.State
	clock   claim.Clock
	stepped claim.Now // the time of the last step
	batch   reporting.Batch
	// heartbeat is the number of the latest heartbeat.
	heartbeat int64
	// running has the function that kills each running command.
	running map[run.Key]context.CancelCauseFunc
	// idleClaimers has a channel to close for each claimer that waits until it may poll.
	idleClaimers map[run.Queue]chan struct{}
	// awaitingStep has the channels to close after the next step.
	awaitingStep []chan struct{}
	// unavailable says why each executor last could not begin an attempt.
	unavailable map[job.Kind]unavailability
	cpuDemand   cpuDemand
}

// New returns a loop that owns state from now on. Step and Adopt may be called before Run.
func New(cfg Config, state *claim.State) *Loop {
	return &Loop{
		cfg: cfg, state: state, running: map[run.Key]context.CancelCauseFunc{},
		idleClaimers: map[run.Queue]chan struct{}{}, unavailable: map[job.Kind]unavailability{}, cpuDemand: make(cpuDemand, 1),
	}
}

// Adopt takes over the commands that earlier processes of this worker have left running in shims. It is called
// once, before Run and before the first heartbeat, because a shard must learn who holds a run before it
// believes this process's heartbeats. It returns when a `claimed` event for each is in the log, or when ctx
// ends.
func (l *Loop) Adopt(ctx context.Context) {
	found, err := l.cfg.Runner.FindDetached()
	if err != nil {
		l.cfg.Log.Warn("cannot reattach to the commands that the previous worker process started. Their runs are marked as lost", "error", err)
	}
	for _, s := range found {
		r, err := topic.DecodeRun(s.Memo, l.cfg.Cluster)
		if err != nil {
			l.cfg.Log.Warn("cannot reattach to a command that the previous worker process started. Its run is marked as lost", "error", err)
			continue
		}
		ev := l.state.Adopt(r, l.cfg.Self.Author(), l.now())
		l.cfg.Log.Info("reattached to a running command", "job", r.Job, "run", r.ID, "fence", r.Fence)
		if !l.cfg.Reporter.WriteSync(ctx, ev, r.Shard) {
			return
		}
		l.cfg.OnEvent(ev, r)
		l.cfg.Meter.Adopt(s.PID())
		l.cfg.Runner.Reattach(l.killable(r.Key()), r, s)
	}
}

// Run handles the requests in the inbox, and steps the state whenever that has asked to be woken. When ctx
// ends, the worker drains: running commands get DrainTime and are then killed, or are killed at once if
// another process has taken the worker's name.
//
// Run returns nil when the last event of every run is in the log. If that takes reportWait longer, or Kafka
// has locked the worker out, it kills what still runs and returns an error.
func (l *Loop) Run(ctx context.Context) error {
	defer l.cfg.Inbox.Stop()
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	l.stepped = l.now()
	drain := ctx.Done()
	var expired, tooLate <-chan time.Time
	var unchanged bool // the state is as it was when the timer was set
	for !l.state.Done() {
		if drain == nil && len(l.running) == 0 && l.cfg.LockedOut != nil && l.cfg.LockedOut() {
			tooLate = time.After(0)
		}
		if !unchanged {
			l.sleep(timer)
		}
		unchanged = false
		select {
		case a := <-l.cfg.Inbox.Requests():
			// Each message of a transaction asks that, and sleep goes through the runs of all of them.
			_, unchanged = a.Question.(*inbox.CommitQuestion)
			l.handle(a)
		case <-timer.C:
			l.Step(claim.Tick{})
		case <-l.batch.Due():
			l.cfg.Reporter.Flush(&l.batch)
		case <-drain:
			drain = nil
			if errors.Is(context.Cause(ctx), incarnation.ErrReplaced) {
				tooLate = time.After(reportWait)
				l.Step(claim.Replaced{})
				break
			}
			l.cfg.Log.Info("draining", "limit", l.cfg.DrainTime)
			expired = time.After(l.cfg.DrainTime)
			l.Step(claim.Drain{})
		case <-expired:
			expired, tooLate = nil, time.After(reportWait)
			l.Step(claim.DrainExpired{})
		case <-tooLate:
			b := l.state.Heartbeat(l.now())
			l.Step(claim.Unreported{})
			for _, kill := range l.running {
				kill(errors.New(run.ReasonDraining))
			}
			return fmt.Errorf("worker %s stopped before Kafka accepted its reports about %d runs: they will count as lost",
				l.cfg.Self.Name, b.Runs)
		}
		l.wakeClaimers()
		busy := l.state.NeedsControlEnd(l.now())
		l.cfg.Control.SetNeeded(busy)
		if busy {
			l.cfg.Summary.Busy.Store(true)
		}
	}
	return nil
}

// sleep sets the timer to when the state next needs a Tick, or stops it. Run calls it before each wait. It
// asks as of the last step and not as of now, because the state takes all earlier instants for handled, and
// one may have passed since that step.
func (l *Loop) sleep(timer *time.Timer) {
	if in, ok := l.state.Wake(l.stepped); ok {
		timer.Reset(in - (l.cfg.Self.Mono() - l.stepped.Mono))
		return
	}
	timer.Stop()
}

// Leave has the heartbeater tell schedulers that the worker has shut down. It is called after Run has returned
// and the regular heartbeats have stopped. It sends nothing if commands were left running for the next
// process, because their runs would count as lost.
func (l *Loop) Leave() {
	if !l.state.Left() {
		l.cfg.Heartbeater.Leave(l.state.Heartbeat(l.now()))
	}
}

// handle handles a request that Run has received, together with those that wait behind it, up to the first
// question. The inputs among them go into one step, which is cheaper than a step for each. The question is
// answered after that step, so it sees everything that was sent before it.
func (l *Loop) handle(a inbox.Request) {
	var inputs []claim.Input
	for a.Question == nil {
		inputs = append(inputs, a.Input)
		if len(l.cfg.Inbox.Requests()) == 0 {
			l.Step(inputs...)
			return
		}
		a = <-l.cfg.Inbox.Requests() // cannot block: only the loop receives
	}
	if len(inputs) > 0 {
		l.Step(inputs...)
	}
	l.answer(a.Question)
}

// answer does what a question from another goroutine asks for, and replies. The asker is blocked meanwhile.
// Package inbox describes each question.
func (l *Loop) answer(question inbox.Question) {
	switch q := question.(type) {
	case *inbox.LimitQuestion:
		q.Reply.Send(l.limit(q.Queue))
	case *inbox.DecideQuestion:
		q.Reply.Send(l.decide(q.Queue, q.Polled))
	case *inbox.HeartbeatQuestion:
		q.Reply.Send(l.nextHeartbeat())
	case *inbox.CommitQuestion:
		q.Reply.Send(l.mayCommit(q.Key))
	case *inbox.UnavailableReport:
		l.noteUnavailable(q.Key, q.Kind, q.Err)
		q.Reply.Send(struct{}{})
	case *inbox.PressureReport:
		l.notePressure(q.Percent)
		q.Reply.Send(struct{}{})
	}
}

// limit returns how many runs the claimer of queue may poll. If that is none, the loop wakes the claimer as soon as
// it may poll again.
func (l *Loop) limit(queue run.Queue) inbox.Limit {
	if runs := l.state.Limit(queue, l.now()); runs != 0 {
		return inbox.Limit{Runs: runs}
	}
	canPoll := make(chan struct{})
	l.idleClaimers[queue] = canPoll
	return inbox.Limit{CanPoll: canPoll}
}

// decide returns what a claimer is to do with the runs that it has polled from queue.
func (l *Loop) decide(queue run.Queue, polled []claim.Polled) inbox.Decision {
	decided := l.state.Decide(queue, polled, l.now())
	if decided.Claims > 0 {
		l.cfg.Control.Refresh() // a run that is due starts once control was read up to now
	}
	return inbox.Decision{Claim: decided, Heartbeat: l.heartbeat}
}

// nextHeartbeat checks the executors, and returns what the next heartbeat says about runs and slots. It also
// publishes whether the worker is busy, and which runs are overdue.
func (l *Loop) nextHeartbeat() claim.Heartbeat {
	l.checkHealth()
	said := l.state.Heartbeat(l.now())
	l.heartbeat = said.Number
	l.cpuDemand.set(said.NeedsCPUUse)
	l.cfg.Summary.Busy.Store(said.Runs > 0)
	runs, longest := l.state.Overdue(l.now())
	l.cfg.Summary.Overdue.Set(status.Overdue{Runs: runs, Oldest: time.Now().Add(-longest)})
	return said
}

// mayCommit returns whether the transaction of a run may be committed. If the state cannot tell yet, the loop wakes
// the asker after its next step.
func (l *Loop) mayCommit(key run.Key) inbox.CommitAnswer {
	permission := l.state.MayCommit(key, l.now())
	if permission != claim.AskAgain {
		return inbox.CommitAnswer{Permission: permission}
	}
	stepped := make(chan struct{})
	l.awaitingStep = append(l.awaitingStep, stepped)
	return inbox.CommitAnswer{Permission: permission, Stepped: stepped}
}

// Step passes inputs to the state and carries out the resulting effects. Before that, it frees what was kept
// for runs that have ended. Afterwards it wakes those who waited for a step, and flushes urgent events. Every
// input goes through it. From outside it is only called before Run, with the stored records of the control
// topic.
func (l *Loop) Step(inputs ...claim.Input) {
	for _, in := range inputs {
		switch in := in.(type) {
		case claim.Exited:
			l.release(in.Key, nil)
		case claim.Committed:
			l.release(in.Key, nil)
		case claim.Refused:
			l.release(in.Key, nil)
		case claim.Settled:
			l.cfg.Runner.Settled(in.Key)
		case claim.Controlled:
			if in.Control.Type == run.ControlFree {
				l.clock.Observe(in.Control.At, l.cfg.Self.Mono())
			}
		}
	}
	l.stepped = l.now()
	for _, e := range l.state.Steps(inputs, l.stepped) {
		l.perform(e)
	}
	for _, waiting := range l.awaitingStep {
		close(waiting)
	}
	l.awaitingStep = nil
	l.publishDrain()
	if l.batch.Urgent() {
		l.cfg.Reporter.Flush(&l.batch)
	}
}

// perform hands one effect of a step to the part that carries it out. It does not wait for the result, which
// comes back through the inbox as an input.
func (l *Loop) perform(e claim.Effect) {
	switch e := e.(type) {
	case claim.Exec:
		ctx, decided := l.killable(e.Run.Key()), l.now()
		// `starting` was in the log before; it is shown now that the command starts.
		l.cfg.OnEvent(l.cfg.Self.Author().Event(run.EventStarting, &e.Run, time.Now()), e.Run)
		l.cfg.Runner.Start(ctx, e, decided)
	case claim.SendHeartbeat:
		l.cfg.Heartbeater.Soon()
	case claim.LookUpControl:
		l.cfg.Control.Refresh()
	case claim.ReadLane:
		go l.cfg.Heartbeater.ReadLane(e)
	case claim.Kill:
		l.cfg.Log.Info("killing a command", "run", e.Key.ID, "fence", e.Key.Fence, "reason", e.Reason)
		if cancel := l.running[e.Key]; cancel != nil {
			cancel(errors.New(e.Reason))
		}
	case claim.Leave:
		l.cfg.Log.Info("leaving a command running for the next worker process", "run", e.Key.ID, "fence", e.Key.Fence)
		l.release(e.Key, shim.ErrLeft)
	case claim.SendStarting, claim.SendFinished, claim.SendReturned, claim.SendDropped:
		l.cfg.Reporter.Queue(&l.batch, e)
	}
}

// killable returns the context for a command that is about to be started or reattached to, and keeps its
// cancel function, so that a later claim.Kill can end the command.
func (l *Loop) killable(k run.Key) context.Context {
	ctx, cancel := context.WithCancelCause(context.Background())
	l.running[k] = cancel
	return ctx
}

// release cancels the context of a run's goroutine and forgets it, if the run has one. It is called with a nil
// cause when that goroutine has finished, and with shim.ErrLeft to make it let go of a command that keeps
// running.
func (l *Loop) release(k run.Key, cause error) {
	if cancel := l.running[k]; cancel != nil {
		cancel(cause)
		delete(l.running, k)
	}
}

// wakeClaimers wakes each claimer that was told to poll nothing, if the worker can now take runs from its
// queue. Run calls it after everything that it handles.
func (l *Loop) wakeClaimers() {
	for q, woken := range l.idleClaimers {
		if l.state.CanPoll(q, l.now()) {
			close(woken)
			delete(l.idleClaimers, q)
		}
	}
}

// publishDrain tells the claimers whether an operator has drained the worker, and logs a change. It is called
// after every step.
func (l *Loop) publishDrain() {
	drained := l.state.Drained()
	changed := l.cfg.Drain.Set(drained)
	switch {
	case !changed:
	case drained:
		l.cfg.Log.Info("this worker is drained and does not start new runs")
	default:
		l.cfg.Log.Info("this worker is no longer drained")
	}
}

// now reads the wall clock and the monotonic clock, for each call of the state. If the wall clock is far ahead
// of the schedulers' time, it returns their time instead.
func (l *Loop) now() claim.Now {
	return l.clock.Correct(claim.Now{Wall: time.Now().Round(0), Mono: l.cfg.Self.Mono()})
}
