package notice

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// An occasion is something that has happened to a job, or a condition that holds. It has no targets yet.
type occasion struct {
	run.Notice
	// key distinguishes the causes of notices with the same When.
	key string
	// likeFailures is set if no rule can name the occasion, such as a pause after failures. It then
	// goes to the targets of that many failures in a row.
	likeFailures int
	// knownTo has the targets that have had a notice about its subject, and need no other.
	knownTo []string
}

// subject names the run or the deadline that o is about. It is empty if all notices of an incident
// report the same problem, as those of failures do.
func (o *occasion) subject() string {
	switch o.When { //nolint:exhaustive // the others have no subject
	case job.WhenLate:
		return cmp.Or(string(o.Run), keyOf(o.Due)) // waiting timers have no run
	case job.WhenLong, run.WhenUnknown:
		return string(o.Run) + " " + strconv.Itoa(o.Attempt)
	case job.WhenSkipped:
		return keyOf(o.Since)
	case job.WhenNoSuccess, job.WhenNotDone:
		return keyOf(o.Until)
	}
	return ""
}

// lateAfter returns the limit that a late run has exceeded. It is zero for other occasions.
func (o *occasion) lateAfter() time.Duration {
	if o.When != job.WhenLate {
		return 0
	}
	return o.Until.Sub(o.Since)
}

// newTo returns those of the targets that know neither of o nor of its cause.
func (o *occasion) newTo(targets []string) []string {
	return without(slices.Clone(targets), slices.Concat(o.knownTo, toldOfCause(&o.Notice)))
}

// wantedBy reports whether a rule asks for o.
func (o *occasion) wantedBy(rule *job.Notify) bool {
	switch {
	case o.likeFailures > 0:
		return wantsFailures(rule, o.likeFailures)
	case !slices.Contains(rule.When, o.When):
		return false
	case o.When == job.WhenFailing:
		return o.Count >= rule.FailuresInARow()
	case o.When == job.WhenSkipped:
		return o.Count >= skipsInARow(rule)
	case o.When == job.WhenLate:
		return o.lateAfter() == lateAfter(rule)
	}
	return true
}

// wantsFailures reports whether a rule asks to know of that many failures in a row.
func wantsFailures(rule *job.Notify, failures int) bool {
	failing := slices.Contains(rule.When, job.WhenFailing) && failures >= rule.FailuresInARow()
	return failing || slices.Contains(rule.When, job.WhenFailed)
}

func skipsInARow(rule *job.Notify) int { return cmp.Or(rule.InARow, job.DefaultInARow) }

func lateAfter(rule *job.Notify) time.Duration { return cmp.Or(rule.LateAfter, job.DefaultLateAfter) }

// aboutRun returns an occasion about a, which is in that state.
func aboutRun(when job.When, a *jobstate.Active, state run.State) occasion {
	n := run.Notice{When: when, Run: a.ID, Due: a.Due.UTC(), Trigger: a.Trigger, Attempt: a.Attempt, TimerKey: a.Override.Timer(), State: state}
	return occasion{Notice: n, key: string(a.ID)}
}

// aboutEnd returns an occasion about a, whose end is ev.
func aboutEnd(when job.When, a *jobstate.Active, ev *run.Event) occasion {
	o := aboutRun(when, a, ev.State)
	o.Reason, o.Outcome = ev.Reason, ev.Outcome
	return o
}

func keyOf(at time.Time) string { return at.UTC().Format(time.RFC3339Nano) }
