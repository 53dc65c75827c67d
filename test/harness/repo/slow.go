package repo

import (
	"os"
	"testing"
)

// InSample reports whether `make suite NAME=long-sample` runs the test, which should then use fewer inputs.
func InSample() bool { return os.Getenv("BELFRY_TEST_SAMPLE") != "" }

// Slow marks a test as slow, and skips it under -short. The reason says what
// takes the time, as in "it reads 250,000 jobs".
//
// `make test` passes -short to the packages in SAMPLED of mk/test.mk, and
// `make test-long` runs all of their tests.
func Slow(t testing.TB, reason string) {
	t.Helper()
	if testing.Short() {
		t.Skip("too slow for -short: " + reason)
	}
}
