package status

import (
	"fmt"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
)

const lostCommandCheck = "lost runs"

// lostCommands returns a problem for each of the first commands that are still running although their runs
// have ended as lost. No count includes them, and yet they use slots and hold back later runs.
func lostCommands(statuses []jobs.JobState) (problems []Problem) {
	for i := range statuses {
		for _, c := range statuses[i].LostCommands {
			if !c.Running || len(problems) == jobs.MaxTroubled {
				continue
			}
			problems = append(problems, Problem{
				Check:   lostCommandCheck,
				Problem: fmt.Sprintf("run %.8s of %s was lost, but its command is still running on worker %s", c.Run, statuses[i].Job.Job.Name, c.Worker),
				Remedy:  fmt.Sprintf(`wait for the command to end, or stop it with "belfry cancel %.8s"`, c.Run),
			})
		}
	}
	return problems
}
