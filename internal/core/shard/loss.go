package shard

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// listedAfter is the number of heartbeats after which a worker must list a claimed
// run. The next heartbeat may already be on its way, and one more is a margin.
const listedAfter = 3

// observe handles a membership snapshot. It takes runs from lost workers and updates the
// free slots.
func (s *Shard) observe(in Heartbeats, now time.Time) {
	before, first := s.workers, !s.snapshotted
	s.snapshotted = true
	last := s.outage.aliveAt
	s.outage.noteSnapshot(now)
	s.workers = make(map[string]*worker, len(in.Workers))
	for _, m := range in.Workers {
		if m.Role == member.RoleWorker {
			s.workers[m.ID] = &worker{Member: m}
		}
	}
	maps.DeleteFunc(s.claimed, func(id string, _ lastClaim) bool { return s.workers[id] == nil })
	maps.DeleteFunc(s.stuck, func(id string, _ bool) bool { return s.workers[id] == nil })
	s.followDrains(in.Workers, now)
	s.learnRoom()
	s.updateRosters(before, first, now)
	s.wakeWaiting(first)
	s.wakeBackfills(now)
	s.withdraw(in, now)
	s.forgetSecondClaims()
	s.takeFromLost(in, now)
	s.recallOnHold(last, now)
	s.rebalance(now)
}

// takeFromLost takes runs from workers that do not hold them any more. If in.Deaf
// is set, this scheduler has not read every heartbeat, so a missing heartbeat proves
// nothing.
func (s *Shard) takeFromLost(in Heartbeats, now time.Time) {
	unseen, heard, notHeldSince := s.unseen, s.heard, s.notHeldSince
	s.unseen, s.heard, s.notHeldSince = map[run.Key]int{}, map[run.Key]time.Time{}, map[run.Key]time.Duration{}
	unwritten := s.unwrittenRecalls()
	for _, j := range s.held() {
		for _, id := range unfinished(j.st, s.snapshotConcerns) {
			a := j.st.Find(id)
			if !a.Silent.IsZero() {
				s.followUnknown(j, a, now)
				continue
			}
			s.markAnnounced(j, a)
			if a.Phase == phase.Running {
				s.heard[a.Key()] = s.lastHeard(a, heard[a.Key()])
			}
			var reason string
			if patience := s.doubt(a); patience > 0 {
				s.unseen[a.Key()] = s.doubted(a, unseen[a.Key()], in.Deaf)
				if s.unseen[a.Key()] >= patience {
					reason = run.ReasonWorkerLost
				}
			} else {
				reason = s.lostBy(a)
			}
			switch {
			case reason == "":
			case s.hasSecondClaim(a):
				s.passToSecondClaim(j, a, 0)
			case reason == run.ReasonNotHeld && a.Phase == phase.Claimed:
				s.recallNotHeld(j, a, notHeldSince, unwritten, in, now)
			case s.staysUnknown(j, a, now):
				s.markUnknown(j, a, now)
			default:
				s.lose(j, a, reason, now)
			}
		}
	}
}

// recallNotHeld recalls a, which its holder does not list, and gives it up once no worker can have missed
// the recall. The holder took its claim for failed, so it or another worker may be claiming the same
// record again. before is notHeldSince as of the last membership snapshot.
func (s *Shard) recallNotHeld(j *shardJob, a *jobstate.Active, before map[run.Key]time.Duration, unwritten map[run.Key]bool, in Heartbeats, now time.Time) {
	since, known := before[a.Key()]
	switch {
	case !a.Recalled():
		s.touch(j)
		s.recall(j, a, run.ReasonUnclaimed, now) // with this reason, every release dispatches the run again
	case !known && unwritten[a.Key()]:
	case !known:
		s.notHeldSince[a.Key()] = in.Now
	case in.Asked < since+recallTakes:
		s.notHeldSince[a.Key()] = since
	default:
		s.lose(j, a, run.ReasonNotHeld, now)
	}
}

// markAnnounced marks a as started if the heartbeats of its worker announce the
// start. The command may be running, although there is no event yet.
func (s *Shard) markAnnounced(j *shardJob, a *jobstate.Active) {
	w := s.workers[a.Holder]
	if a.Phase != phase.Claimed || w == nil || !w.announces(a) {
		return
	}
	s.write(j)
	a.Note(&run.Event{Type: run.EventStarting, By: a.Holder, Incarnation: a.Incarnation})
}

// doubted returns the number of consecutive membership snapshots without a heartbeat of the
// incarnation that holds a. before is the number before this membership snapshot.
func (s *Shard) doubted(a *jobstate.Active, before int, deaf bool) int {
	switch {
	case s.mayRunStill(a):
		return 0
	case deaf:
		return before
	}
	return before + 1
}

// mayRunStill reports whether a newer incarnation has replaced the one that
// holds a, while the old one still sends heartbeats. It has not learned yet that it
// must end.
func (s *Shard) mayRunStill(a *jobstate.Active) bool {
	w := s.workers[a.Holder]
	return w != nil && w.Incarnation > a.Incarnation && w.PreviousActive
}

// lastHeard returns the time of the latest heartbeat from the incarnation that holds
// a, by its clock. known is the result of the last membership snapshot.
func (s *Shard) lastHeard(a *jobstate.Active, known time.Time) time.Time {
	if w := s.workers[a.Holder]; w != nil && w.Incarnation == a.Incarnation {
		if w.Died { // unlike a heartbeat, this does not show that runs which were just due have had a slot
			return latest(known, w.At.Add(-member.WorkerEvery))
		}
		return latest(known, w.At)
	}
	return known
}

// onlyAnnounced reports whether the start of a was announced, but its worker
// was not heard since a was due. The command may never have started.
func (s *Shard) onlyAnnounced(a *jobstate.Active) bool {
	at := s.heard[a.Key()]
	return !at.IsZero() && at.Before(a.NotBefore)
}

// lives reports whether this incarnation of the worker is alive according to
// the latest heartbeats.
func (s *Shard) lives(id string, incarnation int64) bool {
	w := s.workers[id]
	return w != nil && w.Incarnation == incarnation && w.Status == member.StatusLive
}

// held returns the jobs of which a worker may hold runs, by name, except those that are
// set aside.
func (s *Shard) held() []*shardJob {
	held := slices.Clone(s.touched) // the list does not have this Step's claims yet
	for _, b := range s.active.list {
		if b.held {
			held = append(held, b.shardJob)
		}
	}
	held = slices.DeleteFunc(held, func(j *shardJob) bool { return s.aside[j.name] != "" })
	slices.SortFunc(held, func(a, b *shardJob) int { return strings.Compare(a.name, b.name) })
	return slices.Compact(held)
}

// snapshotConcerns reports whether the latest membership snapshot says anything new about a. Most held runs are
// staged ahead with a worker that lists them.
func (s *Shard) snapshotConcerns(a *jobstate.Active) bool {
	if a.Phase != phase.Claimed {
		return a.Held()
	}
	return s.doubt(a) > 0 || s.lostBy(a) != "" || s.workers[a.Holder].announces(a)
}

// precedes reports whether the membership snapshot is older than the claim of a. The first
// claims of a worker can be read before its heartbeats, and so can those after a
// silence. Older heartbeats prove nothing about such claims. If the worker's status
// depends on lanes that are behind, the heartbeats in these lanes count.
func (s *Shard) precedes(a *jobstate.Active) bool {
	w := s.workers[a.Holder]
	return w == nil || w.Incarnation < a.Incarnation ||
		w.Incarnation == a.Incarnation && w.Seq-w.Behind < a.Heartbeat
}

// doubt returns the number of consecutive membership snapshots without the holder of a after
// which a counts as lost. It returns zero if this membership snapshot contains the holder.
func (s *Shard) doubt(a *jobstate.Active) int {
	switch w := s.workers[a.Holder]; {
	case s.precedes(a) && a.Phase == phase.Running:
		return member.WorkerGone
	case s.precedes(a):
		return member.WorkerSilent
	case a.Incarnation == w.Departed:
		return 1
	case w.Incarnation > a.Incarnation:
		return member.ReplacedSnapshots
	}
	return 0
}

// lostBy returns the reason why the holder of a does not hold it any more, or
// "".
func (s *Shard) lostBy(a *jobstate.Active) string {
	w := s.workers[a.Holder]
	switch {
	case w.Status == member.StatusGone || w.Status == member.StatusLeft:
		return run.ReasonWorkerLost
	case w.Status == member.StatusSilent && a.Phase == phase.Claimed:
		return run.ReasonWorkerLost
	case w.Status == member.StatusLive && w.Seq >= a.Heartbeat+listedAfter && w.lacks(a):
		return run.ReasonNotHeld
	}
	return ""
}

// lose takes a from a worker that is gone. If a has not started, or another worker can
// adopt it, the shard places it again. Otherwise the job's on_lost decides.
func (s *Shard) lose(j *shardJob, a *jobstate.Active, reason string, now time.Time) {
	s.touch(j)
	if a.Phase == phase.Running && s.onlyAnnounced(a) {
		reason = run.ReasonAnnounced
	}
	ev := s.eventOn(j, a, run.EventLost)
	ev.Reason, ev.State = reason, a.State()
	s.event(ev, now)
	switch {
	case a.Phase == phase.Running && s.handOver(j, a, now):
	case a.Phase == phase.Running:
		s.retryLost(j, a, &run.Outcome{State: run.StateLost, ExitCode: -1, Reason: reason}, now)
	case a.Recalled():
		s.dropped(j, a, a.Recall, now)
	default:
		s.takeBack(j, a, s.lastHeard(a, time.Time{}), now)
	}
}
