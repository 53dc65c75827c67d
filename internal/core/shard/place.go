package shard

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Package placement chooses workers. This file describes runs to it, and recalls those that it moves.

// nextQueue returns where the next dispatch of a goes.
func (s *Shard) nextQueue(j *shardJob, a *jobstate.Active) placement.Target {
	def := j.rulesFor(a)
	need := member.NeedOf(&def.Action, j.runFeatures(a, def))
	q := placement.Target{Cluster: def.Cluster, Queue: queueOf(a.Attempt), Class: def.Class, Need: need, Host: a.Host}
	if w := s.workers[a.Host]; w != nil && readsOnly(w.Runs, w.Retries) { // no other worker can take its retry
		q.Queue = run.QueueRuns
	}
	return q
}

// runFeatures returns what the next record of a has besides the action of def. A run can have more than its
// definition says: the job may have been edited, and a replay takes the lock that the job has now.
func (j *shardJob) runFeatures(a *jobstate.Active, def *job.Job) job.RunFeatures {
	hasLockNow := j.def != nil && j.def.Lock != ""
	features := def.RunFeatures()
	features.Host = features.Host || a.IsChild()
	features.Lock = features.Lock || hasLockNow || a.Permit != nil
	features.Inputs = a.Override != nil && len(a.Override.Inputs) > 0
	return features
}

// readsOnly reports whether a worker with these slots reads one queue, and not the other.
func readsOnly(reads, other member.Slots) bool {
	return reads.Total > 0 && other.Total+len(other.Partitions) == 0
}

// queueOf returns the queue on which a stands, or would stand.
func (s *Shard) queueOf(j *shardJob, a *jobstate.Active) placement.Target {
	q := placement.Target{Queue: queueOf(a.Attempt), Need: member.Need{Kind: job.KindExec}}
	if j.rulesFor(a) != nil {
		q = s.nextQueue(j, a)
	}
	q.Cluster = a.Cluster
	return q
}

// placed describes a dispatched run that has not started.
func (s *Shard) placed(j *shardJob, a *jobstate.Active) placement.Run {
	return placement.Run{
		ID: a.ID, Job: j.name, Target: s.queueOf(j, a), Backfill: a.Backfill != "",
		NotBefore: a.NotBefore, Staged: a.Staged, Placed: a.Placed, Holder: a.Holder,
		Movable: a.Phase == phase.Claimed && !a.Recalled() && s.workers.Lives(a.Holder, a.Incarnation),
	}
}

// notePolled handles the first report about a dispatch, which shows that a worker has taken it from its queue.
func (s *Shard) notePolled(j *shardJob, a *jobstate.Active, ev *run.Event, now time.Time) {
	s.placer.NotePolled(ev.By, a.Staged, now)
	if ev.Type == run.EventReturned {
		s.placer.NoteReturned(s.queueOf(j, a), a.Placed, ev)
	}
	s.settled(a)
}

// settled forgets what was known of a while it was on its queue.
func (s *Shard) settled(a *jobstate.Active) {
	a.Placed = ""
	s.placer.LeftQueue(a.ID)
}

func (s *Shard) noteStart(j *shardJob, a *jobstate.Active) {
	if a.Backfill == "" {
		s.placer.NoteStart(j.name, queueOf(a.Attempt), a.Holder, a.NotBefore)
	}
}

// overdueAt returns when a run on a queue counts as late.
func overdueAt(a *jobstate.Active) time.Time { return placement.LateAt(a.NotBefore, a.Staged) }

// noteLate notes which runs of j are late.
func (s *Shard) noteLate(j *shardJob, now time.Time) {
	for i := range j.st.Active {
		if a := &j.st.Active[i]; a.Phase == phase.Dispatched && !now.Before(overdueAt(a)) {
			s.late[a.Key()] = j
		}
	}
}

// recallLate recalls the runs that should have left their queue, and are better off elsewhere.
func (s *Shard) recallLate(now time.Time) {
	for _, key := range slices.SortedFunc(maps.Keys(s.late), compareKeys) {
		j := s.late[key]
		a := j.st.FindDispatch(key)
		if a == nil || a.Phase != phase.Dispatched || a.Recalled() || !s.decides(j) {
			delete(s.late, key)
			continue
		}
		late := s.placed(j, a)
		reason := s.placer.MoveLate(&late, now)
		if reason != "" {
			s.touch(j)
			s.recall(j, a, reason, now)
			delete(s.late, key)
		}
	}
}

func compareKeys(a, b run.Key) int {
	return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Fence, b.Fence))
}

// rebalance recalls the overdue runs that would start sooner on another worker.
func (s *Shard) rebalance(now time.Time) {
	for _, r := range s.placer.Rebalance(s.overdueRuns(now), now) {
		j := s.job(r.Job)
		s.touch(j)
		s.recall(j, j.st.Find(r.ID), run.ReasonUnclaimed, now)
	}
}

// overdueRuns returns the dispatched runs that are due and could move, by job and time.
func (s *Shard) overdueRuns(now time.Time) (runs []placement.Run) {
	if len(s.workers) < 2 {
		return nil
	}
	for j, a := range s.active.unstarted(now) {
		if !a.Phase.InShard() && !a.IsChild() && s.decides(j) {
			runs = append(runs, s.placed(j, a))
		}
	}
	slices.SortFunc(runs, func(a, b placement.Run) int {
		return cmp.Or(cmp.Compare(a.Job, b.Job), a.NotBefore.Compare(b.NotBefore), cmp.Compare(a.ID, b.ID))
	})
	return runs
}
