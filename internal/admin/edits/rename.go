package edits

import (
	"fmt"
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// warnOfRenames warns in a plan of each added job that looks like a rename, and could run at the same time as
// the old one. A job's name is its identity, so limits on overlap do not span a rename.
func warnOfRenames(planned []JobChange, have map[string]topic.Job, want []job.Job, changes []Change) {
	removed := map[string]bool{}
	var added []*job.Job
	for i := range changes {
		switch c := &changes[i]; c.Kind {
		case Added:
			added = append(added, &c.Job)
		case Removed:
			removed[c.Name] = true
		case Changed:
		}
	}
	renames := findRenames(added, leaving(have, want, removed))
	for i := range planned {
		p := &planned[i]
		switch r, ok := renames[p.Job]; {
		case !ok:
		case !removed[r.from.Name]:
			p.RenamedFrom = r.from.Name
			p.Warning = fmt.Sprintf("this looks like a rename of %[1]s. That job is not deleted, so both would run. Use --prune, or delete %[1]s", r.from.Name)
		case r.from.AtOnce() > 0 || r.to.AtOnce() > 0:
			p.RenamedFrom = r.from.Name
			p.Warning = fmt.Sprintf("this looks like a rename of the job %[1]q. Its running commands would continue, and could overlap with runs under the new name. "+
				`Run "belfry pause %[1]s" and let them finish before you apply`, r.from.Name)
		}
	}
}

// leaving returns the stored jobs that may be the old names of renamed ones, sorted:
// those that are removed, and those that their file no longer has.
func leaving(have map[string]topic.Job, want []job.Job, removed map[string]bool) []*job.Job {
	wanted, files := map[string]bool{}, map[string]bool{}
	for i := range want {
		wanted[want[i].Name], files[want[i].Source] = true, want[i].Source != ""
	}
	var jobs []*job.Job
	for _, name := range slices.Sorted(maps.Keys(have)) {
		if j := have[name].Job; removed[name] || !wanted[name] && files[j.Source] {
			jobs = append(jobs, &j)
		}
	}
	return jobs
}

// rename is an old job and the added one that seems to replace it.
type rename struct{ from, to *job.Job }

// findRenames guesses which old job each added job replaces, from equal commands and schedules, and returns the pairs
// by the new name. It does not compare variables or input, which viewers could then guess.
func findRenames(added, old []*job.Job) map[string]rename {
	renames, taken := map[string]rename{}, map[string]bool{}
	for _, keyOf := range []func(*job.Job) [2]string{ // the closest likeness first
		func(j *job.Job) [2]string { return [2]string{j.Summary(), jobs.ScheduleText(j)} },
		func(j *job.Job) [2]string { return [2]string{j.Summary()} },
		func(j *job.Job) [2]string { return [2]string{j.Schedule, j.Source} },
	} {
		alike := map[[2]string][]*job.Job{}
		for _, j := range old {
			if key := keyOf(j); key[0] != "" && !taken[j.Name] {
				alike[key] = append(alike[key], j)
			}
		}
		for _, j := range added {
			key := keyOf(j)
			if _, paired := renames[j.Name]; !paired && len(alike[key]) > 0 {
				from := alike[key][0]
				renames[j.Name], taken[from.Name], alike[key] = rename{from, j}, true, alike[key][1:]
			}
		}
	}
	return renames
}
