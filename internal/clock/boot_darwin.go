package clock

import (
	"time"

	"golang.org/x/sys/unix"
)

// Uptime returns how long ago this machine booted. If that cannot be read, it returns a long time.
func Uptime() time.Duration { return sinceBoot(unix.CLOCK_MONOTONIC_RAW) }

// Unsynchronised returns false, because Go has no call with which to ask this kernel.
func Unsynchronised() bool { return false }
