package testbed

import (
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/test/sim/check"
)

// ExitCode prints err, and returns 0 if the test has passed, 3 if it proves nothing, and 1 otherwise.
// A panic and an unknown flag give 2.
func ExitCode(command string, verdict check.Verdict, err error) int {
	switch {
	case err != nil:
		fmt.Fprintf(os.Stderr, "%s: %v\n", command, err)
		return 1
	case verdict == check.Pass:
		return 0
	case verdict == check.Invalid:
		return 3
	}
	return 1
}

// Now returns the wall time as the figures store it.
func Now() time.Time { return time.Now().UTC().Round(0) }

// Load returns the machine's load average of the last minute.
func Load() string {
	text, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		return "unknown"
	}
	one, _, _ := strings.Cut(string(text), " ")
	return one
}
