package edits

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

// What an edit does to a pending timer, as the end of a sentence.
const (
	timerDies        = "will become dead letters when due, because the parameters no longer fit; set them again, or undo the edit"
	timerOtherValues = "will fire with other values, because a parameter is gone or has a default that they did not have"
	timerLosesKey    = "will send neither key nor parameters in the body, because the field timers is gone"
)

// concernsTimers reports whether a change can lose pending timers or change what they run with:
// it deletes the job, or edits its parameters or its field timers.
func concernsTimers(c Change) bool {
	return c.Kind == Removed || c.Kind == Changed && (slices.Contains(c.Fields, "params") || slices.Contains(c.Fields, "timers"))
}

// StateWarnings returns, by job, what changes would do to pending timers, and which failures, pauses or holds a deletion drops. These
// are in the job's state, so comparing definitions does not show them. Every way of editing a job should call it.
func StateWarnings(ctx context.Context, author *change.Author, changes ...Change) map[string]string {
	changes = slices.DeleteFunc(slices.Clone(changes), func(c Change) bool { return !concernsTimers(c) })
	if len(changes) == 0 {
		return nil
	}
	only := ""
	if len(changes) == 1 {
		only = changes[0].Name
	}
	stored, errStates := scan.AdvisoryScan(ctx, author.Topics, states.Read, only)
	var dropped map[string]string
	if !errors.Is(errStates, scan.ErrAdvisoryTimeout) { // a second read would take as long
		dropped = droppedFailures(ctx, author, changes, stored.Jobs)
	}
	warnings := map[string]string{}
	for i := range changes {
		c := &changes[i]
		warning, err := timerWarning(ctx, author, c, new(stored.Jobs[c.Name]))
		err = cmp.Or(errStates, err)
		unread := err != nil && c.Before.Timers != nil // an edit needs no right to read them
		if unread || errors.Is(err, scan.ErrAdvisoryTimeout) {
			warning = "its pending timers were not checked: " + err.Error()
		}
		if c.Kind == Removed {
			warning = joinWarnings(warning, dropped[c.Name], deletionWarning(new(stored.Jobs[c.Name])))
		}
		if warning != "" {
			warnings[c.Name] = warning
		}
	}
	return warnings
}

// TimerWarningOf returns what the edit of one job would do to its pending timers, or "".
func TimerWarningOf(ctx context.Context, author *change.Author, before, after job.Job) string {
	c := Change{Kind: Changed, Name: before.Name, Fields: differing(before, after), Before: &before, Job: after}
	return StateWarnings(ctx, author, c)[c.Name]
}

// timerWarning returns how many pending timers a change deletes, breaks or gives other
// values, or "". For an edit, it reads all timers of the job.
func timerWarning(ctx context.Context, author *change.Author, c *Change, state *jobstate.JobState) (warning string, err error) {
	st := state.Timers
	if lost := st.Count() + state.UnstartedTimers(); c.Kind == Removed && lost > 0 {
		return timers.LostText(c.Name, lost), nil
	}
	if c.Kind == Removed || st == nil {
		return "", nil
	}
	was, will := st.Defaults.Edited(c.Before.Params, author.Now()), st.Defaults.Edited(c.Job.Params, author.Now())
	counts, err := timers.Count(ctx, author.Topics, c.Name, st.Epoch, func(t *timer.Timer) string {
		set := t.Last().Time
		return effectOnTimer(c.Before, &c.Job, was.Keep(t.Params, set, c.Before.Params), will.Keep(t.Params, set, c.Job.Params))
	})
	for _, effect := range slices.Sorted(maps.Keys(counts)) {
		warning = joinWarnings(warning, fmt.Sprintf("%d of its pending timers %s", counts[effect], effect))
	}
	return warning, err
}

// effectOnTimer says what an edit does to one pending timer, as the end of a sentence, or returns "" if it fires
// as before. The maps have the timer's parameters under the old and the new definition.
func effectOnTimer(before, after *job.Job, valuesBefore, valuesAfter map[string]string) string {
	was, errBefore := before.Params.CarryTimer(valuesBefore) // one that did not fit has no meaning to lose
	now, err := after.Params.CarryTimer(valuesAfter)
	if err != nil {
		return timerDies
	}
	for name := range before.Params {
		if errBefore == nil && now[name] != was[name] {
			return timerOtherValues
		}
	}
	sendsTimer := after.HTTP != nil && after.HTTP.Body == "" || after.Kafka != nil && after.Kafka.Value == ""
	if sendsTimer && before.Timers != nil && after.Timers == nil {
		return timerLosesKey
	}
	return ""
}

// deletionWarning returns a warning if the job to delete is paused or held, or "". The
// deletion ends that, so the job would run if it were applied again.
func deletionWarning(st *jobstate.JobState) string {
	switch {
	case st.Paused:
		return DeletesPause
	case st.IsHeld():
		return DeletesHold
	}
	return ""
}
