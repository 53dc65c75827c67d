package shard_test

import (
	"slices"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/shard"
)

// auditor reads the committed ledger and computes the expected due times.
type auditor struct {
	t    *rapid.T
	lead time.Duration
	// latest is the latest time so far. setBack means that the clock was set
	// back.
	latest    time.Time
	setBack   bool
	lastEvent run.Event

	defs    map[string][]*term
	life    map[string]int
	named   map[string]map[time.Time]bool
	unknown map[string][][2]time.Time
	fates   map[fateKey]*fate
	handed  map[run.Key]int // the life of its job in which each was
	recent  map[string][]run.ID

	succeeded map[fateKey]bool
	// jittered has the runs that wait for their jitter, of which the ledger says nothing yet.
	jittered map[run.ID]bool
	// overdue has the due times that were dispatched, and had not started when they counted as missed.
	overdue map[run.ID]bool

	fences map[string]int64
	forgot map[string]bool
	starts map[startKey]int
}

// term is a definition with the due times to which it applies: all after
// from, up to until.
type term struct {
	def         *job.Job
	sched       *schedule.Schedule
	from, until time.Time
}

func (d *term) inWindow(due time.Time) bool {
	return d.def != nil && len(d.def.Blackouts) > 0 && !due.Before(d.def.Blackouts[0].From) && due.Before(d.def.Blackouts[0].To)
}

type fateKey struct {
	life int
	id   run.ID
}

type fate struct {
	deferred, enqueued, skipped, ended int
	unstarted, cancelled               bool
}

type startKey struct {
	life    int
	id      run.ID
	attempt int
}

func newAuditor(t *rapid.T, lead time.Duration) *auditor {
	return &auditor{
		t: t, lead: lead, jittered: map[run.ID]bool{}, overdue: map[run.ID]bool{}, defs: map[string][]*term{}, life: map[string]int{},
		named: map[string]map[time.Time]bool{}, unknown: map[string][][2]time.Time{},
		fates: map[fateKey]*fate{}, handed: map[run.Key]int{}, recent: map[string][]run.ID{}, succeeded: map[fateKey]bool{}, fences: map[string]int64{}, forgot: map[string]bool{}, starts: map[startKey]int{},
	}
}

// follow records that the shard has received definitions at now.
func (a *auditor) follow(changes []shard.JobChanged, now time.Time) {
	for _, c := range changes {
		since := now
		if c.Job != nil && !c.AppliedAt.After(now) { // it counts from when it was accepted
			since = c.AppliedAt
		}
		old := a.defs[c.Name]
		current := len(old) > 0 && old[len(old)-1].until.IsZero()
		if c.Job == nil {
			if current {
				old[len(old)-1].until = now
			}
			a.life[c.Name]++
			continue
		}
		if current && old[len(old)-1].def.Version() == c.Job.Version() {
			continue
		}
		from := now
		if current {
			old[len(old)-1].until = since
		}
		if len(old) > 0 {
			// The new definition keeps runs that were staged before.
			from = from.Add(a.lead)
			if a.latest.After(now) {
				from = a.latest.Add(a.lead)
			}
		}
		sched, err := c.Job.Compile()
		require.NoError(a.t, err)
		a.defs[c.Name] = append(old, &term{def: c.Job, sched: sched, from: from})
	}
	if now.After(a.latest) {
		a.latest = now
	}
}

// event compares an event with the earlier ones.
func (a *auditor) event(ev run.Event) {
	if ev.Type == run.EventClockSetBack {
		a.reopen(ev)
		return
	}
	a.lastEvent = ev
	if ev.Type == run.EventSkipped && !ev.Through.IsZero() {
		a.span(ev)
		return
	}
	if ev.Reason == run.ReasonUnknownJob {
		return // nobody is there to remember the request
	}
	delete(a.jittered, ev.Run)
	k := fateKey{a.lifeOf(ev), ev.Run}
	f := a.fates[k]
	if f == nil {
		f = &fate{}
		a.fates[k] = f
	}
	switch ev.Type {
	case run.EventDeferred:
		if ev.Attempt > 0 { // it has begun, and may have been enqueued before
			require.Zero(a.t, f.skipped+f.ended, "%s waits after it was decided: %+v", ev.Due, f)
			f.enqueued++
			break
		}
		require.Zero(a.t, f.deferred+f.enqueued+f.skipped+f.ended, "%s deferred after it was decided: %+v", ev.Due, f)
		f.deferred++
	case run.EventSkipped:
		if ev.Reason == job.ReasonBlackout+"window" {
			// A run that still waits meets the window of an edit, even if that has another schedule.
			excludedLater := f.deferred > 0 && slices.ContainsFunc(a.defs[ev.Job], func(d *term) bool { return !d.from.Before(ev.Due) && d.inWindow(ev.Due) })
			require.True(a.t, excludedLater || a.isDue(ev.Job, ev.Due, true), "%s of %s is in no window", ev.Due, ev.Job)
		}
		require.Zero(a.t, f.enqueued+f.skipped+f.ended, "%s of %s skipped after it was decided: %+v", ev.Due, ev.Job, f)
		f.skipped++
	case run.EventEnqueued:
		require.Zero(a.t, f.skipped+f.ended, "%s of %s enqueued after it was decided: %+v", ev.Due, ev.Job, f)
		if ev.Trigger == run.TriggerSchedule || ev.Trigger == run.TriggerCatchUp {
			require.True(a.t, a.isDue(ev.Job, ev.Due, false), "%s of %s enqueued in a window", ev.Due, ev.Job)
		}
		f.enqueued++
		a.handed[ev.Key()] = k.life
	case run.EventEnded:
		require.Zero(a.t, f.skipped+f.ended, "%s of %s ended twice: %+v", ev.Due, ev.Job, f)
		require.True(a.t, ev.State.Final())
		if ev.State == run.StateSkipped && ev.Reason == run.ReasonEdited {
			*f = fate{} // a later definition may make it due again
			break
		}
		f.ended++
		f.unstarted = ev.State == run.StateSkipped
		a.ended(&ev)
	default:
		return
	}
	f.cancelled = ev.Reason == run.ReasonCancelled
	if ev.Run == run.NewID(ev.Job, ev.Due, "") {
		a.name(ev.Job, ev.Due)
	}
}

// reopen forgets the skips that ev takes back. Everything else stays decided.
func (a *auditor) reopen(ev run.Event) {
	require.True(a.t, a.setBack, "the clock was never set back")
	require.True(a.t, ev.Reason != run.ClockReopened || ev.Due.After(ev.At), "%s of %s is reopened after it has passed", ev.Due, ev.Job)
	for due := range a.named[ev.Job] {
		if ev.Reason != run.ClockReopened || due.Before(ev.Due) || due.After(ev.Through) {
			continue
		}
		id := run.NewID(ev.Job, due, "")
		skipped := a.lastEvent.Run == id && a.lastEvent.State == run.StateSkipped
		decided := skipped
		for life := range a.life[ev.Job] + 1 { // a run can outlive a deletion
			if f := a.fates[fateKey{life, id}]; f != nil && *f != (fate{}) {
				require.False(a.t, f.cancelled, "%s of %s is reopened, but was cancelled", due, ev.Job)
				skipped, decided = skipped || f.skipped > 0 || f.unstarted, true
				*f = fate{}
			}
		}
		require.Equal(a.t, decided, skipped, "%s of %s is reopened, but was not skipped", due, ev.Job)
		a.recent[ev.Job] = slices.DeleteFunc(a.recent[ev.Job], func(other run.ID) bool { return other == id })
	}
}

// ended records the end of a run. The shard remembers the last ends of a job
// until it forgets the job. A success has no event in the ledger.
func (a *auditor) ended(ev *run.Event) {
	ids := a.recent[ev.Job]
	if !slices.Contains(ids, ev.Run) {
		ids = append(ids, ev.Run)
		a.recent[ev.Job] = ids[max(0, len(ids)-10):]
	}
}

// decided reports whether a due time needs no event in this life of its job. It
// has one already, or the shard remembers its run from an earlier life.
func (a *auditor) decided(name string, life int, id run.ID) bool {
	if f := a.fates[fateKey{life, id}]; f != nil && *f != (fate{}) || slices.Contains(a.recent[name], id) || a.jittered[id] {
		return true
	}
	for l := range life {
		if f := a.fates[fateKey{l, id}]; f != nil && f.enqueued > 0 && f.skipped+f.ended == 0 && !a.succeeded[fateKey{l, id}] {
			return true
		}
	}
	return false
}

// success records a report that the shard accepted as a success.
func (a *auditor) success(ev run.Event) {
	a.succeeded[fateKey{a.handed[ev.Key()], ev.Run}] = true
	a.ended(&ev)
}

// lifeOf returns the life of the job to which an event belongs. The end of a
// run belongs to the life in which the run was dispatched, even after further
// deletions. The events caused by a deletion belong to the life before it.
func (a *auditor) lifeOf(ev run.Event) int {
	life := a.life[ev.Job]
	if handed, ok := a.handed[ev.Key()]; ok && ev.Type == run.EventEnded {
		return handed
	}
	if ev.Reason != run.ReasonDeleted {
		return life
	}
	for l := life; l >= 0; l-- {
		if f := a.fates[fateKey{l, ev.Run}]; f != nil && f.skipped+f.ended == 0 {
			return l
		}
	}
	return life - 1
}

// span returns the due times of a series of skipped ones, according to the
// definition that decided them. That is one of the last two.
func (a *auditor) span(ev run.Event) {
	if ev.Count == 0 {
		a.unknown[ev.Job] = append(a.unknown[ev.Job], [2]time.Time{ev.Due, ev.Through})
		return
	}
	for _, def := range slices.Backward(a.defs[ev.Job]) {
		if dues := a.fit(ev, def); dues != nil {
			for _, due := range dues {
				k := fateKey{a.lifeOf(ev), run.NewID(ev.Job, due, "")}
				a.fates[k] = &fate{skipped: 1}
				a.name(ev.Job, due)
			}
			return
		}
	}
	require.Fail(a.t, "no definition fits", "%s %s…%s %d times (%s)", ev.Job, ev.Due, ev.Through, ev.Count, ev.Reason)
}

func (a *auditor) fit(ev run.Event, d *term) []time.Time {
	if d.sched == nil {
		return nil
	}
	var dues []time.Time
	due, ok := d.sched.Next(ev.Due.Add(-time.Nanosecond))
	if !ok || !due.Equal(ev.Due) {
		return nil
	}
	for ; ok && !due.After(ev.Through); due, ok = d.sched.Next(due) {
		if !a.decided(ev.Job, a.lifeOf(ev), run.NewID(ev.Job, due, "")) {
			dues = append(dues, due.UTC())
		}
	}
	if len(dues) != ev.Count || !dues[len(dues)-1].Equal(ev.Through) {
		return nil
	}
	return dues
}

func (a *auditor) name(jobName string, due time.Time) {
	if a.named[jobName] == nil {
		a.named[jobName] = map[time.Time]bool{}
	}
	a.named[jobName][due.UTC()] = true
}

// complete requires that the ledger contains every past due time, apart from those that wait for room in a full queue.
func (a *auditor) complete(now time.Time, awaitsRoom func(name string, def *job.Job, due time.Time) bool) {
	for name, defs := range a.defs {
		for _, d := range defs {
			until := d.until
			if until.IsZero() || until.After(now) {
				until = now
			}
			if d.sched == nil {
				continue
			}
			for due, ok := d.sched.Next(d.from); ok && !due.After(until); due, ok = d.sched.Next(due) {
				waits := due.Add(maxJitter).After(now) || awaitsRoom(name, defs[len(defs)-1].def, due)
				require.True(a.t, waits || a.named[name][due.UTC()] || a.isUnknown(name, due),
					"the ledger of %s says nothing of %s (%q from %s until %s)", name, due, d.def.Schedule, d.from, d.until)
			}
		}
	}
	for name, dues := range a.named {
		for due := range dues {
			require.True(a.t, a.isDue(name, due, false) || a.isDue(name, due, true), "the ledger of %s names %s, which is no due time", name, due)
		}
	}
}

// isDue reports whether a definition contains the due time, within its window
// or outside.
func (a *auditor) isDue(name string, due time.Time, inWindow bool) bool {
	for _, d := range a.defs[name] {
		if d.sched == nil || d.inWindow(due) != inWindow {
			continue
		}
		if next, ok := d.sched.Next(due.Add(-time.Nanosecond)); ok && next.Equal(due) {
			return true
		}
	}
	return false
}

func (a *auditor) isUnknown(name string, due time.Time) bool {
	for _, r := range a.unknown[name] {
		if !due.Before(r[0]) && !due.After(r[1]) {
			return true
		}
	}
	return false
}

// fence requires that fences grow, even after the deletion of the job, unless
// the clock was set back to a time before it.
func (a *auditor) fence(r run.Run) {
	if a.setBack && a.forgot[r.Job] {
		a.fences[r.Job] = 0
	}
	a.forgot[r.Job] = false
	require.Greater(a.t, r.Fence, a.fences[r.Job], "the fences of %s do not grow", r.Job)
	a.fences[r.Job] = r.Fence
}

func (a *auditor) forgotten(name string) {
	a.forgot[name] = true
	delete(a.recent, name)
}

// noteCleared records that a deleted job has lost its results, which happens a day before its state is forgotten.
func (a *auditor) noteCleared(st *jobstate.JobState) {
	if st.Version == "" && len(st.Recent) == 0 {
		delete(a.recent, st.Job)
	}
}

// start requires that an attempt starts once.
func (a *auditor) start(r run.Run) {
	k := startKey{a.life[r.Job], r.ID, r.Attempt}
	a.starts[k]++
	require.Equal(a.t, 1, a.starts[k], "attempt %d of %s of %s starts again", r.Attempt, r.Due, r.Job)
}

// noteOverdue records the staged runs that have not started within the grace.
func (a *auditor) noteOverdue(st jobstate.JobState, now time.Time) {
	for _, r := range st.Active {
		unstarted := r.Phase == phase.Dispatched || r.Phase == phase.Claimed
		staged := r.Trigger == run.TriggerSchedule && r.Attempt == 1 && r.Staged.Before(r.NotBefore)
		if unstarted && staged && now.Sub(r.NotBefore) > admission.Grace {
			a.overdue[r.ID] = true
		}
	}
}

// bounded requires that a state stays small.
func (a *auditor) bounded(st jobstate.JobState) {
	results := 10
	if a.life[st.Job] > 0 || len(a.defs[st.Job]) > 1 {
		results += 90 // of staged runs whose due times the change has opened again
	}
	require.LessOrEqual(a.t, len(st.Recent), results)
	require.LessOrEqual(a.t, len(st.Requests), 16)
	// A backfill costs no due time: the one whose place it has taken waits in addition. Nor does a
	// staged run that an outage has left on its queue, even if it turns out to have started, or a run of a deleted job.
	lentPlaces := 0
	for _, r := range st.Active {
		if r.Backfill != "" || a.overdue[r.ID] || r.Orphaned {
			lentPlaces++
		}
	}
	require.LessOrEqual(a.t, len(st.Deferred), 100+lentPlaces)
	seen := map[run.ID]bool{}
	for _, active := range st.Active {
		require.False(a.t, seen[active.ID], "%s is there twice", active.ID)
		seen[active.ID], a.jittered[active.ID] = true, active.Fence == 0
	}
}
