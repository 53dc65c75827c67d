package member

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/text/terminal"
)

// MaxDrains is how many workers can be drained at a time.
const MaxDrains = 100

// Drain is a drained worker, which may be down.
type Drain struct {
	Worker  string    `json:"worker" bound:"maxWho"`
	Cluster string    `json:"cluster" bound:"job.MaxCluster"`
	Since   time.Time `json:"since,omitzero" required:"false"`
	// Running is set by DrainsOf, and not in heartbeats.
	Running int `json:"running,omitzero" required:"false" bound:"count" doc:"The number of runs that are still running on it."`
}

// Text says whether the worker still runs something. "Is drained" alone reads as "safe to reboot".
func (d Drain) Text() string {
	switch d.Running {
	case 0:
		return d.Worker + " is drained"
	case 1:
		return d.Worker + " is draining: 1 run is still running"
	}
	return fmt.Sprintf("%s is draining: %d runs are still running", d.Worker, d.Running)
}

// SortDrains orders drains by worker, and keeps the first of each worker.
func SortDrains(drains []Drain) []Drain {
	slices.SortStableFunc(drains, func(a, b Drain) int { return strings.Compare(a.Worker, b.Worker) })
	return slices.CompactFunc(drains, func(a, b Drain) bool { return a.Worker == b.Worker })
}

// DrainsOf returns the drained workers among the members, in order. Schedulers list them. What a worker
// says of itself also counts while it lives, and while a shard that may know better has no owner.
func DrainsOf(members []Member, allShardsOwned bool) []Drain {
	var listed, own []Drain
	for i := range members {
		m := &members[i]
		live := m.Status == StatusLive
		if live {
			listed = append(listed, m.Drains...)
		}
		believed := live || !allShardsOwned
		if m.Drained && believed {
			own = append(own, Drain{Worker: m.ID, Cluster: m.Cluster})
		}
	}
	drains := SortDrains(append(listed, own...))
	for i := range members {
		if d := FindDrain(drains, members[i].ID); d != nil && members[i].Status == StatusLive {
			d.Running = members[i].Running()
		}
	}
	return drains
}

// FindDrain returns the drain of a worker, or nil.
func FindDrain(drains []Drain, worker string) *Drain {
	i := slices.IndexFunc(drains, func(d Drain) bool { return d.Worker == worker })
	if i < 0 {
		return nil
	}
	return &drains[i]
}

// TakesRuns reports whether the worker is neither drained nor stopping.
func (b *Heartbeat) TakesRuns() bool { return !b.Drained && !b.Stopping }

// UndrainCommand returns the command that ends the drain of a worker, which may have any name.
func UndrainCommand(worker string) string {
	if strings.HasPrefix(worker, "-") {
		return "belfry undrain -- " + terminal.ShellWords(worker)
	}
	return "belfry undrain " + terminal.ShellWords(worker)
}

// DrainedMismatch returns the mismatch of runs that only drained workers can take, such as the named one.
func DrainedMismatch(worker string) *Mismatch {
	return &Mismatch{run.ReasonDrained, "can run the job while " + worker + " is drained", "To put it back in service, run " + UndrainCommand(worker)}
}

// whyIdle returns the mismatch of runs that only drained or stopping workers could take, or nil.
func whyIdle(workers []*Heartbeat, need Need) *Mismatch {
	matching := slices.DeleteFunc(slices.Clone(workers), func(w *Heartbeat) bool { return !need.MetBy(w) })
	if len(matching) == 0 || slices.ContainsFunc(matching, (*Heartbeat).TakesRuns) {
		return nil
	}
	slices.SortFunc(matching, func(a, b *Heartbeat) int { return strings.Compare(a.ID, b.ID) })
	if i := slices.IndexFunc(matching, func(w *Heartbeat) bool { return w.Drained }); i >= 0 {
		return DrainedMismatch(matching[i].ID)
	}
	return &Mismatch{run.ReasonNoWorker, "can run the job while " + matching[0].ID + " is shutting down", "start that worker again when it has stopped"}
}

// Drained reports whether the latest heartbeat of a worker says so.
func (all Workers) Drained(id string) bool {
	w, known := all[id]
	return known && w.Drained
}
