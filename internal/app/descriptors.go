package app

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

	// maxConnections limits the simultaneous connections to --http, and minConnections is the least that is allowed.
	maxConnections = 4096
	minConnections = 16
	// minCalls is the least number of call slots, so that one call that hangs does not stop the others.
	minCalls = 8
)

// descriptorNeeds is what the settings of a process ask for.
type descriptorNeeds struct {
	workers int
	// commands and calls are the slots of each worker.
	commands, calls int
	serves          bool
}

// descriptorShares is what a process can afford. calls is for each worker.
type descriptorShares struct{ calls, connections int }

// shareDescriptors lowers the calls and the connections until they fit into limit.
func shareDescriptors(limit int, needs descriptorNeeds) descriptorShares {
	shares := descriptorShares{calls: needs.calls}
	if needs.serves {
		shares.connections = maxConnections
	}
	spare := limit - coreDescriptors - needs.workers*(workerDescriptors+needs.commands*commandDescriptors)
	calls := needs.workers * needs.calls
	if spare >= calls+shares.connections {
		return shares
	}
	if needs.serves {
		shares.connections = min(maxConnections, max(minConnections, spare/4, spare-calls))
	}
	if calls > 0 {
		shares.calls = min(needs.calls, max(minCalls, (spare-shares.connections)/needs.workers))
	}
	return shares
}

// affordable is shareDescriptors for this process. It warns if that lowers a setting.
func affordable(needs descriptorNeeds, log *slog.Logger) descriptorShares {
	limit := syscall.Rlimit{Cur: math.MaxInt32}
	_ = syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) // Go has raised it to the hard limit
	files := int(min(limit.Cur, math.MaxInt32))
	shares := shareDescriptors(files, needs)
	const remedy = "raise the hard limit with ulimit -Hn, or LimitNOFILE in a systemd unit"
	if shares.calls < needs.calls {
		log.Warn("the limit of open files is low, so fewer calls run at a time than --call-slots says", "limit", files, "call_slots", shares.calls, "do", remedy)
	}
	if needs.serves && shares.connections < maxConnections {
		log.Warn("the limit of open files is low, so fewer HTTP connections are accepted at a time", "limit", files, "connections", shares.connections, "do", remedy)
	}
	return shares
}
