package chain

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// view returns the facts as they are once the shards have the requests of s. With CurrentSchedule, those
// replace the schedules that the jobs had in the period.
func (s *Spec) view(f *Facts) *Facts {
	if !s.CurrentSchedule {
		return f
	}
	view := *f
	view.times, view.results = map[string]past.DueTimes{}, map[string]*results{}
	for _, name := range s.Members(f.Graph) {
		view.times[name] = f.dueTimes(name).Replace(s.From.Add(-1), s.To)
	}
	return &view
}

// currentScheduleHasOne reports whether the current schedule of a job has a past due time in the period.
func (p *planner) currentScheduleHasOne(name string) bool {
	due := p.dueTimes(name).Current().Next(p.From.Add(-1))
	return !due.IsZero() && !due.After(instant.Earliest(p.To, p.Now))
}

// pastOf returns the schedules that the shard must record for a backfill, so that a later edit does not move its due
// times. The time since the job has had its current schedule needs none.
func (p *planner) pastOf(r *run.Request) []past.Period {
	st, times := p.States[r.Job], p.dueTimes(r.Job)
	until := st.ScheduledSince()
	if st.Version == "" { // no scheduler has seen the job yet
		until = p.Now
	}
	var kept []past.Period
	for _, part := range r.Ranges {
		kept = append(kept, times.Keep(part.From.Add(-1), times.AfterLast(part.To))...)
	}
	// This joins the parts, and brings what CurrentSchedule has replaced or a followed job has had between them.
	kept = append(kept, times.Recorded(r.From.Add(-1), r.To)...)
	return new(past.Record).With(past.Before(past.Join(kept), until)...).Periods
}

// warnOfUnknownSchedule names the due times of a backfill that the job may not have had. OnlyMissed has its own warning.
func (p *planner) warnOfUnknownSchedule(name string, due []time.Time) {
	guessed := slices.DeleteFunc(slices.Clone(due), p.dueTimes(name).Known)
	if len(guessed) > 0 && !p.OnlyMissed && !p.Outdated(name) {
		p.warn("%s follows the current schedule, because the one that the job had then is not recorded", p.describe(name, guessed))
	}
}
