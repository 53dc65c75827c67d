// Package slots decides which of the runs that a worker holds gets a slot, and when.
//
//	pools.go      the four pools of slots, and which one a run uses
//	order.go      the runs that are not due yet
//	fair.go       whose turn it is
//	grant.go      gives out the free slots
//	limits.go     reserved slots, for jobs without a run in progress
//	spare.go      further slots for those, while runs are stuck
//	parents.go    the slots of commands that wait for other runs
//	cpu.go        whether the worker's commands leave its CPUs idle
//	capacity.go   CPU and memory
//	lookahead.go  announcements ahead of a slot, for very short commands
//	elsewhere.go  runs that should go to a worker with free slots
//	report.go     what heartbeats say about slots
//	stuck.go      which runs they name as stuck
//
// Package claim tells it what has happened, and moves the runs that it names to their next stage. Its types
// belong to the worker's loop, and are not safe for concurrent use.
//
// The package is pure. It does not know whether a start is safe, and must never import package contact.
package slots
