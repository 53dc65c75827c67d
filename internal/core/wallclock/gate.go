package wallclock

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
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
	// sameWaitWithin is how soon after a wait the next one continues it. The shards may not have been loaded in between.
	sameWaitWithin = 30 * time.Second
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
	// doubtedSince is when the clock began to show the time in doubt, and until is when the doubt ends by itself.
	doubtedSince, until time.Duration
	// lastAlive is when a scheduler last ran. It is zero unless the wait after a boot lasts.
	lastAlive time.Time

	// waiting says that the shards wait, since waitBegan. Otherwise their last wait has lasted until waitEnded.
	waiting              bool
	waitBegan, waitEnded time.Duration
	// waited is the last wait that has ended, by the clock that was accepted then.
	waited run.Range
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
	Left, Lasted time.Duration
	AfterBoot    bool
	// Trusted is what the clock would show without the jump. After a boot, it is when a scheduler last ran.
	Trusted time.Time
}

// Report returns the doubt for a heartbeat that is sent at wall, or nil if there is none.
func (d Doubt) Report(wall time.Time) *member.ClockDoubt {
	if d.Left == 0 {
		return nil
	}
	return &member.ClockDoubt{Since: wall.Add(-d.Lasted).UTC(), Until: wall.Add(d.Left).UTC(), AfterBoot: d.AfterBoot, Trusted: d.Trusted.UTC()}
}

// Start is called before the first Observe. uptime is that of the machine, and lastAlive the time of
// the latest heartbeat of any scheduler, or zero.
func (g *Gate) Start(elapsed, uptime time.Duration, lastAlive time.Time) {
	if uptime < BootLasts {
		g.lastAlive, g.doubtedSince, g.until = lastAlive, elapsed, elapsed+BootLasts-uptime
	}
}

// Resume continues the wait of an earlier process, which has reported it in its last heartbeat. It is called after
// Start, because a restart is what people try when nothing runs. If the jump is still there, Resume returns what the
// clock would show without it. Otherwise it returns zero.
func (g *Gate) Resume(r Reading, last *member.Heartbeat) (withoutJump time.Time) {
	d := last.ClockDoubt
	if d.AfterBoot && g.Booting() {
		g.lastAlive = d.Trusted
	}
	jump := last.At.Sub(d.Trusted)
	showsDoubted := !r.Wall.Before(last.At.Add(-confirmedWithin))
	showsTrusted := !r.Wall.Before(d.Trusted.Add(-confirmedWithin))
	// A clock that shows the later of the two times also lies after the earlier one.
	fitsBetter := jump < 0 || !showsDoubted
	cameBack := showsTrusted && fitsBetter && !d.AfterBoot
	stillWaits := showsDoubted && !cameBack && r.Wall.Before(d.Until)
	switch {
	case stillWaits:
		g.waiting, g.waitBegan = true, r.Elapsed-r.Wall.Sub(d.Since)
		g.doubtedSince = g.waitBegan
	case cameBack:
		g.waited = run.Range{From: d.Since.Add(-jump).UTC(), To: d.Trusted}
	case showsDoubted:
		g.waited = run.Range{From: d.Since, To: last.At}
	}
	if !stillWaits || d.AfterBoot {
		return time.Time{}
	}
	g.lastAlive = time.Time{}
	g.doubted = r.Wall.Add(-r.Elapsed)
	g.trusted = g.doubted.Add(-jump)
	g.until = r.Elapsed + min(d.Until.Sub(r.Wall), JumpLasts)
	return r.Wall.Add(-jump)
}

// Booting reports whether the wait after a boot may still apply.
func (g *Gate) Booting() bool { return !g.lastAlive.IsZero() }

// Observe takes a reading, and says whether the shards may decide by it.
func (g *Gate) Observe(r Reading) Doubt {
	d := g.judge(r)
	waits := d.Left > 0
	switch {
	case waits && !g.waiting:
		continues := g.waitEnded > 0 && r.Elapsed-g.waitEnded < sameWaitWithin
		if !continues {
			g.waitBegan = r.Elapsed
		}
	case !waits && g.waiting:
		g.waitEnded = r.Elapsed
		g.waited = run.Range{From: r.Wall.Add(g.waitBegan - r.Elapsed).UTC(), To: r.Wall.UTC()}
	}
	g.waiting = waits
	if waits {
		d.Lasted = r.Elapsed - g.waitBegan
	}
	return d
}

// judge is the part of Observe that decides whether the time is in doubt.
func (g *Gate) judge(r Reading) Doubt {
	confirmed := !r.Brokers.IsZero() && r.Wall.Sub(r.Brokers).Abs() < confirmedWithin
	if g.Booting() {
		impliesOutage := r.Wall.Sub(g.lastAlive) > doubtfulOutage
		if impliesOutage && r.Unsynchronised && !confirmed && r.Elapsed < g.until {
			return Doubt{Left: g.until - r.Elapsed, AfterBoot: true, Trusted: g.lastAlive}
		}
		g.lastAlive = time.Time{} // no time is trusted yet, so the step with which NTP has corrected it is no jump
	}
	origin := r.Wall.Add(-r.Elapsed)
	jumped := !g.trusted.IsZero() && differ(origin, g.trusted)
	if jumped && differ(origin, g.doubted) {
		g.doubted, g.doubtedSince, g.until = origin, r.Elapsed, r.Elapsed+JumpLasts
	}
	if jumped && !confirmed && r.Elapsed < g.until {
		return Doubt{Left: g.until - r.Elapsed, Trusted: g.trusted.Add(r.Elapsed)}
	}
	g.trusted, g.doubted = origin, time.Time{}
	return Doubt{}
}

// Confirm ends the wait, because an operator has accepted a time that the clock has shown. It is called right after
// Observe, with the same reading. It does nothing if the clock has jumped again since it showed that time.
func (g *Gate) Confirm(r Reading, shown time.Time) {
	age := r.Wall.Sub(shown)
	sameClock := age > -confirmedWithin && age < r.Elapsed-g.doubtedSince+confirmedWithin
	if g.waiting && sameClock {
		g.until = r.Elapsed
	}
}

// Waited returns the last wait that has ended, or zero. Its times are those of the clock that was accepted then.
func (g *Gate) Waited() run.Range { return g.waited }

func differ(a, b time.Time) bool { return a.Sub(b).Abs() > jobstate.ClockTolerance }
