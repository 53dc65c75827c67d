package shard

import (
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// One shard remembers that a worker is drained, in a state like that of a lock, and tells the worker.
// The other shards learn it from the heartbeats of that shard's scheduler, and of the worker.

// repeatDrainEvery is how often a drained worker is told again. Control keeps a record for a day, and a
// worker that starts must find it there before it joins its consumer groups.
const repeatDrainEvery = 6 * time.Hour

// requestDrain begins or ends the drain of a worker. Repeating either only tells the worker again.
func (s *Shard) requestDrain(r *run.Request, now time.Time) {
	name, isWorker := run.WorkerOf(r.Job)
	if !isWorker || s.aside[r.Job] != "" {
		return
	}
	w := s.jobOrNew(r.Job, now)
	w.st.Through = instant.Latest(w.st.Through, now).UTC() // the state is deleted like that of a deleted job
	s.write(w)
	if r.Undo {
		w.st.Drain = nil
		s.out.Control = append(s.out.Control, run.Control{Type: run.ControlUndrain, At: now.UTC(), Cluster: r.Cluster, Member: name})
		return
	}
	if w.st.Drain == nil {
		w.st.Drain = &jobstate.Drain{Since: now.UTC().Truncate(time.Second)}
	}
	s.tellDrained(w, r.Cluster, now)
}

// tellDrained tells the worker whose state is w that it is drained.
func (s *Shard) tellDrained(w *shardJob, cluster string, now time.Time) {
	name, _ := run.WorkerOf(w.name)
	w.st.Drain = &jobstate.Drain{Cluster: cluster, Since: w.st.Drain.Since, RepeatAt: now.Add(repeatDrainEvery).UTC()}
	s.write(w)
	s.out.Control = append(s.out.Control, run.Control{Type: run.ControlDrain, At: now.UTC(), Cluster: cluster, Member: name})
}

// repeatDrain tells a drained worker again if it is time.
func (s *Shard) repeatDrain(w *shardJob, now time.Time) {
	if d := w.st.Drain; d != nil && !now.Before(d.RepeatAt) {
		s.tellDrained(w, d.Cluster, now)
	}
}

// followDrains applies a membership snapshot. It marks the workers that schedulers list as drained, and tells those
// again that do not know it: after a move or a restore, or in another cluster, control does not have the record.
func (s *Shard) followDrains(members []member.Member, now time.Time) {
	for _, key := range slices.Sorted(maps.Keys(s.drains)) {
		name, _ := run.WorkerOf(key)
		state, w := s.drains[key], s.workers[name]
		unaware := w != nil && w.Available() && !w.Drained && w.CanRead(job.Version8)
		if unaware && state.st.Drain != nil && s.aside[key] == "" {
			s.tellDrained(state, w.Cluster, now)
		}
	}
	drains := member.DrainsOf(members, true)
	for id, w := range s.workers {
		w.Drained = member.FindDrain(drains, id) != nil
	}
}

// Drains returns the drained workers that this shard remembers, in no particular order.
func (s *Shard) Drains() (drains []member.Drain) {
	for key, state := range s.drains {
		name, _ := run.WorkerOf(key)
		drains = append(drains, member.Drain{Worker: name, Cluster: state.st.Drain.Cluster, Since: state.st.Drain.Since})
	}
	return drains
}
