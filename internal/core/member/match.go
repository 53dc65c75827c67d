package member

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Selector is a set of labels as comparable text, ordered by name: "disk=ssd,zone=a". The empty
// selector matches every worker.
type Selector string

// NewSelector returns the selector for the runs_on of a job.
func NewSelector(labels map[string]string) Selector {
	if len(labels) == 0 {
		return ""
	}
	pairs := slices.Sorted(maps.Keys(labels))
	for i, name := range pairs {
		pairs[i] = name + "=" + labels[name]
	}
	return Selector(strings.Join(pairs, ","))
}

// Matches reports whether labels contains all of s.
func (s Selector) Matches(labels map[string]string) bool {
	if s == "" {
		return true
	}
	for pair := range strings.SplitSeq(string(s), ",") {
		name, value, _ := strings.Cut(pair, "=")
		if own, ok := labels[name]; !ok || own != value {
			return false
		}
	}
	return true
}

// Need is what a worker must have to take the runs of a job.
type Need struct {
	Kind   job.Kind
	RunsOn Selector
	// Version is that of the runs' records, or 0 if every release reads them.
	Version int
}

// NeedOf returns what a run of an action needs.
func NeedOf(a *job.Action, features job.RunFeatures) Need {
	n := Need{Kind: a.Kind(), RunsOn: NewSelector(a.RunsOn)}
	if version := a.RunVersion(features); version > job.Version2 {
		n.Version = version
	}
	return n
}

// NeedOfJob returns what all runs of a job need.
func NeedOfJob(j *job.Job) Need { return NeedOf(&j.Action, j.RunFeatures()) }

// KindOnly reports whether every worker that offers the kind meets n.
func (n Need) KindOnly() bool { return n.RunsOn == "" && n.Version == 0 }

// MetBy reports whether the worker can take the runs.
func (n Need) MetBy(w *Heartbeat) bool {
	return w.CanRead(n.Version) && slices.Contains(w.Kinds(), n.Kind) && n.RunsOn.Matches(w.Labels)
}

// UnhealthyOn reports whether the worker could take the runs if its executor were healthy.
func (n Need) UnhealthyOn(w *Heartbeat) bool {
	return w.Unhealthy[string(n.Kind)] != "" && w.CanRead(n.Version) && n.RunsOn.Matches(w.Labels)
}

// HasCallSlots reports whether the worker runs attempts of that kind in its call slots.
func (b *Heartbeat) HasCallSlots(kind job.Kind) bool {
	return b.Calls.Total > 0 && slices.Contains(b.CallExecutors, kind)
}

// ExecutorList returns the executors of a worker with commas between them, and "" for other members.
func (b *Heartbeat) ExecutorList() string {
	if b.Role != RoleWorker {
		return ""
	}
	var names []string
	for _, kind := range b.Kinds() {
		names = append(names, string(kind))
	}
	return strings.Join(names, ",")
}

// Mismatch says why no worker of a cluster takes the runs of a job.
type Mismatch struct {
	// Reason is a reason for which run.Reason.LacksWorker is true.
	Reason string
	// Lack continues a sentence that begins with "no worker". Remedy says what to do.
	Lack, Remedy string
}

// String returns the reason of a run that waits because of m.
func (m *Mismatch) String() string {
	if m.Reason == run.ReasonDrained { // its remedy is a sentence
		return run.Detailed(m.Reason, "no worker "+m.Lack+". "+m.Remedy)
	}
	return run.Detailed(m.Reason, "no worker "+m.Lack+"; "+m.Remedy)
}

// NoHealthyExecutor returns the mismatch of runs that wait for an executor to recover.
func NoHealthyExecutor(kind job.Kind) *Mismatch {
	return &Mismatch{run.ReasonNoExecutor, "has a healthy executor " + string(kind), "repair the executor that belfry status names"}
}

// FindMismatch returns why none of the workers can take runs with that need from a
// queue, or nil. workers are the live ones of a cluster. Shards and the diagnosis both call it.
func FindMismatch(workers []*Heartbeat, queue run.Queue, need Need) *Mismatch {
	if m := whyIdle(workers, need); m != nil {
		return m
	}
	if !slices.ContainsFunc(workers, func(w *Heartbeat) bool { return w.CanRead(need.Version) }) {
		return &Mismatch{run.ReasonOldWorker, fmt.Sprintf("reads runs of version %d", need.Version), "upgrade the workers"}
	}
	meeting := func(n Need) []*Heartbeat {
		return slices.DeleteFunc(slices.Clone(workers), func(w *Heartbeat) bool { return !n.MetBy(w) })
	}
	offering, matching := meeting(Need{Kind: need.Kind, Version: need.Version}), meeting(need)
	if len(matching) == 0 && slices.ContainsFunc(workers, need.UnhealthyOn) {
		return NoHealthyExecutor(need.Kind)
	}
	if len(offering) == 0 {
		return &Mismatch{run.ReasonNoExecutor, "has the executor " + string(need.Kind), enable(need.Kind)}
	}
	if len(matching) == 0 {
		lack := "has " + need.RunsOn.lacking(offering)
		if len(offering) < len(workers) {
			lack = "with the executor " + string(need.Kind) + " " + lack
		}
		return &Mismatch{run.ReasonNoLabel, lack, need.RunsOn.remedy(workers)}
	}
	reachable := func(w *Heartbeat) bool { return len(w.SlotsOf(queue).Partitions) > 0 }
	// While no worker owns a partition, the group is still forming.
	if !slices.ContainsFunc(matching, reachable) && slices.ContainsFunc(workers, reachable) {
		return &Mismatch{
			run.ReasonNoPartition, "that matches owns a partition of the queue " + string(queue),
			"check its --queue, or add partitions with belfry topics resize",
		}
	}
	return nil
}

// remedy says how to get a worker that matches. A joined host has its own label from its file, not from a flag.
func (s Selector) remedy(live []*Heartbeat) string {
	for pair := range strings.SplitSeq(string(s), ",") {
		name, isHost := strings.CutPrefix(pair, host.Label+"=")
		if isHost && !slices.ContainsFunc(live, func(w *Heartbeat) bool { return w.ID == name || w.Labels[host.Label] == name }) {
			return "start that host's worker"
		}
	}
	return "start one with \"belfry worker --label KEY=VALUE\""
}

// lacking names the labels of s that none of the workers has. If each is on some worker, it names all.
func (s Selector) lacking(workers []*Heartbeat) string {
	all := strings.Split(string(s), ",")
	missing := slices.DeleteFunc(slices.Clone(all), func(pair string) bool {
		return slices.ContainsFunc(workers, func(w *Heartbeat) bool { return Selector(pair).Matches(w.Labels) })
	})
	switch len(missing) {
	case 0:
		return "the labels " + abridge(all) + " together"
	case 1:
		return "the label " + missing[0]
	}
	return "the labels " + abridge(missing)
}

// abridge lists the first labels and counts the others. The state of a job holds the text for each
// run that waits, and must fit into a record.
func abridge(pairs []string) string {
	const maxBytes = 120
	text := pairs[0]
	for i, pair := range pairs[1:] {
		if len(text)+len(pair) > maxBytes {
			return fmt.Sprintf("%s and %d more", text, len(pairs)-1-i)
		}
		text += ", " + pair
	}
	return text
}

// enable says how to get a worker with the executor.
func enable(kind job.Kind) string {
	flag := kind.Properties().WorkerNeeds
	if flag == "" {
		return "start one of the current release, which needs no flag for it"
	}
	return "start one with " + flag
}

// Joined reports whether the worker is that of a host, which has its name as a label.
func (b *Heartbeat) Joined() bool { return b.ID != "" && b.Labels[host.Label] == b.ID }
