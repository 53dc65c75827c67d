package notify

import (
	"cmp"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// reasonPartial marks the result of a mail that was given up although some recipients have it.
const reasonPartial = "partial"

// maxIncidents limits how many open incidents of jobs a Monitor keeps in memory.
const maxIncidents = 50_000

// incidents has the open incidents that a Monitor has found in the topic of notices. A target is told only once of a
// problem that lasts, so the Monitor needs to know which notices have been written, and which were not delivered.
type incidents struct {
	open     map[string]*incident // by its ID
	byNotice map[string]*incident
	// read has the next offset to read in each partition. It is nil before the first read.
	read map[int32]int64
	// kept says what is stored in the access topic for each incident of a host, by its ID, in the form that keptAs
	// returns.
	kept map[string]string
	// cut says that incidents were left out because of maxIncidents.
	cut bool
}

// incident is one open incident, with its notices and the targets that they were meant for.
type incident struct {
	// latest is its newest notice, apart from those that resend an undelivered one.
	latest  run.Notice
	notices []string
	// lost has an entry for each target: the ID of its last notice if that was given up, or else "".
	lost map[string]string
}

func newIncidents() *incidents {
	return &incidents{open: map[string]*incident{}, byNotice: map[string]*incident{}, kept: map[string]string{}}
}

// fold updates the incidents with the next record of the topic. A notice may open or close incidents, and the result of
// a delivery says whether a target has got its notice.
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

// add adds a notice to its incident, and opens that if necessary. A resent notice opens none, because its incident may
// have ended meanwhile.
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

// repeats returns the notices to send again: one for each open incident and each target whose last notice was not
// delivered, if wanted agrees. All servers give such a notice the same ID.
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
