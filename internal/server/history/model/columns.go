package model

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Columns are the values of a run that are used for searching and counting.
type Columns struct {
	Key     Key
	Due     int64
	State   run.State
	Begun   bool // part of the strip
	Child   bool // its parent counts for it
	Aside   bool // it says nothing about its job, as a success with other parameters does not
	Waits   int64
	Waiting bool
	Ended   int64 // 0 if it has not ended

	Duration, Lateness       time.Duration
	HasDuration, HasLateness bool

	Cluster, Worker string
	Trigger         run.Trigger
	Exit            *int
}

// Micros returns a time as the file stores it.
func Micros(t time.Time) int64 { return t.UnixMicro() }

// Instant is the inverse of Micros.
func Instant(micros int64) time.Time { return time.UnixMicro(micros).UTC() }

// ColumnsOf computes the columns of a run. They only depend on the run, so that
// its contribution to the counts can be subtracted later.
func ColumnsOf(r *ledger.Run) Columns {
	c := Columns{Key: KeyOf(r.ID), Due: Micros(r.Due), State: r.State, Cluster: r.Cluster, Trigger: r.Trigger}
	if r.Ended() {
		c.Ended = Micros(r.EndedAt)
	}
	switch r.State {
	case run.StateQueued, run.StateClaimed, run.StateWaiting:
		c.Waiting, c.Waits = true, Micros(health.StartBy(r))
	case run.StateStarted, run.StateSucceeded, run.StateFailed, run.StateTimedOut, run.StateCancelled, run.StateLost,
		run.StateSkipped, run.StateDead:
	}
	for i := range r.Attempts {
		a := &r.Attempts[i]
		c.Begun = c.Begun || !a.StartedAt.IsZero() || a.Outcome != nil
	}
	c.Begun = c.Begun || r.Ended() && ClassOf(r.State) != ClassSkipped
	didOtherWork := r.OtherParams && r.State == run.StateSucceeded
	if didOtherWork || r.Orphaned || r.RanEarly() { // an early run would stay the newest, and hide later failures
		c.Begun, c.Aside = false, true
	}
	a, _ := r.Last()
	c.Worker = a.Worker
	if c.Child = r.IsChild(); c.Child {
		c.Begun, c.Worker = false, r.Host
	}
	if o := a.Outcome; o != nil {
		if exit := o.ExitCode; o.Status == "" {
			c.Exit = &exit
		}
		if !o.StartedAt.IsZero() && !o.EndedAt.Before(o.StartedAt) {
			c.Duration, c.HasDuration = o.Duration(), true
		}
	}
	c.Lateness, c.HasLateness = r.LatenessOf(a)
	return c
}

// Running reports whether the run is in progress.
func (c *Columns) Running() bool { return c.State == run.StateStarted && c.Ended == 0 }

// Floor divides microseconds by a unit and rounds down.
func Floor(micros int64, unit time.Duration) int64 {
	u := unit.Microseconds()
	n := micros / u
	if micros%u < 0 {
		n--
	}
	return n
}

// Strip returns the run as shown in its job's strip.
func (c *Columns) Strip() StripRun {
	return StripRun{ID: c.Key.ID(), Due: Instant(c.Due), State: c.State, Duration: wholeMicros(c.Duration), Lateness: wholeMicros(c.Lateness)}
}

// wholeMicros returns a duration with the precision of the file.
func wholeMicros(d time.Duration) time.Duration { return d.Truncate(time.Microsecond) }

// Nullable is a column that can be NULL.
func Nullable(value int64, has bool) any {
	if !has {
		return nil
	}
	return value
}

// RowOf returns the run as shown in lists, without Version.
func RowOf(r *ledger.Run) RunRow {
	c := ColumnsOf(r)
	row := RunRow{
		ID: r.ID, Job: r.Job, Cluster: r.Cluster, Due: r.Due, Trigger: r.Trigger, State: r.State, Reason: r.Reason, MissedBy: r.MissedBy,
		NotBefore: r.NotBefore, EndedAt: r.EndedAt, Duration: c.Duration, Lateness: c.Lateness,
		Attempts: len(r.Attempts), ExitCode: c.Exit, Worker: c.Worker, Params: r.Params, TimerKey: r.TimerKey, Marked: r.Marked != nil, Orphaned: r.Orphaned,
		Parent: r.Parent, Host: r.Host, Hosts: len(r.Hosts), HostResults: r.HostResults, RunEnded: r.Ended(),
		Backfill: r.Backfill, OtherParams: r.OtherParams,
	}
	if r.SkippedForPause() {
		row.Why = run.Words(r.Reason) + ", because of a pause"
	}
	if r.AwaitsNeeds() {
		for _, need := range r.Unmet() {
			if need.Job != "" {
				row.WaitsFor = append(row.WaitsFor, need.Job)
			}
		}
	}
	if a, ok := r.Last(); ok {
		row.StartedAt = a.StartedAt
		if a.Outcome != nil {
			row.Status = a.Outcome.Status
		}
		if a.Outcome.IsRemarkable() {
			row.Why = run.Why(r.Reason, a.Outcome)
		}
		if a.Outcome != nil && !a.Outcome.EndedAt.IsZero() {
			row.EndedAt = a.Outcome.EndedAt
		}
	}
	return row
}

// SkipRow returns due times that were skipped together as shown in lists.
func SkipRow(s *ledger.Skip) RunRow {
	return RunRow{Job: s.Job, Due: s.Due, State: run.StateSkipped, Reason: s.Reason, Skip: s}
}

// NullIfZero is a time column in which NULL stands for none.
func NullIfZero(micros int64) any { return Nullable(micros, micros != 0) }
