package wallclock_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/wallclock"
)

func right(elapsed time.Duration) time.Time {
	return time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC).Add(elapsed)
}

// step is a reading after so many seconds by a clock that is off, and the seconds for which the shards must then wait.
type step struct {
	after                   int
	off                     time.Duration
	brokers, unsynchronised bool
	waits                   int
}

func TestGate(t *testing.T) {
	const longAgo = time.Hour
	for name, c := range map[string]struct {
		uptime time.Duration
		steps  []step
	}{
		"a jump comes back":       {longAgo, []step{{}, {after: 10, off: 8 * time.Hour, waits: 120}, {after: 15}}},
		"a step back comes back":  {longAgo, []step{{}, {after: 10, off: -time.Hour, waits: 120}, {after: 15}}},
		"a jump lasts":            {longAgo, []step{{}, {after: 10, off: time.Hour, waits: 120}, {after: 129, off: time.Hour, waits: 1}, {after: 130, off: time.Hour}, {after: 140, waits: 120}}},
		"each jump must last":     {longAgo, []step{{}, {after: 10, off: time.Hour, waits: 120}, {after: 100, off: 2 * time.Hour, waits: 120}}},
		"the same jump again":     {longAgo, []step{{}, {after: 10, off: time.Hour, waits: 120}, {after: 20}, {after: 200, off: time.Hour, waits: 120}}},
		"small steps":             {longAgo, []step{{}, {after: 1, off: time.Minute}, {after: 2, off: 2 * time.Minute}}},
		"the brokers confirm":     {longAgo, []step{{off: -time.Hour}, {after: 10, waits: 120}, {after: 11, brokers: true}, {after: 12}}},
		"the brokers do not":      {longAgo, []step{{}, {after: 10, off: time.Hour, brokers: true, waits: 120}}},
		"NTP corrects a boot":     {20 * time.Second, []step{{off: 8 * time.Hour, unsynchronised: true, waits: 100}, {after: 10}, {after: 11}}},
		"NTP confirms an outage":  {20 * time.Second, []step{{off: 8 * time.Hour, unsynchronised: true, waits: 100}, {after: 10, off: 8 * time.Hour}}},
		"a boot without NTP":      {20 * time.Second, []step{{off: 8 * time.Hour, unsynchronised: true, waits: 100}, {after: 100, off: 8 * time.Hour, unsynchronised: true}}},
		"a short reboot":          {20 * time.Second, []step{{off: 50 * time.Minute, unsynchronised: true}}},
		"a start long after boot": {longAgo, []step{{off: 8 * time.Hour, unsynchronised: true}}},
	} {
		var g wallclock.Gate
		g.Start(0, c.uptime, right(-time.Minute))
		for i, s := range c.steps {
			elapsed := time.Duration(s.after) * time.Second
			r := wallclock.Reading{Wall: right(elapsed + s.off), Elapsed: elapsed, Unsynchronised: s.unsynchronised}
			if s.brokers {
				r.Brokers = right(elapsed)
			}
			require.Equal(t, time.Duration(s.waits)*time.Second, g.Observe(r).Left, "%s, step %d", name, i)
		}
	}
}
