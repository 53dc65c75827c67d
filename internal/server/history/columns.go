package history

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// columns are the values of a run that are used for searching and counting.
type columns struct {
	key     key
	due     int64
	state   run.State
	begun   bool // part of the strip
	child   bool // its parent counts for it
	aside   bool // it has succeeded with other parameters, which says nothing about its job
	waits   int64
	waiting bool
	ended   int64 // 0 if it has not ended

	duration, lateness       time.Duration
	hasDuration, hasLateness bool

	cluster, worker string
	trigger         run.Trigger
	exit            *int
}

// begunAside is in the column begun of a run that has started but is in no strip.
const begunAside = 3

func micros(t time.Time) int64 { return t.UnixMicro() }

func instant(micros int64) time.Time { return time.UnixMicro(micros).UTC() }

// columnsOf computes the columns of a run. They only depend on the run, so that
// its contribution to the counts can be subtracted later.
func columnsOf(r *ledger.Run) columns {
	c := columns{key: keyOf(r.ID), due: micros(r.Due), state: r.State, cluster: r.Cluster, trigger: r.Trigger}
	if r.Ended() {
		c.ended = micros(r.EndedAt)
	}
	switch r.State {
	case run.StateQueued, run.StateClaimed, run.StateWaiting:
		c.waiting, c.waits = true, micros(health.StartBy(r))
	case run.StateStarted, run.StateSucceeded, run.StateFailed, run.StateTimedOut, run.StateCancelled, run.StateLost,
		run.StateSkipped, run.StateDead:
	}
	for i := range r.Attempts {
		a := &r.Attempts[i]
		c.begun = c.begun || !a.StartedAt.IsZero() || a.Outcome != nil
	}
	c.begun = c.begun || r.Ended() && classOf(r.State) != classSkipped
	didOtherWork := r.OtherParams && r.State == run.StateSucceeded
	if didOtherWork || r.RanEarly() { // an early run would stay the newest, and hide later failures
		c.begun, c.aside = false, true
	}
	a, _ := r.Last()
	c.worker = a.Worker
	if c.child = r.IsChild(); c.child {
		c.begun, c.worker = false, r.Host
	}
	if o := a.Outcome; o != nil {
		if exit := o.ExitCode; o.Status == "" {
			c.exit = &exit
		}
		if !o.StartedAt.IsZero() && !o.EndedAt.Before(o.StartedAt) {
			c.duration, c.hasDuration = o.EndedAt.Sub(o.StartedAt), true
		}
	}
	c.lateness, c.hasLateness = r.LatenessOf(a)
	return c
}

// running reports whether the run is in progress.
func (c *columns) running() bool { return c.state == run.StateStarted && c.ended == 0 }

// floor divides microseconds by a unit and rounds down.
func floor(micros int64, unit time.Duration) int64 {
	u := unit.Microseconds()
	n := micros / u
	if micros%u < 0 {
		n--
	}
	return n
}

// strip returns the run as shown in its job's strip.
func (c *columns) strip() StripRun {
	return StripRun{ID: c.key.id(), Due: instant(c.due), State: c.state, Duration: wholeMicros(c.duration), Lateness: wholeMicros(c.lateness)}
}

// wholeMicros returns a duration with the precision of the file.
func wholeMicros(d time.Duration) time.Duration { return d.Truncate(time.Microsecond) }

// or0 is a column that can be NULL.
func or0(value int64, has bool) any {
	if !has {
		return nil
	}
	return value
}

// rowOf returns the run as shown in lists, without Version.
func rowOf(r *ledger.Run) RunRow {
	c := columnsOf(r)
	row := RunRow{
		ID: r.ID, Job: r.Job, Cluster: r.Cluster, Due: r.Due, Trigger: r.Trigger, State: r.State, Reason: r.Reason, MissedBy: r.MissedBy,
		NotBefore: r.NotBefore, EndedAt: r.EndedAt, Duration: c.duration, Lateness: c.lateness,
		Attempts: len(r.Attempts), ExitCode: c.exit, Worker: c.worker, Params: r.Params, TimerKey: r.TimerKey, Marked: r.Marked != nil,
		Parent: r.Parent, Host: r.Host, Hosts: len(r.Hosts), HostResults: r.HostResults,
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
		if a.Outcome != nil && a.Outcome.State != run.StateSucceeded {
			row.Why = run.Why(r.Reason, a.Outcome)
		}
		if a.Outcome != nil && !a.Outcome.EndedAt.IsZero() {
			row.EndedAt = a.Outcome.EndedAt
		}
	}
	return row
}

func skipRow(s *ledger.Skip) RunRow {
	return RunRow{Job: s.Job, Due: s.Due, State: run.StateSkipped, Reason: s.Reason, Skip: s}
}
