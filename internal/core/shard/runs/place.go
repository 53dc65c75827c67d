package runs

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// Package placement chooses workers. This file describes runs to it.

// nextQueue returns where the next dispatch of a goes.
func (rs *Runs) nextQueue(j *store.Job, a *jobstate.Active) placement.Target {
	def := j.RulesFor(a)
	need := member.NeedOf(&def.Action, runFeatures(j, a, def))
	q := placement.Target{Cluster: def.Cluster, Queue: queueOfAttempt(a.Attempt), Class: def.Class, Need: need, Host: a.Host}
	if w := rs.store.Workers[a.Host]; w != nil && readsOnly(w.Runs, w.Retries) { // no other worker can take its retry
		q.Queue = run.QueueRuns
	}
	return q
}

// runFeatures returns what the next record of a has besides the action of def. A run can have more than its
// definition says: the job may have been edited, and a replay takes the lock that the job has now.
func runFeatures(j *store.Job, a *jobstate.Active, def *job.Job) job.RunFeatures {
	hasLockNow := j.Def != nil && j.Def.Lock != ""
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

// QueueOf returns the queue on which a stands, or would stand.
func (rs *Runs) QueueOf(j *store.Job, a *jobstate.Active) placement.Target {
	q := placement.Target{Queue: queueOfAttempt(a.Attempt), Need: member.Need{Kind: job.KindExec}}
	if j.RulesFor(a) != nil {
		q = rs.nextQueue(j, a)
	}
	q.Cluster = a.Cluster
	return q
}

// queueOfAttempt returns the queue for the attempt of that number.
func queueOfAttempt(attempt int) run.Queue {
	if attempt > 1 {
		return run.QueueRetries
	}
	return run.QueueRuns
}

// Capacity returns the slots of the workers that can take a new run of j.
func (rs *Runs) Capacity(j *store.Job) placement.Capacity {
	return rs.placer.Capacity(placement.TargetOf(j.Def))
}

// Settled forgets what was known of a while it was on its queue.
func (rs *Runs) Settled(a *jobstate.Active) {
	a.Placed = ""
	rs.placer.LeftQueue(a.ID)
}

// NoteStart tells the placer which worker has started a.
func (rs *Runs) NoteStart(j *store.Job, a *jobstate.Active) {
	if a.Backfill == "" {
		rs.placer.NoteStart(j.Name, queueOfAttempt(a.Attempt), a.Holder, a.NotBefore)
	}
}

// OverdueAt returns when a run on a queue counts as late.
func OverdueAt(a *jobstate.Active) time.Time { return placement.LateAt(a.NotBefore, a.Staged) }

// CloseCluster holds back the runs of a cluster. Without a reason, it releases
// them.
func (rs *Runs) CloseCluster(cluster, reason string) {
	if reason == "" {
		delete(rs.closed, cluster)
		rs.WakeWaiting(store.Visit{Jobs: rs.waiting.Sorted()}, false)
		return
	}
	rs.closed[cluster] = reason
}

// justTakenOver is the detail of a wait before the first membership snapshot. A late notice has it after an outage of the schedulers.
const justTakenOver = "a scheduler has only just taken over the job, and has not heard from the workers yet"

// whyUnserved returns the reason why no run can be put on queue q now, or "".
func (rs *Runs) whyUnserved(q placement.Target) string {
	if reason := rs.closed[q.Cluster]; reason != "" {
		return reason
	}
	needsCertainWorkers := q.RunsOn != "" || q.Version >= job.Version5
	if !rs.store.Snapshotted && needsCertainWorkers {
		return run.Detailed(run.ReasonNoLabel, justTakenOver)
	}
	return rs.placer.WhyUnserved(q)
}
