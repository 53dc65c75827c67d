package system

import (
	"fmt"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// jobNotes names the jobs that "belfry status" lists as failing, late, overdue or stalled. They are not findings,
// because the installation may be sound, and doctor's exit code is about that.
func jobNotes(jobs []admin.JobState) (notes []string) {
	var failing, overdue, stalled []string
	late := 0
	for i := range jobs {
		j := &jobs[i]
		name, health := j.Job.Job.Name, j.Health()
		if health.Failing {
			failing = append(failing, name)
		}
		if health.NotInTime {
			overdue = append(overdue, name)
		}
		if health.Stalled {
			stalled = append(stalled, name)
		}
		if !health.Late {
			continue
		}
		late++
		if late <= admin.MaxTroubled {
			notes = append(notes, fmt.Sprintf("job %s is late: %s", name, status.WhyLate(j)))
		}
	}
	if late > admin.MaxTroubled {
		notes = append(notes, fmt.Sprintf(`%d jobs are late in total. Run "belfry jobs --health late" to list them`, late))
	}
	const seeStatus = `. Run "belfry status" for details`
	if len(failing) > 0 {
		notes = append(notes, "failing jobs: "+run.JobList(failing)+seeStatus)
	}
	if len(overdue) > 0 {
		notes = append(notes, "jobs whose success is overdue: "+run.JobList(overdue)+seeStatus)
	}
	if len(stalled) > 0 {
		notes = append(notes, "stalled jobs: "+run.JobList(stalled)+seeStatus)
	}
	return notes
}
