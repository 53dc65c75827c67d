// Package dispatch answers three questions about a run that a shard has put on a queue: who holds it, whether it
// may have started, and whether it may be dispatched again. It is the scheduler's counterpart of package claim.
//
// The package is pure. Of Belfry it imports only run, phase and member.
package dispatch
