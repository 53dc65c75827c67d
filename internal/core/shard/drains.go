package shard

import (
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// One shard remembers that a worker is drained, in a state like that of a lock, and tells the worker.
// The other shards learn it from the heartbeats of that shard's scheduler, and of the worker.

// drains is the layer that remembers drained workers.
type drains struct {
	store *store.Store
	// workers has their states.
	workers store.Index
}

func (ds *drains) index(w *store.Job) { ds.workers.Set(w, w.State.Drain != nil) }

// repeatDrainEvery is how often a drained worker is told again. Control keeps a record for a day, and a
// worker that starts must find it there before it joins its consumer groups.
const repeatDrainEvery = 6 * time.Hour

// request begins or ends the drain of a worker. Repeating either only tells the worker again.
func (ds *drains) request(r *run.Request, now time.Time) {
	name, isWorker := run.WorkerOf(r.Job)
	if !isWorker || ds.store.IsAside(r.Job) {
		return
	}
	w := ds.store.JobOrNew(r.Job, now)
	w.State.Through = instant.Latest(w.State.Through, now).UTC() // the state is deleted like that of a deleted job
	ds.store.Write(w)
	if r.Undo {
		w.State.Drain = nil
		ds.store.TellWorkers(run.Control{Type: run.ControlUndrain, At: now.UTC(), Cluster: r.Cluster, Member: name})
		return
	}
	if w.State.Drain == nil {
		w.State.Drain = &jobstate.Drain{Since: now.UTC().Truncate(time.Second)}
	}
	ds.tell(w, r.Cluster, now)
}

// tell tells the worker whose state is w that it is drained.
func (ds *drains) tell(w *store.Job, cluster string, now time.Time) {
	name, _ := run.WorkerOf(w.Name)
	w.State.Drain = &jobstate.Drain{Cluster: cluster, Since: w.State.Drain.Since, RepeatAt: now.Add(repeatDrainEvery).UTC()}
	ds.store.Write(w)
	ds.store.TellWorkers(run.Control{Type: run.ControlDrain, At: now.UTC(), Cluster: cluster, Member: name})
}

// repeat tells a drained worker again if it is time.
func (ds *drains) repeat(w *store.Job, now time.Time) {
	if d := w.State.Drain; d != nil && !now.Before(d.RepeatAt) {
		ds.tell(w, d.Cluster, now)
	}
}

// observe applies a membership snapshot. It marks the workers that schedulers list as drained, and tells those
// again that do not know it: after a move or a restore, or in another cluster, control does not have the record.
func (ds *drains) observe(members []member.Member, now time.Time) {
	for _, key := range slices.Sorted(maps.Keys(ds.workers)) {
		name, _ := run.WorkerOf(key)
		state, w := ds.workers[key], ds.store.Workers[name]
		unaware := w != nil && w.Available() && !w.Drained && w.CanRead(job.Version8)
		if unaware && state.State.Drain != nil && !ds.store.IsAside(key) {
			ds.tell(state, w.Cluster, now)
		}
	}
	drains := member.DrainsOf(members, true)
	for id, w := range ds.store.Workers {
		w.Drained = member.FindDrain(drains, id) != nil
	}
}

func (ds *drains) list() (drains []member.Drain) {
	for key, state := range ds.workers {
		name, _ := run.WorkerOf(key)
		drains = append(drains, member.Drain{Worker: name, Cluster: state.State.Drain.Cluster, Since: state.State.Drain.Since})
	}
	return drains
}
