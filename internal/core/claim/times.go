package claim

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/contact"
	"github.com/belfry-cron/belfry/internal/core/claim/slots"
)

// The times and limits of the packages below that the shell must know too.
const (
	StartAhead     = contact.StartAhead
	LeastAhead     = contact.LeastAhead
	StartingRetry  = contact.StartingRetry
	HeartbeatFresh = contact.HeartbeatFresh
	HeartbeatStale = contact.HeartbeatStale
	HeartbeatLost  = contact.HeartbeatLost
	ControlFresh   = contact.ControlFresh
	ControlLost    = contact.ControlLost
	ExecSoon       = contact.ExecSoon
	ConfirmAfter   = contact.ConfirmAfter
	NoSlotWait     = slots.NoSlotWait
	LongestHold    = slots.LongestHold
)

const (
	// ControlEvery is how often that end is looked up while NeedsControlEnd is true.
	ControlEvery = 500 * time.Millisecond
	// ClaimStuck is how long a claimer may be unable to claim before heartbeats leave
	// out its partitions.
	ClaimStuck = 5 * time.Second
	// ConfirmWait is how long a run waits for this confirmation before it is
	// returned.
	ConfirmWait = 20 * time.Second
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
)
