package member

import (
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Roster is the members as people are shown them.
type Roster struct {
	// Members are the schedulers and workers, by role and ID.
	Members []Listed `json:"members"`
	// Closed are the clusters on whose queues living schedulers can put nothing.
	Closed []ClosedBy `json:"closed_clusters,omitempty"`
	// Unowned are the shards that no living scheduler says it owns.
	Unowned []int32 `json:"unowned_shards,omitempty"`
	// Zones are the versions of time zone data that living members read, in
	// order. Several are a fault: jobs may be due at other times.
	Zones []string `json:"zones,omitempty"`
	// Drained are the drained workers. Those that are down stay among Members while their last heartbeat is known.
	Drained []Drain `json:"drained,omitempty"`
	// LateStarts are those of all listed schedulers. Members lack them, because they may name hidden jobs.
	LateStarts []LateStart `json:"-"`
	// HostClusters are the clusters that a joined host has served, even if it is not listed.
	HostClusters []string `json:"-"`
}

// Listed is the latest heartbeat of a scheduler or worker, with the status of that member.
type Listed struct {
	Heartbeat
	Status Status `json:"status"`
	// ClockAheadMS is ClockAhead in milliseconds.
	ClockAheadMS int64 `json:"clock_ahead_ms,omitzero" required:"false"`
}

// ClosedBy is a cluster whose runs wait, according to a scheduler.
type ClosedBy struct {
	Cluster string `json:"cluster"`
	By      string `json:"by"`
	Reason  string `json:"reason"`
	// Why is the reason in words.
	Why string `json:"why,omitempty"`
}

// QuietAfter is the time after which a member is shown as silent whatever the log says. With
// no scheduler left, no heartbeats tell that time passes.
const QuietAfter = time.Minute

// Roster lists the members that live at now and, if all is set, the dead ones too. shards is
// the number of shards.
func (v *View) Roster(shards int32, all bool, now time.Time) Roster {
	r := Roster{Members: []Listed{}}
	members, owned := v.Members(), map[int32]bool{}
	for i := range members {
		m := &members[i]
		if m.Status == StatusLive && m.Quiet(now) {
			m.Status = StatusSilent
		}
		m.Outvoted = m.Outvoted && !m.Quiet(now)
		if m.Status == StatusLive {
			r.takeIn(&m.Heartbeat, owned)
		}
	}
	for shard := range shards {
		if !owned[shard] {
			r.Unowned = append(r.Unowned, shard)
		}
	}
	if len(r.Unowned) == 0 {
		silenceUnreachedDrains(members)
	}
	r.Drained = DrainsOf(members, len(r.Unowned) == 0)
	for i := range members {
		r.add(&members[i], all)
	}
	slices.Sort(r.Zones)
	slices.SortStableFunc(r.Members, func(x, y Listed) int { return strings.Compare(string(x.Role), string(y.Role)) })
	return r
}

// silenceUnreachedDrains marks a worker as silent if it still says that it is drained, although no scheduler does, and
// has missed a heartbeat. That is so after "host remove": the host has lost its access, and never learns that its drain has ended.
func silenceUnreachedDrains(members []Member) {
	var listed []Drain
	var latest time.Time // of the schedulers' heartbeats
	for i := range members {
		if m := &members[i]; m.Role == RoleScheduler && m.Status == StatusLive {
			listed = append(listed, m.Drains...)
			latest = instant.Latest(latest, m.At.Add(-m.ahead))
		}
	}
	for i := range members {
		m := &members[i]
		onlyOwnWord := m.Status == StatusLive && m.Drained && FindDrain(listed, m.ID) == nil
		if onlyOwnWord && latest.Sub(m.At.Add(-m.ahead)) > IdleEvery+SchedulerEvery {
			m.Status = StatusSilent
		}
	}
}

// add lists a member if it lives, is drained or is outvoted, or if all are wanted.
func (r *Roster) add(m *Member, all bool) {
	listed := Listed{Heartbeat: m.Heartbeat, Status: m.Status, ClockAheadMS: m.ahead.Milliseconds()}
	listed.Drains, listed.LateStarts = nil, nil
	if m.Role == RoleWorker && m.Status != StatusLive { // it may have been drained or undrained since its last heartbeat
		listed.Drained, listed.Stopping = FindDrain(r.Drained, m.ID) != nil, false
	}
	alive := m.Status == StatusLive || m.Status == StatusSilent
	if alive || all || listed.Drained || listed.Outvoted {
		r.Members, r.LateStarts = append(r.Members, listed), append(r.LateStarts, m.LateStarts...)
	}
	if m.Joined() && !slices.Contains(r.HostClusters, m.Cluster) {
		r.HostClusters = append(r.HostClusters, m.Cluster)
	}
	if alive && m.Zones != "" && !slices.Contains(r.Zones, m.Zones) {
		r.Zones = append(r.Zones, m.Zones)
	}
}

// Worker returns the listed worker of that name, or nil.
func (r *Roster) Worker(name string) *Listed {
	i := slices.IndexFunc(r.Members, func(m Listed) bool { return m.Role == RoleWorker && m.ID == name })
	if i < 0 {
		return nil
	}
	return &r.Members[i]
}

// takeIn adds the shards and the closed clusters that a living member names.
func (r *Roster) takeIn(b *Heartbeat, owned map[int32]bool) {
	for _, shard := range b.Shards {
		owned[shard] = true
	}
	for _, c := range b.Closed {
		r.Closed = append(r.Closed, ClosedBy{Cluster: c.Cluster, By: b.ID, Reason: c.Reason, Why: run.Words(c.Reason)})
	}
}

// Holding is a run that a worker holds according to the events.
type Holding struct {
	Worker  string
	Job     string
	Key     run.Key
	Started bool
}

// ListRuns fills Held and Started of the workers whose heartbeats list only
// claim numbers. It calls read, which can be slow, only if one of them holds a
// run. Heartbeats and events are not read at the same instant, so the lists can
// differ from Claims by the runs of the last second. Unlisted keeps counting
// all runs, because programs wait for it to be zero.
func (r *Roster) ListRuns(read func() ([]Holding, error)) error {
	workers := map[string]*Listed{}
	for i := range r.Members {
		if m := &r.Members[i]; m.Claims.Last > 0 && m.Unlisted > 0 {
			workers[m.ID], m.Held, m.Started = m, nil, nil
		}
	}
	if len(workers) == 0 {
		return nil
	}
	holdings, err := read()
	if err != nil {
		return err
	}
	for _, h := range holdings {
		m := workers[h.Worker]
		if m == nil {
			continue
		}
		if h.Started {
			m.Started = append(m.Started, h.Key.String())
		} else {
			m.Held = append(m.Held, h.Key.String())
		}
	}
	for _, m := range workers {
		slices.Sort(m.Held)
		slices.Sort(m.Started)
	}
	return nil
}
