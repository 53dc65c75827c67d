package mutate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin"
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

// concernsTimers reports whether a change can lose timers, or change their meaning.
func concernsTimers(c admin.Change) bool {
	return c.Kind == admin.Removed || c.Kind == admin.Changed && (slices.Contains(c.Fields, "params") || slices.Contains(c.Fields, "timers"))
}

// StateWarnings says, by job, what changes do to pending timers, pauses and holds. Every way of editing a job calls it.
func (s *Mutator) StateWarnings(ctx context.Context, changes ...admin.Change) map[string]string {
	changes = slices.DeleteFunc(slices.Clone(changes), func(c admin.Change) bool { return !concernsTimers(c) })
	if len(changes) == 0 {
		return nil
	}
	only := ""
	if len(changes) == 1 {
		only = changes[0].Name
	}
	states, errStates := admin.AdvisoryRead(ctx, s.topics.States, only)
	warnings := map[string]string{}
	for i := range changes {
		c := &changes[i]
		warning, err := s.timerWarning(ctx, c, new(states.Jobs[c.Name]))
		err = cmp.Or(errStates, err)
		unread := err != nil && c.Before.Timers != nil // an edit needs no right to read them
		if unread || errors.Is(err, admin.ErrAdvisoryTimeout) {
			warning = "its pending timers were not checked: " + err.Error()
		}
		if c.Kind == admin.Removed {
			warning = joinWarnings(warning, deletionWarning(new(states.Jobs[c.Name])))
		}
		if warning != "" {
			warnings[c.Name] = warning
		}
	}
	return warnings
}

// TimerWarningOf is like StateWarnings for the edit of one job.
func (s *Mutator) TimerWarningOf(ctx context.Context, before, after job.Job) string {
	c := admin.Change{Kind: admin.Changed, Name: before.Name, Fields: differing(before, after), Before: &before, Job: after}
	return s.StateWarnings(ctx, c)[c.Name]
}

func (s *Mutator) timerWarning(ctx context.Context, c *admin.Change, state *jobstate.JobState) (warning string, err error) {
	st := state.Timers
	if lost := st.Count() + state.UnstartedTimers(); c.Kind == admin.Removed && lost > 0 {
		return admin.LostTimersText(c.Name, lost), nil
	}
	if c.Kind == admin.Removed || st == nil {
		return "", nil
	}
	was, will := st.Defaults.Edited(c.Before.Params, s.now()), st.Defaults.Edited(c.Job.Params, s.now())
	counts, err := s.topics.CountTimers(ctx, c.Name, st.Epoch, func(t *timer.Timer) string {
		set := t.Last().Time
		return effectOnTimer(c.Before, &c.Job, was.Keep(t.Params, set, c.Before.Params), will.Keep(t.Params, set, c.Job.Params))
	})
	for _, effect := range slices.Sorted(maps.Keys(counts)) {
		warning = joinWarnings(warning, fmt.Sprintf("%d of its pending timers %s", counts[effect], effect))
	}
	return warning, err
}

// effectOnTimer returns what an edit does to a timer with those values before and after it, or "".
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
