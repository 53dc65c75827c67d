package system

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/alecthomas/kong"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// drainPollEvery is how often "drain --wait" reads the heartbeats.
const drainPollEvery = time.Second

// DrainCmd is "belfry drain".
type DrainCmd struct {
	Worker string `arg:"" help:"Name of the worker or host."`
	// WaitIdle is --wait. It must come before the connection's flag of that name; see ShadowWait.
	WaitIdle bool `help:"Wait until the worker's running commands have finished."`
	cmdutil.BackendFlags
}

// ShadowWait gives "belfry drain" its own --wait. kong refuses two flags of one name in a grammar, and takes
// the first when it parses. BELFRY_WAIT and the settings file still say how long to wait for a broker.
func ShadowWait(k *kong.Kong) error {
	for _, command := range k.Model.Children {
		if command.Name != "drain" {
			continue
		}
		for _, flag := range command.Flags {
			switch flag.Name {
			case "wait":
				flag.Hidden = true
			case "wait-idle":
				flag.Name = "wait"
			}
		}
	}
	return nil
}

func (DrainCmd) Help() string {
	return "The worker does not start new runs, and its running commands finish without a time limit. It stays drained through restarts, until \"belfry undrain\". " +
		"Runs that only this worker can run wait for it, or are skipped, as they would be if it were down.\n\n" +
		"Examples:\n\n    belfry drain web1\n    belfry drain web1 --wait && ssh web1 reboot"
}

// Run sends the request.
func (c *DrainCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	if err := k.Writer.Drain(ctx, c.Worker); err != nil {
		return err
	}
	// The request is stored whether or not the members can be read.
	roster, err := scan.AdvisoryRead(ctx, k.Reader.Members, members.Filter{})
	drain := member.Drain{Worker: c.Worker}
	if w := roster.Worker(c.Worker); w != nil && w.Status == member.StatusLive {
		drain.Running = w.Running()
	}
	joiner := " and will"
	if drain.Running > 0 {
		joiner = ". It will"
	}
	s.Printf("%s%s not start new runs. Undo this with \"%s\"\n", drain.Text(), joiner, member.UndrainCommand(c.Worker))
	if c.WaitIdle {
		return c.awaitIdle(ctx, s, k.Reader)
	}
	if drain.Running > 0 {
		s.Note("list what it runs with \"belfry runs --worker %[1]s --state running\", or wait for that with \"belfry drain %[1]s --wait\"", c.Worker)
	}
	if warning := members.NoSchedulerWarning(&roster, time.Now()); err == nil && warning != "" {
		s.Note("%s", warning)
	}
	return nil
}

// awaitIdle waits until nothing runs on the worker. It outlasts errors, because the wait may take hours.
func (c *DrainCmd) awaitIdle(ctx context.Context, s *cmdutil.Session, from admin.Reader) error {
	s.Progress.Stop()
	wasDrained := false
	for last, again := "", true; again; again = clock.Sleep(ctx, drainPollEvery) {
		roster, err := from.Members(ctx, members.Filter{})
		waitsFor := whyNotIdle(&roster, c.Worker)
		drained := member.FindDrain(roster.Drained, c.Worker) != nil
		wasDrained = wasDrained || drained
		switch {
		case err != nil:
			waitsFor = "an answer: " + cmdutil.Explain(err).Error()
		case wasDrained && !drained && len(roster.Unowned) == 0: // a shard without an owner lists no drains
			return fmt.Errorf("%s was undrained before its runs had ended", c.Worker)
		case waitsFor == "":
			s.Printf("nothing is running on %s\n", c.Worker)
			return nil
		}
		if waitsFor != last && ctx.Err() == nil {
			s.Note("waiting for %s", waitsFor)
		}
		last = waitsFor
	}
	return ctx.Err()
}

// whyNotIdle returns what to wait for until a worker is drained and idle, or "".
func whyNotIdle(roster *member.Roster, name string) string {
	w := roster.Worker(name)
	switch {
	case member.FindDrain(roster.Drained, name) == nil:
		return "a scheduler to handle the request"
	case w == nil, w.Status == member.StatusLeft:
		return ""
	case w.Status != member.StatusLive && w.Unlisted > 0:
		return name + ", which stopped sending heartbeats while it had runs"
	case w.Status == member.StatusSilent:
		return name + " to send a heartbeat"
	case !w.Drained:
		return name + " to learn that it is drained"
	case w.Unlisted > 0: // that includes the runs that it is giving back
		return cmdutil.Counted(cmp.Or(w.Running(), w.Unlisted), "run") + " to end"
	}
	return ""
}

// UndrainCmd is "belfry undrain".
type UndrainCmd struct {
	cmdutil.BackendFlags
	Worker string `arg:"" help:"Name of the worker or host."`
}

func (UndrainCmd) Help() string {
	return "Runs that were missed while the worker was drained start now, if the catch_up setting of their job allows it.\n\n" +
		"Examples:\n\n    belfry undrain web1"
}

// Run sends the request.
func (c *UndrainCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	if err := k.Writer.Undrain(ctx, c.Worker); err != nil {
		return err
	}
	s.Printf("%s can start runs again\n", c.Worker)
	return nil
}
