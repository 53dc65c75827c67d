package advice

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/text/terminal"
)

// Pause pauses a job.
type Pause struct{ Job string }

// Command implements Action.
func (a Pause) Command() string { return "belfry pause " + a.Job }

// Resume ends the pause of a job.
type Resume struct{ Job string }

// Command implements Action.
func (a Resume) Command() string { return "belfry resume " + a.Job }

// Dismiss gives up the runs of a job that were skipped because of a dependency.
type Dismiss struct{ Job string }

// Command implements Action.
func (a Dismiss) Command() string { return "belfry dismiss " + a.Job }

// Graph shows the dependencies around a job.
type Graph struct{ Job string }

// Command implements Action.
func (a Graph) Command() string { return "belfry graph " + a.Job }

// Explain shows what has happened to a run.
type Explain struct{ Run string }

// Command implements Action.
func (a Explain) Command() string { return fmt.Sprintf("belfry explain %.8s", a.Run) }

// Cancel cancels a run. Without Run, the user must choose one.
type Cancel struct{ Run string }

// Command implements Action.
func (a Cancel) Command() string { return fmt.Sprintf("belfry cancel %.8s", cmp.Or(a.Run, "RUN")) }

// CancelWaiting cancels the waiting runs of a job.
type CancelWaiting struct{ Job string }

// Command implements Action.
func (a CancelWaiting) Command() string { return "belfry cancel --job " + a.Job }

// Requeue runs a failed run again. Without Run, the user must choose a job.
type Requeue struct {
	Run string
	// Again says that its dead letter is already closed.
	Again bool
}

// Command implements Action.
func (a Requeue) Command() string {
	command := fmt.Sprintf("belfry dead requeue %.8s", cmp.Or(a.Run, "JOB"))
	if a.Again {
		command += " --again"
	}
	return command
}

// MarkSucceeded lets a failed run count as a success.
type MarkSucceeded struct {
	Run string
	// Outputs are the names of those that the user must fill in.
	Outputs []string
}

// Command implements Action.
func (a MarkSucceeded) Command() string {
	words := []string{fmt.Sprintf("belfry mark-succeeded %.8s", a.Run)}
	for _, name := range a.Outputs {
		words = append(words, "--output", name+"=VALUE")
	}
	return strings.Join(words, " ")
}

// ListHosts shows the hosts that have joined.
type ListHosts struct{}

// Command implements Action.
func (ListHosts) Command() string { return "belfry host list" }

// RemoveHost removes a host, which may have any name. Without Host, the user must choose one.
type RemoveHost struct{ Host string }

// Command implements Action.
func (a RemoveHost) Command() string {
	name := terminal.ShellWords(cmp.Or(a.Host, "NAME"))
	if strings.HasPrefix(a.Host, "-") {
		name = "-- " + name
	}
	return "belfry host remove " + name
}
