package shard

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// admissionJob returns j, which has a definition, for the questions that need none of its runs.
func (s *Shard) admissionJob(j *shardJob) *admission.Job {
	return &admission.Job{
		Def: j.def, Except: j.except, Paused: j.paused(), PausedUntil: j.pausedUntil(), Skip: j.st.Holds.Skip,
		Lead: s.cfg.Lead, BatchWindow: s.cfg.BatchWindow,
	}
}

// describe returns j and its unfinished runs for admission.Decide, whichever list they are in.
// The runs are valid until the next call.
func (s *Shard) describe(j *shardJob, now time.Time) (admission.Job, []admission.Run) {
	rules := *s.admissionJob(j)
	rules.NextTimer = s.timers.next[j.name]
	rules.Active = j.st.Others()
	if j.st.Roster != nil {
		rules.Active = j.count(func(a *jobstate.Active) bool { return a.Phase != phase.Arrived })
	}
	outage := j.count(hitByOutage) > 0
	if outage {
		rules.LastRan = j.lastRan()
	}

	// Runs in progress are left out if they can be in nobody's way.
	lost := j.runningLost()
	contended := !rules.Uncontended(j.st.Unfinished() + len(lost) + max(len(s.arrivals), 1))
	paced := j.def.Timers.Interval() > 0
	allMatter := outage || contended || paced || j.st.HasHostsOrLocks()

	facts, runs := s.factsOf(j), append(s.candidates[:0], lost...)
	for i := range j.st.Active {
		a := &j.st.Active[i]
		if a.FanOut != nil && j.def.Each != "" {
			continue // its children stand for it
		}
		if allMatter || a.Phase.InShard() {
			runs = append(runs, s.candidate(j, a, facts, now))
		}
	}
	for i := range j.st.Deferred {
		runs = append(runs, s.inactive(j, &j.st.Deferred[i], phase.Waiting, facts, now))
	}
	for i := range s.arrivals {
		runs = append(runs, s.inactive(j, &s.arrivals[i], phase.Arrived, facts, now))
	}
	for i := 0; j.st.Links != nil && i < len(j.st.Links.Waiting); i++ {
		runs = append(runs, s.withNeeds(j, &j.st.Links.Waiting[i], facts, now))
	}
	s.candidates = runs
	return rules, runs
}

func hitByOutage(a *jobstate.Active) bool {
	return a.Reason == run.ReasonMissed || a.Reason.LacksWorker()
}

// jobFacts is what the descriptions of all runs of a job share. A job can have 1,000 unfinished runs. A new owner
// that searched them again for each run needed seconds for a Step, and never caught up.
type jobFacts struct {
	rooms backfillRooms
	// lackedWorker says that the last owner had no worker for one of the runs. It is only set before the first snapshot.
	lackedWorker bool
}

func (s *Shard) factsOf(j *shardJob) jobFacts {
	facts := jobFacts{rooms: j.backfillRooms()}
	if !s.snapshotted {
		facts.lackedWorker = j.count(func(a *jobstate.Active) bool { return a.Reason.LacksWorker() }) > 0
	}
	return facts
}

// backfillRooms has the room of each backfill of a job, by ID.
type backfillRooms map[string]*admission.BackfillRoom

func (j *shardJob) backfillRooms() backfillRooms {
	if len(j.st.Backfills) == 0 {
		return nil
	}
	rooms := backfillRooms{}
	for i := range j.st.Backfills {
		b, room := &j.st.Backfills[i], &admission.BackfillRoom{Index: i}
		room.Next, _ = j.nextOf(b)
		room.Paused = b.Paused()
		room.Free = b.Progress.Parallel - b.Progress.Unfinished()
		rooms[b.Progress.ID] = room
	}
	return rooms
}

// candidate describes a run of Active.
func (s *Shard) candidate(j *shardJob, a *jobstate.Active, facts jobFacts, now time.Time) admission.Run {
	root := j.st.Root(a)
	r := admission.Run{
		ID:       a.ID,
		Origin:   j.st.OriginOf(root),
		Phase:    a.Phase,
		Reason:   a.Reason,
		Active:   true,
		Retry:    a.IsRetry(),
		Takeover: a.Takeovers > 0,
		NeedsMet: root.Override.MetNeeds(),
		Backfill: facts.rooms[root.Backfill],
		FansOut:  j.fansOut(a),
		Child:    a.IsChild(),
		Host:     a.Host,
		Due:      a.Due,
		Ready:    cmp.Or(root.Ready, a.Due),
		Planned:  a.NotBefore,
		Stranded: instant.Latest(a.Stranded, s.gaps.EndOfMove(a.Due)),
	}
	r.DueInOutage = r.Origin.Rights().Expires && a.Due.Before(s.outage.resumedAt)
	if !r.Retry {
		r.Planned = a.NotBefore.Add(-a.Waited)
	}
	if j.def.Each != "" && !r.Child && a.Held() { // it was dispatched before its job had each
		r.Host = a.Holder
	}
	if a.Phase == phase.Running {
		r.Doubtful = !s.workers.Lives(a.Holder, a.Incarnation)
		r.Started = a.Started
		return r
	}
	if !a.Phase.InShard() {
		r.QueueLacksWorker = s.lostItsWorkers(j, a, now)
		if a.NotBefore.Before(s.outage.resumedAt) && s.outage.covers(a, now) {
			r.Reason = run.ReasonNoWorker // it is about to come back, and must not cost the due times that catch up
		}
		return r
	}
	r.NoWorker, r.Stop = s.whyNoWorker(j, a, facts), j.whyStopped(a)
	r.NoSlot = s.retrySlotsBusy(j, a)
	if a.Reason == run.ReasonMissed { // the rules treat all outages as one of workers
		r.Reason = cmp.Or(r.NoWorker, run.ReasonNoWorker)
	}
	if p := a.Permit; p != nil && p.Lock == j.def.Lock {
		r.Permit, r.LockAsked = p.Fence != 0, p.Since
	}
	if f := root.FanOut; f != nil {
		r.OneOfMany = f.Left+f.Results.Total() > 1 || len(root.RequestedHosts()) > 0
	}
	if h := j.st.Roster.Find(a.Host); h != nil {
		r.Starved = h.Starved
	}
	return r
}

// lostItsWorkers reports whether a is due and lies on a queue that has no worker. The shard takes such a
// run back only after some 13 s, and the job's next due time may come before that. Once the recall is
// written, a worker that comes back does not start the run either.
func (s *Shard) lostItsWorkers(j *shardJob, a *jobstate.Active, now time.Time) bool {
	due := a.Phase == phase.Dispatched && !now.Before(a.NotBefore)
	if !due {
		return false
	}
	if a.Recall == run.ReasonNoWorker {
		return true
	}
	return s.snapshotted && s.placer.Workers(s.queueOf(j, a)) == 0
}

// inactive describes a run that is ready, and not in Active.
func (s *Shard) inactive(j *shardJob, d *jobstate.Deferred, p phase.Phase, facts jobFacts, now time.Time) admission.Run {
	a := d.AsActive()
	if p == phase.Arrived {
		a.Reason = ""
	}
	r := s.candidate(j, a, facts, now)
	r.Phase, r.Active = p, false
	switch {
	case r.Origin == admission.Scheduled:
		r.Planned = r.Ready.Add(j.jitterOf(d.ID))
	case r.Origin == admission.CaughtUp:
	case r.Origin == admission.Requested && !r.NeedsMet:
		r.Planned = instant.Earliest(d.Due, now) // the clock of the requesting host may be ahead
	default:
		r.Planned = now // it is not late for a due time that is long past
	}
	return r
}

// withNeeds describes a run of Links.Waiting.
func (s *Shard) withNeeds(j *shardJob, w *jobstate.Waiting, facts jobFacts, now time.Time) admission.Run {
	p := w.Phase()
	if p.LacksNeeds() {
		origin := j.st.Origin(w.Trigger, w.Override, w.Backfill)
		r := admission.Run{ID: w.ID, Origin: origin, Phase: p, Backfill: facts.rooms[w.Backfill], Due: w.Due, Stop: run.Reason(w.Skip)}
		placeWanted := len(j.st.Backfills) > 0 || j.def.Timers != nil
		if placeWanted && p == phase.Asking && !w.Trigger.Manual() {
			r.NeedsAsked, r.NextDue = w.Since, j.dueTimes().Next(w.Due)
		}
		return r
	}
	d := w.Released()
	if p == phase.Arrived {
		d.Ready = now.UTC()
	}
	r := s.inactive(j, &d, p, facts, now)
	r.Stop = run.Reason(w.Skip)
	if !w.NotBefore.IsZero() {
		r.Reason = run.ReasonBlackout
	}
	// The clock of a caught-up run starts at its due time, unless its needs have delayed it.
	delayed := j.follows() || r.Ready.Sub(w.Since) > grace || r.Ready.Sub(w.Due) >= s.admissionJob(j).Window()
	if r.Origin == admission.CaughtUp && delayed {
		r.Planned = r.Ready
	}
	return r
}

// whyNoWorker returns why no worker can take a, or "".
func (s *Shard) whyNoWorker(j *shardJob, a *jobstate.Active, facts jobFacts) (reason run.Reason) {
	switch {
	case j.awaitsPermit(a): // it keeps its position in the lock's queue until it is its turn
		return ""
	case j.fansOut(a):
		reason = run.Reason(s.whyNoHosts(j, a))
	default:
		reason = run.Reason(s.whyHeld(s.nextQueue(j, a)))
	}
	if s.snapshotted {
		return reason
	}
	// A new owner knows no better than the last one. No run may overtake those that had no worker.
	switch {
	case reason == "" && !facts.lackedWorker:
		return ""
	case a.Phase == phase.Undecided:
		return cmp.Or(reason, run.ReasonNoWorker)
	}
	return cmp.Or(a.Reason, reason, run.ReasonNoWorker)
}

// retrySlotsBusy reports whether a is a retry whose workers have all reported their retry slots as taken.
func (s *Shard) retrySlotsBusy(j *shardJob, a *jobstate.Active) bool {
	if a.Attempt == 1 {
		return false
	}
	q := s.nextQueue(j, a)
	slots := s.placer.Capacity(q)
	return q.Queue == run.QueueRetries && slots.Workers > 0 && slots.Free == 0 && slots.Unreported == 0
}

// lastRan returns the newest due time among the last results that has run.
func (j *shardJob) lastRan() (due time.Time) {
	for _, r := range slices.Backward(j.st.Recent) {
		ran := r.State == run.StateSucceeded || r.State == run.StateDead
		if ran && r.Due.After(due) && r.ID == run.NewID(j.name, r.Due, "") {
			due = r.Due
		}
	}
	return due
}

// offer asks whether a backfill or a timer may make its next run. With each, one host must have room for it.
func (s *Shard) offer(j *shardJob, origin admission.Origin, now time.Time) admission.Decision {
	rules, runs := s.describe(j, now)
	hosts, q := []string{""}, placement.TargetOf(j.def)
	if j.def.Each != "" {
		hosts = j.st.Roster.Expected()
	}
	for _, q.Host = range hosts {
		runs = append(runs, admission.Run{Origin: origin, Phase: phase.Offered, Child: q.Host != "", Host: q.Host, NoWorker: run.Reason(s.whyHeld(q))})
	}
	s.candidates = runs
	answer := admission.Decision{Do: admission.Wait, Reason: run.ReasonNoWorker}
	for _, d := range admission.Decide(rules, runs, now) {
		if !s.snapshotted || d.Run.Phase != phase.Offered || answer.Do == admission.Start {
			continue
		}
		if answer.Reason.LacksWorker() || !d.Reason.LacksWorker() { // a host that is up speaks for all
			answer = d
		}
	}
	return answer
}
