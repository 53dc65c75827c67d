package placement

import (
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// WhyUnserved returns why no worker can take the runs of t, or "" if one can. Before the first membership
// snapshot, it returns "".
func (p *Placer) WhyUnserved(t Target) string {
	switch {
	case p.workers == nil || p.Workers(t) > 0:
		return ""
	case t.Host != "":
		return p.whyNotOnHost(t)
	case p.unserved[t] == "":
		p.unserved[t] = p.whyNoWorker(t)
	}
	return p.unserved[t]
}

func (p *Placer) whyNoWorker(t Target) string {
	if reason := p.whyDrained(t); reason != "" {
		return reason
	}
	if len(p.rooms[Target{Cluster: t.Cluster, Queue: t.Queue}]) == 0 {
		return run.ReasonNoWorker
	}
	live := p.workers.TakingRuns(t.Cluster)
	if t.KindOnly() && !slices.ContainsFunc(live, t.UnhealthyOn) {
		return run.ReasonNoIsolation
	}
	if m := member.FindMismatch(live, t.Queue, t.Need); m != nil {
		return m.String()
	}
	return run.Detailed(run.ReasonNoPartition, "the partition of the worker that matches has gone to another") // see NoteReturned
}

// whyDrained returns the reason of runs that only drained workers can take, or "". These may be down for their maintenance.
func (p *Placer) whyDrained(t Target) string {
	drained := ""
	for _, id := range slices.Sorted(maps.Keys(p.workers)) {
		w := p.workers[id]
		switch {
		case w.Cluster != t.Cluster || !t.MetBy(&w.Heartbeat):
		case w.Available() && w.TakesRuns():
			return ""
		case w.Drained && drained == "":
			drained = member.DrainedMismatch(id).String()
		}
	}
	return drained
}

// whyNotOnHost returns why the host of t cannot take a run now.
func (p *Placer) whyNotOnHost(t Target) string {
	switch w := p.workers[t.Host]; {
	case w != nil && w.Drained:
		return member.DrainedMismatch(w.ID).String()
	case w == nil || !w.Available() || w.Stopping:
		return run.ReasonHostDown
	case w.Cluster != t.Cluster:
		return run.Detailed(run.ReasonNoWorker, "its host is in another cluster than the job")
	case !w.CanRead(t.Version):
		return run.Detailed(run.ReasonOldWorker, "the worker of its host is too old; upgrade it")
	case !t.RunsOn.Matches(w.Labels):
		return run.Detailed(run.ReasonNoLabel, "its host lacks a label of runs_on")
	case !t.MetBy(&w.Heartbeat):
		return run.Detailed(run.ReasonNoExecutor, "its host has no healthy executor "+string(t.Kind))
	}
	return run.Detailed(run.ReasonNoPartition, "its host owns no partition of the queue "+string(t.Queue)+"; see belfry status")
}
