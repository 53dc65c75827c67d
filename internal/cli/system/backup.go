package system

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/alecthomas/kong"

	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/internal/recovery"
)

// BackupCmd is "belfry backup".
type BackupCmd struct {
	cmdutil.OutputFlag
	File   string `arg:"" predictor:"file" help:"The file to write; it may be an earlier backup."`
	Dir    string `default:"belfry-data" placeholder:"DIR" env:"BELFRY_DIR" help:"Data folder of \"belfry up\"."`
	Listen string `default:"${brokers}" env:"BELFRY_LISTEN" help:"Address of the broker of \"belfry up\", if that is running."`

	Brokers []string `placeholder:"HOST:PORT" default:"${brokers}" env:"BELFRY_BROKERS" help:"Find \"belfry up\" at this address, as the other commands do."`
}

func (BackupCmd) Help() string {
	return "Run it as the user of \"belfry up\". The file contains the jobs, tokens and runs as of one instant, your own topics with the offsets of their consumers, the history and the broker's secret. " +
		"It is not encrypted, and only its owner can read it.\n\n" +
		"Examples:\n\n    belfry backup --dir /var/lib/belfry /backups/belfry.tar.zst"
}

// Run writes the backup.
func (c *BackupCmd) Run(ctx context.Context, s *cmdutil.Session, parsed *kong.Context) error {
	typedBrokers := slices.ContainsFunc(parsed.Path, func(p *kong.Path) bool {
		return p.Flag != nil && p.Flag.Name == "brokers" && !p.Resolved
	})
	dir, addresses, err := c.findUp(s, typedBrokers)
	if err != nil {
		return err
	}
	s.Progress.Say("writing " + c.File)
	done, err := recovery.Backup(ctx, dir, addresses, c.File)
	switch {
	case err != nil:
		return missingIsNotFound(err)
	case c.Output == "json":
		return s.PrintJSON(done)
	}
	s.Printf("The file %s contains a backup of the folder %s as of %s (%d bytes). It has secrets, so keep it private.\n", done.File, dir, render.When(done.At), done.Bytes)
	return nil
}

// findUp returns the data folder, and the addresses at which its broker may listen. Without --dir, it takes the
// folder of the "belfry up" at --brokers. If that address only comes from the environment or the settings, the
// default folder goes first, because scripts for older releases rely on that.
func (c *BackupCmd) findUp(s *cmdutil.Session, typedBrokers bool) (dir string, addresses []string, err error) {
	dir, addresses = c.Dir, []string{c.Listen}
	if len(c.Brokers) != 1 {
		return dir, addresses, nil
	}
	other := c.Brokers[0]
	secret, announced := broker.SecretFile(cmdutil.SecretFolders(), other)
	_, statErr := os.Stat(dir)
	nothingElseNamed := errors.Is(statErr, fs.ErrNotExist) && c.Listen == cmdutil.DefaultListen
	meansRunningUp := typedBrokers || nothingElseNamed
	switch {
	case dir != defaultDir:
	case announced && meansRunningUp:
		dir = filepath.Dir(secret)
	case typedBrokers:
		return "", nil, cmdutil.NotFound("no \"belfry up\" of this user is known at %s; name its data folder with --dir", other)
	}
	own, _ := filepath.Abs(broker.SecretIn(dir)) // without one, both addresses are tried
	switch {
	case announced && secret == own:
		addresses = []string{other}
	case announced && dir == defaultDir:
		s.Note("warning: the \"belfry up\" at %s uses the folder %s, not %s. To back up that one, pass it as --dir", other, filepath.Dir(secret), dir)
	case !announced && other != c.Listen && other != cmdutil.DefaultListen: // a service cannot announce its broker
		addresses = append(addresses, other)
	}
	return dir, addresses, nil
}

// defaultDir is the default of --dir.
const defaultDir = "belfry-data"

// missingIsNotFound gives an error about a missing file or folder its exit code.
func missingIsNotFound(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return cmdutil.WithExitCode(cmdutil.ExitNotFound, err)
	}
	return err
}
