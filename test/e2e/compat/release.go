package compat

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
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
	// Rollback says that it may be started on what later releases have written.
	Rollback bool
	// Needs says that it has needs, and with them outputs, parameters, messages and backups.
	Needs bool
	// Hosts says that it has join files, and with them each, locks, timers and repairs.
	Hosts bool
}

// Releases returns all releases, oldest first. Add each new one here.
func Releases() []Release {
	return []Release{
		{Commit: "5e224d9"},
		{Commit: "b836665", Server: true, Rollback: true},
		{Commit: "f42e4ee", Server: true, Rollback: true, Needs: true},
		{Commit: "1ed7b45", Server: true, Rollback: true, Needs: true, Hosts: true},
	}
}

// Binary returns the path of the release's binary. The first call builds it
// from the git history into the module's bin folder.
func (r Release) Binary(ctx context.Context) (string, error) {
	name := "belfry-" + r.Commit
	if dir := os.Getenv(ReleasesVariable); dir != "" {
		return exec.LookPath(filepath.Join(dir, name))
	}
	goMod, err := output(ctx, "", "go", "env", "GOMOD")
	if err != nil {
		return "", err
	}
	root := filepath.Dir(goMod)
	path := filepath.Join(root, "bin", name)
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	if _, err := output(ctx, root, "git", "cat-file", "-e", r.Commit+"^{commit}"); err != nil {
		return "", fmt.Errorf("building release %s: %w: %w", r.Commit, ErrNoHistory, err)
	}
	return path, r.build(ctx, root, path)
}

// build builds the release into path. The file appears at once and complete, so
// the tests of several packages may build at the same time.
func (r Release) build(ctx context.Context, root, path string) error {
	// The go command ignores folders whose names begin with a dot.
	dir, err := os.MkdirTemp(filepath.Dir(path), ".build-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	for _, step := range [][]string{
		{"git", "-C", root, "archive", "-o", filepath.Join(dir, "source.tar"), r.Commit},
		{"tar", "-xf", "source.tar"},
		{"go", "build", "-trimpath", "-buildvcs=false", "-o", "belfry", "./cmd/belfry"},
	} {
		if _, err := output(ctx, dir, step[0], step[1:]...); err != nil {
			return fmt.Errorf("building release %s: %w", r.Commit, err)
		}
	}
	return os.Rename(filepath.Join(dir, "belfry"), path)
}

// output runs a program in dir and returns its standard output.
func output(ctx context.Context, dir, program string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w\n%s", program, strings.Join(args, " "), err, stderr.String())
	}
	return strings.TrimSpace(string(out)), nil
}
