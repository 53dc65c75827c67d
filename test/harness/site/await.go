package site

import (
	"fmt"
	"testing"
	"time"

	"github.com/belfry-cron/belfry/test/harness/ports"
)

// awaitEvery is the interval at which Await polls.
const awaitEvery = 100 * time.Millisecond

// Await polls until ok returns true. After patience, it fails the test.
func Await(t testing.TB, patience time.Duration, what string, ok func() bool) {
	t.Helper()
	limit := time.After(patience)
	tick := time.NewTicker(awaitEvery)
	defer tick.Stop()
	for !ok() {
		select {
		case <-limit:
			t.Fatalf("waited %s for %s", patience, what)
		case <-tick.C:
		}
	}
}

// Until waits until a time of the wall clock or the end of the test. Tests use
// it to let due times pass.
func Until(t testing.TB, at time.Time) {
	t.Helper()
	select {
	case <-time.After(time.Until(at)):
	case <-t.Context().Done():
	}
}

// FreePort reserves a port of the loopback interface for a server that the test starts. See ports.Reserve.
func FreePort(t testing.TB) int {
	t.Helper()
	port, err := ports.Reserve()
	if err != nil {
		t.Fatal(err)
	}
	return port
}

// FreeAddress is like FreePort, and returns the port with its host.
func FreeAddress(t testing.TB) string {
	t.Helper()
	return fmt.Sprint("127.0.0.1:", FreePort(t))
}
