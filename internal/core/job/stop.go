package job

import "time"

// MaxStopGrace bounds stop_grace. A command keeps its slot and its lock for that long after its timeout.
const MaxStopGrace = time.Hour

// Signal is the name of a signal that asks a command to exit.
type Signal string

func (Signal) words() []string {
	return []string{"SIGTERM", "SIGINT", "SIGQUIT", "SIGHUP", "SIGUSR1", "SIGUSR2", "SIGKILL"}
}
