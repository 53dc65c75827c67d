package clock

import (
	"time"

	"golang.org/x/sys/unix"
)

// Uptime returns how long ago this machine booted. If that cannot be read, it returns a long time.
func Uptime() time.Duration { return sinceBoot(unix.CLOCK_BOOTTIME) }

// Unsynchronised reports whether the kernel says that NTP has not set its clock. It is false if the
// kernel does not answer, as under some seccomp profiles.
func Unsynchronised() bool {
	var state unix.Timex // without Modes, the call only reads
	_, err := unix.Adjtimex(&state)
	return err == nil && state.Status&unix.STA_UNSYNC != 0
}
