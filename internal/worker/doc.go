// Package worker takes runs off a cluster's queues, starts them and reports how they end. Package claim makes
// the decisions, and the packages below this one carry them out. This package only creates those parts, starts
// them and stops them.
//
// A run passes through them in this order:
//
//	claiming    one goroutine for each queue polls runs, and claims them in a transaction
//	loop        one goroutine owns claim.State, which decides when a run is announced and started
//	reporting   writes the run's `starting` event, and later its `finished`
//	control     reads the schedulers' recalls, so that a recalled run does not start
//	running     one goroutine for each attempt gives it to its executor
//	output      writes what the command prints
//	heartbeats  lists the run for the schedulers all the while
//	cpuuse      tells whether the commands compute, if they hold all slots for long
//
// Calls go down this list of layers and never up:
//
//	loop
//	claiming, control, running, heartbeats    none of them imports another
//	reporting, output, cpuuse
//	inbox, status, death
//	incarnation, topics, metrics
//
// The constructor of each part takes what that part uses, and wire.go shows who gets what.
//
// The way back to the loop is a channel, in package inbox, which has a method for each question that a part may
// ask. What goroutines share besides that is mostly in package status.
//
// Workers and schedulers exchange records in topics and nothing else: this package must never import
// scheduler or shard.
package worker
