package sim

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/core/wallclock"
	"github.com/belfry-cron/belfry/test/sim/check"
)

const day = 24 * time.Hour

// WithWrongTimes returns a world in which clocks are wrong by minutes, hours or years, machines are suspended, and
// topics expire while everything is stopped. In two of three seeds, all processes share one machine and its clock.
func WithWrongTimes(seed uint64) Config {
	c := Small(seed)
	c.WrongTimes, c.Jobs, c.FaultEvery, c.ChangeEvery, c.Clocks = true, 0, 0, 0, 0
	c.Schedulers, c.Workers, c.Clusters, c.Slots, c.Lanes = 2, 2, 1, 16, 1
	c.Span, c.Settle = 14*time.Minute, 10*time.Minute
	if seed%3 != 0 {
		c.Schedulers, c.Workers = 1, 1
	}
	return c
}

// timeFaults causes the faults of such a world, one after another, and keeps what the judge must know of them.
type timeFaults struct {
	w    *world
	jobs []*timedJob

	// wrongSince is when the clocks were last right. It is zero while they are.
	wrongSince time.Time
	// sawJumpAhead says that a running scheduler has seen its clock jump ahead.
	sawJumpAhead bool
	// needsOperator says that a fault has left Belfry without a way to know that its clock was ahead.
	needsOperator bool

	// savedAll says that the last stop was a clean one, in which the schedulers have outlived the workers.
	savedAll bool

	// releases end all holds.
	releases []run.Request

	watched, misled []run.Range
	calmSince       time.Time
}

// The time for which everything is stopped or suspended, as far as the simulation counts it. Kafka's transactions time out in it.
const stoppedFor = 70 * time.Second

func (w *world) beginWrongTimes() {
	f := &timeFaults{w: w, watched: []run.Range{{From: w.cfg.Start}}}
	w.times = f
	f.beginJobs()
	f.later(f.next)
}

func (f *timeFaults) now() time.Time { return f.w.real(f.w.now) }

// later calls do when the last fault has had some time to show its effects.
func (f *timeFaults) later(do func()) { f.w.after(15*time.Second+f.w.upTo(45*time.Second), do) }

func (f *timeFaults) oneMachine() bool { return f.w.cfg.Schedulers == 1 }

// outlastDoubt calls do when the schedulers have accepted a jump of their clock.
func (f *timeFaults) outlastDoubt(do func()) { f.w.after(wallclock.JumpLasts+5*time.Second, do) }

func (w *world) nodes() (all []*node) {
	for _, s := range w.schedulers {
		all = append(all, s.node)
	}
	for _, k := range w.workers {
		all = append(all, k.node)
	}
	return all
}

// next causes a fault, and the next one after its end.
func (f *timeFaults) next() {
	w := f.w
	next := func() { f.later(f.next) }
	switch kind := w.rng.IntN(8); {
	case w.now >= w.cfg.Span:
		f.beginCalm()
	case kind == 0:
		f.suspend(next)
	case kind == 1:
		f.stopAll(31*day, func() { f.expire() }, next)
	case kind == 2:
		f.stopAll(f.someTime(), func() {}, next)
	default:
		f.wrongClock(next)
	}
}

func (f *timeFaults) someTime() time.Duration {
	long := pick(f.w, 3*time.Minute, 10*time.Minute, 10*time.Minute, time.Hour, 8*time.Hour)
	return long + f.w.upTo(long/4)
}

// wrongClock makes the clock of one process wrong, or those of all, and corrects it later.
func (f *timeFaults) wrongClock(then func()) {
	w, nodes := f.w, f.w.nodes()
	if !f.oneMachine() && w.chance(0.7) {
		nodes = []*node{pick(w, nodes...)}
	}
	by := f.someTime()
	if w.chance(0.15) {
		by = pick(w, 3*day, 3650*day)
	}
	if w.chance(0.4) {
		by = -by
	}
	seen, seenReturn := w.coin(), w.chance(0.7)
	f.wrongSince = f.now()
	if seen && w.chance(0.3) {
		f.jumpBriefly(nodes, by, then)
		return
	}
	f.needsOperator = f.needsOperator || !f.oneMachine() || by > 0 && !seen && !seenReturn || f.anyPaused()
	misled := by < 0 && (seen || f.sawJumpAhead)
	f.setClocks(nodes, by, seen, func() {
		f.later(func() {
			f.setClocks(nodes, 0, seenReturn, func() {
				if misled {
					f.misled = append(f.misled, run.Range{From: f.wrongSince, To: f.now()})
				}
				f.wrongSince = time.Time{}
				then()
			})
		})
	})
}

// jumpBriefly corrects the clocks before a scheduler accepts their time.
func (f *timeFaults) jumpBriefly(nodes []*node, by time.Duration, then func()) {
	f.setSkew(nodes, by)
	f.w.rereadClocks(nodes...)
	f.later(func() {
		f.setSkew(nodes, 0)
		f.w.rereadClocks(nodes...)
		f.wrongSince = time.Time{}
		then()
	})
}

func (f *timeFaults) setSkew(nodes []*node, skew time.Duration) {
	for _, n := range nodes {
		n.skew = skew
		f.w.trace("fault", "", "", "the clock of %s is off by %s: %s", n.name, skew, date(n.wall()))
	}
	if len(nodes) > 1 {
		f.w.users.skew = skew
	}
}

// setClocks sets clocks while their processes run, or else between two starts.
func (f *timeFaults) setClocks(nodes []*node, skew time.Duration, running bool, then func()) {
	w, all := f.w, len(nodes) > 1
	set := func() {
		for _, n := range nodes {
			f.sawJumpAhead = f.sawJumpAhead || running && skew > n.skew+time.Second
		}
		f.setSkew(nodes, skew)
	}
	switch {
	case running:
		set()
		w.rereadClocks(nodes...)
		f.outlastDoubt(then)
	case all:
		f.stopAll(pick(w, 0, f.someTime()), set, then)
	default:
		w.stopNode(nodes[0], pick(w, "crash", "restart"), 5*time.Second)
		w.after(5*time.Second, set)
		w.after(10*time.Second, then)
	}
}

// pass advances the true time, but not the monotonic clocks.
func (f *timeFaults) pass(long time.Duration) {
	const margin = 15 * time.Minute
	before := f.now()
	f.w.cfg.Start = f.w.cfg.Start.Add(long)
	f.w.trace("fault", "", "", "%s pass: %s", long, date(f.now()))
	if long > 2*margin {
		f.watched[len(f.watched)-1].To = before.Add(margin)
		f.watched = append(f.watched, run.Range{From: f.now().Add(-margin)})
	}
}

// suspend suspends all machines. The guest of a hypervisor cannot tell that from a jump of its clock.
func (f *timeFaults) suspend(then func()) {
	long, asGuest := f.someTime(), f.w.coin()
	f.pass(long)
	f.sawJumpAhead = f.sawJumpAhead || asGuest
	for _, s := range f.w.schedulers {
		if !asGuest {
			s.suspended += long
		}
	}
	f.w.rereadClocks(f.w.nodes()...)
	if asGuest {
		f.outlastDoubt(then)
		return
	}
	then()
}

// stopAll stops all processes, cleanly or not, and starts them again after a time. It calls meanwhile just before that.
func (f *timeFaults) stopAll(long time.Duration, meanwhile, then func()) {
	const workersTake = 15 * time.Second
	w, how := f.w, pick(f.w, "crash", "restart", "restart")
	schedulersAfter := pick(w, 0, workersTake, workersTake)
	if how == "crash" {
		schedulersAfter = 0
	}
	f.savedAll = how == "restart" && schedulersAfter > 0 && f.oneMachine()
	w.users.absent = w.now + stoppedFor + 3*time.Second
	for _, k := range w.workers {
		w.stopNode(k.node, how, stoppedFor)
	}
	w.after(schedulersAfter, func() {
		for _, s := range w.schedulers {
			w.stopNode(s.node, how, stoppedFor-schedulersAfter)
		}
	})
	w.after(stoppedFor, func() {
		f.pass(long)
		meanwhile()
	})
	w.after(stoppedFor+3*time.Second, then)
}

// expire deletes the records of all topics that are not compacted, and the offsets of the workers.
func (f *timeFaults) expire() {
	f.w.trace("fault", "", "", "all records expire")
	for _, p := range f.w.order {
		if !slices.Contains([]string{"state", "jobs", "timer-state"}, p.topic) {
			p.expire()
		}
	}
	for _, g := range f.w.groupOrder {
		g.forget()
	}
}

// beginCalm ends all pauses. The operator then does what the status says.
func (f *timeFaults) beginCalm() {
	w := f.w
	w.cfg.Span = w.now
	f.endPauses()
	w.after(20*time.Second, f.followStatus)
	w.after(2*time.Minute, func() { f.calmSince = f.now() })
}

// evidence adds the true times to what the topics and the commands have recorded.
func (f *timeFaults) evidence(e check.Evidence) check.TimeEvidence {
	const longestRun = 2 * time.Minute
	until := f.now().Add(-longestRun)
	f.watched[len(f.watched)-1].To = until
	out := check.TimeEvidence{
		Events: e.Events, Notices: e.Notices, SawJumpAhead: f.sawJumpAhead, Gaps: map[string]run.Gaps{},
		Watched: f.watched, Misled: f.misled, Calm: run.Range{From: f.calmSince, To: until},
	}
	gaps := map[int32]run.Gaps{}
	dispatches := map[run.Key]check.Start{}
	deferred := map[run.ID]time.Time{}
	for _, p := range f.w.order {
		p.ever(func(r *record) {
			switch v := r.value.(type) {
			case run.Run:
				dispatches[v.Key()] = check.Start{Run: v, Dispatched: r.written}
			case run.Event:
				noteDeferred(deferred, &v, r.written)
				if run.Reason(v.Reason).Is(run.ReasonPaused, run.ReasonSkipRequested, run.ReasonCancelled) {
					out.Choices = append(out.Choices, check.Choice{Event: v, Written: r.written})
				}
			case topic.ShardRecord:
				gaps[p.id] = v.Gaps
			}
		})
	}
	for _, l := range e.Lines {
		if l.Word == check.WordStart {
			start := dispatches[run.Key{ID: l.Run, Fence: l.Fence}]
			start.At, start.Decided = l.At, instant.Sooner(deferred[l.Run], decided(dispatches, start))
			out.Starts = append(out.Starts, start)
		}
	}
	for _, j := range f.jobs {
		out.Jobs, out.Gaps[j.Name] = append(out.Jobs, &j.TimedJob), gaps[f.w.users.shard(j.Name)]
	}
	return out
}

// noteDeferred keeps when each run began to wait in its shard, unless it was skipped afterwards.
func noteDeferred(since map[run.ID]time.Time, ev *run.Event, at time.Time) {
	switch {
	case ev.State == run.StateSkipped:
		delete(since, ev.Run)
	case ev.Type == run.EventDeferred:
		since[ev.Run] = instant.Sooner(since[ev.Run], at)
	}
}

// decided returns when the run of a start was first dispatched. Each further dispatch follows the loss of a worker, or a correction.
func decided(dispatches map[run.Key]check.Start, s check.Start) time.Time {
	first := s.Dispatched
	for key, d := range dispatches {
		if key.ID == s.Run.ID && d.Dispatched.Before(first) {
			first = d.Dispatched
		}
	}
	return first
}
