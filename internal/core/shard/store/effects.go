package store

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

// Effects are the decisions of a Step. The shell commits them in one
// transaction, which may be that of a later Step (Intake.Commits).
type Effects struct {
	Enqueue []Enqueue
	Events  []run.Event
	Control []run.Control
	Dead    []Dead
	Notices []run.Notice
	// Signals go to the events of the shards of their jobs.
	Signals []run.Event
	// States are written under the names of their jobs. Forget contains the
	// names of jobs whose state is deleted.
	States []jobstate.JobState
	Forget []string
	// Timers, Parked, TimerAnswers and, unless it is nil, TimerCursor go to the topic timer-state. TimerResults
	// is for metrics: it has the result of each request, and timer.Fired for each firing.
	Timers       []timer.Write
	Parked       []*jobstate.ParkedRetry
	TimerAnswers []timer.Answer
	TimerCursor  timer.Cursor
	TimerResults []timer.Result
	// Succeeded contains the reports of success that the Step has handled. They
	// are already in the log, so nothing is written for them.
	Succeeded []run.Event
	// Checkpoint means that ReplayFrom has moved, so that a new owner replays
	// fewer events.
	Checkpoint bool
	// merged means that these are the effects of several Steps.
	merged bool
}

// Enqueue puts a run on a queue of its cluster. Partition is the partition that
// package placement has chosen, or placement.AnyPartition.
type Enqueue struct {
	Run       run.Run
	Queue     run.Queue
	Partition int32
	// Refused is the reason why the run cannot be enqueued. The shell sets it
	// and then tells the shard that the run was dropped.
	Refused string
}

// Dead is a dead letter. It has a cluster if it is about a run.
type Dead struct {
	Cluster string
	Letter  run.DeadLetter
}

// Empty reports whether there is nothing to commit.
func (f *Effects) Empty() bool {
	return f.Records() == 0 && !f.Checkpoint
}

// Positioned reports whether the events in the effects say how far the events
// topic was read. Otherwise the shard's record must say it.
func (f *Effects) Positioned() bool {
	return len(f.Events) > 0 && len(f.Control)+len(f.Dead)+len(f.Notices) == 0 && !f.Checkpoint && !f.merged
}

// Prepend puts effects that could wait before those of f, without the states that f replaces.
func (f *Effects) Prepend(earlier *Effects) {
	if earlier.Empty() {
		return
	}
	replaced := make(map[string]bool, len(f.States))
	for i := range f.States {
		replaced[f.States[i].Job] = true
	}
	f.States = append(slices.DeleteFunc(earlier.States, func(st jobstate.JobState) bool { return replaced[st.Job] }), f.States...)
	f.Events, f.Signals = append(earlier.Events, f.Events...), append(earlier.Signals, f.Signals...)
	f.Succeeded, f.merged = append(earlier.Succeeded, f.Succeeded...), true
}

// Records returns the number of records for the effects.
func (f *Effects) Records() int {
	return len(f.Enqueue) + len(f.Events) + len(f.Control) + len(f.Dead) + len(f.Notices) + len(f.Signals) + len(f.States) + len(f.Forget) +
		len(f.Timers) + len(f.Parked) + min(len(f.TimerAnswers), 1) + min(len(f.TimerCursor), 1)
}

// Event adds an event to the ledger. One that ends a run or a due time, or changes its result, needs ApplyResult instead.
func (s *Store) Event(e run.Event, now time.Time) {
	e.At = now.UTC()
	e.By = s.Config.By
	e.Step, e.Read = s.step, s.read
	s.Out.Events = append(s.Out.Events, e)
	if j := s.linkedJob(&e); j != nil { // a new owner cannot replay links
		s.Write(j)
	}
}

// ApplyResult adds an event that ends runs or due times, or changes their result, and applies it to the job: to its
// health, to what a corrected clock may reopen, and to the results that its dependants see.
func (s *Store) ApplyResult(e run.Event, now time.Time) {
	e.At = now.UTC()
	s.noteEnd(&e, now)
	s.Event(e, now)
	s.UpdateResults(&e, now)
}

// FirstEvent returns the first event about a run among those of this Step from index from on, or nil.
func (s *Store) FirstEvent(id run.ID, from int) *run.Event {
	if i := slices.IndexFunc(s.Out.Events[from:], func(e run.Event) bool { return e.Run == id }); i >= 0 {
		return &s.Out.Events[from+i]
	}
	return nil
}

// Signal sends sig from j to another job.
func (s *Store) Signal(j *Job, to string, sig run.Signal, now time.Time) {
	sig.From = j.Name
	s.Out.Signals = append(s.Out.Signals, run.Event{Type: run.EventSignal, Job: to, At: now.UTC(), By: s.Config.By, Signal: &sig})
}

// TellWorkers adds a record for the control topic.
func (s *Store) TellWorkers(c run.Control) { s.Out.Control = append(s.Out.Control, c) }

// DeadLetter adds a dead letter.
func (s *Store) DeadLetter(d Dead) { s.Out.Dead = append(s.Out.Dead, d) }

// RefuseRequest records why a request is not carried out, under the ID that its sender was
// given: that of the new run, of the backfill, or else of the request.
func (s *Store) RefuseRequest(r run.Request, reason string, now time.Time) {
	ev := run.Event{Job: r.Job, Reason: reason, AskedBy: r.By}
	ev.Run, ev.Due, ev.Trigger = r.NewRun()
	switch {
	case ev.Run != "":
		ev.Type, ev.State, ev.Original = run.EventSkipped, run.StateSkipped, r.Run
	case r.Type == run.RequestBackfill:
		ev.Type, ev.Backfill = run.EventBackfill, r.ID
		ev.Progress = &run.Progress{ID: r.ID, By: r.By, At: now.UTC(), From: r.From.UTC(), To: r.To.UTC(), Phase: run.PhaseCancelled}
	default:
		ev.Type, ev.Request, ev.RequestType = run.EventDiscarded, r.ID, r.Type
	}
	s.ApplyResult(ev, now)
}
