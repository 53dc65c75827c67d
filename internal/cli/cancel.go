package cli

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/cli/render"
)

type cancelCmd struct {
	backendFlags
	ID string `arg:"" name:"run" help:"ID of the run, or its first characters."`
}

func (cancelCmd) Help() string {
	return "If the run has started, its command gets SIGTERM, and SIGKILL after 10 s. If it has not, it will not start. " +
		"This also works after its job was deleted.\n\n" +
		"Examples:\n\n    belfry cancel 3f2a9c1e"
}

// Run sends the request.
func (c *cancelCmd) Run(ctx context.Context, s *session) error {
	k, err := c.open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	f, err := findRun(ctx, k, c.ID)
	if err != nil {
		return err
	}
	if f.Ended() {
		s.printf("%s of %s has already ended: %s\n", render.Short(f.ID), f.Job, f.State)
		return nil
	}
	if _, err := k.Cancel(ctx, admin.RefOf(&f)); err != nil {
		return err
	}
	s.printf("%s of %s is being cancelled\n", render.Short(f.ID), f.Job)
	return nil
}
