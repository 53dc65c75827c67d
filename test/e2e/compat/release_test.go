package compat

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// TestMain builds this tree's binary and those of the releases once.
func TestMain(m *testing.M) {
	// The tests mostly wait for due times, but three real brokers with more than two
	// installations saturate two cores. -parallel on the command line wins.
	atOnce := "6"
	if realBrokers() != "" {
		atOnce = "2"
	}
	if err := flag.Set("test.parallel", atOnce); err != nil {
		panic(err) // the name is the testing package's
	}
	code, err := withBinaries(m.Run)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	os.Exit(code)
}

func withBinaries(tests func() int) (int, error) {
	dir, err := os.MkdirTemp("", "belfry-compat-")
	if err != nil {
		return 1, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	path, err := site.Binary(context.Background(), dir)
	if err == nil {
		err = os.Setenv(site.BinaryVariable, path)
	}
	if err != nil {
		return 1, err
	}
	for _, r := range Releases() {
		if _, err := r.Binary(context.Background()); err != nil && !errors.Is(err, ErrNoHistory) {
			return 1, err
		}
	}
	return tests(), nil
}

// version is a binary under test: a release, or this tree.
type version struct {
	Release

	path string
}

// current returns this tree's binary, which can do all that the last release can.
func current() version {
	r := Latest()
	r.Commit = "current"
	return version{r, os.Getenv(site.BinaryVariable)}
}

// sampledReleases returns the releases for the tests of one feature: all of them,
// or only the last one in `make suite NAME=long-sample`.
func sampledReleases() []Release {
	if repo.InSample() {
		return []Release{Latest()}
	}
	return Releases()
}

// released returns the binary of a release. Without the git history it skips
// the test, except in CI.
func released(t *testing.T, r Release) version {
	t.Helper()
	if os.Getenv("BELFRY_TEST_UPGRADE_FROM") == "latest" && r != Latest() {
		t.Skip("BELFRY_TEST_UPGRADE_FROM leaves out this release")
	}
	path, err := r.Binary(t.Context())
	skipWithoutHistory(t, err)
	require.NoError(t, err)
	return version{r, path}
}
