package shard

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// ForgetHostAfter is how long a host is down before a job stops expecting it. That happens at a due
	// time, so the ledger tells of it.
	ForgetHostAfter = 7 * 24 * time.Hour
	// RemovalTakes is how long the process of a removed host may still look live.
	RemovalTakes = time.Minute
)

// updateRosters updates the hosts of all jobs if a worker has come or gone since the snapshot before.
// Otherwise it only updates the jobs of which a host has outlived its removal.
func (s *Shard) updateRosters(before member.Workers, first bool, now time.Time) {
	same := func(a, b *member.Member) bool {
		return a.Status == b.Status && a.Unheard == b.Unheard && a.Incarnation == b.Incarnation
	}
	if len(s.rostered) == 0 {
		return
	}
	changed := first || !maps.EqualFunc(before, s.workers, same)
	for _, name := range slices.Sorted(maps.Keys(s.rostered)) {
		if j := s.rostered[name]; s.decides(j) && (changed || s.outlivesRemoval(j.st.Roster, now)) {
			s.updateRoster(j, now)
		}
	}
}

// outlivesRemoval reports whether a removed host is still live after RemovalTakes. r may be nil.
func (s *Shard) outlivesRemoval(r *jobstate.Roster, now time.Time) bool {
	return r != nil && slices.ContainsFunc(r.Hosts, func(h jobstate.Host) bool {
		if h.Removed.IsZero() || now.Sub(h.Removed) < RemovalTakes {
			return false
		}
		w := s.workers[h.Name]
		return w != nil && w.Available()
	})
}

// updateRoster brings the hosts of j in line with its definition and the latest membership snapshot.
func (s *Shard) updateRoster(j *shardJob, now time.Time) {
	old := j.st.Roster
	switch {
	case j.def == nil || j.def.Each == "":
		j.st.Roster = nil
	case !s.snapshotted:
		j.st.Roster = cmp.Or(old, &jobstate.Roster{})
	default:
		hosts := s.hostsOf(j, now)
		if old == nil || !slices.Equal(old.Hosts, hosts) || old.Cluster != j.def.Cluster || !maps.Equal(old.RunsOn, j.def.RunsOn) {
			j.st.Roster = &jobstate.Roster{Hosts: hosts, Cluster: j.def.Cluster, RunsOn: j.def.RunsOn}
		}
	}
	if j.st.Roster == old {
		return
	}
	if j.def != nil {
		j.pinDropped(old)
	}
	if s.write(j); j.st.Roster != nil {
		s.rostered[j.name] = j // a snapshot may follow in this Step
	}
}

// hostsOf returns the hosts that j has now. A job that names its hosts expects them whatever their labels
// are, so that a mismatch is recorded.
func (s *Shard) hostsOf(j *shardJob, now time.Time) (hosts []jobstate.Host) {
	old, need, named := cmp.Or(j.st.Roster, &jobstate.Roster{}), member.NeedOfJob(j.def), len(j.def.Hosts) > 0
	need.Version = 0 // a worker that is too old misses its runs, by name
	names := slices.Clone(j.def.Hosts)
	if !named {
		names = slices.Collect(maps.Keys(s.workers))
		for _, h := range old.Hosts {
			names = append(names, h.Name)
		}
	}
	slices.Sort(names)
	stillMatch := old.Cluster == j.def.Cluster && need.RunsOn.Matches(old.RunsOn)
	for _, name := range slices.Compact(names) {
		w, known := s.workers[name], old.Find(name)
		h, live, matches := *cmp.Or(known, &jobstate.Host{Name: name}), false, stillMatch
		if w != nil {
			live, h.Temporary = w.Available(), w.Temporary
			suits := need.MetBy(&w.Heartbeat) || need.UnhealthyOn(&w.Heartbeat)
			takesRuns := w.Cluster == j.def.Cluster && !readsOnly(w.Retries, w.Runs)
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

// removeHosts stops expecting hosts. Their runs that have not started end (whyStopped).
func (s *Shard) removeHosts(j *shardJob, names []string, now time.Time) {
	for _, name := range names {
		j.st.ChangeHost(name, func(h *jobstate.Host) { h.Removed = now.UTC() })
	}
	for _, id := range unfinished(j.st, func(a *jobstate.Active) bool { return slices.Contains(names, a.PinnedTo) }) {
		j.st.Find(id).PinnedTo = ""
	}
	s.write(j)
}

// forgetIfGone removes a host that has been down for ForgetHostAfter, unless its job names it. It returns
// the reason for the host's last run, or "".
func (s *Shard) forgetIfGone(j *shardJob, name string, now time.Time) string {
	h := j.st.Roster.Find(name)
	if h == nil || h.Down.IsZero() || now.Sub(h.Down) < ForgetHostAfter || len(j.def.Hosts) > 0 {
		return ""
	}
	s.removeHosts(j, []string{name}, now)
	return run.Detailed(run.ReasonHostDown, "its host has been down since "+h.Down.Format(time.DateOnly)+", and is not expected again until it is back")
}
