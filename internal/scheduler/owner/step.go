package owner

import (
	"context"
	"errors"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/ownership"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
	"github.com/belfry-cron/belfry/internal/scheduler/status"
)

const (
	// maxStepInterval is the longest wait between two steps, so that a shard soon notices if the clock was set
	// ahead. Usually a membership snapshot causes a step before that, because one arrives each second.
	maxStepInterval = 1500 * time.Millisecond
	// longStep is the time between two steps from which the shard may have missed changes of its jobs.
	longStep = maxStepInterval + 250*time.Millisecond
)

// These errors end a term after a long interruption. Only a load reads all pauses and edits of that time before it catches up.
var (
	errFrozen         = errors.New("this process was suspended or frozen, and its jobs may have changed meanwhile")
	errFellBehind     = errors.New("this process was frozen or has waited long for Kafka, and its jobs may have changed meanwhile")
	errWaitedForClock = errors.New("this process has waited for its clock, and its jobs may have changed meanwhile")
)

// stepper calls the core and commits its effects. The loader uses it for the first decisions of a term, the term's
// main loop for all later ones, and save for the last. It belongs to the owner's goroutine.
type stepper struct {
	p         *process.Process
	status    *status.Shard
	state     *ownership.State
	committer *committer
	pace      pace
}

// pace notices that a scheduler was frozen for some seconds. Its next step is then overdue, and would dispatch runs
// with old settings before the consumer has read the edits and pauses of that time. The stepper and the inbox
// both use it, on the owner's goroutine.
type pace struct {
	// lastStep is when the core was last called, and changesRead when inbox.readChanges last returned, by Clock.Elapsed.
	lastStep, changesRead time.Duration
}

// mustReadChanges reports whether the shard has neither stepped nor read all changes for longStep. The inbox asks after each wait,
// and then calls readChanges. The stepper asks between two steps, and then returns to the inbox.
func (p *pace) mustReadChanges(now time.Duration) bool {
	return now-max(p.lastStep, p.changesRead) > longStep
}

// step gives the core the inputs and the time, and commits its effects. If they did not fit into one transaction,
// or if a run could not be put on its queue, it steps again at once. It returns when the core has nothing more
// to decide. After an error the term must end, because the core may be ahead of the log.
func (s *stepper) step(ctx context.Context, inputs []shard.Input) error {
	for {
		now, inDoubt, err := s.p.Clock.Now(ctx)
		if err != nil {
			return err
		}
		if inDoubt {
			return s.awaitClock(ctx)
		}
		if s.fellBehind() {
			return errFellBehind
		}
		effects := s.decide(inputs, now)
		if err := s.committer.commit(ctx, effects); err != nil {
			return err
		}
		if err := s.committer.producer.Spent(); err != nil {
			return err
		}
		publishStep(s.status, s.state)

		inputs = refusedRuns(effects.Enqueue)
		interrupted := s.status.Loaded.Load() && s.pace.mustReadChanges(s.p.Clock.Elapsed())
		goesOn := s.state.HasMoreToDecide(!effects.Empty(), now) && !interrupted
		if len(inputs) == 0 && !goesOn {
			return nil
		}
	}
}

// decide calls the core once, and returns the effects that step must commit. If the shard has an unfinished run
// afterwards, it is marked as busy before the commit, so that the next membership snapshot comes with the end of its events.
func (s *stepper) decide(inputs []shard.Input, now time.Time) shard.Effects {
	s.pace.lastStep = s.p.Clock.Elapsed()
	effects := s.state.Core.Step(s.state.WithClockEvidence(inputs, s.p.Clock.Evidence()), now)
	if s.state.Core.Unfinished() > 0 {
		s.status.Idle.Store(false)
	}
	if s.p.MovingGap != nil { // the runs of an export must not reach a queue
		effects.Enqueue = nil
	}
	return effects
}

// fellBehind reports whether a loaded shard has missed due times since its last step. step asks before it calls the core.
//
// A process that is frozen or cut off during a commit can still finish it, and would then catch up before it has read the
// edits of that time. A wait that is shorter than the lead is no reason to load the shard again, because its runs are staged.
func (s *stepper) fellBehind() bool {
	return s.status.Loaded.Load() && s.p.Clock.Elapsed()-s.pace.lastStep > max(admission.Grace, s.p.Options.Lead)
}

// refusedRuns returns an input for each run that the committer could not put on its queue, because that is missing
// or the run is too large. step calls it after each commit, so that the core ends those runs in the next step.
func refusedRuns(runs []shard.Enqueue) (inputs []shard.Input) {
	for i := range runs {
		if q := &runs[i]; q.Refused != "" {
			inputs = append(inputs, shard.Refused{Run: q.Run, Reason: q.Refused})
		}
	}
	return inputs
}
