package shard

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/lock"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// A lock is an entry of its shard like a job without a definition, under its run.LockKey.
//
//	job                                      lock
//	an attempt could start ── lock_wants ──▶ queues its ticket
//	it is dispatched       ◀─ lock_grants ── a permit is free
//	it has ended           ── lock_wants ──▶ drops the ticket, which the list lacks
//
// Both sides repeat their lists every minute, because a move loses signals, and so does a job that is
// set aside. Replay knows nothing of tickets: a Step that changes them writes the whole state.

// locks is the layer that exchanges these signals.
type locks struct {
	store *store.Store
}

// publish sends the signals of a lock, or of a job that wants one.
func (ls *locks) publish(j *store.Job, now time.Time) (changed bool) {
	if !ls.store.Loaded || ls.store.IsAside(j.Name) {
		return false
	}
	if _, isLock := run.LockOf(j.Name); isLock {
		return ls.publishGrants(j, now)
	}
	return ls.publishWants(j, now)
}

// renewTickets gives the tickets of j the permits of its definition, and the waiting ones new numbers.
// The job may have been set aside and have given up the old ones, for which grants may still come.
func (ls *locks) renewTickets(j *store.Job, now time.Time) {
	if l := j.State.Lock; l != nil {
		j.State.Lock = &jobstate.LockState{Queue: l.Queue, Wanted: l.Wanted, RepeatAt: now.UTC()} // signals may be lost
	}
	for _, id := range store.Unfinished(j.State, func(a *jobstate.Active) bool { return a.Permit != nil }) {
		a := j.State.Find(id)
		a.Permit = new(*a.Permit)
		if a.Permit.Fence == 0 {
			j.State.Fence++
			a.Permit.Number = j.State.Fence
		}
		if j.Defines(a) && j.Def.Lock == a.Permit.Lock {
			a.Permit.Permits = j.Def.LockPermits
		}
		ls.store.Write(j)
	}
}

// publishWants sends the lists of j that have changed, or are to be repeated.
func (ls *locks) publishWants(j *store.Job, now time.Time) (changed bool) {
	wanted := j.State.Wanted()
	if wanted == nil && j.State.Lock == nil {
		return false
	}
	was := cmp.Or(j.State.Lock, &jobstate.LockState{})
	same := func(a, b lock.Queue) bool {
		return slices.EqualFunc(a, b, func(a, b run.Ticket) bool { return a.Number == b.Number && a.Permits == b.Permits })
	}
	if maps.EqualFunc(was.Wanted, wanted, same) && now.Before(was.RepeatAt) {
		return false
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(was.Wanted)), maps.Keys(wanted))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		ls.store.Signal(j, run.LockKey(name), run.Signal{Kind: run.SignalLockWants, Tickets: wanted[name]}, now)
	}
	if j.State.Lock = nil; wanted != nil {
		j.State.Lock = &jobstate.LockState{Wanted: wanted, RepeatAt: now.Add(runs.RetryEvery).UTC()}
	} else {
		ls.noteHolder(j, nil)
	}
	ls.store.Write(j)
	return true
}

// receiveGrants gives the runs of a job their permits. If the lock has a holder that the job does not
// know, the job answers with its list. So does a job that no longer exists.
func (ls *locks) receiveGrants(to string, sig *run.Signal, now time.Time) {
	name, isLock := run.LockOf(sig.From)
	if !isLock || !ls.store.Loaded || ls.store.WhyAside(to) == run.ReasonUnreadableState {
		return
	}
	j := cmp.Or(ls.store.Job(to), &store.Job{Name: to, State: &jobstate.JobState{}})
	ls.noteHolder(j, sig.Holder)
	stale := false
	for _, t := range sig.Tickets {
		switch a := j.State.Find(t.Run); {
		case a == nil || a.Permit == nil || a.Permit.Number != t.Number || ls.store.IsAside(to):
			stale = true
		case a.Permit.Fence == 0:
			a.Permit = new(*a.Permit)
			a.Permit.Fence = t.Fence
			ls.store.Write(j)
		}
	}
	if !stale {
		return
	}
	tickets := j.State.Wanted()[name]
	if ls.store.IsAside(to) { // it starts nothing
		tickets = tickets.Holders()
	}
	ls.store.Signal(j, sig.From, run.Signal{Kind: run.SignalLockWants, Tickets: tickets}, now)
}

// noteHolder remembers who is in the way of j, or that nobody is.
func (ls *locks) noteHolder(j *store.Job, holder *run.Ticket) {
	if holder == nil || j.State.Lock == nil {
		delete(ls.store.LockHolders, j.Name)
		return
	}
	ls.store.LockHolders[j.Name] = holder
	if j.State.Stall != nil && ls.store.Decides(j) {
		ls.store.Touch(j)
	}
}

// receiveWants replaces the tickets of a job in the queue of a lock.
func (ls *locks) receiveWants(key string, sig *run.Signal, now time.Time) {
	if _, isLock := run.LockOf(key); !isLock || ls.store.IsAside(key) {
		return
	}
	l := ls.store.JobOrNew(key, now)
	state := *cmp.Or(l.State.Lock, &jobstate.LockState{RepeatAt: now.Add(runs.RetryEvery).UTC()})
	state.Queue = state.Queue.Replace(sig.From, sig.Tickets)
	l.State.Lock, l.State.Through = &state, instant.Latest(l.State.Through, now).UTC() // it keeps its fence as long as a deleted job
	ls.store.Write(l)
	holders := state.Queue.Holders()
	if len(holders) > 0 && len(sig.Tickets) > 0 && len(holders.Of(sig.From)) == 0 {
		ls.store.Signal(l, sig.From, run.Signal{Kind: run.SignalLockGrants, Holder: new(holders[0])}, now)
	}
}

// publishGrants grants the free permits of the lock l, and tells the jobs.
func (ls *locks) publishGrants(l *store.Job, now time.Time) (changed bool) {
	if l.State.Lock == nil {
		return false
	}
	state := *l.State.Lock
	var told lock.Queue
	if from := ls.grantsFrom(); now.Before(from) {
		state.RepeatAt = from
	} else {
		state.Queue, told = state.Queue.Grant(l.State.Fence)
	}
	l.State.Fence += int64(len(told))
	if !now.Before(state.RepeatAt) {
		told, state.RepeatAt = state.Queue.Holders(), now.Add(runs.RetryEvery).UTC()
	}
	for _, name := range told.Jobs() {
		ls.store.Signal(l, name, run.Signal{Kind: run.SignalLockGrants, Tickets: state.Queue.Holders().Of(name)}, now)
	}
	if l.State.Lock = nil; len(state.Queue) > 0 {
		l.State.Lock = &state
	}
	ls.store.Write(l)
	return true
}

// grantsFrom returns when the holders have ended of which a restore, a salvage or a long stop has left no record.
// Their workers were cut off, and kill them as in any other outage.
func (ls *locks) grantsFrom() (from time.Time) {
	for _, g := range ls.store.Gaps {
		if run.Reason(g.Reason).Is(run.ReasonRestored, run.ReasonSalvaged, run.ReasonEventsLost) {
			from = instant.Latest(from, g.To.Add(member.WorkerGone*member.SchedulerEvery))
		}
	}
	return from
}
