package clock

import (
	"time"

	"golang.org/x/sys/unix"
)

// Suspended returns how long this machine has been suspended since it booted. Go's monotonic clock leaves that time out.
func Suspended() time.Duration { return between(unix.CLOCK_MONOTONIC, unix.CLOCK_BOOTTIME) }
