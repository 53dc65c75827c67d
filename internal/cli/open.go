package cli

import (
	"errors"
	"io/fs"

	"github.com/belfry-cron/belfry/internal/app"
)

type openCmd struct {
	Dir string `default:"belfry-data" placeholder:"DIR" env:"BELFRY_DIR" help:"Data folder of the running \"belfry up\"."`
}

func (openCmd) Help() string {
	return "The URL works once, for a day. Whoever opens it may do everything. It is derived from the secret in the data folder, " +
		"which only its owner can read.\n\nExamples:\n\n    xdg-open \"$(belfry open)\""
}

// Run prints a URL.
func (c *openCmd) Run(s *session) error {
	url, err := app.OpenUp(c.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return notFound("no \"belfry up\" with a web interface runs on the data folder %s; start one, or name its folder with --dir", c.Dir)
	}
	if err != nil {
		return &exitError{exitNotFound, err}
	}
	s.printf("%s\n", url)
	return nil
}
