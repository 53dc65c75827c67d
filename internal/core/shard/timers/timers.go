package timers

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

// Timers has the timers of a shard.
type Timers struct {
	store *store.Store
	runs  *runs.Runs

	// tables is nil until the timers are loaded.
	tables *timer.Store
	parked jobstate.ParkedByJob
	inbox  *timer.Inbox
	// asOf is up to when all requests were read.
	asOf time.Time

	// jobs has the jobs with a TimerState, and queued those whose due timers wait for a place.
	jobs   store.Index
	queued map[string]bool
	// waits says why the due timers of a job have not fired in this Step. excused says until when they were
	// last held back for a reason that makes nobody late.
	waits   map[string]run.Reason
	excused map[string]time.Time

	// cursor was written at cursorAt, and the last summaries at summaryAt. summaryDue says that this Step writes them.
	cursor              timer.Cursor
	cursorAt, summaryAt time.Time
	summaryDue          bool
	// wake and wanted are the results of Wake and Due.
	wake, wanted time.Time
}

// New returns timers that are not loaded yet.
func New(s *store.Store, rs *runs.Runs) *Timers {
	return &Timers{
		store:   s,
		runs:    rs,
		jobs:    store.Index{},
		queued:  map[string]bool{},
		waits:   map[string]run.Reason{},
		excused: map[string]time.Time{},
	}
}

// Index follows a change of the state of j.
func (ts *Timers) Index(j *store.Job) { ts.jobs.Set(j, j.State.Timers != nil) }

// InUse reports whether a job has timers, or may get some.
func (ts *Timers) InUse() bool { return len(ts.jobs) > 0 }

// Busy reports whether requests have yet to be applied.
func (ts *Timers) Busy() bool { return ts.tables != nil && !ts.inbox.Empty() }

// Due returns the next AsOf with which a timer could fire, or zero.
func (ts *Timers) Due() time.Time { return ts.wanted }

// Wake returns when there is more to do without an input, or zero.
func (ts *Timers) Wake() time.Time { return ts.wake }

// Queued reports whether the due timers of j wait for one of its runs to end.
func (ts *Timers) Queued(j *store.Job) bool { return ts.queued[j.Name] }

// AnyQueued reports whether Queued is true for any job.
func (ts *Timers) AnyQueued() bool { return len(ts.queued) > 0 }

// Open gives j a TimerState if it has none.
func (ts *Timers) Open(j *store.Job) {
	if j.State.Timers == nil {
		j.State.Timers, ts.jobs[j.Name] = &jobstate.TimerState{}, j
		ts.store.Write(j)
	}
}

func (ts *Timers) tableOf(j *store.Job) *timer.Table {
	return ts.tables.Current(j.Name, j.State.Timers.Epoch)
}

// Load takes what the shard's partition of timer-state has.
func (ts *Timers) Load(tables *timer.Store, parked jobstate.ParkedByJob, cursor timer.Cursor, now time.Time) {
	ts.tables, ts.parked, ts.inbox = tables, parked, timer.NewInbox(cursor)
	ts.asOf, ts.cursor, ts.cursorAt = time.Time{}, nil, time.Time{}
	for _, name := range slices.Sorted(maps.Keys(parked)) {
		ts.Open(ts.store.JobOrNew(name, now))
	}
	for _, name := range slices.Sorted(maps.Keys(ts.jobs)) {
		ts.ParkRetries(ts.jobs[name]) // an older release may have filled the state
	}
	for _, name := range tables.Jobs() {
		if len(tables.Tables(name)) > 0 {
			ts.Open(ts.store.JobOrNew(name, now))
		}
	}
}

// Begin applies the requests that fit into this Step. It returns the jobs to advance, first the one whose
// timers have waited longest.
func (ts *Timers) Begin(now time.Time) []*store.Job {
	if ts.tables == nil || !ts.store.Loaded {
		return nil
	}
	ts.wake, ts.wanted = time.Time{}, time.Time{}
	ts.summaryDue = now.Sub(ts.summaryAt).Abs() >= summaryEvery
	clear(ts.queued)
	clear(ts.waits)
	ts.runs.ExpireRates(now)
	ts.applyInbox(now)
	return slices.SortedFunc(maps.Values(ts.jobs), func(a, b *store.Job) int {
		return cmp.Or(a.State.Timers.Next.Compare(b.State.Timers.Next), cmp.Compare(a.Name, b.Name))
	})
}

// Advance fires the due timers and retries of j, and removes what has expired. needsWake says that
// the time of the job's next decision may have changed.
func (ts *Timers) Advance(j *store.Job, now time.Time) (needsWake bool) {
	if ts.store.IsAside(j.Name) {
		return false
	}
	if j.Def != nil {
		ts.noteDefaults(j, now)
		ts.applyCommands(j, now)
		needsWake = ts.fireTimers(j, now)
	}
	unparked := ts.unparkRetries(j, now)
	ts.removeOld(j, now)
	ts.forgetResults(j, now)
	ts.summariseTimers(j, now)
	return needsWake || unparked || j.State.Timers == nil
}

// wakeAt asks for a Step just after a time, so that the shell gathers other inputs before it.
func (ts *Timers) wakeAt(at time.Time) {
	ts.wake = instant.Sooner(ts.wake, at.Add(time.Millisecond))
}
