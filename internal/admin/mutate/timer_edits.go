package mutate

import (
	"cmp"
	"context"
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
	timerDies        = "will end among the dead letters when due, because the parameters no longer fit; set them again, or undo the edit"
	timerOtherValues = "will fire with other values, because a default has changed or a parameter is gone"
	timerLosesKey    = "will send neither key nor parameters in the body, because the field timers is gone"
)

// concernsTimers reports whether a change can lose timers, or change their meaning.
func concernsTimers(c admin.Change) bool {
	return c.Kind == admin.Removed || c.Kind == admin.Changed && (slices.Contains(c.Fields, "params") || slices.Contains(c.Fields, "timers"))
}

// TimerWarnings says, by job, what changes do to pending timers. Every way of editing a job calls it.
func (s *Mutator) TimerWarnings(ctx context.Context, changes ...admin.Change) map[string]string {
	changes = slices.DeleteFunc(slices.Clone(changes), func(c admin.Change) bool { return !concernsTimers(c) })
	if len(changes) == 0 {
		return nil
	}
	only := ""
	if len(changes) == 1 {
		only = changes[0].Name
	}
	states, errStates := s.topics.States(ctx, only)
	warnings := map[string]string{}
	for i := range changes {
		c := &changes[i]
		warning, err := s.timerWarning(ctx, c, states.Jobs[c.Name].Timers)
		if err = cmp.Or(errStates, err); err != nil && c.Before.Timers != nil { // an edit needs no right to read them
			warning = "its pending timers were not checked: " + err.Error()
		}
		if warning != "" {
			warnings[c.Name] = warning
		}
	}
	return warnings
}

// TimerWarningOf is like TimerWarnings for the edit of one job.
func (s *Mutator) TimerWarningOf(ctx context.Context, before, after job.Job) string {
	c := admin.Change{Kind: admin.Changed, Name: before.Name, Fields: differing(before, after), Before: &before, Job: after}
	return s.TimerWarnings(ctx, c)[c.Name]
}

func (s *Mutator) timerWarning(ctx context.Context, c *admin.Change, st *jobstate.TimerState) (warning string, err error) {
	if c.Kind == admin.Removed && st.Count() > 0 {
		return admin.LostTimersText(c.Name, st.Count()), nil
	}
	if c.Kind == admin.Removed || st == nil {
		return "", nil
	}
	counts, err := s.topics.CountTimers(ctx, c.Name, st.Epoch, func(t *timer.Timer) string { return effectOnTimer(c.Before, &c.Job, t.Params) })
	for _, effect := range slices.Sorted(maps.Keys(counts)) {
		warning = joinWarnings(warning, fmt.Sprintf("%d of its pending timers %s", counts[effect], effect))
	}
	return warning, err
}

// effectOnTimer returns what an edit does to a timer with the given values, or "".
func effectOnTimer(before, after *job.Job, given map[string]string) string {
	was, _ := before.Params.CarryTimer(given) // one that did not fit has no meaning to lose
	now, err := after.Params.CarryTimer(given)
	if err != nil {
		return timerDies
	}
	for name, value := range was {
		if now[name] != value {
			return timerOtherValues
		}
	}
	sendsTimer := after.HTTP != nil && after.HTTP.Body == "" || after.Kafka != nil && after.Kafka.Value == ""
	if sendsTimer && before.Timers != nil && after.Timers == nil {
		return timerLosesKey
	}
	return ""
}
