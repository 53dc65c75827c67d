package contact

import "time"

// The times that a worker keeps. They depend on the rhythm of heartbeats in package
// member, and shards depend on them. TestOrderOfTimes in package worker says which
// must be shorter than which, and why.
const (
	// StartAhead is the longest time before its due time at which a run takes its
	// slot and is announced, LeastAhead the shortest. StartAhead also holds until
	// the worker has learned how long an acknowledgement of `starting` takes.
	StartAhead = 200 * time.Millisecond
	LeastAhead = 10 * time.Millisecond
	// StartingRetry is the pause before a `starting` that failed is sent
	// again.
	StartingRetry = 250 * time.Millisecond
	// HeartbeatFresh is how long ago the latest acknowledged heartbeat may have been sent for
	// a run to start.
	HeartbeatFresh = 2500 * time.Millisecond
	// ControlFresh is how long ago the worker may have looked up the end of the
	// control topic, up to which it has read, for a run to start. A shard that has
	// recalled a run waits longer than that before it withdraws the run.
	ControlFresh = 2500 * time.Millisecond
	// ControlLost replaces ControlFresh for a run that was already claimed when the
	// end was looked up: a shard that withdraws runs knows of the claim by then.
	// While the leader of control is away, no scheduler can recall a run either. If
	// only this worker cannot read control, it starts runs that were recalled or cancelled
	// on request for that long.
	ControlLost = 30 * time.Second
	// ExecSoon is how long after the decision a command may start. A process that
	// stood still for longer decides again.
	ExecSoon = time.Second
	// HeartbeatStale is the silence after which unstarted runs are given back. No shard
	// can have counted the 5 s yet after which it places them again.
	HeartbeatStale = 4 * time.Second
	// HeartbeatLost is the silence after which commands are killed whose runs will
	// start again elsewhere. Even a command that ignores SIGTERM is gone before a
	// shard has counted 30 s.
	HeartbeatLost = 15 * time.Second
	// ConfirmAfter is the age from which a polled run starts only after its shard
	// has confirmed it: it may have ended long ago.
	ConfirmAfter = time.Minute
	// recheck bounds Wake while runs wait: no timer notices a jump of the wall clock.
	recheck = time.Second
)
