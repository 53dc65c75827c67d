package system

import (
	"context"
	"errors"
	"io/fs"

	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/recovery"
)

// BackupCmd is "belfry backup".
type BackupCmd struct {
	cmdutil.OutputFlag
	File   string `arg:"" predictor:"file" help:"The file to write; it may be an earlier backup."`
	Dir    string `default:"belfry-data" placeholder:"DIR" env:"BELFRY_DIR" help:"Data folder of \"belfry up\"."`
	Listen string `default:"${brokers}" env:"BELFRY_LISTEN" help:"Address of the broker of \"belfry up\", if that is running."`
}

func (BackupCmd) Help() string {
	return "Run it as the user of \"belfry up\". The file contains the jobs, tokens and runs as of one instant, your own topics with the offsets of their consumers, the history and the broker's secret. " +
		"It is not encrypted, and only its owner can read it.\n\n" +
		"Examples:\n\n    belfry backup --dir /var/lib/belfry /backups/belfry.tar.zst"
}

// Run writes the backup.
func (c *BackupCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	s.Progress.Say("writing " + c.File)
	done, err := recovery.Backup(ctx, c.Dir, c.Listen, c.File)
	switch {
	case err != nil:
		return missingIsNotFound(err)
	case c.Output == "json":
		return s.PrintJSON(done)
	}
	s.Printf("The file %s contains a backup of the folder %s as of %s (%d bytes). It has secrets, so keep it private.\n", done.File, c.Dir, render.When(done.At), done.Bytes)
	return nil
}

// missingIsNotFound gives an error about a missing file or folder its exit code.
func missingIsNotFound(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return cmdutil.WithExitCode(cmdutil.ExitNotFound, err)
	}
	return err
}
