// Package waits says in everyday words how far a run is (Phase), and what it waits for (Wait). Neither is stored.
//
// Situation.WaitOf derives a wait from the run's events, the heartbeats, the locks and the runs that use the slots. Backends
// only supply Sources. The package does no I/O.
package waits
