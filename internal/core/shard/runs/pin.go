package runs

import (
	"cmp"

	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// A child cannot move to another worker, and neither can a run whose runs_on names a host. Such a run is
// pinned: while its host is silent, package dispatch calls it unknown and not lost.

// pin notes whether a single host can take the dispatch r of a, and tells r. The note outlasts an edit
// of the job, as the command does.
func (rs *Runs) pin(j *store.Job, a *jobstate.Active, r *run.Run, q placement.Target) {
	to := ""
	if w := rs.store.Workers[r.RunsOn[host.Label]]; w != nil && !a.IsChild() {
		onlyOne := w.ID == a.Placed && rs.placer.Workers(q) == 1
		if onlyOne && !w.Temporary && w.CanRead(r.RunVersion(job.RunFeatures{Host: true})) {
			to = w.ID
		}
	}
	if to != a.PinnedTo {
		a.PinnedTo = to
		rs.store.Write(j)
	}
	r.Host, r.Pinned = cmp.Or(a.Host, to), Pinned(j, a)
}

// Pinned reports whether the shard waits for the host of a, however long that is silent.
func Pinned(j *store.Job, a *jobstate.Active) bool {
	if a.Location != "" || j.Defines(a) && j.RulesFor(a).Kind().Transactional() {
		return false
	}
	if !a.IsChild() {
		return a.PinnedTo != ""
	}
	if h := j.State.Roster.Find(a.Host); h != nil && !a.Orphaned {
		return !h.Temporary && h.Removed.IsZero()
	}
	return a.PinnedTo != "" || a.Permit != nil // an edit or a deletion has dropped the host, whose command may still use the lock
}

// pinDropped keeps the runs of the hosts pinned that an edit has dropped from the roster old, because their commands go on.
func pinDropped(j *store.Job, old *jobstate.Roster) {
	for i := range j.State.Active {
		a := &j.State.Active[i]
		if h := old.Find(a.Host); h != nil && a.WithWorker() && !h.Temporary && h.Removed.IsZero() && j.State.Roster.Find(a.Host) == nil {
			a.PinnedTo = a.Host
		}
	}
}
