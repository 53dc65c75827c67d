package cli

import (
	"context"
)

type pauseCmd struct {
	backendFlags
	Job string `arg:"" help:"Name of the job."`
}

func (pauseCmd) Help() string {
	return "The due times of a paused job are skipped. Runs that have started continue.\n\n" +
		"Examples:\n\n    belfry pause backup\n    belfry resume backup"
}

// Run sends the request.
func (c *pauseCmd) Run(ctx context.Context, s *session) error {
	k, err := c.open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	if _, err := k.Pause(ctx, c.Job, ""); err != nil {
		return err
	}
	s.printf("%s is paused; \"belfry resume %s\" resumes it\n", c.Job, c.Job)
	return nil
}
