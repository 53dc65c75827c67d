package read

import (
	"cmp"
	"context"
	"database/sql"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// Bucket counts the due times in [From, To) and contains quantiles of the runs
// that have ended. These are exact for a single job, and otherwise at most 10%
// too high.
type Bucket struct {
	From        time.Time     `json:"from"`
	To          time.Time     `json:"to"`
	Succeeded   int           `json:"succeeded"`
	Failed      int           `json:"failed"`
	Skipped     int           `json:"skipped"`
	Other       int           `json:"other"` // unfinished or cancelled
	DurationP50 time.Duration `json:"duration_p50_ms"`
	DurationP95 time.Duration `json:"duration_p95_ms"`
	LatenessP50 time.Duration `json:"lateness_p50_ms"`
	LatenessP95 time.Duration `json:"lateness_p95_ms"`
}

// MaxBuckets is the maximum number of buckets that Stats returns.
const MaxBuckets = 1000

// Stats divides the time between from and to into at most n buckets of equal
// length, for a job or all ("") and a cluster or all (""). Buckets are at least
// a second long. Without a job they consist of whole minutes, or of whole hours
// if they are an hour or longer; only the latter have quantiles.
func (d *Reader) Stats(ctx context.Context, job, cluster string, from, to time.Time, buckets int) ([]Bucket, error) {
	unit := time.Second
	length := to.Sub(from) / time.Duration(max(1, min(buckets, MaxBuckets)))
	if job == "" {
		if unit = time.Minute; length > time.Minute*59 {
			unit = time.Hour
		}
		from = from.Truncate(unit)
	}
	if !from.Before(to) {
		return []Bucket{}, nil
	}
	for length = roundUp(length, unit); roundUp(to.Sub(from), length)/length > time.Duration(max(1, min(buckets, MaxBuckets))); {
		length += unit // because from was moved back
	}
	var all []Bucket
	for at := from; at.Before(to); at = at.Add(length) {
		all = append(all, Bucket{From: at.UTC(), To: at.Add(length).UTC()})
	}
	if job != "" {
		all[len(all)-1].To = to.UTC()
	}
	err := d.view(ctx, func(q *snapshot) {
		add := func(at time.Time, t model.Tally) { all[(at.Unix()-from.Unix())/int64(length.Seconds())].add(t) }
		switch {
		case job != "" || !q.countsVisible(cluster):
			q.statsOfRows(job, cluster, length, all)
		case unit == time.Hour:
			q.quarters(0, cluster, from, all[len(all)-1].To, add)
			q.hours(cluster, from, length, all)
		default:
			q.minutes(cluster, from, all[len(all)-1].To, add)
		}
	})
	return all, err
}

func roundUp(d, unit time.Duration) time.Duration {
	return max(unit, (d + unit - 1).Truncate(unit))
}

func (b *Bucket) add(t model.Tally) {
	b.Succeeded += int(t[model.ClassSucceeded])
	b.Failed += int(t[model.ClassFailed])
	b.Skipped += int(t[model.ClassSkipped])
	b.Other += int(t[model.ClassOther])
}

// countsVisible reports whether the stored counts of a cluster, or of all (""), contain only
// visible runs.
func (q *snapshot) countsVisible(cluster string) bool {
	return q.visibility == nil || cluster != "" && q.visibility.scope.Covers(cluster, nil)
}

// jobsNamed returns the name of a job, or for "" those of all jobs that a scope has covered.
func (q *snapshot) jobsNamed(name string) []string {
	if name != "" {
		return []string{name}
	}
	return slices.Collect(maps.Keys(q.visibility.jobs))
}

// result is what a run, or a skip, adds to statistics.
type result struct {
	due                time.Time
	tally              model.Tally
	duration, lateness sql.NullInt64 // of runs that succeeded or failed
}

// results passes on the visible rows that are due in a period, of a job or of all jobs of a scope ("").
func (q *snapshot) results(job, cluster string, from, to time.Time, each func(*result)) {
	var id, due int64
	var state any
	var duration, lateness, count sql.NullInt64
	for _, name := range q.jobsNamed(job) {
		if !q.visibility.Past(name) {
			continue
		}
		where := condition("job = (SELECT id FROM jobs WHERE name = ?) AND due >= ? AND due < ?", name, model.Micros(from), model.Micros(to))
		where.equal("cluster", cluster)
		where.and(model.NotChild)
		query := "SELECT id, due, state, duration, lateness, count FROM runs INDEXED BY runs_job WHERE " + where.String()
		for range q.Query(query, where.args...).Rows(&id, &due, &state, &duration, &lateness, &count) {
			if !q.visibility.seesAllDueAt(name, due) && !q.rowWithIDVisible(id) {
				continue
			}
			r, c := result{due: model.Instant(due)}, model.ClassOf(model.StateOf(state))
			r.tally[c] = max(count.Int64, 1)
			if c == model.ClassSucceeded || c == model.ClassFailed {
				r.duration, r.lateness = duration, lateness
			}
			each(&r)
		}
	}
}

// statsOfRows computes buckets from results.
func (q *snapshot) statsOfRows(job, cluster string, length time.Duration, all []Bucket) {
	durations, latenesses := make([][]time.Duration, len(all)), make([][]time.Duration, len(all))
	q.results(job, cluster, all[0].From, all[len(all)-1].To, func(r *result) {
		i := r.due.Sub(all[0].From) / length
		all[i].add(r.tally)
		if r.duration.Valid {
			durations[i] = append(durations[i], time.Duration(r.duration.Int64)*time.Microsecond)
		}
		if r.lateness.Valid {
			latenesses[i] = append(latenesses[i], time.Duration(r.lateness.Int64)*time.Microsecond)
		}
	})
	for i := range all {
		all[i].DurationP50, all[i].DurationP95 = quantile(durations[i], 0.5), quantile(durations[i], 0.95)
		all[i].LatenessP50, all[i].LatenessP95 = quantile(latenesses[i], 0.5), quantile(latenesses[i], 0.95)
	}
}

// minutes passes on the counts of each minute and cluster.
func (q *snapshot) minutes(cluster string, from, to time.Time, each func(time.Time, model.Tally)) {
	where := condition("minute >= ? AND minute < ?", model.Floor(model.Micros(from), time.Minute), model.Floor(model.Micros(to), time.Minute))
	where.equal("cluster", cluster)
	q.tallies("minute FROM minutes", where, time.Minute, each)
}

// quarters does the same for the quarters of an hour of a job, or of all (0).
func (q *snapshot) quarters(job int64, cluster string, from, to time.Time, each func(time.Time, model.Tally)) {
	where := condition("job = ? AND quarter >= ? AND quarter < ?", job, model.Floor(model.Micros(from), model.Quarter), model.Floor(model.Micros(to), model.Quarter))
	where.equal("cluster", cluster)
	q.tallies("quarter FROM quarters", where, model.Quarter, each)
}

func (q *snapshot) tallies(source string, where *conditions, unit time.Duration, each func(time.Time, model.Tally)) {
	query := q.Query("SELECT succeeded, failed, skipped, other, "+source+" WHERE "+where.String(), where.args...)
	var n int64
	var t model.Tally
	for range query.Rows(&t[model.ClassSucceeded], &t[model.ClassFailed], &t[model.ClassSkipped], &t[model.ClassOther], &n) {
		each(model.Instant(n*unit.Microseconds()), t)
	}
}

// hours reads the quantiles of buckets that consist of whole hours.
func (q *snapshot) hours(cluster string, from time.Time, length time.Duration, all []Bucket) {
	durations, latenesses := make([]model.Histogram, len(all)), make([]model.Histogram, len(all))
	first, per := model.Floor(model.Micros(from), time.Hour), int64(length/time.Hour)
	where := condition("hour >= ? AND hour < ?", first, first+per*int64(len(all)))
	where.equal("cluster", cluster)
	var hour int64
	var d, l []byte
	for range q.Query("SELECT hour, durations, latenesses FROM hours WHERE "+where.String(), where.args...).Rows(&hour, &d, &l) {
		i := (hour - first) / per
		q.Check(durations[i].AddPacked(d))
		q.Check(latenesses[i].AddPacked(l))
	}
	for i := range all {
		all[i].DurationP50, all[i].DurationP95 = durations[i].Quantile(0.5), durations[i].Quantile(0.95)
		all[i].LatenessP50, all[i].LatenessP95 = latenesses[i].Quantile(0.5), latenesses[i].Quantile(0.95)
	}
}

// Hour counts the due times in an hour of a day.
type Hour struct {
	At      time.Time `json:"at"` // the start of the hour
	Ran     int       `json:"ran"`
	Failed  int       `json:"failed"` // among those that ran
	Skipped int       `json:"skipped"`
}

// Day is a day in a time zone with its 23, 24 or 25 hours.
type Day struct {
	Date  string `json:"date"` // 2006-01-02
	Hours []Hour `json:"hours"`
}

// MaxDays is the maximum number of days that Calendar returns.
const MaxDays = 400

// Calendar returns the days from from to to, both included, for a job or all
// ("") and a cluster or all (""). It returns at most the first MaxDays days. Due
// times of a job are counted as long as Options.KeepFor says, even if it has too many
// runs to keep them all.
func (d *Reader) Calendar(ctx context.Context, job, cluster string, from, to time.Time, zone *time.Location) ([]Day, error) {
	days, hours := daysOf(from.In(zone), to.In(zone))
	if len(days) == 0 {
		return []Day{}, nil
	}
	begin, end := hours[0].At, hours[len(hours)-1].At.Add(2*time.Hour) // an hour can be longer at a clock change
	add := func(at time.Time, t model.Tally) {
		i, exact := slices.BinarySearchFunc(hours, at, func(h *Hour, at time.Time) int { return h.At.Compare(at) })
		if !exact {
			i--
		}
		if i < 0 || i == len(hours)-1 && dateOf(at.In(zone)) != days[len(days)-1].Date {
			return
		}
		hours[i].Ran += int(t[model.ClassSucceeded] + t[model.ClassFailed] + t[model.ClassOther])
		hours[i].Failed += int(t[model.ClassFailed])
		hours[i].Skipped += int(t[model.ClassSkipped])
	}
	err := d.view(ctx, func(q *snapshot) {
		begin = begin.Truncate(model.Quarter)
		if job == "" && q.countsVisible(cluster) {
			q.quarters(0, cluster, begin, end, add)
			return
		}
		for _, name := range q.jobsNamed(job) {
			q.calendarOfJob(name, cluster, begin, end, add)
		}
	})
	return days, err
}

// calendarOfJob passes on the counts of a job. As far as these may contain hidden runs, it
// counts the visible rows instead.
func (q *snapshot) calendarOfJob(name, cluster string, from, to time.Time, add func(time.Time, model.Tally)) {
	id := q.JobID(name)
	if id == 0 || !q.visibility.Past(name) {
		return
	}
	if v := q.visibility; v != nil {
		until := model.Instant(min(max(v.jobs[name].clear, model.Micros(from)), model.Micros(to))).Add(model.Quarter - 1).Truncate(model.Quarter)
		q.results(name, cluster, from, until, func(r *result) { add(r.due, r.tally) })
		from = until
	}
	q.quarters(id, cluster, from, to, add)
}

func dateOf(t time.Time) string { return t.Format(time.DateOnly) }

// daysOf returns the days from from to to, both included, and all their hours
// as one list.
func daysOf(from, to time.Time) ([]Day, []*Hour) {
	var days []Day
	var hours []*Hour
	midnight := func(t time.Time, more int) time.Time {
		return periods.StartOfDay(t.Year(), t.Month(), t.Day()+more, t.Location())
	}
	for at := midnight(from, 0); !at.After(to) && len(days) < MaxDays; at = midnight(from, len(days)) {
		day := Day{Date: dateOf(at)}
		next := midnight(from, len(days)+1)
		for h := at; h.Before(next); h = h.Add(time.Hour) {
			day.Hours = append(day.Hours, Hour{At: h})
		}
		for i := range day.Hours {
			hours = append(hours, &day.Hours[i])
		}
		days = append(days, day)
	}
	return days, hours
}

// quantile returns the duration that the given share of values does not exceed,
// or 0 without values. It sorts them.
func quantile(all []time.Duration, share float64) time.Duration {
	if len(all) == 0 {
		return 0
	}
	slices.SortFunc(all, cmp.Compare[time.Duration])
	return all[model.RankOf(share, len(all))]
}
