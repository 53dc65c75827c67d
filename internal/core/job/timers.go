package job

import (
	"cmp"
	"strconv"
	"strings"
	"time"
)

// The limits of timers.
const (
	DefaultMaxPending = 100_000
	MaxPending        = 10_000_000
	// maxRate bounds the number in a rate.
	maxRate = 1_000_000
	// MaxRunsAt bounds the pending timers of a job without the field timers, which belfry run --at sets.
	MaxRunsAt = 1000
)

// Timers lets applications set timers for a job, each of which runs it once.
type Timers struct {
	MaxPending int    `json:"max_pending,omitzero"`
	Rate       string `json:"rate,omitempty"`
}

// Fields declares the fields of timers.
func (t *Timers) Fields(yield func(Field) bool) {
	Declare(yield, []Field{{
		Name: "max_pending", Value: &t.MaxPending, Version: Version5, Default: DefaultMaxPending, Implied: true, NotEmpty: true, Min: 1, Max: MaxPending,
		Help: "How many timers may be pending. Further ones are refused.",
	}, {
		Name: "rate", Value: &t.Rate, Version: Version6, SchedulersOnly: true, NotEmpty: true, Unset: "no limit",
		Help: "The maximum rate at which timers start runs, including retries, such as `50/s` or `100/m`. Further ones wait.",
	}})
}

// Limit returns how many timers may be pending. t may be nil.
func (t *Timers) Limit() int {
	if t == nil {
		return MaxRunsAt
	}
	return cmp.Or(t.MaxPending, DefaultMaxPending)
}

// Interval returns the time between two starts that Rate allows, or zero if there is no valid rate. t may be nil.
func (t *Timers) Interval() time.Duration {
	if t == nil || t.Rate == "" {
		return 0
	}
	count, unit, _ := strings.Cut(t.Rate, "/")
	n, err := strconv.Atoi(strings.TrimSpace(count))
	if err != nil || n < 1 || n > maxRate {
		return 0
	}
	switch strings.TrimSpace(unit) {
	case "s", "sec", "second":
		return time.Second / time.Duration(n)
	case "m", "min", "minute":
		return time.Minute / time.Duration(n)
	case "h", "hour":
		return time.Hour / time.Duration(n)
	}
	return 0
}

// timers checks the rate of t, which may be nil.
func (c *Checker) timers(t *Timers) {
	if t != nil && t.Rate != "" && t.Interval() == 0 {
		c.fail("timers.rate", "is not a rate", "write a whole number from 1 to "+strconv.Itoa(maxRate)+" and a unit, as in 50/s, 100/m or 10/h")
	}
}
