package wallclock

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
)

const (
	// JumpLasts is how long a jump must last before shards decide by the new time. NTP usually takes a wrong step back sooner.
	JumpLasts = 2 * time.Minute
	// BootLasts is for how long after a boot NTP may still correct the clock.
	BootLasts = 2 * time.Minute
	// doubtfulOutage is the outage from which an unsynchronised clock is doubted after a boot. A hardware clock
	// in local time is wrong by whole hours.
	doubtfulOutage = time.Hour
	// confirmedWithin is how close to the brokers' time a clock must be to count as right.
	confirmedWithin = 10 * time.Second
)

// Gate keeps the shards of a scheduler from deciding by a time that may be wrong. Nothing can undo a hold that
// has ended or a timer that has fired, so they wait until the time has lasted or is confirmed.
//
// The scheduler calls Observe before each step, and passes only the readings that it accepts to its Watch. So a jump
// that comes back in time leaves no trace. Durations called elapsed are readings of a monotonic clock that goes on
// while the machine is suspended. The zero value is ready.
type Gate struct {
	// trusted and doubted are when the monotonic clock began, according to the accepted time and to the one in doubt.
	trusted, doubted time.Time
	// until is when the doubt ends by itself.
	until time.Duration
	// lastAlive is when a scheduler last ran. It is zero unless the wait after a boot lasts.
	lastAlive time.Time
}

// Reading is what a scheduler knows about the time at one moment.
type Reading struct {
	Wall    time.Time
	Elapsed time.Duration
	// Brokers is their time by a source that a jump of Wall has not moved, or zero.
	Brokers time.Time
	// Unsynchronised is what the kernel says about Wall. It only matters while Booting.
	Unsynchronised bool
}

// Doubt says why the shards wait, and for how much longer at most. It is zero if they do not.
type Doubt struct {
	Left      time.Duration
	AfterBoot bool
}

// Start is called before the first Observe. uptime is that of the machine, and lastAlive the time of
// the latest heartbeat of any scheduler, or zero.
func (g *Gate) Start(elapsed, uptime time.Duration, lastAlive time.Time) {
	if uptime < BootLasts {
		g.lastAlive, g.until = lastAlive, elapsed+BootLasts-uptime
	}
}

// Booting reports whether the wait after a boot may still apply.
func (g *Gate) Booting() bool { return !g.lastAlive.IsZero() }

// Observe takes a reading, and says whether the shards may decide by it.
func (g *Gate) Observe(r Reading) Doubt {
	confirmed := !r.Brokers.IsZero() && r.Wall.Sub(r.Brokers).Abs() < confirmedWithin
	if g.Booting() {
		impliesOutage := r.Wall.Sub(g.lastAlive) > doubtfulOutage
		if impliesOutage && r.Unsynchronised && !confirmed && r.Elapsed < g.until {
			return Doubt{Left: g.until - r.Elapsed, AfterBoot: true}
		}
		g.lastAlive = time.Time{} // no time is trusted yet, so the step with which NTP has corrected it is no jump
	}
	origin := r.Wall.Add(-r.Elapsed)
	jumped := !g.trusted.IsZero() && differ(origin, g.trusted)
	if jumped && differ(origin, g.doubted) {
		g.doubted, g.until = origin, r.Elapsed+JumpLasts
	}
	if jumped && !confirmed && r.Elapsed < g.until {
		return Doubt{Left: g.until - r.Elapsed}
	}
	g.trusted, g.doubted = origin, time.Time{}
	return Doubt{}
}

func differ(a, b time.Time) bool { return a.Sub(b).Abs() > jobstate.ClockTolerance }
