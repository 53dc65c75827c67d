package resources

import (
	"log/slog"
	"math"
	"syscall"
)

// A process keeps file descriptors for its main work. Calls and HTTP connections get the rest, because
// a service that hangs or a browser that idles can hold any number of those.
const (
	// coreDescriptors are for the connections to Kafka, the data folder and the history.
	coreDescriptors = 384
	// commandDescriptors are for the pipes and cgroups of one command, and workerDescriptors for a worker's own clients.
	commandDescriptors = 6
	workerDescriptors  = 48

	// MaxConnections limits the simultaneous connections to --http, and minConnections is the least that is allowed.
	MaxConnections = 4096
	minConnections = 16
	// minCalls is the least number of call slots, so that one call that hangs does not stop the others.
	minCalls = 8
)

// DescriptorNeeds is what the settings of a process ask of its limit of open files.
type DescriptorNeeds struct {
	Workers int
	// Commands and Calls are the slots of each worker.
	Commands, Calls int
	// Serves says that the process listens on --http.
	Serves bool
}

// DescriptorShares is what a process can afford: the call slots of each worker, and the simultaneous connections to
// --http.
type DescriptorShares struct{ Calls, Connections int }

// shareDescriptors divides a limit of open files. Kafka and commands get what they need, and the call slots and the
// HTTP connections are lowered until they fit into the rest, but not below a minimum.
func shareDescriptors(limit int, needs DescriptorNeeds) DescriptorShares {
	shares := DescriptorShares{Calls: needs.Calls}
	if needs.Serves {
		shares.Connections = MaxConnections
	}
	spare := limit - coreDescriptors - needs.Workers*(workerDescriptors+needs.Commands*commandDescriptors)
	calls := needs.Workers * needs.Calls
	if spare >= calls+shares.Connections {
		return shares
	}
	if needs.Serves {
		shares.Connections = min(MaxConnections, max(minConnections, spare/4, spare-calls))
	}
	if calls > 0 {
		shares.Calls = min(needs.Calls, max(minCalls, (spare-shares.Connections)/needs.Workers))
	}
	return shares
}

// FitDescriptors returns how many call slots and HTTP connections this process can have within its limit of open files,
// and warns if that is less than was asked for. Without it, calls that hang could leave no descriptors for commands or
// for Kafka.
func FitDescriptors(needs DescriptorNeeds, log *slog.Logger) DescriptorShares {
	limit := syscall.Rlimit{Cur: math.MaxInt32}
	_ = syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) // Go has raised it to the hard limit
	files := int(min(limit.Cur, math.MaxInt32))
	shares := shareDescriptors(files, needs)
	const remedy = "raise the hard limit with ulimit -Hn, or LimitNOFILE in a systemd unit"
	if shares.Calls < needs.Calls {
		log.Warn("the limit of open files is low, so fewer calls run at a time than --call-slots says", "limit", files, "call_slots", shares.Calls, "do", remedy)
	}
	if needs.Serves && shares.Connections < MaxConnections {
		log.Warn("the limit of open files is low, so fewer HTTP connections are accepted at a time", "limit", files, "connections", shares.Connections, "do", remedy)
	}
	return shares
}
