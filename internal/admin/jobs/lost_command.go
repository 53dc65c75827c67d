package jobs

import (
	"fmt"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// LostCommand is a command that may still be running, although its run has ended as lost. It can be cancelled.
type LostCommand struct {
	Run       run.ID `json:"run"`
	Worker    string `json:"worker"`
	Running   bool   `json:"running,omitzero" required:"false" doc:"The worker is back and still runs the command, which counts for overlap and max_parallel."`
	Cancelled bool   `json:"cancelled,omitzero" required:"false" doc:"The worker was told to end it."`
}

// LostCommands are those of a job, oldest first.
type LostCommands []LostCommand

// LostCommandsOf returns the commands of a job that may still be running although
// their runs have ended as lost, as its state lists them.
func LostCommandsOf(st *jobstate.JobState) (all LostCommands) {
	for _, c := range st.LostCommands {
		all = append(all, LostCommand{Run: c.ID, Worker: c.Holder, Running: c.Running, Cancelled: c.Cancelled})
	}
	return all
}

// Has reports whether the command of the run with that ID may still be running.
// Such a run can be cancelled although it has ended.
func (all LostCommands) Has(id run.ID) bool {
	return slices.ContainsFunc(all, func(c LostCommand) bool { return c.Run == id })
}

// LostCommandNotes returns a note for each command of the job that is known to be running although its
// run has ended as lost. The note says what that holds up, and how to stop it.
func (j *JobStatus) LostCommandNotes() (notes []string) {
	for _, c := range j.LostCommands {
		if !c.Running {
			continue
		}
		note := fmt.Sprintf("run %.8s was lost, but its command is still running on worker %s. ", c.Run, c.Worker)
		if j.Job.Job.AtOnce() > 0 {
			note += "Later runs that would overlap it wait, or are skipped. "
		}
		notes = append(notes, note+fmt.Sprintf(`"belfry cancel %.8s" stops it`, c.Run))
	}
	return notes
}
