package clock

import (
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
