package hostclock

import (
	"time"

	"github.com/belfry-cron/belfry/internal/clock"
)

// Machine contains what a Clock reads of its host. Every field may be nil. The zero value only reads package time, and stands for
// a machine that has been up for long and is never suspended. So a scheduler in virtual time reads nothing of the real host.
type Machine struct {
	// Now returns the wall clock, and a monotonic clock that stops while the machine is suspended.
	Now func() (wall time.Time, awake time.Duration)
	// Suspended returns for how long the machine has been suspended in all, and Uptime how long ago it has booted.
	Suspended, Uptime func() time.Duration
	// Unsynchronised reports whether NTP has not set the clock yet.
	Unsynchronised func() bool
}

// ThisMachine returns the host on which the process runs.
func ThisMachine() Machine {
	return Machine{Suspended: clock.Suspended, Uptime: clock.Uptime, Unsynchronised: clock.Unsynchronised}
}

// withDefaults returns m without nil fields. New calls it. The default monotonic clock counts from born.
func (m Machine) withDefaults(born time.Time) Machine {
	if m.Now == nil {
		m.Now = func() (time.Time, time.Duration) {
			now := time.Now()
			return now.Round(0), now.Sub(born)
		}
	}
	if m.Suspended == nil {
		m.Suspended = func() time.Duration { return 0 }
	}
	if m.Uptime == nil {
		m.Uptime = func() time.Duration { return 365 * 24 * time.Hour }
	}
	if m.Unsynchronised == nil {
		m.Unsynchronised = func() bool { return false }
	}
	return m
}
