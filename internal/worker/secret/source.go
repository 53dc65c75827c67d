package secret

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/worker/executor/localfs"
)

const (
	// maxValue limits the size of a value, in bytes.
	maxValue = 64 << 10
	// helperWithin is how long the helper command may take for one secret.
	helperWithin = 10 * time.Second
	// findWithin limits the whole look-up, in case the folder or the helper is on a share that hangs.
	findWithin = helperWithin + 5*time.Second
	// lateWait is how long a look-up waits for a source that hangs or is late, and lateRetry how often it tries.
	lateWait  = 10 * time.Minute
	lateRetry = time.Second
)

// Source is where a worker finds secrets. The zero value finds none. A secret is
// looked up in Folder, then in Variables, then with Helper.
type Source struct {
	// Folder contains a file for each secret: db/password is Folder/db/password.
	Folder string

	// Variables contains the values of db/password and the like as
	// BELFRY_SECRET_DB_PASSWORD.
	Variables map[string]string

	// Helper is a program with arguments. It gets the secret's name as a further
	// argument and writes the value to its standard output. If it exits with
	// another code than 0, there is no such secret.
	Helper []string

	// IsLate, unless it is nil, reports whether Folder or Helper is expected to come back, as after a reboot.
	IsLate func() bool

	// Guard remembers the secrets whose look-ups hang. It may be nil if few are looked up.
	Guard *blocking.Guard
}

// Prefix is how the names of the variables begin that contain secrets.
const Prefix = job.SecretPrefix

// ErrNotFound says that a Source without a helper does not have a secret.
var ErrNotFound = errors.New("not found on this worker")

// Resolve returns the values for variables of a command, given as names of secrets
// by names of variables. The error names the first secret that is missing.
func (s *Source) Resolve(ctx context.Context, names map[string]string) (map[string]string, error) {
	values := make(map[string]string, len(names))
	for variable, name := range names {
		value, err := s.find(ctx, name)
		if err != nil {
			return nil, fmt.Errorf("secret %s for %s: %w", name, variable, err)
		}
		values[variable] = value
	}
	return values, nil
}

// find returns the value of a secret without the line break at its end. It waits for a source that is late, because
// a folder is often mounted after the runs that a reboot has delayed are due.
func (s *Source) find(ctx context.Context, name string) (string, error) {
	guard := cmp.Or(s.Guard, new(blocking.Guard))
	giveUpAt := time.Now().Add(lateWait)
	for {
		value, err := blocking.Call(ctx, guard, name, findWithin, func() (string, error) {
			wasLate := s.isLate() // the folder may appear just after the search
			value, err := s.search(ctx, name)
			if err != nil && wasLate {
				err = lateError{err}
			}
			return value, err
		})
		mayPass := errors.As(err, new(lateError)) || errors.Is(err, blocking.ErrTimedOut)
		if !mayPass || time.Now().After(giveUpAt) {
			return value, err
		}
		select {
		case <-time.After(lateRetry):
		case <-ctx.Done():
			return "", fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
	}
}

// lateError is the error of a search while the source is late.
type lateError struct{ error }

func (e lateError) Unwrap() error { return e.error }

func (s *Source) isLate() bool { return s.IsLate != nil && s.IsLate() }

func (s *Source) search(ctx context.Context, name string) (string, error) {
	if s.Folder != "" {
		value, err := s.read(name)
		if !errors.Is(err, fs.ErrNotExist) {
			return value, err
		}
	}
	if value, ok := s.Variables[job.SecretVariable(name)]; ok {
		return value, nil
	}
	if len(s.Helper) > 0 {
		return s.runHelper(ctx, name)
	}
	return "", ErrNotFound
}

// read reads a file below the folder, and none outside of it.
func (s *Source) read(name string) (string, error) {
	file, err := os.OpenInRoot(s.Folder, filepath.FromSlash(name))
	if err != nil {
		return "", fmt.Errorf("reading its file: %w", err)
	}
	defer func() { _ = file.Close() }() // only read from
	return bounded(file)
}

func bounded(r io.Reader) (string, error) {
	value, err := io.ReadAll(io.LimitReader(r, maxValue+1))
	switch {
	case err != nil:
		return "", fmt.Errorf("reading its value: %w", err)
	case len(value) > maxValue:
		return "", fmt.Errorf("its value is longer than %d KiB", maxValue>>10)
	}
	return strings.TrimRight(string(value), "\r\n"), nil
}

// runHelper runs the helper. What the helper writes to its standard error stays out of
// the error, which others can read.
func (s *Source) runHelper(ctx context.Context, name string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, helperWithin)
	defer cancel()
	cmd := exec.CommandContext(ctx, s.Helper[0], append(slices.Clone(s.Helper[1:]), name)...)
	if cmd.Err == nil && !localfs.CanStart(cmd.Path, "") { // then the shell hangs with the share, and not this process
		cmd.Args = slices.Concat([]string{"sh", "-c", `exec "$@"`, "sh", cmd.Path}, cmd.Args[1:])
		cmd.Path = "/bin/sh"
	}
	cmd.WaitDelay = time.Second
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return "", fmt.Errorf("starting the helper: %w", err)
	}
	value, readErr := bounded(out)
	if readErr != nil {
		cancel()
	}
	if err := cmd.Wait(); err != nil && readErr == nil {
		return "", fmt.Errorf("the helper did not find it: %w", err)
	}
	return value, readErr
}
