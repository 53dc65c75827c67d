package jobstate

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Roster has the hosts of a job with each. Heartbeats alone would not tell a new owner of a host that
// is down. It is immutable.
type Roster struct {
	// Hosts is sorted by name.
	Hosts []Host `json:"hosts,omitempty" bound:"jobstate.MaxRoster"`
	// Cluster and RunsOn are those that the hosts have matched.
	Cluster string            `json:"cluster" bound:"job.MaxCluster"`
	RunsOn  map[string]string `json:"runs_on,omitempty" bound:"variables"`
}

// Host is a worker that matches a job, or did when it was last live.
type Host struct {
	Name string `json:"name" bound:"maxWho"`
	// Down is since when it is not live, or zero.
	Down time.Time `json:"down,omitzero" clock:"limit"`
	// Removed is when it was removed, or zero. It is not expected until it is live again.
	Removed time.Time `json:"removed,omitzero" clock:"keep"`
	// Temporary says that it is not expected while it is gone.
	Temporary bool `json:"temporary,omitzero"`
	// LastSuccess is set while its last run has not succeeded, if the job has notices. It is when one last did.
	LastSuccess time.Time `json:"last_success,omitzero" clock:"limit"`
	// Failed says that the job has failed there, and has not succeeded there since.
	Failed bool `json:"failed,omitzero"`
	// Starved is the first due time that has ended there before its turn came, if none has run there since.
	Starved time.Time `json:"starved,omitzero" clock:"limit"`
}

// MaxRoster bounds Roster.Hosts. It leaves room for removed hosts, and shows that a job has too many.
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

// noteHealth keeps what the end of a says about its host or its lock, which the job's one result may hide.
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

// Any reports whether an expected host fits. r may be nil.
func (r *Roster) Any(fits func(Host) bool) bool {
	return r != nil && slices.ContainsFunc(r.Hosts, func(h Host) bool { return h.Removed.IsZero() && fits(h) })
}
