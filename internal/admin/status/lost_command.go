package status

import (
	"fmt"

	"github.com/belfry-cron/belfry/internal/admin"
)

const lostCommandCheck = "lost runs"

// lostCommands returns a problem for each of the first commands that are still running although their runs
// have ended as lost. No count includes them, and yet they use slots and hold back later runs.
func lostCommands(jobs []admin.JobState) (problems []admin.Problem) {
	for i := range jobs {
		for _, c := range jobs[i].LostCommands {
			if !c.Running || len(problems) == admin.MaxTroubled {
				continue
			}
			problems = append(problems, admin.Problem{
				Check:   lostCommandCheck,
				Problem: fmt.Sprintf("run %.8s of %s was lost, but its command is still running on worker %s", c.Run, jobs[i].Job.Job.Name, c.Worker),
				Remedy:  fmt.Sprintf(`wait for the command to end, or stop it with "belfry cancel %.8s"`, c.Run),
			})
		}
	}
	return problems
}
