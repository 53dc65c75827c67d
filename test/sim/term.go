package sim

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ownership"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// loop owns a shard while it belongs to the scheduler. It takes the shard over,
// and again after every error.
type loop struct {
	s       *scheduler
	shard   int32
	wait    time.Duration
	stopped bool
	term    *term
}

func (l *loop) stop() {
	l.stopped = true
	if l.term != nil {
		l.term.close()
	}
}

func (l *loop) txn() *transactional {
	return l.s.w.transactional(fmt.Sprintf("scheduler.%d", l.shard), shardTimeout)
}

// takeOver fences the last owner, commits a barrier, and reads the state up to the
// barrier.
func (l *loop) takeOver() {
	if l.s.clock.InDoubt() {
		l.takeOverAfter(time.Second)
		return
	}
	t := &term{loop: l, w: l.s.w, state: ownership.State{Intake: shard.NewIntake(l.s.w.cfg.Lead)}}
	l.s.request(l.txn().at, func(answer func(func())) {
		l.txn().init(func(epoch int) {
			answer(func() {
				if l.stopped {
					return
				}
				t.epoch = epoch
				barrier := record{key: topic.BarrierKey, value: l.s.incarnation}
				t.transact([]batchOf{{l.s.w.partition("state", l.shard), []record{barrier}}}, func(err error) {
					if err != nil || l.stopped {
						l.retry(err)
						return
					}
					t.read("state", 0, t.load)
				})
			})
		})
	})
}

// retry takes the shard over again after a pause.
func (l *loop) retry(err error) {
	if l.term != nil {
		l.term.close()
		l.term = nil
	}
	if l.stopped {
		return
	}
	l.s.w.trace(l.s.name, "", "", "gave up shard %d: %v", l.shard, err)
	l.takeOverAfter(l.wait)
	l.wait = min(2*l.wait, lastRetry)
}

// takeOverAfter calls takeOver after a pause, unless the loop is stopped meanwhile.
func (l *loop) takeOverAfter(wait time.Duration) {
	l.s.after(wait, func() {
		if !l.stopped {
			l.takeOver()
		}
	})
}

// term is the time from a take-over to the next error or owner.
type term struct {
	*loop
	w     *world
	epoch int
	state ownership.State

	readers []*reader
	// unhandled contains the reports that the last owner had not handled.
	unhandled []shard.Input
	// afterCommit, if set, passes on the snapshot that came while the shard was busy.
	afterCommit func()

	busy   bool
	closed bool
	wakeAt time.Duration
	// spins counts the steps in a row that decided nothing, and asked for the next one at once.
	spins int
	// askedAt is when the shard asked for its turn, or zero.
	askedAt time.Duration
	fences  map[run.ID]int64 // the latest fence of each run; only mutants use it
	begun   time.Duration    // when the latest transaction began; only mutants use it
}

func (t *term) close() {
	t.closed = true
	for _, r := range t.readers {
		r.close()
	}
	t.askedAt = 0
}

// read reads a topic of the shard from an offset to its current end. It waits
// for open transactions for up to three seconds.
func (t *term) read(name string, from int64, then func(recs []record, next int64)) {
	p := t.w.partition(name, t.shard)
	t.s.request(p, func(answer func(func())) {
		end, since := p.high, t.w.now
		var look func()
		look = func() {
			if p.stable() < end && t.w.now-since < 3*time.Second {
				t.w.after(20*time.Millisecond, look)
				return
			}
			until := min(end, p.stable())
			var recs []record
			p.between(from, until, true, func(r *record) { recs = append(recs, *r) })
			t.w.after(t.w.upTo(t.w.loadTime()), func() {
				answer(func() {
					if !t.stopped {
						then(recs, until)
					}
				})
			})
		}
		look()
	})
}

func (t *term) load(recs []record, _ int64) {
	states, ours := map[string]jobstate.JobState{}, false
	for _, r := range recs {
		switch {
		case r.key == topic.BarrierKey:
			ours = r.value == t.s.incarnation
		case r.key == topic.ShardKey:
			t.state.Written = r.value.(topic.ShardRecord)
		case r.value == nil:
			delete(states, r.key)
		default:
			states[r.key] = r.value.(jobstate.JobState)
		}
	}
	if !ours {
		t.retry(errFenced)
		return
	}
	all := make([]jobstate.JobState, 0, len(states))
	for _, st := range states {
		// Records from a real log are copies that belong to the core.
		st = jobstate.Snapshot(st)
		all = append(all, t.w.mutant.state(t.w.reread(st), t.s.wall()))
	}
	slices.SortFunc(all, func(a, b jobstate.JobState) int { return strings.Compare(a.Job, b.Job) })
	t.state.Core = shard.New(shard.Config{Shard: t.shard, By: t.s.name, Lead: t.w.cfg.Lead, BatchWindow: shard.BatchWindowFor(t.w.cfg.Lead)}, all)
	t.state.Resume()
	t.replay()
	starts := shard.Offsets{Events: t.w.partition("events", t.shard).start}
	t.w.times.noteLoss(t.shard, t.state.CheckExpired(starts, t.s.wall()))
	t.read("jobs", 0, func(recs []record, next int64) {
		inputs := t.inputs(recs)
		t.state.Intake.Read.Jobs = max(t.state.Intake.Read.Jobs, next)
		t.term = t
		t.w.trace(t.s.name, "", "", "owns shard %d: %d jobs, %d unfinished runs", t.shard, len(all), t.state.Core.Unfinished())
		t.step(append(append(inputs, shard.JobsLoaded{}), t.unhandled...), t.feed)
	})
}

// replay reads the events after the states. It also sees records after an open
// transaction.
func (t *term) replay() {
	p := t.w.partition("events", t.shard)
	if t.w.mutant.NoReplay {
		t.state.Written.Replay = p.high
	}
	p.between(t.state.Written.Replay, p.high, true, func(r *record) {
		t.state.Core.Replay(run.Logged{Event: r.value.(run.Event), Offset: r.offset})
	})
	handled := t.w.mutant.replayed(t, t.state.Core.EndReplay(t.state.Written.Events, t.state.Written.Replay))
	p.between(handled, p.stable(), true, func(r *record) {
		if in := t.input(r); in != nil && !(t.w.mutant.LoseSignals && r.value.(run.Event).Signal != nil) {
			t.unhandled = append(t.unhandled, in)
		}
	})
	t.state.Intake.Read.Events = max(handled, p.stable())
}

// hasUnreadEvents reports whether the shard must save again before it stops.
func (t *term) hasUnreadEvents() bool {
	return t.state.Intake.Read.Events < t.w.partition("events", t.shard).end
}

// awaitsEvents reports whether events are on their way to the intake.
func (t *term) awaitsEvents() bool {
	events := t.w.partition("events", t.shard)
	return slices.ContainsFunc(t.readers, func(r *reader) bool { return r.p == events && r.next < events.end })
}

// save writes all states.
func (t *term) save() { t.step(append(t.state.Intake.Next(t.w.now), shard.Stopping{}), func() {}) }

// recordStop stops the loop, and writes whether it has saved everything.
func (t *term) recordStop() {
	t.stop()
	stopped := t.state.FinalRecord(t.s.wall())
	t.w.trace(t.s.name, "", "", "stops shard %d: saved %t, unread events %t", t.shard, stopped.Stopped, t.hasUnreadEvents())
	t.transact([]batchOf{{t.w.partition("state", t.shard), []record{{key: topic.ShardKey, value: stopped}}}}, func(error) {})
}

// feed follows the topics of the shard from the positions in its record.
func (t *term) feed() {
	follow := func(name string, from int64, set func(*shard.Offsets, int64)) {
		t.readers = append(t.readers, t.w.partition(name, t.shard).follow(&reader{
			n: t.s.node, next: from, committed: !t.w.mutant.ReadUncommitted,
			deliver: func(recs []record, next int64) {
				var read shard.Offsets
				set(&read, next)
				t.state.Intake.Take(t.inputs(recs), read)
				t.scheduleStep()
			},
		}))
	}
	follow("jobs", t.state.Intake.Read.Jobs, func(o *shard.Offsets, n int64) { o.Jobs = n })
	follow("commands", t.state.Intake.Read.Commands, func(o *shard.Offsets, n int64) { o.Commands = n })
	follow("events", t.state.Intake.Read.Events, func(o *shard.Offsets, n int64) { o.Events = n })
	if t.w.cfg.Timers {
		t.read("timer-state", 0, t.loadTimers)
	}
}

// inputs returns the inputs for records that a load or a reader has fetched. An owner's own decisions are not inputs.
func (t *term) inputs(recs []record) (inputs []shard.Input) {
	for i := range recs {
		if in := t.input(&recs[i]); in != nil {
			inputs = append(inputs, in)
		}
	}
	return inputs
}

func (t *term) input(r *record) shard.Input {
	switch v := r.value.(type) {
	case run.Request:
		return shard.Requested{Request: v}
	case run.Event:
		if !v.Type.IsInput() {
			return nil
		}
		return shard.Reported{Event: v, Offset: r.offset}
	case definition:
		j := t.w.mutant.job(v.job)
		return shard.JobChanged{Name: r.key, Job: &j, AppliedAt: v.at, Replayed: r.offset < t.state.Replayed}
	}
	return shard.JobChanged{Name: r.key, Replayed: r.offset < t.state.Replayed}
}

// untilStep returns the time until the next step, including the wait for the shard's turn.
func (t *term) untilStep() (time.Duration, bool) {
	wait, ok := t.state.Intake.Wait(t.state.Core, t.s.wall(), t.w.now)
	if !t.state.Intake.Urgent(t.state.Core) {
		return wait, ok
	}
	t.askedAt = cmp.Or(t.askedAt, t.w.now)
	var ahead []time.Duration
	for _, other := range t.queued() {
		if other == t {
			break
		}
		ahead = append(ahead, other.askedAt)
	}
	return max(wait, shard.TurnWait(ahead, t.w.now)), true
}

// queued returns the scheduler's shards that have asked for their turns, in that order.
func (t *term) queued() (all []*term) {
	for _, l := range t.s.loops {
		if l != nil && l.term != nil && l.term.askedAt > 0 {
			all = append(all, l.term)
		}
	}
	slices.SortFunc(all, func(a, b *term) int { return cmp.Or(cmp.Compare(a.askedAt, b.askedAt), cmp.Compare(a.shard, b.shard)) })
	return all
}

func (t *term) endTurn() {
	t.askedAt = 0
	for _, other := range t.queued() {
		other.scheduleStep()
	}
}

// offerSnapshot passes on a membership snapshot that was made when the events ended at end.
//
// After a slow commit, a real shard gets the newest snapshot, unless an older one was waiting for its events
// before the commit. Worlds with slow commits have both cases. The others always keep the older snapshot.
func (t *term) offerSnapshot(said shard.Heartbeats, end int64) {
	if !t.state.Intake.Listens() {
		return
	}
	if t.busy && t.w.cfg.SlowCommits {
		t.afterCommit = func() { t.state.Intake.TakeSnapshot(said, end) }
		return
	}
	t.state.Intake.TakeSnapshot(said, end)
	t.scheduleStep()
}

// scheduleStep makes sure that the loop steps when the intake wants it.
func (t *term) scheduleStep() {
	if t.busy || t.closed {
		return
	}
	wait, ok := t.untilStep()
	at := t.w.now + max(wait, time.Microsecond)
	if !ok || t.wakeAt > t.w.now && t.wakeAt <= at {
		return
	}
	t.wakeAt = at
	t.s.after(at-t.w.now, func() {
		if t.closed || t.busy || t.wakeAt != at {
			return
		}
		t.wakeAt = 0
		if wait, ok := t.untilStep(); !ok || wait > 0 {
			t.scheduleStep()
			return
		}
		t.step(t.state.Intake.Next(t.w.now), t.endTurn)
	})
}

// step decides and commits until there is nothing left to decide.
func (t *term) step(inputs []shard.Input, then func()) {
	now := t.s.wall()
	if t.s.clock.InDoubt() { // a real shard waits here, and is then loaded again too
		t.retry(errClockInDoubt)
		return
	}
	inputs = t.state.WithClockEvidence(inputs, t.s.clock.Evidence())
	effects := t.state.Core.Step(t.w.mutant.inputs(t, inputs), now)
	t.w.mutant.effects(t, &effects)
	decided := !effects.Empty()
	t.noteSpin(decided, now)
	finish := func() {
		if t.state.HasMoreToDecide(decided, now) {
			t.step(nil, then)
			return
		}
		t.busy = false
		if t.afterCommit != nil {
			t.afterCommit()
			t.afterCommit = nil
		}
		then()
		t.scheduleStep()
	}
	t.busy = true
	record, mustWriteRecord := t.state.Record(t.s.wall())
	if !t.state.Intake.Commits(&effects, mustWriteRecord, t.w.now) {
		finish()
		return
	}
	var written *topic.ShardRecord
	if mustWriteRecord || t.state.Intake.Positions(&effects) {
		written = &record
		t.state.Wrote(record) // if the commit fails, the term ends
	}
	t.transact(t.batches(effects, written), func(err error) {
		if err != nil || t.closed {
			t.retry(err)
			return
		}
		t.state.Intake.Committed(&effects, t.w.mutant.commitTime(t, t.w.now))
		finish()
	})
}

var errClockInDoubt = errors.New("the time is in doubt")

// ErrSpins is the result of a world in which noteSpin has stopped a shard.
var ErrSpins = errors.New("a shard keeps stepping without a decision")

// noteSpin stops a shard that does not come to rest. It would step each microsecond, and its world would take hours.
func (t *term) noteSpin(decided bool, now time.Time) {
	const mostSpins = 10_000
	wake, ok := t.state.Core.Wake()
	if decided || !ok || wake.After(now) {
		t.spins = 0
		return
	}
	t.spins++
	if t.spins == mostSpins {
		t.w.err = fmt.Errorf("%w: shard %d wakes at %s", ErrSpins, t.shard, clock(wake))
		t.close()
	}
}

// batches converts effects into records, by partition. It adds the shard's record unless that is nil.
func (t *term) batches(f shard.Effects, own *topic.ShardRecord) []batchOf {
	var all []batchOf
	add := func(p *partition, r record) { all = append(all, batchOf{p, []record{r}}) }
	for _, q := range f.Enqueue {
		g := t.w.group(q.Run.Cluster, q.Queue)
		p := q.Partition
		if p == placement.AnyPartition || int(p) >= len(g.parts) {
			p = topic.Partition(string(q.Run.ID), int32(len(g.parts)))
		}
		add(g.parts[p].p, record{key: string(q.Run.ID), value: q.Run})
		t.w.trace(t.s.name, q.Run.Job, q.Run.ID, "enqueues attempt %d fence %d for %s on %s/%d", q.Run.Attempt, q.Run.Fence, clock(q.Run.NotBefore), g.topic, p)
	}
	events, state := t.w.partition("events", t.shard), t.w.partition("state", t.shard)
	for _, ev := range f.Events {
		add(events, record{key: ev.Job, value: ev})
		switch {
		case ev.Run == "" && !ev.Due.IsZero():
			t.w.trace(t.s.name, ev.Job, "", "decides %s from %s through %s %s", ev.Type, date(ev.Due), date(ev.Through), ev.Reason)
		case ev.Type != run.EventEnqueued:
			t.w.trace(t.s.name, ev.Job, ev.Run, "decides %s attempt %d fence %d %s %s", ev.Type, ev.Attempt, ev.Fence, ev.State, ev.Reason)
		}
	}
	t.addSignals(f.Signals, add)
	t.addTimers(f, add)
	for _, c := range f.Control {
		add(t.w.control(c.Cluster), record{key: string(c.Run), value: c})
	}
	for _, d := range f.Dead {
		add(t.w.partition("dead", 0), record{key: string(d.Letter.Key), value: d.Letter})
	}
	for _, n := range f.Notices {
		add(t.w.partition("notices", 0), record{key: n.Job, value: n})
	}
	for _, st := range f.States {
		add(state, record{key: st.Job, value: st})
	}
	for _, name := range f.Forget {
		add(state, record{key: name})
	}
	if own != nil {
		add(state, record{key: topic.ShardKey, value: *own})
	}
	return merge(all)
}

// transact commits the batches in one transaction. If there is no answer in
// time, the outcome is unknown.
func (t *term) transact(batches []batchOf, done func(error)) {
	t.begun = t.w.now
	t.state.Intake.Begin(t.w.now)
	answered := false
	once := func(err error) {
		if !answered {
			answered = true
			done(err)
		}
	}
	t.s.after(commitWait, func() { once(errUnknown) })
	read := t.state.Intake.Read
	t.s.request(t.txn().at, func(answer func(func())) {
		t.txn().write(t.s.node, t.epoch, batches, func(err error) {
			answer(func() {
				if err != nil || answered {
					once(err)
					return
				}
				t.commit(read, once)
			})
		})
	})
}

// commit asks for the end of the transaction. The request or its answer can be
// lost.
func (t *term) commit(read shard.Offsets, once func(error)) {
	lost := t.w.loses(t.s.node)
	if lost && t.w.coin() {
		t.w.trace(t.s.name, "", "", "shard %d: a commit never arrives", t.shard)
		return
	}
	t.s.request(t.txn().at, func(answer func(func())) {
		t.txn().end(t.epoch, true, func(err error) {
			if err == nil {
				t.w.acted(t.shard, read)
			}
			if lost {
				t.w.trace(t.s.name, "", "", "shard %d: committed, but the answer is lost", t.shard)
				return
			}
			answer(func() { once(err) })
		})
	})
}
