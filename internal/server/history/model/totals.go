package model

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/reports"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history/schema"
)

// OneDay is the length of a day in UTC.
const OneDay = 24 * time.Hour

// DayOf returns the number of the day in UTC that contains an instant.
func DayOf(at time.Time) int64 { return Floor(Micros(at), OneDay) }

// StartOfDay is the inverse of DayOf.
func StartOfDay(day int64) time.Time { return Instant(day * OneDay.Microseconds()) }

// figure is a count in the totals. Figures are stored in this order.
type figure int

// The figures.
const (
	DueSucceeded figure = iota
	DueFailed
	DueMissed
	DueSkipped
	DueCancelled
	DueUnfinished
	Retries
	MissedDeadlines
	ManualRuns
	ManualSucceeded
	ManualFailed
	TimerRuns
	TimerSucceeded
	TimerFailed
	figureCount
)

// Figures has a count for each figure.
type Figures [figureCount]int64

// Add adds more to f.
func (f *Figures) Add(more *Figures) {
	for i, n := range more {
		f[i] += n
	}
}

// DueCounts returns the figures about due times.
func (f *Figures) DueCounts() reports.DueCounts {
	c := reports.DueCounts{
		Succeeded: f[DueSucceeded], Failed: f[DueFailed], Missed: f[DueMissed], Skipped: f[DueSkipped],
		Cancelled: f[DueCancelled], Unfinished: f[DueUnfinished], Retries: f[Retries], MissedDeadlines: f[MissedDeadlines],
	}
	c.SetSums()
	return c
}

// figuresOf returns what a run adds to the totals. That only depends on the run, so that it can be subtracted later.
func figuresOf(r *ledger.Run) (f Figures) {
	// Discarding or marking a run that was pruned makes a second row, which only has notes.
	onlyNotes := len(r.Attempts) == 0 && r.Reason == "" && len(r.Notes) > 0
	if onlyNotes {
		return f
	}
	result := resultOf(r)
	if !r.Trigger.Manual() {
		last, _ := r.Last()
		f[Retries] = int64(max(0, last.Number-1))
	}
	switch {
	case r.IsChild(): // its parent has the result
	case !r.Trigger.Manual():
		f[result] = 1
		f[MissedDeadlines] = one(result == DueMissed && health.MissedStartDeadline(r.Reason, r.MissedBy))
	case r.TimerKey != "" && r.Trigger == run.TriggerManual:
		f[TimerRuns], f[TimerSucceeded], f[TimerFailed] = 1, one(result == DueSucceeded), one(result == DueFailed)
	default:
		f[ManualRuns], f[ManualSucceeded], f[ManualFailed] = 1, one(result == DueSucceeded), one(result == DueFailed)
	}
	return f
}

func one(counts bool) int64 {
	if counts {
		return 1
	}
	return 0
}

// resultOf returns the figure under which the due time of a run counts.
func resultOf(r *ledger.Run) figure {
	switch class := ClassOf(r.State); {
	case !r.Ended():
		return DueUnfinished
	case class == ClassSucceeded:
		return DueSucceeded
	case class == ClassFailed:
		return DueFailed
	case class == ClassOther && r.MissedBy == "":
		return DueCancelled
	case r.LostToNeeds() && !dependencyWasSkippedOnPurpose(r):
		return DueMissed
	}
	return resultOfSkip(r.Reason, r.MissedBy)
}

// dependencyWasSkippedOnPurpose reports whether r did not run because of a pause, an overlap or the like further up.
func dependencyWasSkippedOnPurpose(r *ledger.Run) bool {
	unmet := r.Unmet()
	if len(unmet) == 0 || !run.Reason(r.Reason).Is(run.ReasonUpstreamSkipped) {
		return false
	}
	need := &unmet[0]
	return need.Failure == nil && !health.Missed(cmp.Or(need.Cause, need.Reason), "")
}

func resultOfSkip(reason string, by run.MissedBy) figure {
	switch {
	case health.Missed(reason, by):
		return DueMissed
	case run.Reason(reason).Is(run.ReasonCancelled, run.ReasonReplaced):
		return DueCancelled
	}
	return DueSkipped
}

// Totals is what some runs and skips add up to. The histograms are nil while they are empty.
type Totals struct {
	Figures               Figures
	Durations, Latenesses Histogram
}

// addRun adds a run, or subtracts it if by is -1. c are its columns.
func (t *Totals) addRun(r *ledger.Run, c *Columns, by int64) {
	f := figuresOf(r)
	for i, n := range f {
		t.Figures[i] += n * by
	}
	if ran := f[DueSucceeded]+f[DueFailed] > 0; !ran {
		return
	}
	if c.HasDuration {
		t.Durations.Add(wholeMicros(c.Duration), by)
	}
	if c.HasLateness {
		t.Latenesses.Add(wholeMicros(c.Lateness), by)
	}
}

// Add adds more to t.
func (t *Totals) Add(more *Totals) {
	t.Figures.Add(&more.Figures)
	t.Durations.merge(more.Durations)
	t.Latenesses.merge(more.Latenesses)
}

// IsZero reports whether t counts nothing.
func (t *Totals) IsZero() bool {
	return t.Figures == Figures{} && len(t.Durations)+len(t.Latenesses) == 0
}

// Pack returns the body of a row: the figures, and then each histogram after its length.
func (t *Totals) Pack() []byte {
	w := &encoder{b: append(make([]byte, 0, 32), packVersion)}
	for _, n := range t.Figures {
		w.number(n)
	}
	for _, h := range []Histogram{t.Durations, t.Latenesses} {
		w.number(int64(len(h)))
		for bucket, n := range h {
			w.number(bucket)
			w.number(n)
		}
	}
	return w.b
}

// UnpackFigures returns the figures in the body of a row, and the rest for AddHistograms.
func UnpackFigures(body []byte) (f Figures, rest []byte, err error) {
	if len(body) == 0 || body[0] != packVersion {
		return f, nil, schema.ErrBadBody
	}
	r := decoder{b: body[1:]}
	for i := range f {
		f[i] = r.number()
	}
	if r.bad {
		return f, nil, schema.ErrBadBody
	}
	return f, r.b, nil
}

// AddHistograms adds the histograms that follow the figures in the body of a row.
func (t *Totals) AddHistograms(packed []byte) error {
	r := decoder{b: packed}
	for _, h := range []*Histogram{&t.Durations, &t.Latenesses} {
		for n := r.number(); n > 0 && !r.bad; n-- {
			bucket := r.number()
			h.addTo(bucket, r.number())
		}
	}
	if r.bad {
		return schema.ErrBadBody
	}
	return nil
}

// TotalsKey identifies a row of the table totals.
type TotalsKey struct {
	Day          int64
	Job, Cluster string
}

// DailyTotals contains changes to the table totals.
type DailyTotals map[TotalsKey]*Totals

// Entry returns the value of a key, and first adds a zero one if it is missing.
func Entry[K comparable, V any](m map[K]*V, key K) *V {
	v := m[key]
	if v == nil {
		v = new(V)
		m[key] = v
	}
	return v
}

// AddRun adds a run to the day of its due time, or subtracts it if by is -1.
func (d DailyTotals) AddRun(r *ledger.Run, c *Columns, by int64) {
	Entry(d, TotalsKey{DayOf(r.Due), r.Job, r.Cluster}).addRun(r, c, by)
}

// AddSkip adds due times that were skipped together. An outage can last several days, but its event only has the
// first and the last due time, so the others are taken to be evenly spaced. An unknown number counts as one.
// It subtracts them if by is -1.
func (d DailyTotals) AddSkip(s *ledger.Skip, cluster string, by int64) {
	result, left := resultOfSkip(s.Reason, s.MissedBy), int64(max(s.Count, 1))
	add := func(day, n int64) {
		t := Entry(d, TotalsKey{day, s.Job, cluster})
		t.Figures[result] += n * by
		t.Figures[MissedDeadlines] += n * by * one(health.MissedStartDeadline(s.Reason, s.MissedBy))
		left -= n
	}
	step := (Micros(s.Through) - Micros(s.Due)) / max(left-1, 1)
	first, last := DayOf(s.Due), DayOf(s.Through)
	for day := last; step > 0 && day > max(first, last-reports.KeptDays); day-- {
		earlier := (Micros(StartOfDay(day)) - Micros(s.Due) + step - 1) / step
		add(day, max(0, left-earlier))
	}
	add(first, left)
}

// KeepDays removes the days before first and after last.
func (d DailyTotals) KeepDays(first, last int64) {
	for k := range d {
		if k.Day < first || k.Day > last {
			delete(d, k)
		}
	}
}
