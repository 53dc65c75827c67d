package keeper

import (
	"cmp"
	"errors"
	"log/slog"
	"os"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

var (
	// ErrLost says that the keeper died while the command ran. The command was killed,
	// and its outcome is unknown.
	ErrLost = errors.New("the command was killed because its supervisor process (keeper) died")
	// ErrClosed says that the client is closed and starts no command any more.
	ErrClosed = errors.New("the keeper is closed")
)

// Options are a client's settings.
type Options struct {
	// Argv holds the arguments with which this program calls Main. The client appends
	// those of Main.
	Argv []string

	// Name tells the keepers of workers on one host apart. Start kills the processes
	// that an earlier keeper of the same name left running.
	Name string

	Registry prometheus.Registerer // nil exposes no metrics
	Log      *slog.Logger          // nil discards the log
}

// DeathHandler is what a keeper does if its worker has died and left a death message, once nothing is left of
// all that the keeper has started.
type DeathHandler func(message []byte, died time.Time) error

// Spec describes a command to start.
type Spec struct {
	// File is the program, relative to Dir unless absolute. Args begins with the
	// program's own name. Env is its environment, to which the keeper adds
	// BELFRY_TREE.
	File      string
	Args, Env []string
	// Dir is the working directory; empty means the keeper's, which is the one where the
	// worker was started.
	Dir string
	// Credential is the user to run as; nil means the worker's.
	Credential *syscall.Credential
	// Files are its stdin, stdout and stderr.
	Files [3]*os.File
	// Cgroup is the directory of the v2 cgroup to start in; nil means the keeper's.
	Cgroup *os.File
	// Groups are the directories of v1 cgroups that the command begins in too.
	Groups []*os.File
	// Sealed: no setuid program gives the command privileges.
	Sealed bool
	Ending Ending
}

// Ending says how the processes of a command end. With the zero value, all that outlive it are killed at once.
type Ending struct {
	// StopSignal is what Terminate sends; 0 means SIGTERM.
	StopSignal syscall.Signal
	// KeepDaemons lets processes in another session live on, if the command ends by itself.
	KeepDaemons bool
	// The other processes have Wait to end after the command, and then Grace between SIGTERM and SIGKILL.
	Wait, Grace time.Duration
	// Cgroup is how the path of the command's v2 cgroup ends, or "". It identifies orphans that nothing else does.
	Cgroup string
}

// Signal returns the signal that asks the tree to end.
func (e Ending) Signal() syscall.Signal { return cmp.Or(e.StopSignal, syscall.SIGTERM) }

// End says how a command ended.
type End struct {
	// Err is ErrLost if the outcome is unknown; the other fields are then unset.
	Err error

	Status syscall.WaitStatus
	// Stopped says that the command was asked to end before it ended by itself.
	Stopped bool
	// CPU is the processor time of its process, of the children that this waited for,
	// and of its orphans.
	CPU time.Duration
	// PeakBytes is the largest resident set of its process and of the children that this
	// waited for; 0 if it does not exceed the keeper's own.
	PeakBytes int64
	// Left counts the processes of its tree that were killed and did not die in time.
	Left int
	// Killed names the first programs that had to be stopped after the command had ended by itself, as in
	// "php, sleep". Daemons names those that live on.
	Killed, Daemons string
	// Released has the first of those daemons.
	Released []Daemon
}

// Daemon identifies a process that has outlived its command, also after another one has got its number.
type Daemon struct {
	PID int `json:"pid"`
	// Born is its start, in ticks of the boot clock.
	Born int64 `json:"born"`
}

// Process is a command that was started.
type Process struct {
	id    uint64
	order func(orderMessage)

	// Pid is the number of its process, Started when that was made.
	Pid     int
	Started time.Time

	ended chan End
}

// Ended returns a channel that receives one End, once nothing of the command's tree is
// left.
func (p *Process) Ended() <-chan End { return p.ended }

// Terminate asks the command's whole tree to end. Processes that outlive the command's own
// are left alone until Kill. If the command has ended already, it only ends the Wait of its leftovers.
func (p *Process) Terminate() { p.order(orderMessage{kind: kindTerminate, id: p.id}) }

// Kill kills the whole tree.
func (p *Process) Kill() { p.order(orderMessage{kind: kindKill, id: p.id}) }

// KillIn has the keeper kill the tree after d, unless it is called again before. That also works while the worker is stopped.
func (p *Process) KillIn(d time.Duration) { p.order(orderMessage{kindDeadline, p.id, max(d, 0)}) }
