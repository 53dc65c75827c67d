package clock

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// Uptime returns how long ago this machine booted. If that cannot be read, it returns a long time.
func Uptime() time.Duration { return sinceBoot(unix.CLOCK_BOOTTIME) }

// Unsynchronised reports whether NTP has not set the clock yet. It is false if that cannot be known.
//
// Under a seccomp filter it does not ask the kernel, because the filter of the scheduler's systemd unit
// kills a process that calls adjtimex. Only systemd-timesyncd can tell then.
func Unsynchronised() bool {
	status, _ := os.ReadFile("/proc/self/status")
	if !bytes.Contains(status, []byte("\nSeccomp:\t0\n")) {
		_, errService := os.Stat("/run/systemd/timesync")
		_, errMark := os.Stat("/run/systemd/timesync/synchronized")
		return errService == nil && errors.Is(errMark, fs.ErrNotExist)
	}
	var state unix.Timex // without Modes, the call only reads
	_, err := unix.Adjtimex(&state)
	return err == nil && state.Status&unix.STA_UNSYNC != 0
}
