package ledger

import (
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// childrenPerRun is how many times Options.PerJob a ledger keeps of a job's children.
const childrenPerRun = 5

// IsChild reports whether r is the part of a run on one host.
func (r *Run) IsChild() bool { return r.Parent != "" }

// IsParent reports whether r has a child for each host, and so no worker and no output of its own.
func (r *Run) IsParent() bool { return len(r.Hosts) > 0 || r.HostResults != nil }

// LatenessOf is like Attempt.Lateness for an attempt of r. A parent has that of its latest host, once it has ended.
func (r *Run) LatenessOf(a Attempt) (time.Duration, bool) {
	if r.HostResults != nil {
		return r.HostResults.Late, r.HostResults.Late > 0
	}
	if r.IsParent() {
		return 0, false
	}
	return a.Lateness()
}

// parentOf returns the parent and the host of the run whose first known event is e. Workers name
// neither, but the ID gives away the child of a scheduled run.
func parentOf(e *run.Event) (run.ID, string) {
	if e.Type.FromWorker() {
		if parent := run.NewID(e.Job, e.Due, ""); run.ChildID(parent, e.By) == e.Run {
			return parent, e.By
		}
	}
	return e.Parent, e.Host
}

// Children returns the known children of a run, in the order of their hosts.
func (l *Ledger) Children(parent *Run) (all []Run) {
	for _, host := range parent.Hosts {
		if child, ok := l.Run(run.ChildID(parent.ID, host)); ok {
			all = append(all, child)
		}
	}
	return all
}

// HostsLeft says on which hosts a due time has yet to succeed. The names are sorted.
type HostsLeft struct {
	// Failed includes those that were stopped or cancelled. Missed ones could not start.
	Failed, Missed []string
	// FannedOut says that one of its runs had hosts, and Unfinished that such a run has not ended.
	FannedOut, Unfinished bool
	// Unknown says that the ledger no longer has all children.
	Unknown bool
}

// ToRepeat returns the hosts of a repair. The missed ones come once none has failed, because they
// may still be down, and would make the repair fail.
func (h *HostsLeft) ToRepeat() []string {
	if len(h.Failed) > 0 {
		return h.Failed
	}
	return h.Missed
}

// Among returns h without the hosts that are not in expected.
func (h HostsLeft) Among(expected []string) HostsLeft {
	gone := func(host string) bool { return !slices.Contains(expected, host) }
	h.Failed, h.Missed = slices.DeleteFunc(slices.Clone(h.Failed), gone), slices.DeleteFunc(slices.Clone(h.Missed), gone)
	return h
}

// HostsLeft goes through all runs of a due time. A host that has succeeded is only left if somebody
// ran it again on purpose, and that run failed.
func (l *Ledger) HostsLeft(job string, due time.Time) HostsLeft { return l.HostsLeftOf("", job, due) }

// HostsLeftOf is like HostsLeft for one run. If that is a timer's, only the runs of its key count.
// Runs with other parameters count only for each other.
func (l *Ledger) HostsLeftOf(id run.ID, job string, due time.Time) (left HostsLeft) {
	own, _ := l.Run(id)
	if own.IsChild() {
		own, _ = l.Run(own.Parent)
	}
	states := map[string]run.State{}
	for _, parent := range l.parentsByEnd(job, due, &own) {
		children := l.Children(parent)
		left.FannedOut, left.Unfinished = true, left.Unfinished || !parent.Ended()
		left.Unknown = left.Unknown || len(children) < max(len(parent.Hosts), 1)
		for i := range children {
			switch c := &children[i]; {
			case c.State == run.StateSucceeded:
				states[c.Host] = run.StateSucceeded
			case c.State == run.StateDead, c.Reason == run.ReasonStopped:
				states[c.Host] = run.StateDead
			case states[c.Host] != "", c.Reason == run.ReasonHostRemoved:
			case c.State == run.StateSkipped, len(c.Attempts) == 0 && len(c.Notes) > 0 && run.Reason(c.Notes[len(c.Notes)-1].Reason).IsObstacle():
				states[c.Host] = run.StateSkipped
			default:
				states[c.Host] = run.StateDead
			}
		}
	}
	in := func(state run.State) []string {
		return slices.DeleteFunc(slices.Sorted(maps.Keys(states)), func(host string) bool { return states[host] != state })
	}
	left.Failed, left.Missed = in(run.StateDead), in(run.StateSkipped)
	return left
}

// parentsByEnd returns the parents of a due time that do the same work as own, in the order of their ends, and then the
// unfinished ones. Two backfills can run a due time at once. If the one that began first fails after the
// other has succeeded, the due time may count as failed, and a repair needs the hosts of that failure.
func (l *Ledger) parentsByEnd(job string, due time.Time, own *Run) []*Run {
	var ended, unfinished []*Run
	for _, e := range l.Entries(job, due, due) {
		switch {
		case e.Run == nil, !e.Run.IsParent(), e.Run.TimerKey != own.TimerKey, e.Run.OtherParams != own.OtherParams:
		case e.Run.Ended():
			ended = append(ended, e.Run)
		default:
			unfinished = append(unfinished, e.Run)
		}
	}
	slices.SortStableFunc(ended, func(a, b *Run) int { return a.EndedAt.Compare(b.EndedAt) })
	return append(ended, unfinished...)
}

// HostList names the first hosts, and counts the others.
func HostList(hosts []string) string {
	return (&run.HostCount{Count: len(hosts), Names: hosts[:min(len(hosts), 2*run.MaxNamedHosts)]}).String()
}
