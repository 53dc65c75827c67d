package read

import (
	"database/sql"
	"iter"
	"time"

	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// healthFacts are the stored facts from which the conditions of a job follow.
type healthFacts struct {
	failures                                              int
	paused, aside, blocked, overdue, stalled, hangs, held bool
	// firstRun, firstDueTime and firstTimer are when the earliest unstarted run, undecided due time and pending timer should start.
	firstRun, firstDueTime, firstTimer sql.NullInt64
	encodedAdjustments                 []byte
}

// healthColumns are those of healthFacts, for jobs j and stands s.
const healthColumns = `s.failures, j.paused <> 0, j.aside <> '', j.name IN (SELECT name FROM blocked), j.name IN (SELECT name FROM not_in_time),
	j.name IN (SELECT name FROM verdicts WHERE since IS NOT NULL), s.oldest, s.overdue, (SELECT next FROM timers WHERE timers.job = j.name),
	(SELECT body FROM holds WHERE name = j.name), j.name IN (SELECT name FROM held),
	j.name IN (SELECT name FROM verdicts WHERE body ->> '$.stall.running')`

// columns returns where to scan healthColumns, and then more.
func (f *healthFacts) columns(more ...any) []any {
	return append([]any{&f.failures, &f.paused, &f.aside, &f.blocked, &f.overdue, &f.stalled, &f.firstRun, &f.firstDueTime, &f.firstTimer, &f.encodedAdjustments, &f.held, &f.hangs}, more...)
}

// summary returns the conditions at now, except for Running.
func (f *healthFacts) summary(holds jobstate.Adjustments, now time.Time) health.Summary {
	meantToRun := !f.paused || holds.PausedAfterFailures > 0
	h := health.Summary{Suspended: f.aside, Failing: f.failures > 0, Blocked: f.blocked, Paused: f.paused, Held: f.held, NotInTime: f.overdue && meantToRun}
	unstarted := health.Unstarted{Run: instantOr0(f.firstRun.Int64), DueTime: instantOr0(f.firstDueTime.Int64), Timer: instantOr0(f.firstTimer.Int64), Held: f.held}
	h = h.WithUnstarted(unstarted, now)
	if !f.stalled {
		return h
	}
	return h.WithStall(&jobstate.Stall{Running: f.hangs})
}

// troubled yields the jobs that are not ok, in no order.
func (s *jobSet) troubled(now time.Time) iter.Seq2[string, health.Summary] {
	// Reading the facts of all jobs would take five times as long, and most have none.
	const hasFacts = `AND (s.failures > 0 OR j.paused <> 0 OR j.aside <> '' OR s.oldest < ? OR s.overdue < ? OR j.name IN
		(SELECT name FROM blocked UNION ALL SELECT name FROM not_in_time UNION ALL SELECT name FROM verdicts UNION ALL SELECT job FROM timers
		UNION ALL SELECT name FROM held))`
	limit := model.Micros(health.LateBefore(now))
	return func(yield func(string, health.Summary) bool) {
		var facts healthFacts
		var name string
		for range s.query(healthColumns+", j.name", hasFacts, limit, limit).Rows(facts.columns(&name)...) {
			h := facts.summary(decoded[jobstate.Adjustments](s.q, facts.encodedAdjustments), now)
			if !HealthOK.describes(h) && !yield(name, h) {
				return
			}
		}
	}
}

func (word Health) describes(h health.Summary) bool { return h.Is(string(word)) }
