package member

import "time"

// readingFor is how long a reading of the brokers' clock counts. A host without NTP strays by seconds a day.
const readingFor = 24 * time.Hour

// BrokerClock follows the time of Kafka's brokers, which stamp the markers that end transactions. Times called now are
// readings of the monotonic clock. The zero value is ready.
type BrokerClock struct {
	// origin is what the brokers' time was at least when the monotonic clock began.
	origin time.Time
	read   time.Duration
}

// Observe takes the timestamp of a marker that was written shortly before now. Of the readings of a minute, the
// least delayed one counts.
func (c *BrokerClock) Observe(stamp time.Time, now time.Duration) {
	origin := stamp.Add(-now)
	if origin.After(c.origin) || now-c.read > time.Minute {
		c.origin, c.read = origin, now
	}
}

// Time returns the brokers' time, or zero if it is not known.
func (c *BrokerClock) Time(now time.Duration) time.Time {
	if c.origin.IsZero() || now-c.read > readingFor {
		return time.Time{}
	}
	return c.origin.Add(now).UTC()
}
