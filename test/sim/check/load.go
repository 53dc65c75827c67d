package check

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Load describes one cluster with too few slots, whose workers do not die.
type Load struct {
	Workers []Worker
	// Claim is the longest time from the beginning of a claim until its run may start.
	// Dispatch is the longest from a free slot to the start of a run that another worker held:
	// a heartbeat, a recall, a dispatch and a claim.
	Claim, Dispatch time.Duration
	// Arrival is the longest from a dispatch until its shard knows the claim. The wait for a move begins then.
	Arrival time.Duration
	// Overtake is how long other workers may pass over a run that waits on a full one.
	Overtake time.Duration
	// Reserves says that workers keep a quarter of their slots for jobs without a run in progress.
	Reserves bool
	// Ended is when the cause of the overload ended.
	Ended time.Time
	// Hang, if set, is the cause. Its rule then replaces the others.
	Hang *Hang
	// Waiting is like Hang, for healthy jobs that keep to their usual durations.
	Waiting bool
}

// Worker is a worker of a Load, which has partitions from Joined on.
type Worker struct {
	Name                          string
	Labels                        map[string]string
	Slots, RetrySlots, HeavySlots int
	Joined                        time.Time
}

// pool is a kind of slots.
type pool int

const (
	poolRuns pool = iota
	poolRetries
	poolHeavy
)

func (w *Worker) slots(p pool) int { return [...]int{w.Slots, w.RetrySlots, w.HeavySlots}[p] }

// attempt is a started attempt. It could have started from ready on, and had a slot of worker
// from start to end.
type attempt struct {
	h                                     *history
	action                                *job.Action
	worker                                string
	backfill                              bool
	notBefore, ready, claimed, start, end time.Time
	// dispatched is when it was first put on a queue.
	dispatched time.Time
}

func (a *attempt) fits(w *Worker) bool { return len(a.action.MissingLabels(w.Labels)) == 0 }

func (a *attempt) sameShare(b *attempt) bool { return a.h.job == b.h.job && a.backfill == b.backfill }

// sameStep is how far apart the events of one decision of a worker may be.
const sameStep = 20 * time.Millisecond

// judgeLoad judges the rules for overload.
func (j *judge) judgeLoad() {
	if j.e.Load == nil {
		return
	}
	pools := j.attempts()
	if j.e.Load.Hang != nil {
		for _, all := range pools {
			j.judgeHang(all)
		}
		return
	}
	if j.e.Load.Waiting {
		j.judgeHealthyWaits(pools[poolRuns])
		return
	}
	for p, all := range pools {
		for i := range j.e.Load.Workers {
			w := &j.e.Load.Workers[i]
			own := slices.DeleteFunc(slices.Clone(all), func(a *attempt) bool { return a.worker != w.Name })
			j.judgeIdle(w, w.slots(pool(p)), own, all)
			j.judgeShares(own, w.slots(pool(p)))
			j.judgePassedOver(w, w.slots(pool(p)), own, all)
			j.judgeReserve(own, w.slots(pool(p)))
		}
		j.judgeOrder(all)
		for _, a := range all {
			j.judgeMoves(a)
		}
	}
	j.judgeRecovery(pools[poolRuns])
}

// attempts returns the started attempts of each pool, by start.
func (j *judge) attempts() (pools [3][]*attempt) {
	for _, h := range j.order {
		var first *run.Event
		for _, ev := range h.events {
			if ev.Type != run.EventEnqueued {
				continue
			}
			if first == nil || first.Attempt != ev.Attempt {
				first = ev
			}
			claimed, start, end := h.first(run.EventClaimed, ev.Fence), h.first(run.EventStarting, ev.Fence), h.first(run.EventFinished, ev.Fence)
			if claimed == nil || start == nil || end == nil {
				continue
			}
			p := pool(min(ev.Attempt-1, int(poolRetries)))
			if j.jobs[h.job].heavy() {
				p = poolHeavy
			}
			pools[p] = append(pools[p], &attempt{
				h: h, action: &j.jobs[h.job].defs[0].def.Action, worker: start.By, backfill: ev.Backfill != "",
				notBefore: first.NotBefore, ready: later(first.NotBefore, first.At), claimed: claimed.At, start: start.At, end: end.At,
				dispatched: first.At,
			})
		}
	}
	for _, all := range pools {
		slices.SortStableFunc(all, func(a, b *attempt) int { return a.start.Compare(b.start) })
	}
	return pools
}

// calmFor returns the longest time without a fault between two instants.
//
// docs/operating/overload.md: "These waits are longer while Kafka is slow".
func (j *judge) calmFor(from, until time.Time) time.Duration {
	for _, f := range j.e.Faults {
		if from.Before(until) && f.From.Before(until) && f.Until.After(from) {
			return max(j.calmFor(from, f.From), j.calmFor(f.Until, until))
		}
	}
	return until.Sub(from)
}

// judgeIdle requires that no slot of w stays free while a run that fits it is due.
func (j *judge) judgeIdle(w *Worker, slots int, own, all []*attempt) {
	judgeGap := func(from, until time.Time) {
		if until.Sub(from) <= j.e.Load.Dispatch {
			return
		}
		for _, a := range all {
			movable := later(a.ready, a.dispatched.Add(j.e.Load.Arrival))
			since := later(from, movable)
			waitEnd := since.Add(min(until.Sub(since), a.start.Sub(since)))
			idle := j.calmFor(since, waitEnd)
			if idle > j.e.Load.Dispatch {
				idle = j.idleBeyondKept(a, own, all, slots, since, waitEnd)
			}
			if idle > j.e.Load.Dispatch && a.fits(w) {
				j.addViolation(RuleIdleSlot, a.h, since, "waited for %s while %s had a free slot", idle, w.Name)
				return
			}
		}
	}
	var ends []time.Time
	freeFrom := w.Joined
	for _, a := range own {
		ends = append(slices.DeleteFunc(ends, func(end time.Time) bool { return !end.After(a.start) }), a.end)
		if len(ends) >= slots {
			judgeGap(freeFrom, a.start)
			freeFrom = later(w.Joined, slices.MinFunc(ends, time.Time.Compare))
		}
	}
	judgeGap(freeFrom, j.e.Collected)
}

// idleBeyondKept returns the longest time without a fault between from and until in which a could have had a
// free slot. The last quarter is kept from the jobs that run there. No run moves for the sake of the very last
// slot while its job runs elsewhere, because only one could use it.
func (j *judge) idleBeyondKept(a *attempt, own, all []*attempt, slots int, from, until time.Time) (longest time.Duration) {
	changes := []time.Time{from}
	ofJob := slices.DeleteFunc(slices.Clone(all), func(o *attempt) bool { return o.h.job != a.h.job })
	for _, o := range slices.Concat(own, ofJob) {
		changes = append(changes, o.start, o.end)
	}
	changes = slices.DeleteFunc(changes, func(at time.Time) bool { return at.Before(from) || !at.Before(until) })
	slices.SortFunc(changes, time.Time.Compare)
	changes = append(changes, until)
	since := from
	for i, at := range changes[:len(changes)-1] {
		next := changes[i+1]
		if j.e.Load.Reserves && keptFrom(a, own, ofJob, slots, at) {
			since = next
		}
		longest = max(longest, j.calmFor(since, next))
	}
	return longest
}

// keptFrom reports whether only kept slots are free at that time, and they are kept from the job of a.
func keptFrom(a *attempt, own, ofJob []*attempt, slots int, at time.Time) bool {
	free, jobRuns := slots, false
	for _, o := range own {
		if !o.start.After(at) && o.end.After(at) {
			free--
			jobRuns = jobRuns || a.h.job == o.h.job
		}
	}
	// docs/operating/overload.md: "While its job is running anywhere, a run does not move to the last free slot of another worker".
	if free == 1 {
		return hasRun(a.h.job, ofJob, at)
	}
	// docs/operating/overload.md: "is reserved for jobs without a run in progress on that worker".
	return jobRuns && free <= keptSlots(slots)
}

// shortRun is the longest that a run takes whose end lets jobs borrow the kept slots.
const shortRun = 10 * time.Second

// judgeReserve requires that no job gets all slots of a worker. One that has never had a short run there must
// leave all kept slots to the others.
func (j *judge) judgeReserve(own []*attempt, slots int) {
	if !j.e.Load.Reserves {
		return
	}
	for i, a := range own {
		wasShort := slices.ContainsFunc(own[:i], func(b *attempt) bool { return a.h.job == b.h.job && b.end.Sub(b.start) <= shortRun+j.e.Load.Claim })
		most := slots - keptSlots(slots)
		// docs/operating/overload.md: "A job with short runs may borrow reserved slots, but never the last one".
		if wasShort {
			most = slots - 1
		}
		if running := standingOf(a, own[:i], a.start, -sameStep).running; running > 0 && running >= most {
			j.addViolation(RuleFairShare, a.h, a.start, "took a reserved slot of %s, although its job had %d runs there", a.worker, running)
		}
	}
}

func keptSlots(slots int) int { return max(slots/4, 1) }

// waitedFor reports whether a was due and claimed when its worker gave a slot to winner.
func (j *judge) waitedFor(a, winner *attempt) bool {
	return a.worker == winner.worker && a.start.Sub(winner.start) > sameStep && a.notBefore.Before(winner.start) &&
		winner.start.Sub(a.claimed) > j.e.Load.Claim && j.faultFree(winner.start.Add(-j.e.Load.Claim), winner.start)
}

// wasArriving reports whether the worker had claimed a when it gave a slot to winner, but too recently to start it.
func (j *judge) wasArriving(a, winner *attempt) bool {
	sinceClaim := winner.start.Sub(a.claimed)
	return a.start.Sub(winner.start) > sameStep && sinceClaim > 0 && sinceClaim <= j.e.Load.Claim
}

// judgeOrder requires that a job's runs start in order on each worker. A worker that has only
// later runs starts those, but must not keep doing so while much earlier ones wait elsewhere and none of them moves.
// judgeMoves bounds those moves.
//
// docs/operating/overload.md: "Across workers, a job's later run can start before an earlier one".
func (j *judge) judgeOrder(all []*attempt) {
	limit := j.e.Load.Overtake
	for i, a := range all {
		var from, until time.Time // of the latest series of starts that overtake a
		for _, b := range slices.Backward(all[:i]) {
			ahead := b.notBefore.Sub(a.notBefore)
			if b.start.Before(a.ready) {
				break
			}
			if ahead <= 0 || !a.sameShare(b) {
				continue
			}
			if ahead > limit && !a.backfill {
				if from.Sub(b.start).Abs() > limit/2 {
					until = b.start
				}
				from = b.start
			}
			overtaken := j.calmFor(from, until) > limit && j.longestWithoutMove(a, all, from, until) > limit
			if j.waitedFor(a, b) || overtaken {
				j.addViolation(RuleOrder, a.h, b.start, "started %s after the run that was due %s later", a.start.Sub(b.start), ahead)
				break
			}
		}
	}
}

// longestWithoutMove returns the longest time without a fault between from and until in which the shard
// recalled neither a nor an earlier run of its job.
func (j *judge) longestWithoutMove(a *attempt, all []*attempt, from, until time.Time) (longest time.Duration) {
	moves := []time.Time{until}
	for _, o := range all {
		if !a.sameShare(o) || o.notBefore.After(a.notBefore) {
			continue
		}
		for _, ev := range o.h.events {
			if ev.Type == run.EventRecalling && ev.At.After(from) && ev.At.Before(until) {
				moves = append(moves, ev.At)
			}
		}
	}
	slices.SortFunc(moves, time.Time.Compare)
	for _, at := range moves {
		longest, from = max(longest, j.calmFor(from, at)), at
	}
	return longest
}

// standing is a job's claim to a slot. The lowest is the best.
type standing struct {
	running int
	since   time.Time
}

func (s standing) before(o standing) bool {
	return cmp.Or(cmp.Compare(s.running, o.running), s.since.Compare(o.since)) < 0
}

// slotsGivenBack counts the runs of the job of a that had a slot on its worker at an instant, and never started
// there. The worker announced them, and then read their recall.
func (j *judge) slotsGivenBack(a *attempt, at time.Time) (n int) {
	for _, h := range j.order {
		if h.job != a.h.job {
			continue
		}
		var announced int64 // the fence
		for _, ev := range h.events {
			givesBack := ev.Type == run.EventReturned || ev.Type == run.EventDropped
			switch {
			case ev.By != a.worker:
			case ev.Type == run.EventStarting && !ev.At.After(at):
				announced = ev.Fence
			case givesBack && ev.Fence == announced && ev.At.After(at):
				n++
			}
		}
	}
	return n
}

// standingOf returns that of the job of a at an instant. Starts and ends within margin of it count against
// the job, or for it if margin is negative.
func standingOf(a *attempt, own []*attempt, at time.Time, margin time.Duration) standing {
	s := standing{since: a.notBefore}
	for _, b := range own {
		if b.start.After(at.Add(margin)) {
			break
		}
		if !a.sameShare(b) {
			continue
		}
		if b.end.After(at.Add(-margin)) {
			s.running++
		}
		if margin > 0 { // a worker forgets a job of which it holds nothing
			s.since = later(s.since, b.start)
		}
	}
	s.since = s.since.Add(margin)
	return s
}

// judgeShares requires that a worker gives each slot to a backfill last, then to the job
// with the fewest running runs, then by time.
func (j *judge) judgeShares(own []*attempt, slots int) {
	for i, winner := range own {
		won := standingOf(winner, own, winner.start, -sameStep)
		var rivals []*attempt
		for _, a := range own[i+1:] {
			// docs/operating/overload.md: "Backfills take turns in the slots that nothing else wants".
			ranksLower := a.backfill && !winner.backfill
			if ranksLower || a.sameShare(winner) || slices.ContainsFunc(rivals, a.sameShare) {
				continue
			}
			if j.wasArriving(a, winner) {
				rivals = append(rivals, a) // a job starts its runs in order, so its later ones could not take the slot either
				continue
			}
			if !j.waitedFor(a, winner) {
				continue
			}
			rivals = append(rivals, a)
			lost := standingOf(a, own, winner.start, sameStep)
			if lost.before(won) {
				lost.running += j.slotsGivenBack(a, winner.start)
			}
			cameFirst := a.backfill != winner.backfill || lost.before(won)
			if !cameFirst {
				continue
			}
			jobRuns := lost.running > 0 || hasRun(a.h.job, own, winner.start)
			// docs/operating/overload.md: "is reserved for jobs without a run in progress on that worker".
			barred := j.e.Load.Reserves && jobRuns && tookKeptSlot(winner, own, slots)
			if !barred {
				j.addViolation(RuleFairShare, a.h, winner.start, "its job had %d runs on %s, but the slot went to %s with %d",
					lost.running, a.worker, winner.h.job, won.running)
			}
		}
	}
}

// hasRun reports whether any run of a job, also that of a backfill, has a slot within sameStep of an instant.
func hasRun(job string, own []*attempt, at time.Time) bool {
	return slices.ContainsFunc(own, func(o *attempt) bool {
		return o.h.job == job && !o.start.After(at.Add(sameStep)) && o.end.After(at.Add(-sameStep))
	})
}

// tookKeptSlot reports whether winner got one of the last quarter of the slots. If those are kept from
// the other jobs, even a backfill without a slot comes first.
func tookKeptSlot(winner *attempt, own []*attempt, slots int) bool {
	free := slots
	for _, a := range own {
		if a != winner && !a.start.After(winner.start) && a.end.After(winner.start) {
			free--
		}
	}
	return free <= keptSlots(slots)
}

// judgePassedOver requires that a job is not left without any slot while w keeps giving its slots
// to one other job.
func (j *judge) judgePassedOver(w *Worker, slots int, own, all []*attempt) {
	lastEnd := map[string]time.Time{}
	for _, a := range all {
		since := later(a.ready, lastEnd[a.h.job])
		lastEnd[a.h.job] = later(lastEnd[a.h.job], a.end)
		// docs/operating/overload.md: "Backfills take turns in the slots that nothing else wants".
		if a.backfill || !a.fits(w) || j.calmFor(since, a.start) <= j.e.Load.Overtake {
			continue
		}
		starts := map[string]int{}
		for _, b := range own {
			if b.start.Before(since) || j.calmFor(b.start, a.start) <= j.e.Load.Overtake {
				continue
			}
			if starts[b.h.job]++; starts[b.h.job] > slots {
				j.addViolation(RuleFairShare, a.h, since, "its job had no slot for %s, while %s kept starting %s", a.start.Sub(since), w.Name, b.h.job)
				break
			}
		}
	}
}

// judgeRecovery requires that the last late run starts within 1.5 times what the spare capacity
// needs for the backlog.
func (j *judge) judgeRecovery(all []*attempt) {
	load, slots := j.e.Load, 0
	for i := range load.Workers {
		slots += load.Workers[i].Slots
		if load.Reserves { // no backlog gets the last one
			slots--
		}
	}
	var needed time.Duration
	for _, a := range slices.SortedFunc(slices.Values(all), func(a, b *attempt) int { return a.notBefore.Compare(b.notBefore) }) {
		if a.notBefore.Sub(load.Ended) > needed {
			break
		}
		needed += max(0, a.end.Sub(later(a.start, load.Ended))) / time.Duration(slots)
	}
	j.counts.Backlog = needed
	for _, a := range slices.Backward(all) {
		// A backfill goes on making runs after the backlog has ended. Those go last, so they may wait under the usual load too.
		// docs/operating/overload.md: "Backfills take turns in the slots that nothing else wants".
		laterBackfill := a.backfill && a.notBefore.Sub(load.Ended) > needed
		if laterBackfill || a.start.Sub(a.notBefore) <= load.Dispatch {
			continue
		}
		if j.counts.Recovery = a.start.Sub(load.Ended); j.counts.Recovery > needed*3/2 {
			j.addViolation(RuleRecovery, a.h, a.start, "was still late %s after the overload, whose backlog needed %s", j.counts.Recovery, needed)
		}
		return
	}
}
