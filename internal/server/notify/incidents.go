package notify

import (
	"cmp"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// reasonPartial marks the result of a mail that was given up although some recipients have it.
const reasonPartial = "partial"

// maxIncidents limits the open incidents that a server looks at.
const maxIncidents = 50_000

// incidents is what the topic says about the conditions that last, and of which a target is told only once.
type incidents struct {
	open     map[string]*incident // by its ID
	byNotice map[string]*incident
	// read has the next offset of each partition, or is nil.
	read map[int32]int64
	// kept has the incidents of hosts that the access topic has, by ID. See keptAs.
	kept map[string]string
	// cut says that there were more than maxIncidents.
	cut bool
}

type incident struct {
	// latest is its last notice that repeats no other.
	latest  run.Notice
	notices []string
	// lost has an entry for each target: the ID of its last notice if that was given up, or else "".
	lost map[string]string
}

func newIncidents() *incidents {
	return &incidents{open: map[string]*incident{}, byNotice: map[string]*incident{}, kept: map[string]string{}}
}

// fold adds the next record.
func (all *incidents) fold(n run.Notice) {
	for _, id := range n.Closes {
		for _, notice := range cmp.Or(all.open[id], &incident{}).notices {
			delete(all.byNotice, notice)
		}
		delete(all.open, id)
	}
	lasts := slices.Contains([]job.When{job.WhenFailing, job.WhenNoSuccess, job.WhenStalled, run.WhenHostDown, run.WhenJoinFile, run.WhenDiskFull}, n.When)
	switch known := all.byNotice[n.ID]; {
	case known == nil && n.Type == run.NoticeTold && lasts:
		all.add(n)
	case known == nil || n.Type == run.NoticeTold:
	case n.Type == run.NoticeGivenUp && n.Reason != reasonPartial:
		known.lost[n.Target] = n.ID
	default:
		known.lost[n.Target] = ""
	}
}

func (all *incidents) add(n run.Notice) {
	in := all.open[n.Incident]
	switch {
	case in != nil:
	case n.Repeats != "":
		return
	case len(all.open) >= maxIncidents && !n.AboutHost():
		all.cut = true
		return
	default:
		in = &incident{lost: map[string]string{}}
		all.open[n.Incident] = in
	}
	if n.Outcome = onlyCause(n.Outcome); n.Repeats == "" {
		in.latest = n
	}
	in.notices, all.byNotice[n.ID] = append(in.notices, n.ID), in
	for _, target := range n.To {
		in.lost[target] = ""
	}
}

// repeats returns a notice for each wanted target that has not heard of an open incident. All servers give it the same ID.
func (all *incidents) repeats(wanted func(n *run.Notice, target string) bool) (notices []run.Notice) {
	for _, in := range all.open {
		for target, lost := range in.lost {
			if n := in.latest; lost != "" && wanted(&n, target) {
				n.ID, n.Repeats, n.To = run.NoticeID("again", lost, target), lost, []string{target}
				notices = append(notices, n)
			}
		}
	}
	return notices
}
