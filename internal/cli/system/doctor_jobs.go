package system

import (
	"fmt"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// troubledJobs collects the jobs that "belfry status" lists as failing, late, overdue or stalled. They are not findings,
// because the installation may be sound, and doctor's exit code is about that.
type troubledJobs struct {
	failing, overdue, stalled []string
	late                      int
}

func (t *troubledJobs) add(j *jobs.JobState) {
	name, health := j.Job.Job.Name, j.Health()
	if health.Failing {
		t.failing = append(t.failing, name)
	}
	if health.NotInTime {
		t.overdue = append(t.overdue, name)
	}
	if health.Stalled {
		t.stalled = append(t.stalled, name)
	}
	if health.Late {
		t.late++
	}
}

// notes describes the jobs. sample has the first late ones, with their waits.
func (t *troubledJobs) notes(sample []jobs.JobState) (notes []string) {
	for i := range sample {
		if j := &sample[i]; j.Late && len(notes) < jobs.MaxTroubled {
			notes = append(notes, fmt.Sprintf("job %s is late: %s", j.Job.Job.Name, status.WhyLate(j)))
		}
	}
	if t.late > jobs.MaxTroubled {
		notes = append(notes, fmt.Sprintf(`%d jobs are late in total. Run "belfry jobs --health late" to list them`, t.late))
	}
	list := func(title string, names []string) {
		if len(names) > 0 {
			slices.Sort(names)
			notes = append(notes, title+": "+run.JobList(names)+`. Run "belfry status" for details`)
		}
	}
	list("failing jobs", t.failing)
	list("jobs whose success is overdue", t.overdue)
	list("stalled jobs", t.stalled)
	return notes
}
