package app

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

	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
	"github.com/belfry-cron/belfry/internal/worker/secret"
)

// openWorkerParts opens the parts that the flags of workers name, except for executors.
func (o *Node) openWorkerParts(ctx context.Context, st *stack, secrets *secret.Source) {
	if file := o.Settings.CallCA; file != "" {
		roots := &renewed[x509.CertPool]{files: []string{file}, load: func() (*x509.CertPool, error) { return CallRoots(file) }}
		o.Settings.CallRoots = roots.current
		o.Settings.CallRootsRead = func() bool { return roots.loaded.Load() != nil }
		o.parts.open(ctx, st, part{partKind: kindOf(partCallCA), setting: absolutePaths(file), usage: true, try: roots.refresh})
	}
	var late []func() bool
	if secrets.Folder != "" {
		late = append(late, o.watchSecrets(ctx, st, secrets.Folder, o.parts.secretsFolder(ctx, secrets.Folder)))
	}
	if len(secrets.Helper) > 0 {
		late = append(late, o.watchSecrets(ctx, st, secrets.Helper[0], func() error {
			_, err := exec.LookPath(secrets.Helper[0])
			return err
		}))
	}
	secrets.IsLate = func() bool { return slices.ContainsFunc(late, func(isLate func() bool) bool { return isLate() }) }
}

// mountWait is how long after the start of a process an empty folder of secrets counts as not mounted yet.
const mountWait = 2 * time.Minute

// secretsFolder returns the check of a folder of secrets. A mount point is an empty folder until it is mounted. But
// so is a folder whose last secret was removed, so that only counts shortly after the start.
func (ps *parts) secretsFolder(ctx context.Context, folder string) func() error {
	began, withFiles := time.Now(), append(absolutePaths(folder), "with files")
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
			ps.worked.add(ctx, partSecrets, withFiles)
		case time.Since(began) < mountWait && ps.worked.has(partSecrets, withFiles):
			return fmt.Errorf("%s is empty, and may not be mounted yet", folder)
		}
		return nil
	}
}

// watchSecrets reports a folder or a helper that hangs or has gone. One that has never existed is neither
// refused nor reported, because units and charts name a folder for jobs that may never need it. isLate says
// whether it has gone now.
func (o *Node) watchSecrets(ctx context.Context, st *stack, path string, look func() error) (isLate func() bool) {
	ps, setting := o.parts, absolutePaths(path)
	ps.open(ctx, st, part{partKind: kindOf(partSecrets), try: func(ctx context.Context, _ *roles) error {
		err := blocking.Run(ctx, &ps.files, path, fileWait, look)
		switch {
		case err == nil:
			ps.worked.add(ctx, partSecrets, setting)
		case errors.Is(err, blocking.ErrTimedOut):
			return fmt.Errorf("reading %s: %w", path, err)
		case ps.worked.has(partSecrets, setting):
			return err
		}
		return nil
	}})
	return func() bool { return look() != nil && ps.worked.has(partSecrets, setting) }
}

// CallRoots returns the system's certificates and those in the file of --call-ca.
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
