package store

import (
	"iter"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
)

// ActiveJobs contains the jobs with unfinished runs, in no particular order. It sums up their runs, so
// that the gauges need not look at most of them.
type ActiveJobs struct {
	List  []ActiveJob
	index map[*Job]int
	// Runs is the number of all unfinished runs.
	Runs int
}

// ActiveJob is a job with a summary of its unfinished runs.
type ActiveJob struct {
	*Job
	runs int
	// first is the earliest planned start of a run that has not started, or zero.
	first UnixNano
	// WithWorker means that a worker holds one of the runs.
	WithWorker bool
}

// note updates the list after a change of j.
func (b *ActiveJobs) note(j *Job) {
	if len(j.State.Active) == 0 {
		b.remove(j)
		return
	}
	i, listed := b.index[j]
	if !listed {
		i, b.List = len(b.List), append(b.List, ActiveJob{})
		b.index[j] = i
	}
	sum := ActiveJob{Job: j, runs: len(j.State.Active)}
	for k := range j.State.Active {
		a := &j.State.Active[k]
		sum.WithWorker = sum.WithWorker || a.WithWorker()
		if at := max(unixNanoOf(a.NotBefore), 1); awaitsWorker(a) && (sum.first == 0 || at < sum.first) {
			sum.first = at
		}
	}
	b.Runs += sum.runs - b.List[i].runs
	b.List[i] = sum
}

func (b *ActiveJobs) remove(j *Job) {
	i, listed := b.index[j]
	if !listed {
		return
	}
	last := len(b.List) - 1
	b.Runs -= b.List[i].runs
	b.List[i], b.index[b.List[last].Job] = b.List[last], i
	b.List = slices.Delete(b.List, last, last+1)
	delete(b.index, j)
}

// awaitsWorker reports whether only workers keep a from starting, and that makes it late. The runs of
// timers are left out, because they have an alert of their own.
func awaitsWorker(a *jobstate.Active) bool {
	upToWorkers := a.Reason == "" || a.Reason.IsObstacle()
	return upToWorkers && a.Reason.MakesLate() && !a.HasStarted() && a.Override.Timer() == ""
}

// Unstarted returns the runs with a planned start before the given time that have not started.
func (b *ActiveJobs) Unstarted(before time.Time) iter.Seq2[*Job, *jobstate.Active] {
	return func(yield func(*Job, *jobstate.Active) bool) {
		for _, j := range b.List {
			if !j.first.Reached(before) {
				continue
			}
			for i := range j.State.Active {
				a := &j.State.Active[i]
				if awaitsWorker(a) && a.NotBefore.Before(before) && !yield(j.Job, a) {
					return
				}
			}
		}
	}
}
