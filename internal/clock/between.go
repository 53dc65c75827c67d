package clock

import (
	"math"
	"time"

	"golang.org/x/sys/unix"
)

// between returns the whole seconds by which a clock of the system is ahead of another, or zero if one cannot be read.
func between(behind, ahead int32) time.Duration {
	var a, b unix.Timespec
	errBehind, errAhead := unix.ClockGettime(behind, &a), unix.ClockGettime(ahead, &b)
	if errBehind != nil || errAhead != nil {
		return 0
	}
	return time.Duration(b.Nano() - a.Nano()).Round(time.Second)
}

// sinceBoot reads a clock of the system that began at its boot. It returns the longest duration if it cannot.
func sinceBoot(id int32) time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(id, &t); err != nil {
		return math.MaxInt64
	}
	return time.Duration(t.Nano())
}
