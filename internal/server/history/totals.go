package history

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// totalsTable has the totals of each day in UTC, counted from 1970. Like blockedTable, it is no
// migration. It names jobs, because an earlier release may prune a job and use its ID again.
const totalsTable = `CREATE TABLE IF NOT EXISTS totals (
	day INTEGER NOT NULL, job TEXT NOT NULL, cluster TEXT NOT NULL, body BLOB NOT NULL,
	PRIMARY KEY (day, job, cluster)) WITHOUT ROWID`

const oneDay = 24 * time.Hour

// dayOf returns the number of the day in UTC that contains an instant.
func dayOf(at time.Time) int64 { return floor(micros(at), oneDay) }

func startOfDay(day int64) time.Time { return instant(day * oneDay.Microseconds()) }

// figure is a count in the totals. Figures are stored in this order.
type figure int

const (
	dueSucceeded figure = iota
	dueFailed
	dueMissed
	dueSkipped
	dueCancelled
	dueUnfinished
	retries
	missedDeadlines
	manualRuns
	manualSucceeded
	manualFailed
	timerRuns
	timerSucceeded
	timerFailed
	figureCount
)

type figures [figureCount]int64

func (f *figures) add(more *figures) {
	for i, n := range more {
		f[i] += n
	}
}

func (f *figures) dueCounts() admin.DueCounts {
	c := admin.DueCounts{
		Succeeded: f[dueSucceeded], Failed: f[dueFailed], Missed: f[dueMissed], Skipped: f[dueSkipped],
		Cancelled: f[dueCancelled], Unfinished: f[dueUnfinished], Retries: f[retries], MissedDeadlines: f[missedDeadlines],
	}
	c.SetSums()
	return c
}

// figuresOf returns what a run adds to the totals. That only depends on the run, so that it can be subtracted later.
func figuresOf(r *ledger.Run) (f figures) {
	// Discarding or marking a run that was pruned makes a second row, which only has notes.
	onlyNotes := len(r.Attempts) == 0 && r.Reason == "" && len(r.Notes) > 0
	if onlyNotes {
		return f
	}
	result := resultOf(r)
	if !r.Trigger.Manual() {
		last, _ := r.Last()
		f[retries] = int64(max(0, last.Number-1))
	}
	switch {
	case r.IsChild(): // its parent has the result
	case !r.Trigger.Manual():
		f[result] = 1
		f[missedDeadlines] = one(result == dueMissed && health.MissedStartDeadline(r.Reason, r.MissedBy))
	case r.TimerKey != "" && r.Trigger == run.TriggerManual:
		f[timerRuns], f[timerSucceeded], f[timerFailed] = 1, one(result == dueSucceeded), one(result == dueFailed)
	default:
		f[manualRuns], f[manualSucceeded], f[manualFailed] = 1, one(result == dueSucceeded), one(result == dueFailed)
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
	switch class := classOf(r.State); {
	case !r.Ended():
		return dueUnfinished
	case class == classSucceeded:
		return dueSucceeded
	case class == classFailed:
		return dueFailed
	case class == classOther && r.MissedBy == "":
		return dueCancelled
	case r.LostToNeeds() && !dependencyWasSkippedOnPurpose(r):
		return dueMissed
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
		return dueMissed
	case run.Reason(reason).Is(run.ReasonCancelled, run.ReasonReplaced):
		return dueCancelled
	}
	return dueSkipped
}

// totals is what some runs and skips add up to. The histograms are nil while they are empty.
type totals struct {
	figures               figures
	durations, latenesses histogram
}

// addRun adds a run, or subtracts it if by is -1. c are its columns.
func (t *totals) addRun(r *ledger.Run, c *columns, by int64) {
	f := figuresOf(r)
	for i, n := range f {
		t.figures[i] += n * by
	}
	if ran := f[dueSucceeded]+f[dueFailed] > 0; !ran {
		return
	}
	if c.hasDuration {
		t.durations = t.durations.with(bucketOf(wholeMicros(c.duration)), by)
	}
	if c.hasLateness {
		t.latenesses = t.latenesses.with(bucketOf(wholeMicros(c.lateness)), by)
	}
}

func (t *totals) add(more *totals) {
	t.figures.add(&more.figures)
	for bucket, n := range more.durations {
		t.durations = t.durations.with(bucket, n)
	}
	for bucket, n := range more.latenesses {
		t.latenesses = t.latenesses.with(bucket, n)
	}
}

func (t *totals) isZero() bool {
	return t.figures == figures{} && len(t.durations)+len(t.latenesses) == 0
}

// pack returns the body of a row: the figures, and then each histogram after its length.
func (t *totals) pack() []byte {
	w := &encoder{b: append(make([]byte, 0, 32), packVersion)}
	for _, n := range t.figures {
		w.number(n)
	}
	for _, h := range []histogram{t.durations, t.latenesses} {
		w.number(int64(len(h)))
		for bucket, n := range h {
			w.number(bucket)
			w.number(n)
		}
	}
	return w.b
}

// unpackFigures returns the figures in the body of a row, and the rest for addHistograms.
func unpackFigures(body []byte) (f figures, rest []byte, err error) {
	if len(body) == 0 || body[0] != packVersion {
		return f, nil, errPacked
	}
	r := decoder{b: body[1:]}
	for i := range f {
		f[i] = r.number()
	}
	if r.bad {
		return f, nil, errPacked
	}
	return f, r.b, nil
}

func (t *totals) addHistograms(packed []byte) error {
	r := decoder{b: packed}
	for _, h := range []*histogram{&t.durations, &t.latenesses} {
		for n := r.number(); n > 0 && !r.bad; n-- {
			bucket := r.number()
			*h = h.with(bucket, r.number())
		}
	}
	if r.bad {
		return errPacked
	}
	return nil
}

// totalsKey identifies a row of the table totals.
type totalsKey struct {
	day          int64
	job, cluster string
}

// dailyTotals contains changes to the table totals.
type dailyTotals map[totalsKey]*totals

func (d dailyTotals) of(k totalsKey) *totals {
	t := d[k]
	if t == nil {
		t = &totals{}
		d[k] = t
	}
	return t
}

func (d dailyTotals) addRun(r *ledger.Run, c *columns, by int64) {
	d.of(totalsKey{dayOf(r.Due), r.Job, r.Cluster}).addRun(r, c, by)
}

// addSkip adds due times that were skipped together. An outage can last several days, but its event only has the
// first and the last due time, so the others are taken to be evenly spaced. An unknown number counts as one.
// It subtracts them if by is -1.
func (d dailyTotals) addSkip(s *ledger.Skip, cluster string, by int64) {
	result, left := resultOfSkip(s.Reason, s.MissedBy), int64(max(s.Count, 1))
	add := func(day, n int64) {
		t := d.of(totalsKey{day, s.Job, cluster})
		t.figures[result] += n * by
		t.figures[missedDeadlines] += n * by * one(health.MissedStartDeadline(s.Reason, s.MissedBy))
		left -= n
	}
	step := (micros(s.Through) - micros(s.Due)) / max(left-1, 1)
	first, last := dayOf(s.Due), dayOf(s.Through)
	for day := last; step > 0 && day > max(first, last-admin.ReportDays); day-- {
		earlier := (micros(startOfDay(day)) - micros(s.Due) + step - 1) / step
		add(day, max(0, left-earlier))
	}
	add(first, left)
}

// addTotals adds changes to the table.
func (w *writer) addTotals(ctx context.Context, changes dailyTotals) error {
	for k, t := range changes {
		if t.isZero() {
			continue
		}
		if err := w.addToDay(ctx, k, t); err != nil {
			return fmt.Errorf("adding to the daily totals of job %s: %w", k.job, err)
		}
	}
	return nil
}

func (w *writer) addToDay(ctx context.Context, k totalsKey, change *totals) error {
	var body []byte
	known, err := w.first(ctx, "SELECT body FROM totals WHERE day = ? AND job = ? AND cluster = ?", []any{k.day, k.job, k.cluster}, &body)
	if err != nil {
		return err
	}
	if known {
		stored, rest, err := unpackFigures(body)
		if err != nil {
			return err
		}
		change.figures.add(&stored)
		if err := change.addHistograms(rest); err != nil {
			return err
		}
	}
	return w.exec(ctx, "REPLACE INTO totals (day, job, cluster, body) VALUES (?, ?, ?, ?)", k.day, k.job, k.cluster, change.pack())
}
