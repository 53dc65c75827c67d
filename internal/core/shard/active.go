package shard

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// activeJobs contains the jobs with unfinished runs, in no particular order. The shard looks at all
// of them with each membership snapshot. So the list sums up their runs, and most jobs need no visit.
type activeJobs struct {
	list  []activeJob
	index map[*shardJob]int
	// runs is the number of all unfinished runs.
	runs int
}

type activeJob struct {
	*shardJob
	runs int
	// first is the earliest planned start of a run that has not started, or zero.
	first unixNano
	// held means that a worker holds one of the runs.
	held bool
	// mayHold means that the job is paused or has calendars or blackouts, or that its definition is not loaded.
	mayHold bool
}

// note updates the list after a change of j.
func (b *activeJobs) note(j *shardJob) {
	if len(j.st.Active) == 0 {
		b.remove(j)
		return
	}
	i, listed := b.index[j]
	if !listed {
		i, b.list = len(b.list), append(b.list, activeJob{})
		b.index[j] = i
	}
	sum := activeJob{shardJob: j, runs: len(j.st.Active), mayHold: j.def == nil || j.except != nil || j.paused()}
	for k := range j.st.Active {
		a := &j.st.Active[k]
		sum.held = sum.held || a.Held()
		if at := max(unixNanoOf(a.NotBefore), 1); awaitsWorker(a) && (sum.first == 0 || at < sum.first) {
			sum.first = at
		}
	}
	b.runs += sum.runs - b.list[i].runs
	b.list[i] = sum
}

func (b *activeJobs) remove(j *shardJob) {
	i, listed := b.index[j]
	if !listed {
		return
	}
	last := len(b.list) - 1
	b.runs -= b.list[i].runs
	b.list[i], b.index[b.list[last].shardJob] = b.list[last], i
	b.list = slices.Delete(b.list, last, last+1)
	delete(b.index, j)
}

// awaitsWorker reports whether only workers keep a from starting, and that makes it late. The runs of
// timers are left out, because they have an alert of their own.
func awaitsWorker(a *jobstate.Active) bool {
	upToWorkers := a.Reason == "" || a.Reason.LacksWorker()
	return upToWorkers && a.Reason.MakesLate() && !a.HasStarted() && a.Override.Timer() == ""
}

// unstarted returns the runs with a planned start before the given time that have not started.
func (b *activeJobs) unstarted(before time.Time) iter.Seq2[*shardJob, *jobstate.Active] {
	return func(yield func(*shardJob, *jobstate.Active) bool) {
		for _, j := range b.list {
			if !j.first.reached(before) {
				continue
			}
			for i := range j.st.Active {
				a := &j.st.Active[i]
				if awaitsWorker(a) && a.NotBefore.Before(before) && !yield(j.shardJob, a) {
					return
				}
			}
		}
	}
}

// unfinished returns the IDs of the unfinished runs that fit, by due time. The
// caller may end and begin runs while it uses the IDs. Pointers to runs would
// become invalid.
func unfinished(st *jobstate.JobState, fits func(*jobstate.Active) bool) []run.ID {
	var fit []*jobstate.Active
	for i := range st.Active {
		if fits(&st.Active[i]) {
			fit = append(fit, &st.Active[i])
		}
	}
	slices.SortFunc(fit, compareRuns)
	ids := make([]run.ID, len(fit))
	for i, a := range fit {
		ids[i] = a.ID
	}
	return ids
}

// compareRuns orders runs by due time, and children by the names of their hosts.
func compareRuns(a, b *jobstate.Active) int {
	return cmp.Or(a.Due.Compare(b.Due), cmp.Compare(a.Host, b.Host), cmp.Compare(a.ID, b.ID))
}

// count returns how many unfinished runs of j fit.
func (j *shardJob) count(fits func(*jobstate.Active) bool) int {
	n := 0
	for i := range j.st.Active {
		if fits(&j.st.Active[i]) {
			n++
		}
	}
	return n
}
