package runs

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
	"github.com/belfry-cron/belfry/internal/core/wallclock"
)

// AdmissionJob returns j, which has a definition, for the questions that need none of its runs.
func (rs *Runs) AdmissionJob(j *store.Job) *admission.Job {
	return &admission.Job{
		Def: j.Def, Except: j.Exclusions, Paused: j.Paused(), PausedUntil: j.PausedUntil(), Skip: j.State.Adjustments.Skip,
		Obstacle: j.State.Obstacle(), Released: j.State.Released, Jumped: rs.store.ClockSeen.Skipped.To, ClockDelay: rs.store.Delay(j),
		Lead: rs.store.Config.Lead, BatchWindow: rs.store.Config.BatchWindow,
	}
}

// describe returns j and its unfinished runs for admission.Decide, whichever list they are in.
// The runs are valid until the next call.
func (rs *Runs) describe(j *store.Job, now time.Time) (admission.Job, []admission.Run) {
	rules := *rs.AdmissionJob(j)
	rules.NextTimer = rs.nextTimer[j.Name]
	rules.Active = j.State.Others()
	if j.State.Roster != nil {
		rules.Active = j.Count(func(a *jobstate.Active) bool { return a.Phase != phase.Arrived })
	}
	outage := j.Count(hitByOutage) > 0
	if outage {
		rules.LastRan = lastRan(j, now)
	}

	// Runs in progress are left out if they can be in nobody's way.
	lost := RunningLost(j)
	contended := !rules.Uncontended(j.State.Unfinished() + len(lost) + max(len(rs.arrivals), 1))
	paced := j.Def.Timers.Interval() > 0
	allMatter := outage || contended || paced || j.State.HasHostsOrLocks()

	facts, runs := rs.factsOf(j), append(rs.candidates[:0], lost...)
	for i := range j.State.Active {
		a := &j.State.Active[i]
		if a.FanOut != nil && j.Def.Each != "" {
			continue // its children stand for it
		}
		if allMatter || a.Phase.InShard() {
			runs = append(runs, rs.candidate(j, a, facts, now))
		}
	}
	for i := range j.State.Deferred {
		runs = append(runs, rs.inactive(j, &j.State.Deferred[i], phase.Waiting, facts, now))
	}
	for i := range rs.arrivals {
		runs = append(runs, rs.inactive(j, &rs.arrivals[i], phase.Arrived, facts, now))
	}
	for i := 0; j.State.Links != nil && i < len(j.State.Links.Waiting); i++ {
		runs = append(runs, rs.withNeeds(j, &j.State.Links.Waiting[i], facts, now))
	}
	rs.candidates = runs
	return rules, runs
}

func hitByOutage(a *jobstate.Active) bool {
	return a.Reason == run.ReasonMissed || a.Reason.IsObstacle()
}

// jobFacts is what the descriptions of all runs of a job share. A job can have 1,000 unfinished runs. A new owner
// that searched them again for each run needed seconds for a Step, and never caught up.
type jobFacts struct {
	rooms backfillRooms
	// lackedWorker says that the last owner had no worker for one of the runs. It is only set before the first snapshot.
	lackedWorker bool
}

func (rs *Runs) factsOf(j *store.Job) jobFacts {
	facts := jobFacts{rooms: roomsOfBackfills(j)}
	if !rs.store.Snapshotted {
		facts.lackedWorker = j.Count(awaitsWorker) > 0
	}
	return facts
}

// roomsOfBackfills has the room of each backfill of a job, by ID.
type backfillRooms map[string]*admission.BackfillRoom

func roomsOfBackfills(j *store.Job) backfillRooms {
	if len(j.State.Backfills) == 0 {
		return nil
	}
	rooms := backfillRooms{}
	for i := range j.State.Backfills {
		b, room := &j.State.Backfills[i], &admission.BackfillRoom{Index: i}
		room.Next, _ = j.NextOf(b)
		room.Paused = b.Paused()
		room.Free = b.Progress.Parallel - b.Progress.Unfinished()
		rooms[b.Progress.ID] = room
	}
	return rooms
}

// candidate describes a run of Active.
func (rs *Runs) candidate(j *store.Job, a *jobstate.Active, facts jobFacts, now time.Time) admission.Run {
	root := j.State.Root(a)
	r := admission.Run{
		ID:       a.ID,
		Origin:   j.State.OriginOf(root),
		Phase:    a.Phase,
		Reason:   a.Reason,
		Active:   true,
		Orphaned: a.Orphaned,
		Retry:    a.IsRetry(),
		Takeover: a.Takeovers > 0,
		NeedsMet: root.Override.MetNeeds(),
		Backfill: facts.rooms[root.Backfill],
		FansOut:  fansOut(j, a),
		Child:    a.IsChild(),
		Host:     a.Host,
		Due:      a.Due,
		Ready:    cmp.Or(root.Ready, a.Due),
		Planned:  a.NotBefore,
		Stranded: a.Stranded,
	}
	// A held run would not have started without the move either. If the move kept it, all of them would start when the hold ends.
	if !a.Reason.Obstacle().OfJob() {
		r.Stranded = instant.Latest(a.Stranded, rs.store.DelayedUntil(j, a.Due))
	}
	decidedLate := r.Origin == admission.CaughtUp || a.Due.Before(rs.store.Outage.ResumedAt)
	r.DueInOutage = r.Origin.Rights().Expires && decidedLate
	if !r.Retry {
		r.Planned = a.NotBefore.Add(-a.Waited)
	} else if retriesWithLock(j, a) {
		r.LockWait = a.Waited
	}
	if j.Def.Each != "" && !r.Child && a.WithWorker() { // it was dispatched before its job had each
		r.Host = a.Holder
	}
	if a.Phase == phase.Running {
		r.Doubtful = !rs.store.Workers.Lives(a.Holder, a.Incarnation)
		r.Started = a.Started
		if a.Due.After(wallclock.Horizon(now)) { // a clock was ahead, and the run must not count as newer than those to come
			r.Due = a.Started
		}
		return r
	}
	if !a.Phase.InShard() {
		r.QueueLacksWorker = rs.lostItsWorkers(j, a, now)
		if a.NotBefore.Before(rs.store.Outage.ResumedAt) && rs.store.Outage.Covers(a, now) {
			r.Reason = run.ReasonNoWorker // it is about to come back, and must not cost the due times that catch up
		}
		return r
	}
	if rs.DueFarAhead(a, now) {
		r.Planned = instant.Latest(r.Planned, a.Due)
	}
	r.Obstacle, r.Stop = run.NoWorker(rs.whyNoWorker(j, a, facts)), whyStopped(j, a)
	r.NoSlot = rs.retrySlotsBusy(j, a)
	if a.Reason == run.ReasonMissed { // the rules treat all outages as one of workers
		r.Reason = cmp.Or(r.Obstacle.Reason, run.ReasonNoWorker)
	}
	if p := a.Permit; p != nil && p.Lock == j.Def.Lock {
		r.Permit, r.LockAsked = p.Fence != 0, p.Since
	}
	if f := root.FanOut; f != nil {
		r.OneOfMany = f.Left+f.Results.Total() > 1 || len(root.RequestedHosts()) > 0
	}
	released := instant.Earliest(j.State.Released, now) // the clock of an earlier owner may have been ahead
	if r.Child && !r.Retry && released.After(instant.Earliest(root.Started, r.Planned)) {
		// A hold has delayed or interrupted the run. The time of its remaining hosts begins again, and no newer due time takes it.
		r.Planned, r.Stranded = instant.Latest(r.Planned, released), instant.Latest(r.Stranded, released)
	}
	if h := j.State.Roster.Find(a.Host); h != nil {
		r.Starved = h.Starved
	}
	return r
}

// DueFarAhead reports whether a is a first attempt that the schedule has made by a clock which was ahead of this one.
func (rs *Runs) DueFarAhead(a *jobstate.Active, now time.Time) bool {
	return a.Due.After(wallclock.Horizon(now.Add(rs.store.Config.Lead))) && !a.Trigger.Manual() && !a.IsRetry() && !a.IsChild()
}

// lostItsWorkers reports whether a is due and lies on a queue that has no worker. The shard takes such a
// run back only after some 13 s, and the job's next due time may come before that. Once the recall is
// written, a worker that comes back does not start the run either.
func (rs *Runs) lostItsWorkers(j *store.Job, a *jobstate.Active, now time.Time) bool {
	due := a.Phase == phase.Dispatched && !now.Before(a.NotBefore)
	if !due {
		return false
	}
	if a.Recall == run.ReasonNoWorker {
		return true
	}
	return rs.store.Snapshotted && rs.placer.Workers(rs.QueueOf(j, a)) == 0
}

// inactive describes a run that is ready, and not in Active.
func (rs *Runs) inactive(j *store.Job, d *jobstate.Deferred, p phase.Phase, facts jobFacts, now time.Time) admission.Run {
	a := d.AsActive()
	if p == phase.Arrived {
		a.Reason = ""
	}
	r := rs.candidate(j, a, facts, now)
	r.Phase, r.Active = p, false
	switch {
	case r.Origin == admission.Scheduled:
		r.Planned = r.Ready.Add(JitterOf(j, d.ID))
	case r.Origin == admission.CaughtUp:
	case r.Origin == admission.Requested && !r.NeedsMet:
		r.Planned = instant.Earliest(d.Due, now) // the clock of the requesting host may be ahead
	default:
		r.Planned = now // it is not late for a due time that is long past
	}
	return r
}

// withNeeds describes a run of Links.Waiting.
func (rs *Runs) withNeeds(j *store.Job, w *jobstate.Waiting, facts jobFacts, now time.Time) admission.Run {
	p := w.Phase()
	if p.LacksNeeds() {
		origin := j.State.Origin(w.Trigger, w.Override, w.Backfill)
		r := admission.Run{ID: w.ID, Origin: origin, Phase: p, Backfill: facts.rooms[w.Backfill], Due: w.Due, Stop: run.Reason(w.Skip)}
		goesBeforeOthers := j.Def.Overlap == job.OverlapSkip && len(j.State.Links.Waiting) > 1
		placeWanted := len(j.State.Backfills) > 0 || j.Def.Timers != nil || goesBeforeOthers
		if placeWanted && p == phase.Asking && !w.Trigger.Manual() {
			r.NeedsAsked, r.NextDue = w.Since, j.DueTimes().Next(w.Due)
		}
		return r
	}
	d := w.Released()
	if p == phase.Arrived {
		d.Ready = now.UTC()
	}
	r := rs.inactive(j, &d, p, facts, now)
	r.Stop = run.Reason(w.Skip)
	if !w.NotBefore.IsZero() {
		r.Reason = run.ReasonBlackout
	}
	if w.Held != "" && p == phase.Waiting {
		r.Reason, r.Stranded = w.Held, w.Stranded
	}
	// The clock of a caught-up run starts at its due time, unless its needs have delayed it.
	delayed := j.Follows() || r.Ready.Sub(w.Since) > admission.Grace || r.Ready.Sub(w.Due) >= rs.AdmissionJob(j).Window()
	if r.Origin == admission.CaughtUp && delayed {
		r.Planned = r.Ready
	}
	return r
}

// whyNoWorker returns why no worker can take a, or "".
func (rs *Runs) whyNoWorker(j *store.Job, a *jobstate.Active, facts jobFacts) (reason run.Reason) {
	switch {
	case awaitsPermit(j, a): // it keeps its position in the lock's queue until it is its turn
		return ""
	case fansOut(j, a):
		reason = run.Reason(rs.whyNoHosts(j, a))
	default:
		reason = run.Reason(rs.whyUnserved(rs.nextQueue(j, a)))
	}
	if rs.store.Snapshotted {
		return reason
	}
	// A new owner knows no better than the last one. No run may overtake those that had no worker.
	switch {
	case reason == "" && !facts.lackedWorker:
		return ""
	case a.Phase == phase.Undecided, a.Reason.Obstacle().OfJob():
		return cmp.Or(reason, run.ReasonNoWorker)
	}
	return cmp.Or(a.Reason, reason, run.ReasonNoWorker)
}

// retrySlotsBusy reports whether a is a retry whose workers have all reported their retry slots as taken.
func (rs *Runs) retrySlotsBusy(j *store.Job, a *jobstate.Active) bool {
	if a.Attempt == 1 {
		return false
	}
	q := rs.nextQueue(j, a)
	slots := rs.placer.Capacity(q)
	return q.Queue == run.QueueRetries && slots.Workers > 0 && slots.Free+slots.Spare == 0 && slots.Unreported == 0
}

// lastRan returns the newest due time among the last results that has run. One that a wrong clock has run
// early does not stand in for those before it.
func lastRan(j *store.Job, now time.Time) (due time.Time) {
	for _, r := range slices.Backward(j.State.Recent) {
		ran := r.State == run.StateSucceeded || r.State == run.StateDead
		early := r.Due.After(wallclock.Horizon(instant.Earliest(r.EndedAt, now)))
		if ran && r.Due.After(due) && !early && r.ID == run.NewID(j.Name, r.Due, "") {
			due = r.Due
		}
	}
	return due
}

// Offer asks whether a backfill or a timer may make its next run. With each, one host must have room for it.
func (rs *Runs) Offer(j *store.Job, origin admission.Origin, now time.Time) admission.Decision {
	rules, runs := rs.describe(j, now)
	hosts, q := []string{""}, placement.TargetOf(j.Def)
	if j.Def.Each != "" {
		hosts = j.State.Roster.Expected()
	}
	for _, q.Host = range hosts {
		runs = append(runs, admission.Run{Origin: origin, Phase: phase.Offered, Child: q.Host != "", Host: q.Host, Obstacle: run.NoWorker(run.Reason(rs.whyUnserved(q)))})
	}
	rs.candidates = runs
	answer := admission.Decision{Do: admission.Wait, Reason: run.ReasonNoWorker}
	for _, d := range admission.Decide(rules, runs, now) {
		if !rs.store.Snapshotted || d.Run.Phase != phase.Offered || answer.Do == admission.Start {
			continue
		}
		if answer.Reason.IsObstacle() || !d.Reason.IsObstacle() { // a host that is up speaks for all
			answer = d
		}
	}
	return answer
}

// RunningLost describes the lost commands of j that take places.
func RunningLost(j *store.Job) (runs []admission.Run) {
	for _, c := range j.State.LostCommands {
		if !c.Running {
			continue
		}
		origin := admission.Scheduled
		if c.NonCompeting {
			origin = admission.Requeued
		}
		runs = append(runs, admission.Run{
			ID: c.ID, Origin: origin, Phase: phase.Running, Active: true, Orphaned: c.Orphaned,
			Child: c.Host != "", Host: c.Host, Due: c.Due, Ready: c.Due, Planned: c.Due, Started: c.Due,
		})
	}
	return runs
}
