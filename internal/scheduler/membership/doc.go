// Package membership decides which shards belong to this scheduler, and tells their owners which workers are alive.
// It sends this scheduler's heartbeats, reads those of all members, and compares the members' clocks. The rules are in
// core/member. It must not import package export.
//
// # Goroutines
//
//	watcher      reads the heartbeats into a view, starts and stops the owners of shards, and makes a membership
//	             snapshot each second; it alone uses the view (watcher.go, shards.go, clock.go)
//	heartbeater  sends a heartbeat into each lane of members every half second (heartbeater.go)
//	lookUpEnds   adds the end of each shard's events to a snapshot (shards.go)
//
// Two more run only while they have work. One aborts the open transactions of silent workers (claims.go), and the other
// searches for the last heartbeats of workers that died long ago (search.go).
package membership
