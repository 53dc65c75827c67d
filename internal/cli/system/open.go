package system

import (
	"errors"
	"io/fs"

	"github.com/belfry-cron/belfry/internal/app/embedded"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
)

// OpenCmd is "belfry open".
type OpenCmd struct {
	Dir string `default:"belfry-data" placeholder:"DIR" env:"BELFRY_DIR" help:"Data folder of the running \"belfry up\"."`
}

func (OpenCmd) Help() string {
	return "The URL works once, for a day. Whoever opens it gets full admin access. It is derived from the secret in the data folder, " +
		"which only its owner can read.\n\nExamples:\n\n    xdg-open \"$(belfry open)\""
}

// Run prints a URL.
func (c *OpenCmd) Run(s *cmdutil.Session) error {
	url, err := embedded.LoginURL(c.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return cmdutil.NotFound("no web interface is running for the data folder %s. Start \"belfry up\", or choose another folder with --dir", c.Dir)
	}
	if err != nil {
		return cmdutil.WithExitCode(cmdutil.ExitNotFound, err)
	}
	s.Printf("%s\n", url)
	return nil
}
