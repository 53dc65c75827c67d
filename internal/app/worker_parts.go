package app

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"os/exec"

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
	if secrets.Folder != "" {
		o.watchSecrets(ctx, st, secrets.Folder, func() error {
			_, err := os.Stat(secrets.Folder + "/.")
			return err
		})
	}
	if len(secrets.Helper) > 0 {
		o.watchSecrets(ctx, st, secrets.Helper[0], func() error {
			_, err := exec.LookPath(secrets.Helper[0])
			return err
		})
	}
}

// watchSecrets reports a folder or a helper that hangs or has gone. One that has never existed is neither
// refused nor reported, because units and charts name a folder for jobs that may never need it.
func (o *Node) watchSecrets(ctx context.Context, st *stack, path string, look func() error) {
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
