package runs

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

const (
	// ForgetHostAfter is how long a host is down before a job stops expecting it. That happens at a due
	// time, so the ledger tells of it.
	ForgetHostAfter = 7 * 24 * time.Hour
	// RemovalTakes is how long the process of a removed host may still look live.
	RemovalTakes = time.Minute
)

// UpdateRosters updates the hosts of all jobs if a worker has come or gone since the snapshot before.
// Otherwise it only updates the jobs of which a host has outlived its removal.
func (rs *Runs) UpdateRosters(before member.Workers, first bool, now time.Time) {
	same := func(a, b *member.Member) bool {
		return a.Status == b.Status && a.Unheard == b.Unheard && a.Incarnation == b.Incarnation
	}
	if len(rs.rostered) == 0 {
		return
	}
	changed := first || !maps.EqualFunc(before, rs.store.Workers, same)
	for _, j := range rs.rostered.Sorted() {
		if rs.store.Decides(j) && (changed || rs.outlivesRemoval(j.State.Roster, now)) {
			rs.UpdateRoster(j, now)
		}
	}
}

// outlivesRemoval reports whether a removed host is still live after RemovalTakes. r may be nil.
func (rs *Runs) outlivesRemoval(r *jobstate.Roster, now time.Time) bool {
	return r != nil && slices.ContainsFunc(r.Hosts, func(h jobstate.Host) bool {
		if h.Removed.IsZero() || now.Sub(h.Removed) < RemovalTakes {
			return false
		}
		w := rs.store.Workers[h.Name]
		return w != nil && w.Available()
	})
}

// UpdateRoster brings the hosts of j in line with its definition and the latest membership snapshot.
func (rs *Runs) UpdateRoster(j *store.Job, now time.Time) {
	old := j.State.Roster
	switch {
	case j.Def == nil || j.Def.Each == "":
		j.State.Roster = nil
	case !rs.store.Snapshotted:
		j.State.Roster = cmp.Or(old, &jobstate.Roster{})
	default:
		hosts := rs.hostsOf(j, now)
		if old == nil || !slices.Equal(old.Hosts, hosts) || old.Cluster != j.Def.Cluster || !maps.Equal(old.RunsOn, j.Def.RunsOn) {
			j.State.Roster = &jobstate.Roster{Hosts: hosts, Cluster: j.Def.Cluster, RunsOn: j.Def.RunsOn}
		}
	}
	if j.State.Roster == old {
		return
	}
	if j.Def != nil {
		pinDropped(j, old)
	}
	if rs.store.Write(j); j.State.Roster != nil {
		rs.rostered[j.Name] = j // a snapshot may follow in this Step
	}
}

// hostsOf returns the hosts that j has now. A job that names its hosts expects them whatever their labels
// are, so that a mismatch is recorded.
func (rs *Runs) hostsOf(j *store.Job, now time.Time) (hosts []jobstate.Host) {
	old, need, named := cmp.Or(j.State.Roster, &jobstate.Roster{}), member.NeedOfJob(j.Def), len(j.Def.Hosts) > 0
	need.Version = 0 // a worker that is too old misses its runs, by name
	names := slices.Clone(j.Def.Hosts)
	if !named {
		names = slices.Collect(maps.Keys(rs.store.Workers))
		for _, h := range old.Hosts {
			names = append(names, h.Name)
		}
	}
	slices.Sort(names)
	stillMatch := old.Cluster == j.Def.Cluster && need.RunsOn.Matches(old.RunsOn)
	for _, name := range slices.Compact(names) {
		w, known := rs.store.Workers[name], old.Find(name)
		h, live, matches := *cmp.Or(known, &jobstate.Host{Name: name}), false, stillMatch
		if w != nil {
			live, h.Temporary = w.Available(), w.Temporary
			suits := need.MetBy(&w.Heartbeat) || need.UnhealthyOn(&w.Heartbeat)
			takesRuns := w.Cluster == j.Def.Cluster && !readsOnly(w.Retries, w.Runs)
			matches = suits && takesRuns || !live && stillMatch
		}
		switch removing := now.Sub(h.Removed) < RemovalTakes; {
		case !named && (!matches || !live && (known == nil || !h.Removed.IsZero() && !removing)):
			continue
		case !live && h.Temporary && (w == nil || w.Status != member.StatusSilent && !w.Unheard):
			h.Removed = cmp.Or(h.Removed, now.UTC())
		case !live:
			h.Down = cmp.Or(h.Down, now.UTC())
		case !removing || h.Temporary || w.StartedAt.After(h.Removed):
			h.Down, h.Removed = time.Time{}, time.Time{}
		}
		hosts = append(hosts, h)
	}
	return hosts[:min(len(hosts), jobstate.MaxRoster)]
}

// RemoveHosts stops expecting hosts. Their runs that have not started end (whyStopped).
func (rs *Runs) RemoveHosts(j *store.Job, names []string, now time.Time) {
	for _, name := range names {
		j.State.ChangeHost(name, func(h *jobstate.Host) { h.Removed = now.UTC() })
	}
	for _, id := range store.Unfinished(j.State, func(a *jobstate.Active) bool { return slices.Contains(names, a.PinnedTo) }) {
		j.State.Find(id).PinnedTo = ""
	}
	rs.store.Write(j)
}

// forgetIfGone removes a host that has been down for ForgetHostAfter, unless its job names it. It returns
// the reason for the host's last run, or "".
func (rs *Runs) forgetIfGone(j *store.Job, name string, now time.Time) string {
	h := j.State.Roster.Find(name)
	if h == nil || h.Down.IsZero() || now.Sub(h.Down) < ForgetHostAfter || len(j.Def.Hosts) > 0 {
		return ""
	}
	rs.RemoveHosts(j, []string{name}, now)
	return run.Detailed(run.ReasonHostDown, "its host has been down since "+h.Down.Format(time.DateOnly)+", and is not expected again until it is back")
}
