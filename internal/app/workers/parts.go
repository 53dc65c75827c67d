package workers

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/app/reload"
	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
	"github.com/belfry-cron/belfry/internal/worker"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// mountWait is how long after the start of a process an empty folder of secrets counts as not mounted yet.
const mountWait = 2 * time.Minute

// Parts has the settings for workers, connected to the optional parts that watch their files.
type Parts struct {
	settings executor.Settings
	commands worker.Commands
}

// OpenParts starts to watch the files that the flags of workers name: --call-ca, and the folder and the helper for secrets.
// A role calls it before it connects to Kafka, so that a mistake is refused before anything has changed.
func OpenParts(ctx context.Context, parts *lifecycle.Parts, stack *lifecycle.Stack, settings executor.Settings, commands worker.Commands) Parts {
	opened := Parts{settings: settings, commands: commands}
	if file := settings.CallCA; file != "" {
		roots := reload.New(func() (*x509.CertPool, error) { return CallRoots(file) }, file)
		opened.settings.CallRoots = roots.Current
		opened.settings.CallRootsRead = func() bool { return roots.Last() != nil }
		parts.Open(ctx, stack, lifecycle.Part{
			Name: lifecycle.PartCallCA, Setting: lifecycle.AbsolutePaths(file),
			Try: func(ctx context.Context, _ *lifecycle.Group) lifecycle.Result {
				return lifecycle.Result{Err: roots.Refresh(ctx), Usage: true}
			},
		})
	}
	var sources []secretsSource
	if folder := commands.Secrets.Folder; folder != "" {
		sources = append(sources, newSecretsSource(parts, folder, folderCheck(ctx, parts.Worked(), folder)))
	}
	if helper := commands.Secrets.Helper; len(helper) > 0 {
		sources = append(sources, newSecretsSource(parts, helper[0], func() error {
			_, err := exec.LookPath(helper[0])
			return err
		}))
	}
	for _, source := range sources {
		parts.Open(ctx, stack, lifecycle.Part{Name: lifecycle.PartSecrets, Try: source.try})
	}
	opened.commands.Secrets.IsLate = func() bool { return slices.ContainsFunc(sources, secretsSource.hasGone) }
	return opened
}

// secretsSource is a folder or a helper program from which workers get secrets.
type secretsSource struct {
	parts   *lifecycle.Parts
	path    string
	setting []string
	// check returns an error if the source is not there. It may hang.
	check func() error
}

// newSecretsSource describes the folder or the program at path. check tells whether it is there.
func newSecretsSource(parts *lifecycle.Parts, path string, check func() error) secretsSource {
	return secretsSource{parts: parts, path: path, setting: lifecycle.AbsolutePaths(path), check: check}
}

// try reports a source of secrets as down if it hangs or has gone. One that has never existed is neither refused nor
// reported, because units and charts name a folder that the jobs may never need.
func (s secretsSource) try(ctx context.Context, _ *lifecycle.Group) lifecycle.Result {
	err := s.parts.CheckFile(ctx, s.path, s.check)
	switch {
	case err == nil:
		s.parts.Worked().Add(ctx, lifecycle.PartSecrets, s.setting)
	case errors.Is(err, blocking.ErrTimedOut):
		return lifecycle.Result{Err: fmt.Errorf("reading %s: %w", s.path, err), Cause: lifecycle.Outage}
	case s.parts.Worked().Has(lifecycle.PartSecrets, s.setting):
		return lifecycle.Result{Err: err, Cause: lifecycle.Outage}
	}
	return lifecycle.Result{}
}

// hasGone reports whether the source is missing now, although it has been there before. A run that lacks a secret then
// waits for it instead of failing.
func (s secretsSource) hasGone() bool {
	return s.check() != nil && s.parts.Worked().Has(lifecycle.PartSecrets, s.setting)
}

// folderCheck returns a function that fails while a folder of secrets is missing, or seems not to be mounted yet.
// A mount point is an empty folder until it is mounted. But so is a folder whose last secret was removed, so an empty
// one only fails shortly after the start, and if it has had files before.
func folderCheck(ctx context.Context, worked *lifecycle.WorkedSettings, folder string) func() error {
	began := time.Now()
	withFiles := append(lifecycle.AbsolutePaths(folder), "with files")
	return func() error {
		dir, err := os.Open(folder + "/.")
		if errors.Is(err, fs.ErrPermission) { // a folder that cannot be listed may still have secrets
			_, err = os.Stat(folder + "/.")
			return err
		}
		if err != nil {
			return err
		}
		defer func() { _ = dir.Close() }() // only read from
		names, _ := dir.Readdirnames(1)
		switch {
		case len(names) > 0:
			worked.Add(ctx, lifecycle.PartSecrets, withFiles)
		case time.Since(began) < mountWait && worked.Has(lifecycle.PartSecrets, withFiles):
			return fmt.Errorf("%s is empty, and may not be mounted yet", folder)
		}
		return nil
	}
}

// CallRoots returns the CA certificates that the HTTP calls of jobs trust: the system's, and those in the file of --call-ca.
func CallRoots(file string) (*x509.CertPool, error) {
	pem, err := textfile.Load(os.Open, file)
	if err != nil {
		return nil, fmt.Errorf("--call-ca: %w", err)
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		return nil, fmt.Errorf("reading the system's CA certificates: %w", err)
	}
	if !roots.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("--call-ca: %s contains no PEM certificate", file)
	}
	return roots, nil
}
