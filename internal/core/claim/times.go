package claim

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
	// ControlEvery is how often that end is looked up while NeedsControlEnd is true.
	ControlEvery = 500 * time.Millisecond
	// ExecSoon is how long after the decision a command may start. A process that
	// stood still for longer decides again.
	ExecSoon = time.Second
	// HeartbeatStale is the silence after which unstarted runs are given back. No shard
	// can have counted the 5 s yet after which it places them again.
	HeartbeatStale = 4 * time.Second
	// ClaimStuck is how long a claimer may be unable to claim before heartbeats leave
	// out its partitions.
	ClaimStuck = 5 * time.Second
	// HeartbeatLost is the silence after which commands are killed whose runs will
	// start again elsewhere. Even a command that ignores SIGTERM is gone before a
	// shard has counted 30 s.
	HeartbeatLost = 15 * time.Second
	// ConfirmAfter is the age from which a polled run starts only after its shard
	// has confirmed it: it may have ended long ago.
	ConfirmAfter = time.Minute
	// ConfirmWait is how long a run waits for this confirmation before it is
	// returned.
	ConfirmWait = 20 * time.Second
	// NoSlotWait is how long a due run waits for a slot here while another worker
	// has a free one. Then it is returned.
	NoSlotWait = 250 * time.Millisecond
	// maxReturns is how often workers return a run for want of a slot, so that it does not
	// circle between those whose news of free slots is late.
	maxReturns = 3

	// recheck bounds Wake while runs wait: no timer notices a jump of the wall
	// clock.
	recheck = time.Second
)

// The bounds of what a worker holds.
const (
	// MaxSlots bounds the slots of a queue: a heartbeat lists the runs in them.
	MaxSlots = 10_000
	// DefaultAhead is the largest number of runs of a queue that are held without a
	// slot: twice what a thousand a second need with the default lead. Further runs stay on
	// the queue. DefaultAheadBytes bounds their records likewise.
	DefaultAhead      = 80_000
	DefaultAheadBytes = 128 << 20
	// pollMost bounds the runs of one claim.
	pollMost = 16_000
	// maxRows bounds the rows of numbers in a heartbeat.
	maxRows = 8000
	// maxAnnounced bounds the starts that a heartbeat announces. Others wait until
	// `starting` of some of them is in the log.
	maxAnnounced = 8000
	// leastUnconfirmed is how many runs of a queue may wait for confirmation at the
	// least; with many slots, twice as many as slots may.
	leastUnconfirmed = 100
)
