package read

import (
	"database/sql"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// healthFacts are the stored facts from which the conditions of a job follow.
type healthFacts struct {
	failures                                 int
	paused, aside, blocked, overdue, stalled bool
	// firstRun, firstDueTime and firstTimer are when the earliest unstarted run, undecided due time and pending timer should start.
	firstRun, firstDueTime, firstTimer sql.NullInt64
	encodedHolds                       []byte
}

// healthColumns are those of healthFacts, for jobs j and stands s.
const healthColumns = `s.failures, j.paused <> 0, j.aside <> '', j.name IN (SELECT name FROM blocked), j.name IN (SELECT name FROM not_in_time),
	j.name IN (SELECT name FROM verdicts WHERE since IS NOT NULL), s.oldest, s.overdue, (SELECT next FROM timers WHERE timers.job = j.name),
	(SELECT body FROM holds WHERE name = j.name)`

// columns returns where to scan healthColumns, and then more.
func (f *healthFacts) columns(more ...any) []any {
	return append([]any{&f.failures, &f.paused, &f.aside, &f.blocked, &f.overdue, &f.stalled, &f.firstRun, &f.firstDueTime, &f.firstTimer, &f.encodedHolds}, more...)
}

// summary returns the conditions at now, except for Running.
func (f *healthFacts) summary(now time.Time) (health.Summary, error) {
	holds, err := decodeHolds(f.encodedHolds)
	meantToRun := !f.paused || holds.PausedAfterFailures > 0
	h := health.Summary{Suspended: f.aside, Failing: f.failures > 0, Blocked: f.blocked, Paused: f.paused, NotInTime: f.overdue && meantToRun}
	unstarted := health.Unstarted{Run: instantOr0(f.firstRun.Int64), DueTime: instantOr0(f.firstDueTime.Int64), Timer: instantOr0(f.firstTimer.Int64)}
	return h.WithUnstarted(unstarted, now).WithStall(f.stalled), err
}

// eachTroubled calls each for the matching jobs that are not ok, in no order.
func (q *snapshot) eachTroubled(stands summaries, where conditions, now time.Time, each func(name string, h health.Summary)) error {
	// Reading the facts of all jobs would take five times as long, and most have none.
	const hasFacts = ` AND (s.failures > 0 OR j.paused <> 0 OR j.aside <> '' OR s.oldest < ? OR s.overdue < ? OR j.name IN
		(SELECT name FROM blocked UNION ALL SELECT name FROM not_in_time UNION ALL SELECT name FROM verdicts UNION ALL SELECT job FROM timers))`
	var facts healthFacts
	var name string
	columns, limit := facts.columns(&name), model.Micros(health.LateBefore(now))
	query := "SELECT " + healthColumns + ", j.name FROM jobs j JOIN " + stands.table + " s ON s.job = j.id WHERE " + where.String() + hasFacts
	return q.each(query, slices.Concat(stands.args, where.args, []any{limit, limit}), func(scan func(...any) error) error {
		if err := scan(columns...); err != nil {
			return err
		}
		h, err := facts.summary(now)
		if !HealthOK.describes(h) {
			each(name, h)
		}
		return err
	})
}

func (word Health) describes(h health.Summary) bool { return h.Is(string(word)) }
