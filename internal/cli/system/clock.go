package system

import (
	"context"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
)

// ClockCmd is "belfry clock".
type ClockCmd struct {
	Accept ClockAcceptCmd `cmd:"" help:"Confirm that the schedulers' time is right, so that waiting jobs continue."`
}

// ClockAcceptCmd is "belfry clock accept".
type ClockAcceptCmd struct {
	cmdutil.BackendFlags
	cmdutil.OutputFlag
}

func (ClockAcceptCmd) Help() string {
	return "After a clock jump, jobs wait for up to two minutes. If the new time is right, this command ends the wait.\n\n" +
		"If a scheduler starts with a time before its last decisions, it cannot know which time was wrong. Jobs then wait, and \"belfry status\" says so. " +
		"Check the scheduler's clock, and use this command if it is right. Due times that the wrong clock has passed over then run at their time. " +
		"Those that have run, or were skipped on request, do not.\n\n" +
		"Examples:\n\n    belfry clock accept"
}

// Run sends the requests.
func (c *ClockAcceptCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	accepted, err := k.Writer.AcceptClock(ctx)
	switch {
	case err != nil:
		return err
	case c.Output == "json":
		return s.PrintJSON(accepted)
	case accepted.Schedulers > 0:
		s.Printf("accepted %s as the right time. Jobs will continue\n", accepted.Time.Format(time.RFC3339))
		return nil
	case accepted.Jobs > 0:
		s.Printf("accepted %s as the right time. %s will continue\n", accepted.Time.Format(time.RFC3339), cmdutil.Counted(accepted.Jobs, "job"))
		return nil
	}
	s.Printf("no job is waiting for a clock, so nothing was changed\n")
	roster, err := scan.AdvisoryRead(ctx, k.Reader.Members, members.Filter{})
	if err == nil && len(roster.Unowned) > 0 {
		s.Note("some jobs have no scheduler. Start one, and run this command again")
	}
	return nil
}
