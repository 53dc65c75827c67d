package member

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// ClockJump says that the clock of a scheduler was set from one time to another.
type ClockJump struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// ClockWait says that jobs wait because a scheduler's clock is behind their last decision.
type ClockWait struct {
	Jobs int `json:"jobs" bound:"count"`
	// Until is when the last of them continues, unless an operator accepts the time.
	Until time.Time `json:"until"`
}

// Add adds the jobs of another shard.
func (w *ClockWait) Add(other ClockWait) {
	w.Jobs += other.Jobs
	w.Until = instant.Latest(w.Until, other.Until)
}

// ClockDoubt says that the shards of a scheduler decide nothing, because its time may be wrong.
type ClockDoubt struct {
	// Until is when they continue by that clock, unless it is corrected or confirmed before.
	Until time.Time `json:"until"`
	// AfterBoot says that the machine has just booted, and NTP has not set the clock. Otherwise the clock has jumped.
	AfterBoot bool `json:"after_boot,omitzero" required:"false"`
	// Since is when the wait began, by that clock. Trusted is what the clock would show without the jump, or after a boot
	// when a scheduler last ran. With them, the next process continues the wait. Releases up to 0.11 write neither.
	Since   time.Time `json:"since,omitzero" required:"false"`
	Trusted time.Time `json:"trusted,omitzero" required:"false"`
}
