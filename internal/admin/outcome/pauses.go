package outcome

import (
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// GroupToResume returns the group whose pause a resume of several jobs undoes, or "" if the user has to choose. selection
// describes how the user has selected these jobs. It is the answer if jobs were paused with the same selection.
// Otherwise the answer is the only group that the pauses name.
func GroupToResume(selection string, statuses []jobs.JobStatus) string {
	var groups []string
	for i := range statuses {
		if p := statuses[i].Pause; p != nil && p.Group != "" && !slices.Contains(groups, p.Group) {
			groups = append(groups, p.Group)
		}
	}
	switch {
	case slices.Contains(groups, selection):
		return selection
	case len(groups) == 1:
		return groups[0]
	}
	return ""
}

// SkippedDependants names the other jobs whose runs a pause of the selected jobs skips, or returns "". selected has the
// statuses before the pause. Jobs that are already paused do not count, because the pause changes nothing for their dependants.
func SkippedDependants(g *job.Graph, selected []jobs.JobStatus) string {
	var queue []string
	for i := range selected {
		if !selected[i].Paused {
			queue = append(queue, selected[i].Job.Job.Name)
		}
	}
	skipped := map[string]bool{}
	for ; len(queue) > 0; queue = queue[1:] {
		waitsForResult := func(n job.Need) bool { return n.Job == queue[0] && n.On != job.OnAlways }
		for _, name := range g.Dependants(queue[0]) {
			if !skipped[name] && slices.ContainsFunc(g.Needs(name), waitsForResult) {
				skipped[name] = true
				queue = append(queue, name)
			}
		}
	}
	for i := range selected {
		delete(skipped, selected[i].Job.Job.Name)
	}
	if len(skipped) == 0 {
		return ""
	}
	return "the pause also skips the dependent runs of " + run.JobList(slices.Sorted(maps.Keys(skipped)))
}
