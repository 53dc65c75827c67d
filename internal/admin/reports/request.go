package reports

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/periods"
)

// Request is what a user asks of a report. The command, the route and the page all take these.
type Request struct {
	// Since is a duration or a date, and Month is a month such as 2026-12. Without either, Since is 30d.
	Since, Month string
	// By is ByJob, ByCluster or the key of a label. Default: ByJob.
	By   string
	Jobs jobs.Selector
}

// Periods returns the whole days in UTC that the report covers, and the period of the same length before them, to compare
// with. Both exclude their end. It refuses a period in the future, or one whose totals are no longer kept.
func (r *Request) Periods(now time.Time) (period, previous periods.Period, err error) {
	today := now.UTC().Truncate(reportDay)
	var before, from, to time.Time
	switch {
	case r.Month != "" && r.Since != "":
		return period, previous, errors.New("since and month cannot be used together")
	case r.Month != "":
		from, err = time.Parse("2006-01", r.Month)
		if err != nil {
			return period, previous, fmt.Errorf("%.60q is not a month: write it as %s", r.Month, today.Format("2006-01"))
		}
		before, to = from.AddDate(0, -1, 0), from.AddDate(0, 1, 0)
	default:
		from, err = firstDay(cmp.Or(r.Since, "30d"), now)
		if err != nil {
			return period, previous, err
		}
		to = today.Add(reportDay)
		before = from.Add(-to.Sub(from))
	}

	asked, oldest := cmp.Or(r.Month, r.Since), OldestDay(now)
	if from.After(today) {
		return period, previous, fmt.Errorf("%q is in the future", asked)
	}
	beginsTooEarly := r.Month == "" && from.Before(oldest) // a month may be kept in part
	if beginsTooEarly || !to.After(oldest) {
		return period, previous, fmt.Errorf("%q is too long ago: daily totals are kept for %d days", asked, KeptDays)
	}
	return periods.New(from, to, time.UTC), periods.New(before, from, time.UTC), nil
}

// firstDay reads the start of a report, which is a duration before now such as
// 30d, or a date. It returns the start of that day in UTC.
func firstDay(since string, now time.Time) (time.Time, error) {
	if span, ok := periods.ParseSpan(since); ok {
		return now.Add(-span).UTC().Truncate(reportDay), nil
	}
	b, err := periods.ParseBound(since, time.UTC, now)
	if err != nil {
		return time.Time{}, fmt.Errorf("%.60q is not a duration or a date: write 30d or %s", since, now.UTC().Format(time.DateOnly))
	}
	return b.First.UTC().Truncate(reportDay), nil
}

// OldestDay returns the start of the oldest day in UTC for which a history still keeps daily totals.
func OldestDay(now time.Time) time.Time {
	return now.UTC().Truncate(reportDay).AddDate(0, 0, -KeptDays)
}

// Label returns the key of the label by which the report groups jobs, or "" if it groups by
// job or by cluster. "label:job" means a label with the key job.
func (r *Request) Label() string {
	if r.By == ByJob || r.By == ByCluster {
		return ""
	}
	return strings.TrimPrefix(r.By, "label:")
}
