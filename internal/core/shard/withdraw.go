package shard

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// A run on a queue is held by no worker, so none answers when the shard asks
// the run back. The shard withdraws such a run in three steps. It writes the
// recall. It waits until every worker that might still claim the run must have
// read the recall before it starts anything. It reads all events up to then,
// and if none claims the run, decides about it again.
const (
	// overdueAfter is how long after its time a run may stay on its queue
	// before it counts as late. If its worker claims others, the run stays for
	// patientFor: queues move on in their order, and dispatching the same runs
	// again does not help a worker that has much to do.
	overdueAfter = 3 * time.Second
	patientFor   = 15 * time.Second
	// maxMoves bounds how often patientFor doubles for a run that was moved in
	// vain. The longest is two hours.
	maxMoves = 9
	// recallTakes is how long after a recall a worker may still start the run.
	recallTakes = member.ControlFresh + time.Second
	// absentSnapshots is after how many membership snapshots without a worker of its cluster a
	// late run is taken off its queue.
	absentSnapshots = 10
	// refreshAfter dispatches a run again before its record leaves the topic,
	// which keeps it for seven days.
	refreshAfter = 24 * time.Hour
)

// withdrawals is what a shard knows about runs on queues besides their states.
// It is not written anywhere: the next owner begins to wait again. Each map
// holds only unfinished runs, or jobs and workers that have some.
type withdrawals struct {
	// late holds the runs that should have left their queue.
	late map[run.Key]*shardJob
	// asked says since when the recall of a run on a queue is known to be
	// written.
	asked map[run.Key]time.Duration
	// stuck says which workers left a run on its queue.
	stuck map[string]bool
	// unfit says which workers had no room for each run, whatever their slots.
	unfit map[run.ID]map[string]bool
	// moves counts how often each run was taken off a queue because it lay there.
	moves map[run.ID]int
	// claimed has the latest claim of each worker.
	claimed map[string]lastClaim
	// absent counts the membership snapshots in a row without a worker for a queue.
	absent map[queueKey]int
	// recalled holds the jobs with runs that were asked back from a queue,
	// waiting those with runs that wait for a worker.
	recalled, waiting map[string]*shardJob
}

// lastClaim says when a worker claimed a run, and when that run was put on its queue.
type lastClaim struct{ at, staged time.Time }

func newWithdrawals() withdrawals {
	return withdrawals{
		late: map[run.Key]*shardJob{}, asked: map[run.Key]time.Duration{},
		stuck: map[string]bool{}, claimed: map[string]lastClaim{}, moves: map[run.ID]int{}, unfit: map[run.ID]map[string]bool{}, absent: map[queueKey]int{}, recalled: map[string]*shardJob{}, waiting: map[string]*shardJob{},
	}
}

// follow updates recalled and waiting after a change of j.
func (w *withdrawals) follow(j *shardJob) {
	delete(w.recalled, j.name)
	delete(w.waiting, j.name)
	for i := range j.st.Active {
		switch a := &j.st.Active[i]; {
		case a.Phase == phase.Dispatched && a.Recalled():
			w.recalled[j.name] = j
		case a.Phase.InShard() && a.Reason != "":
			w.waiting[j.name] = j
		}
	}
}

// overdueAt returns when a run on a queue counts as late.
func overdueAt(a *jobstate.Active) time.Time { return latest(a.NotBefore, a.Staged).Add(overdueAfter) }

// noteLate notes which runs of j are late.
func (s *Shard) noteLate(j *shardJob, now time.Time) {
	for i := range j.st.Active {
		if a := &j.st.Active[i]; a.Phase == phase.Dispatched && !now.Before(overdueAt(a)) {
			s.late[a.Key()] = j
		}
	}
}

// withdraw asks back late runs that are better off elsewhere, and decides again about
// recalled runs that no worker can start any more.
func (s *Shard) withdraw(in Heartbeats, now time.Time) {
	s.recallLate(now)
	unwritten := s.unwrittenRecalls()
	asked := s.asked
	s.asked = make(map[run.Key]time.Duration, len(asked))
	for _, name := range slices.Sorted(maps.Keys(s.recalled)) {
		j := s.recalled[name]
		for _, id := range unfinished(j.st, func(a *jobstate.Active) bool {
			return a.Phase == phase.Dispatched && a.Recalled() && s.aside[name] == ""
		}) {
			a := j.st.Find(id)
			if a == nil {
				continue
			}
			since, known := asked[a.Key()]
			switch {
			case !known && unwritten[a.Key()]:
			case !known:
				s.asked[a.Key()] = in.Now
			case in.Asked < since+recallTakes:
				s.asked[a.Key()] = since
			default:
				s.withdrawn(j, a, now)
			}
		}
	}
}

// unwrittenRecalls returns the runs that this Step has asked back. No worker can read that before the Step is
// committed, which takes many seconds on a slow Kafka. If recallTakes counted from now, a worker could start
// the run after it had passed, and the shard would dispatch the run a second time.
func (s *Shard) unwrittenRecalls() map[run.Key]bool {
	keys := make(map[run.Key]bool, len(s.out.Control))
	for _, c := range s.out.Control {
		keys[run.Key{ID: c.Run, Fence: c.Fence}] = true
	}
	return keys
}

// withdrawn takes a, which no worker can start any more, off its queue.
func (s *Shard) withdrawn(j *shardJob, a *jobstate.Active, now time.Time) {
	s.touch(j)
	ev := s.eventOn(j, a, run.EventWithdrawn)
	ev.Reason = cmp.Or(a.Cancel, a.Recall)
	s.event(ev, now)
	s.dropped(j, a, a.Recall, now)
}

// recallLate asks back the late runs that are better off elsewhere.
func (s *Shard) recallLate(now time.Time) {
	absent := s.absent
	s.absent = map[queueKey]int{}
	for _, key := range slices.SortedFunc(maps.Keys(s.late), compareKeys) {
		j := s.late[key]
		a := j.st.FindDispatch(key)
		if a == nil || a.Phase != phase.Dispatched || a.Recalled() || !s.decides(j) {
			delete(s.late, key)
			continue
		}
		q := s.queueOf(j, a)
		if len(s.workersFor(q)) == 0 {
			s.absent[q] = absent[q] + 1
		}
		if reason := s.reasonToMove(a, q, now); reason != "" {
			s.touch(j)
			s.recall(j, a, reason, now)
			delete(s.late, key)
		}
	}
}

func compareKeys(a, b run.Key) int {
	return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Fence, b.Fence))
}

// reasonToMove returns why the late run a should leave its queue, or "" if it should stay.
func (s *Shard) reasonToMove(a *jobstate.Active, q queueKey, now time.Time) string {
	if s.absent[q] >= absentSnapshots {
		return run.ReasonNoWorker
	}
	if now.Sub(a.Staged) >= refreshAfter && !a.Staged.IsZero() {
		return run.ReasonUnclaimed
	}
	with := a.Placed
	patient := now.Before(overdueAt(a).Add(patientFor << min(s.moves[a.ID], maxMoves)))
	if busy := with == "" || now.Sub(s.claimed[with].at) < overdueAfter; busy && patient {
		return ""
	}
	for _, p := range s.workersFor(q) {
		if c := s.claimed[p.worker]; (with == "" || with == p.worker) && now.Sub(c.at) < patientFor && !c.staged.After(a.Staged) {
			continue // it is working towards the run, which would go to the end of the same queue
		}
		// After that time the record may be gone from the topic. Then even the
		// same worker will do.
		if p.left > 0 && (!patient || p.worker != with && !s.stuck[p.worker]) {
			p.left--
			s.moves[a.ID]++
			if with != "" && p.worker != with {
				s.stuck[with] = true
			}
			return run.ReasonUnclaimed
		}
	}
	return ""
}

// settled forgets what was known of a while it was on its queue.
func (s *Shard) settled(a *jobstate.Active) {
	a.Placed = ""
	delete(s.moves, a.ID)
}

// dispatchesAgain reports whether a run that was asked back for that reason is dispatched
// again.
func dispatchesAgain(reason string) bool {
	return reason == run.ReasonUnclaimed || reason == run.ReasonNoWorker
}
