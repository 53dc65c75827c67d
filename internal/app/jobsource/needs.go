package jobsource

import (
	"cmp"
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// checkNeeds returns the problems with dependencies that the changes would cause among the stored jobs in have, such as
// a need of a job that does not exist. Each problem has the file of the change that is at fault.
func checkNeeds(have map[string]topic.Job, changes []edits.Change) []job.EditProblem {
	problems := edits.CheckNeeds(have, changes, access.Scope{})
	for i := range problems {
		at := slices.IndexFunc(changes, func(c edits.Change) bool { return c.Name == problems[i].Cause })
		problems[i].File = changes[at].Job.Source
	}
	return problems
}

// withoutBrokenNeeds returns the changes that can be made without breaking a dependency between jobs. It leaves out
// those of the files that are at fault for problems, and then those that depend on them. changes must not remove a job.
func withoutBrokenNeeds(have map[string]topic.Job, changes []edits.Change, problems []job.EditProblem) []edits.Change {
	for range maxFallbacks + 1 {
		broken := map[string]bool{}
		for _, p := range problems {
			broken[p.File] = true
		}
		changes = slices.DeleteFunc(slices.Clone(changes), func(c edits.Change) bool { return broken[c.Job.Source] })
		problems = checkNeeds(have, changes)
		if len(problems) == 0 {
			return changes
		}
	}
	return nil
}

// placed adds to each problem between jobs the line and the column in files at which it arises, so that the user can
// find it.
func placed(problems []job.EditProblem, files map[string]jobfile.File) (all job.Problems) {
	set, _ := jobfile.ParseAll(byName(files)) // they are valid
	for _, p := range problems {
		all = append(all, set.Place(p.Problem))
	}
	return all
}

// byName returns the files sorted by name, so that parsing them gives the same result each time.
func byName(files map[string]jobfile.File) []jobfile.File {
	return slices.SortedFunc(maps.Values(files), func(a, b jobfile.File) int { return cmp.Compare(a.Name, b.Name) })
}
