package shard

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/lock"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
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

// awaitsPermit reports whether a has a ticket for the lock of its job, and no permit yet.
func (j *shardJob) awaitsPermit(a *jobstate.Active) bool {
	return a.Permit != nil && a.Permit.Lock == j.def.Lock && a.Permit.Fence == 0
}

// takeTicket makes sure that a has a ticket for the lock of its job, and for no other. An attempt that
// goes on without its worker keeps what it has.
func (s *Shard) takeTicket(j *shardJob, a *jobstate.Active, now time.Time) {
	if a.Takeovers > 0 || a.Permit == nil && j.def.Lock == "" || a.Permit != nil && a.Permit.Lock == j.def.Lock {
		return
	}
	s.write(j)
	if a.Permit = nil; j.def.Lock != "" {
		j.st.Fence++
		a.Permit = &jobstate.Permit{Lock: j.def.Lock, Number: j.st.Fence, Since: now.UTC(), Permits: j.def.LockPermits}
	}
}

// renewTickets gives the tickets of j the permits of its definition, and the waiting ones new numbers.
// The job may have been set aside and have given up the old ones, for which grants may still come.
func (s *Shard) renewTickets(j *shardJob) {
	for _, id := range unfinished(j.st, func(a *jobstate.Active) bool { return a.Permit != nil }) {
		a := j.st.Find(id)
		a.Permit = new(*a.Permit)
		if a.Permit.Fence == 0 {
			j.st.Fence++
			a.Permit.Number = j.st.Fence
		}
		if j.def != nil && j.def.Lock == a.Permit.Lock {
			a.Permit.Permits = j.def.LockPermits
		}
		s.write(j)
	}
}

// publishWants sends the lists of j that have changed, or are to be repeated.
func (s *Shard) publishWants(j *shardJob, now time.Time) {
	wanted := j.st.Wanted()
	if wanted == nil && j.st.Lock == nil {
		return
	}
	was := cmp.Or(j.st.Lock, &jobstate.LockState{})
	same := func(a, b lock.Queue) bool {
		return slices.EqualFunc(a, b, func(a, b run.Ticket) bool { return a.Number == b.Number && a.Permits == b.Permits })
	}
	if maps.EqualFunc(was.Wanted, wanted, same) && now.Before(was.RepeatAt) {
		return
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(was.Wanted)), maps.Keys(wanted))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		s.signal(j, run.LockKey(name), run.Signal{Kind: run.SignalLockWants, Tickets: wanted[name]}, now)
	}
	if j.st.Lock = nil; wanted != nil {
		j.st.Lock = &jobstate.LockState{Wanted: wanted, RepeatAt: now.Add(retryEvery).UTC()}
	}
	s.write(j)
	s.scheduleWake(j, now)
}

// receiveGrants gives the runs of a job their permits. If the lock has a holder that the job does not
// know, the job answers with its list. So does a job that no longer exists.
func (s *Shard) receiveGrants(to string, sig *run.Signal, now time.Time) {
	name, isLock := run.LockOf(sig.From)
	if !isLock || !s.loaded || s.aside[to] == run.ReasonUnreadableState {
		return
	}
	j := cmp.Or(s.job(to), &shardJob{name: to, st: &jobstate.JobState{}})
	stale := false
	for _, t := range sig.Tickets {
		switch a := j.st.Find(t.Run); {
		case a == nil || a.Permit == nil || a.Permit.Number != t.Number || s.aside[to] != "":
			stale = true
		case a.Permit.Fence == 0:
			a.Permit = new(*a.Permit)
			a.Permit.Fence = t.Fence
			s.write(j)
		}
	}
	if !stale {
		return
	}
	tickets := j.st.Wanted()[name]
	if s.aside[to] != "" { // it starts nothing
		tickets = tickets.Holders()
	}
	s.signal(j, sig.From, run.Signal{Kind: run.SignalLockWants, Tickets: tickets}, now)
}

// receiveWants replaces the tickets of a job in the queue of a lock.
func (s *Shard) receiveWants(key string, sig *run.Signal, now time.Time) {
	if _, isLock := run.LockOf(key); !isLock || s.aside[key] != "" {
		return
	}
	l := s.jobOrNew(key, now)
	state := *cmp.Or(l.st.Lock, &jobstate.LockState{RepeatAt: now.Add(retryEvery).UTC()})
	state.Queue = state.Queue.Replace(sig.From, sig.Tickets)
	l.st.Lock, l.st.Through = &state, instant.Latest(l.st.Through, now).UTC() // it keeps its fence as long as a deleted job
	s.write(l)
}

// publishGrants grants the free permits of the lock l, and tells the jobs.
func (s *Shard) publishGrants(l *shardJob, now time.Time) {
	if l.st.Lock == nil {
		return
	}
	state := *l.st.Lock
	var told lock.Queue
	if from := s.grantsFrom(); now.Before(from) {
		state.RepeatAt = from
	} else {
		state.Queue, told = state.Queue.Grant(l.st.Fence)
	}
	l.st.Fence += int64(len(told))
	if !now.Before(state.RepeatAt) {
		told, state.RepeatAt = state.Queue.Holders(), now.Add(retryEvery).UTC()
	}
	for _, name := range told.Jobs() {
		s.signal(l, name, run.Signal{Kind: run.SignalLockGrants, Tickets: state.Queue.Holders().Of(name)}, now)
	}
	if l.st.Lock = nil; len(state.Queue) > 0 {
		l.st.Lock = &state
	}
	s.write(l)
	s.scheduleWake(l, now)
}

// grantsFrom returns when the holders have ended of which a restore or a salvage has left no record.
// Their workers were cut off, and kill them as in any other outage.
func (s *Shard) grantsFrom() (from time.Time) {
	for _, g := range s.gaps {
		if g.Reason == run.ReasonRestored || g.Reason == run.ReasonSalvaged {
			from = instant.Latest(from, g.To.Add(member.WorkerGone*member.SchedulerEvery))
		}
	}
	return from
}
