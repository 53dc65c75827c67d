package compat

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
)

// ReleasesVariable names a folder with binaries called belfry-COMMIT, to use
// instead of building them.
const ReleasesVariable = "BELFRY_TEST_RELEASES"

// ErrNoHistory means that a release cannot be built, because the tree is a
// shallow clone or an archive.
var ErrNoHistory = errors.New("the git history is missing (git fetch --unshallow gets it)")

// Release is a released commit and what it can do.
type Release struct {
	Commit string
	// Server says that it has a server, and with it tokens, the audit log,
	// notices, backfills, signatures and `dead discard`.
	Server bool
	// Needs says that it has needs, and with them outputs, parameters, messages and backups.
	Needs bool
	// Hosts says that it has join files, and with them each, locks, timers and repairs.
	Hosts bool
	// Hooks says that it has incoming webhooks, and with them exit_codes, timers.rate and targets with a body.
	Hooks bool
	// EnvFiles says that it has env_file, and with it placeholders, lists of schedules and parked retries.
	EnvFiles bool
	// Holds says that it has timed pauses, skips and mutes, and with them drains, the deletion of output and the last use of tokens.
	Holds bool
	// Reports says that it has daily totals, and with them revocations, the commit log and the sent notices of an incident.
	Reports bool
	// Stalls says that it has when: stalled, and with it the clock in a job's state and the event clock_set_back.
	Stalls bool
	// NamedHolds says that it has pause --hold, and with it the authors of pauses in the history and the old join files of hosts.
	NamedHolds bool
	// OptionalParts says that it has the file worked-settings, and with it orphaned runs and the stored incidents of hosts.
	OptionalParts bool
	// Steps says that it checks the steps of scripts, and has shell, stop_signal and the creations of jobs in the history.
	Steps bool
}

// Releases returns all releases, oldest first. Add each new one here.
func Releases() []Release {
	return []Release{
		{Commit: "5e224d9"},
		{Commit: "b836665", Server: true},
		{Commit: "f42e4ee", Server: true, Needs: true},
		{Commit: "1ed7b45", Server: true, Needs: true, Hosts: true},
		{Commit: "18a2ff0", Server: true, Needs: true, Hosts: true, Hooks: true},
		{Commit: "207085a3", Server: true, Needs: true, Hosts: true, Hooks: true, EnvFiles: true},
		{Commit: "011813e8", Server: true, Needs: true, Hosts: true, Hooks: true, EnvFiles: true, Holds: true},
		{Commit: "9735c4ed", Server: true, Needs: true, Hosts: true, Hooks: true, EnvFiles: true, Holds: true, Reports: true},
		{Commit: "144f89ca", Server: true, Needs: true, Hosts: true, Hooks: true, EnvFiles: true, Holds: true, Reports: true, Stalls: true},
		{Commit: "6b867fc8", Server: true, Needs: true, Hosts: true, Hooks: true, EnvFiles: true, Holds: true, Reports: true, Stalls: true, NamedHolds: true},
		{Commit: "4e0ceb03", Server: true, Needs: true, Hosts: true, Hooks: true, EnvFiles: true, Holds: true, Reports: true, Stalls: true, NamedHolds: true, OptionalParts: true},
		{Commit: "9bf89cc3", Server: true, Needs: true, Hosts: true, Hooks: true, EnvFiles: true, Holds: true, Reports: true, Stalls: true, NamedHolds: true, OptionalParts: true, Steps: true},
	}
}

// Latest returns the last release.
func Latest() Release {
	all := Releases()
	return all[len(all)-1]
}

// Source returns a temporary folder with the release's source tree. Without the
// git history it skips the test, except in CI.
func (r Release) Source(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	err := r.extract(t.Context(), repo.Path(t, "."), dir)
	skipWithoutHistory(t, err)
	require.NoError(t, err)
	return dir
}

// skipWithoutHistory skips the test if err is ErrNoHistory, except in CI.
func skipWithoutHistory(t *testing.T, err error) {
	t.Helper()
	if errors.Is(err, ErrNoHistory) && os.Getenv("CI") == "" {
		t.Skipf("COMPATIBILITY IS NOT TESTED: %v", err)
	}
}

// Binary returns the path of the release's binary. The first call builds it
// from the git history into the user's cache, which all clones share.
func (r Release) Binary(ctx context.Context) (string, error) {
	name := "belfry-" + r.Commit
	if dir := os.Getenv(ReleasesVariable); dir != "" {
		return exec.LookPath(filepath.Join(dir, name))
	}
	root, err := repo.Root()
	if err != nil {
		return "", err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	path := filepath.Join(cache, "belfry", name)
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	return path, r.build(ctx, root, path)
}

// build builds the release into path. The file appears at once and complete, so
// the tests of several packages may build at the same time.
func (r Release) build(ctx context.Context, root, path string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		return err
	}
	dir, err := os.MkdirTemp(filepath.Dir(path), ".build-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	if err := r.extract(ctx, root, dir); err != nil {
		return err
	}
	if err := runIn(ctx, dir, "go", "build", "-trimpath", "-buildvcs=false", "-o", "belfry", "./cmd/belfry"); err != nil {
		return fmt.Errorf("building release %s: %w", r.Commit, err)
	}
	return os.Rename(filepath.Join(dir, "belfry"), path)
}

// extract copies the release's source tree from the repository at root into dir.
func (r Release) extract(ctx context.Context, root, dir string) error {
	if err := runIn(ctx, root, "git", "cat-file", "-e", r.Commit+"^{commit}"); err != nil {
		return fmt.Errorf("reading release %s: %w: %w", r.Commit, ErrNoHistory, err)
	}
	archive := filepath.Join(dir, "source.tar")
	if err := runIn(ctx, root, "git", "archive", "-o", archive, r.Commit); err != nil {
		return err
	}
	return runIn(ctx, dir, "tar", "-xf", archive)
}

// runIn runs a program in dir. An error includes its output.
func runIn(ctx context.Context, dir, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s %s: %w\n%s", program, strings.Join(args, " "), err, out)
	}
	return nil
}
