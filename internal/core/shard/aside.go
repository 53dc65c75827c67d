package shard

import (
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// If Kafka will never accept a decision, the decisions about other jobs must
// continue. The shard sets a job aside if its state cannot be read or if Kafka
// refuses its records. It then decides nothing for this job and does not write
// its state. The shard closes a cluster if its topics cannot be written. The
// runs of this cluster wait.

// setAside stops all decisions for a job until it has a new definition. If its
// state cannot be read, a new definition does not help, because this release
// does not know which due times have run.
func (s *Shard) setAside(in SetAside, now time.Time) {
	j := s.job(in.Job)
	if j == nil {
		j = s.add(&jobstate.JobState{Job: in.Job})
	}
	s.aside[in.Job] = in.Reason
	if in.Reason != run.ReasonUnreadableState { // for these, the shell writes a dead letter
		s.out.Dead = append(s.out.Dead, Dead{Letter: run.DeadLetter{
			At: now.UTC(), By: s.cfg.By, Reason: "set aside: " + in.Reason, Key: []byte(in.Job),
		}})
	}
	s.scheduleWake(j, now)
}

// askAgain has a job that was set aside repeat its subscriptions and queries. It has dropped the answers.
func (s *Shard) askAgain(name string, now time.Time) {
	j := s.job(name)
	if j == nil || j.st.Links == nil || len(j.st.Links.Needs) == 0 {
		return
	}
	j.st.Links.RetryAt = now.UTC()
	s.write(j)
}

// decides reports whether the shard can decide about runs of j: the job has a
// definition and is not set aside.
func (s *Shard) decides(j *shardJob) bool { return j.def != nil && s.aside[j.name] == "" }

// Aside returns the jobs that are set aside and whose state is known: the first
// limit by name, and the number of the others.
func (s *Shard) Aside(limit int) (listed []SetAside, more int) {
	for _, name := range slices.Sorted(maps.Keys(s.aside)) {
		switch reason := s.aside[name]; {
		case reason == run.ReasonUnreadableState:
		case len(listed) < limit:
			listed = append(listed, SetAside{Job: name, Reason: reason})
		default:
			more++
		}
	}
	return listed, more
}

// closeCluster holds back the runs of a cluster. Without a reason, it releases
// them.
func (s *Shard) closeCluster(in ClusterClosed) {
	if in.Reason == "" {
		delete(s.closed, in.Cluster)
		s.wakeWaiting(false)
		return
	}
	s.closed[in.Cluster] = in.Reason
}

// justTakenOver is the detail of a wait before the first membership snapshot. A late notice has it after an outage of the schedulers.
const justTakenOver = "a scheduler has only just taken over the job, and has not heard from the workers yet"

// whyHeld returns the reason why no run can be put on queue q now, or "".
func (s *Shard) whyHeld(q placement.Target) string {
	if reason := s.closed[q.Cluster]; reason != "" {
		return reason
	}
	needsCertainWorkers := q.RunsOn != "" || q.Version >= job.Version5
	if !s.snapshotted && needsCertainWorkers {
		return run.Detailed(run.ReasonNoLabel, justTakenOver)
	}
	return s.placer.WhyUnserved(q)
}
