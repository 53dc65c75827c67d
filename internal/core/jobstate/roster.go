package jobstate

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Roster lists the hosts of a job with `each`. It is stored because a host that is down sends no heartbeats, so a new
// owner of the shard would not know of it. It is immutable.
type Roster struct {
	// Hosts is sorted by name.
	Hosts []Host `json:"hosts,omitempty" bound:"jobstate.MaxRoster"`
	// Cluster and RunsOn are the job's settings that selected these hosts.
	Cluster string            `json:"cluster" bound:"job.MaxCluster"`
	RunsOn  map[string]string `json:"runs_on,omitempty" bound:"variables"`
}

// Host is a worker that matches a job, or did when it was last live.
type Host struct {
	Name string `json:"name" bound:"maxWho"`
	// Down is since when the host has not been live, or zero.
	Down time.Time `json:"down,omitzero" clock:"limit"`
	// Removed is when the host was removed, or zero. The job does not expect it until it is live again.
	Removed time.Time `json:"removed,omitzero" clock:"keep"`
	// Temporary says that the job does not wait for the host while it is gone.
	Temporary bool `json:"temporary,omitzero"`
	// LastSuccess is when the job last succeeded on this host. It is only set while the last run there has not
	// succeeded, and only if the job has a Watch.
	LastSuccess time.Time `json:"last_success,omitzero" clock:"limit"`
	// Failed says that the job has failed there, and has not succeeded there since.
	Failed bool `json:"failed,omitzero"`
	// Starved is the first due time that ended on this host while it still waited for max_parallel or a lock. It is
	// cleared when the job runs there.
	Starved time.Time `json:"starved,omitzero" clock:"limit"`
}

// MaxRoster limits Roster.Hosts. It is above job.MaxHosts to leave room for removed hosts, and so that a job with too
// many hosts can be recognised.
const MaxRoster = 2 * job.MaxHosts

// Expected returns the names of the hosts on which a due time runs. r may be nil.
func (r *Roster) Expected() (names []string) {
	for i := 0; r != nil && i < len(r.Hosts); i++ {
		if r.Hosts[i].Removed.IsZero() {
			names = append(names, r.Hosts[i].Name)
		}
	}
	return names
}

// Down returns the names of the expected hosts that are down. r may be nil.
func (r *Roster) Down() []string {
	return slices.DeleteFunc(r.Expected(), func(name string) bool { return r.Find(name).Down.IsZero() })
}

// Find returns the host of that name, or nil. r may be nil.
func (r *Roster) Find(name string) *Host {
	if r != nil {
		if i, ok := slices.BinarySearchFunc(r.Hosts, name, func(h Host, name string) int { return cmp.Compare(h.Name, name) }); ok {
			return &r.Hosts[i]
		}
	}
	return nil
}

// ChangeHost changes the host of that name, if there is one.
func (st *JobState) ChangeHost(name string, change func(*Host)) {
	old := st.Roster.Find(name)
	if old == nil {
		return
	}
	h := *old
	if change(&h); h != *old {
		st.Roster = new(*st.Roster)
		st.Roster.Hosts = slices.Clone(st.Roster.Hosts)
		*st.Roster.Find(name) = h
	}
}

// noteHealth records, when a run ends, whether it never got its turn because of a lock or max_parallel. For a child it
// also records the result on its host, because the parent's single result may hide a problem of one host.
func (st *JobState) noteHealth(a *Active, sum Summary, reason string) {
	state := sum.State
	ran := sum.Succeeded() || state == run.StateDead
	starved := a.Reason.Is(run.ReasonMaxParallel, run.ReasonLock) && OccasionOfSkip(reason) != "" &&
		reason != run.ReasonStopped && reason != run.ReasonHostRemoved
	if !a.IsChild() {
		st.Starved = (st.Starved || starved) && !ran
		return
	}
	st.ChangeHost(a.Host, func(h *Host) {
		if sum.Succeeded() {
			h.LastSuccess = time.Time{}
		} else if w := st.Watch; w != nil && st.Watches(a) {
			h.LastSuccess = cmp.Or(h.LastSuccess, w.Success, w.Since)
		}
		if ran {
			h.Failed, h.Starved = state == run.StateDead && (h.Failed || st.Watches(a)), time.Time{}
		} else if starved {
			h.Starved = cmp.Or(h.Starved, a.Due)
		}
	})
}

// Any reports whether fits is true for a host that has not been removed. r may be nil.
func (r *Roster) Any(fits func(Host) bool) bool {
	return r != nil && slices.ContainsFunc(r.Hosts, func(h Host) bool { return h.Removed.IsZero() && fits(h) })
}
