package edits

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
)

// ReadJob parses the YAML of exactly one job, as somebody has edited it. Problems name file, which must end in .yaml.
func ReadJob(file string, text []byte) (job.Job, job.Problems) {
	set, problems := jobfile.ParseAll([]jobfile.File{{Name: file, Data: text, Exact: true}})
	if len(problems) == 0 && len(set.Jobs) != 1 {
		problems = job.Problems{{
			File: file, Message: fmt.Sprintf("there are %s in the text", phrase.Count(len(set.Jobs), "job")), Hint: "the editor saves one job at a time, so use belfry apply for several",
		}}
	}
	if len(problems) > 0 {
		return job.Job{}, problems
	}
	return set.Jobs[0], nil
}

// Writable reports whether j stays the same when it is written as YAML and read back, apart from its source,
// signature and unknown fields. Editing or exporting any other job would silently change it.
func Writable(j job.Job) bool {
	back, problems := ReadJob("job.yaml", []byte(jobfile.YAML(j)))
	j.Unknown = nil
	return len(problems) == 0 && SameJob(j, back)
}

// SameJob reports whether two definitions are the same, apart from the files that they came from and their signatures.
func SameJob(a, b job.Job) bool {
	a.Source, a.Signature = b.Source, b.Signature
	return a.WithDefaults().Digest() == b.WithDefaults().Digest()
}

// HasHiddenValues reports whether a server has replaced values of j, as it does for viewers and
// operators. Writing such a job back would destroy them.
func HasHiddenValues(j *job.Job) bool {
	_, hidden := audit.Hide(nil, j)
	_, marked := audit.Hide(&job.Job{}, j) // differs from hidden if there is anything to hide
	return hidden.Digest() == j.Digest() && marked.Digest() != j.Digest()
}

// ExportFile is a job file in parts: Head has the clusters, calendars and locks, and Entries the list of jobs.
type ExportFile struct {
	Head    string
	Entries []string
}

// NewExportFile returns the parts of one job file with all the jobs, and with the clusters, calendars and locks that they
// use. It reads back as the same jobs if they are Writable and their calendars have unique names (see RenameCalendars).
func NewExportFile(jobs []job.Job) ExportFile {
	var f ExportFile
	var clusters []string
	var all job.Job
	seen := map[string]bool{}
	for i := range jobs {
		j := &jobs[i]
		f.Entries, clusters = append(f.Entries, jobfile.YAMLEntry(*j)), append(clusters, strconv.Quote(j.Cluster))
		for _, c := range slices.Concat(j.OnlyOn, j.ExceptOn) {
			if !seen[c.Name] {
				seen[c.Name], all.OnlyOn = true, append(all.OnlyOn, c)
			}
		}
	}
	if slices.Sort(clusters); len(clusters) > 0 {
		f.Head = "clusters: [" + strings.Join(slices.Compact(clusters), ", ") + "]\n"
	}
	f.Head += strings.TrimSuffix(jobfile.YAML(all), "jobs:\n"+jobfile.YAMLEntry(all)) // what remains are the calendars
	f.Head += jobfile.LocksYAML(jobs)
	return f
}

// YAML returns the whole text of the job file.
func (f ExportFile) YAML() string {
	if len(f.Entries) == 0 {
		return "jobs: []\n"
	}
	return f.Head + "jobs:\n" + strings.Join(f.Entries, "\n")
}

// UnifyPermits gives all jobs of a lock the lowest of their numbers of permits, because one file can only
// state one number. It returns that number for each lock about which they disagreed.
func UnifyPermits(jobs []job.Job) map[string]int {
	lowest, lowered := map[string]int{}, map[string]int{}
	for i := range jobs {
		j := &jobs[i]
		lowest[j.Lock] = min(cmp.Or(lowest[j.Lock], j.LockPermits), j.LockPermits)
	}
	for i := range jobs {
		if j := &jobs[i]; j.LockPermits != lowest[j.Lock] {
			j.LockPermits, lowered[j.Lock] = lowest[j.Lock], lowest[j.Lock]
		}
	}
	return lowered
}

// RenameCalendars gives different calendars different names, so that the jobs fit into one file. Each job
// has its own copy of a calendar, so jobs that were applied separately may disagree about one.
// It returns the old names by the new ones.
func RenameCalendars(jobs []job.Job) map[string]string {
	const longestStem = 55 // leaves room for the number
	taken, variants, renamed := map[string]bool{}, map[string][]job.Calendar{}, map[string]string{}
	for i := range jobs {
		for _, c := range slices.Concat(jobs[i].OnlyOn, jobs[i].ExceptOn) {
			taken[c.Name] = true
		}
	}
	rename := func(c job.Calendar) job.Calendar {
		old := c.Name
		for _, v := range variants[old] {
			if v.Days == c.Days && v.Final == c.Final && slices.Equal(v.Rules, c.Rules) {
				return v
			}
		}
		for n := 2; len(variants[old]) > 0 && taken[c.Name]; n++ {
			c.Name = fmt.Sprintf("%.*s-%d", longestStem, old, n)
		}
		if c.Name != old {
			taken[c.Name], renamed[c.Name] = true, old
		}
		variants[old] = append(variants[old], c)
		return c
	}
	for i := range jobs {
		for _, list := range []*[]job.Calendar{&jobs[i].OnlyOn, &jobs[i].ExceptOn} {
			*list = slices.Clone(*list)
			for k, c := range *list {
				(*list)[k] = rename(c)
			}
		}
	}
	return renamed
}
