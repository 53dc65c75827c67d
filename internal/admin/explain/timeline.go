package explain

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Step is a line of a run's timeline.
type Step struct {
	At time.Time
	// Event is the type of the event behind it, or "" for the due time. State is set if it ends an attempt or the run.
	Event run.EventType
	State run.State
	// Title says what happened, and Detail, which may be empty, says more.
	Title, Detail string
}

// Timeline returns what has happened to a run, in order, for the terminal and the browser. Both show
// the needs in their own way. span formats a duration.
func Timeline(r *ledger.Run, span func(time.Duration) string) []Step {
	all := []Step{{At: r.Due, Title: "due", Detail: triggerNote(r)}}
	for i := range r.Attempts {
		all = append(all, attemptSteps(r, &r.Attempts[i], span)...)
	}
	for _, n := range r.Notes {
		nextAttemptTells := n.Type == run.EventRetrying && n.Attempt < len(r.Attempts)
		needsTell := beginsWait(n)
		wasOnTime := n.Type == run.EventClockSetBack && n.Reason == run.ClockWasBehind
		if !nextAttemptTells && !needsTell && !wasOnTime {
			all = append(all, Step{At: n.At, Event: n.Type, Title: noteWord(n.Type), Detail: noteText(n)})
		}
	}
	if r.Ended() {
		last, _ := r.Last()
		why := run.Why(r.Reason, last.Outcome.WithoutOutput())
		all = append(all, Step{At: r.EndedAt, Event: run.EventEnded, State: r.State, Title: waits.StateWord(r.State), Detail: why})
	}
	all = slices.DeleteFunc(all, func(s Step) bool { return s.At.IsZero() })
	slices.SortStableFunc(all, func(a, b Step) int { return a.At.Compare(b.At) })
	return all
}

// attemptSteps returns the lines of a timeline for one attempt: scheduled, assigned, started and
// ended. Those that have not happened have no time, and Timeline drops them.
func attemptSteps(r *ledger.Run, a *ledger.Attempt, span func(time.Duration) string) []Step {
	started := Step{At: a.StartedAt, Event: run.EventStarting, Title: "started"}
	if r.IsParent() {
		started.Title, started.Detail = "began", runs.HostsText(len(r.Hosts))
		return []Step{started}
	}
	late, hasStarted := a.Lateness()
	if hasStarted {
		started.Detail = LatenessText(late, span)
	}
	scheduled := Step{At: a.EnqueuedAt, Event: run.EventEnqueued, Title: "scheduled"}
	if wait := a.NotBefore.Sub(r.Due); wait >= time.Millisecond {
		scheduled.Detail = "to start " + span(wait) + " after the due time"
		if a.Number == 1 && len(r.Needs) > 0 && !r.Trigger.Repeats() {
			scheduled.Detail += ", having waited for its dependencies"
		}
		if hasStarted { // "52ms late" would contradict the line before
			started.Detail = span(max(late, 0)) + " after the planned start"
		}
	}
	all := []Step{scheduled, {At: a.ClaimedAt, Event: run.EventClaimed, Title: "assigned", Detail: "to worker " + a.Worker}, started}
	if a.Outcome != nil {
		all = append(all, outcomeStep(a.Outcome, span))
	}
	if len(r.Attempts) > 1 {
		for i := range all {
			all[i].Detail = strings.TrimSuffix(fmt.Sprintf("attempt %d, %s", a.Number, all[i].Detail), ", ")
		}
	}
	return all
}

// outcomeStep returns the line of a timeline for the end of an attempt: why it failed, or else how long it took.
func outcomeStep(o *run.Outcome, span func(time.Duration) string) Step {
	s := Step{At: o.EndedAt, Event: run.EventFinished, State: o.State, Title: "command ended", Detail: run.Why("", o)}
	if o.Status != "" {
		s.Title = "attempt ended"
	}
	if s.Detail != "" || o.StartedAt.IsZero() {
		return s
	}
	s.Detail = "took " + span(o.Duration())
	if o.Status != "" {
		s.Detail += ", " + o.Status
	} else if o.ExitCode != 0 {
		s.Detail += ", exit " + o.Exit()
	}
	return s
}

// LatenessText returns "on time", or how late a start was, as in "3s late". span formats the duration.
func LatenessText(late time.Duration, span func(time.Duration) string) string {
	if late < time.Millisecond {
		return "on time"
	}
	return span(late) + " late"
}

// RemedyOf returns the advice of the table of reasons for a run that waits or was skipped, or "" if there is nothing
// to do. A run that has failed gets none, because its dead letter may already be closed.
func RemedyOf(state run.State, reason string) string {
	remedy := run.Reason(reason).Info().Remedy
	neverStarted := state == run.StateWaiting || state == run.StateSkipped
	if !neverStarted || strings.HasPrefix(remedy, "Nothing") {
		return ""
	}
	return strings.ReplaceAll(remedy, "`", `"`)
}

// triggerNote says what has caused a run, such as its schedule, a timer or a requeue, for the first line of its timeline.
func triggerNote(r *ledger.Run) string {
	switch r.Trigger {
	case run.TriggerSchedule:
		return "by its schedule"
	case run.TriggerCatchUp:
		return "caught up later, because no scheduler was running"
	case run.TriggerManual:
		if r.TimerKey != "" {
			return "started by a timer"
		}
		return "started manually"
	case run.TriggerRequeue:
		return "requeued by a user"
	case run.TriggerReplay:
		return "replayed with the original job definition"
	case run.TriggerBackfill:
		return "requested by a backfill"
	}
	return string(r.Trigger)
}

// noteWord returns the title under which a timeline shows an event of this type, such as "will be retried".
func noteWord(t run.EventType) string {
	switch t {
	case run.EventRecalling:
		return "recalled"
	case run.EventRetrying:
		return "will be retried"
	case run.EventLost:
		return "lost"
	case run.EventDeferred:
		return "waiting"
	case run.EventWithdrawn:
		return "taken off its queue"
	case run.EventLate:
		return "reported too late"
	case run.EventReturned:
		return "returned by the worker"
	case run.EventDropped:
		return "not started by the worker"
	case run.EventDiscarded:
		return "discarded"
	case run.EventClaimed:
		return "reattached after a worker restart"
	case run.EventMarked:
		return "marked as succeeded"
	case run.EventClockSetBack:
		return "ran early; the clock was set back"
	case run.EventEnqueued, run.EventSkipped, run.EventEnded, run.EventSignal, run.EventBackfill, run.EventStarting, run.EventFinished:
	}
	return string(t)
}

// noteText returns the detail of a timeline's line about an event: its reason in words, and who has caused it.
func noteText(n ledger.Note) string {
	text, author := run.Words(n.Reason), noteAuthor(n)
	switch {
	case author == "":
		return text
	case text == "":
		return author
	}
	return text + " (" + author + ")"
}

// noteAuthor says who has caused an event of a run, as in "reported by worker web1", or returns "" if that is not recorded.
func noteAuthor(n ledger.Note) string {
	switch {
	case n.By == "":
		return ""
	case n.Type == run.EventMarked:
		return "by " + n.By
	case n.Type.FromWorker():
		return "reported by worker " + n.By
	}
	return "decided by scheduler " + strconv.Quote(n.By)
}
