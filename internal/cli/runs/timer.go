package runs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

// TimerCmd is "belfry timer".
type TimerCmd struct {
	Set    timerSetCmd    `cmd:"" help:"Set a timer, or replace the one with the same key."`
	Cancel timerCancelCmd `cmd:"" help:"Cancel a timer."`
	List   timerListCmd   `cmd:"" help:"List the timers of a job."`
	Show   timerShowCmd   `cmd:"" help:"Show what has happened to a timer."`
}

// timerArgs name a timer.
type timerArgs struct {
	cmdutil.BackendFlags
	cmdutil.OutputFlag
	Job string `arg:"" help:"Name of the job."`
	Key string `arg:"" help:"Key of the timer. Write -- before one that begins with a dash."`
}

// change sends a request about the timer, and prints its result.
func (c *timerArgs) change(ctx context.Context, s *cmdutil.Session, r run.TimerRequest) error {
	if err := run.CheckTimerKey(c.Key); err != nil {
		return cmdutil.UsageError(err)
	}
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	r.Key = c.Key
	results, err := k.Writer.ChangeTimers(ctx, c.Job, []run.TimerRequest{r})
	if err != nil {
		return err
	}
	if err = results[0].Err(c.Job); c.Output == "json" {
		return errors.Join(s.PrintJSON(results[0]), err)
	} else if err == nil {
		s.Printf("%s\n", timerText(c.Job, &results[0]))
	}
	return err
}

// timerText describes the result of a request that was not refused.
func timerText(job string, r *timers.Result) string {
	name := fmt.Sprintf("timer %q of %s", r.Key, job)
	var sentences []string
	for _, hold := range r.Held {
		sentences = append(sentences, fmt.Sprintf(`. The job is held for %s. To end the hold, run "%s"`, hold, jobs.ReleaseCommand(job, hold)))
	}
	holds := strings.Join(sentences, "")
	switch {
	case r.Result == timers.Accepted:
		return "the request for " + name + ` is stored, but no scheduler has answered yet; "belfry timer show" shows its result`
	case r.State == timer.StateFired:
		return name + " has already fired, as run " + render.Short(r.Run)
	case r.State == timer.StateCancelled:
		return name + " is cancelled"
	case r.Paused:
		return name + " is set to " + render.When(r.At) + `, but does not fire while the job is paused. To resume the job, run "belfry resume ` + job + `"` + holds
	case holds != "":
		return name + " is set to " + render.When(r.At) + ", but does not fire during a hold" + holds
	case r.Result == timer.Replaced:
		return name + " is replaced, and fires at " + render.When(r.At)
	}
	return name + " fires at " + render.When(r.At)
}

type timerSetCmd struct {
	timerArgs
	In string           `xor:"when" required:"" placeholder:"DURATION" help:"Fire after this time, such as 30m or 2d."`
	At cmdutil.TimeFlag `xor:"when" required:"" placeholder:"TIME" help:"Fire at this time, in this host's zone unless it names one."`
	paramFlag
}

func (timerSetCmd) Help() string {
	return "The job's definition must have a \"timers\" field (docs/jobs/timers.md). A time in the past fires at once.\n\n" +
		"Examples:\n\n    belfry timer set expire order-17 --in 30m --param reason=late\n    belfry timer set expire order-18 --at \"tomorrow 06:00\""
}

// Run sets a timer.
func (c *timerSetCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	at, err := c.At.Later(time.Now())
	if err != nil {
		return err
	}
	if at.IsZero() {
		delay, ok := schedule.SpeltDuration(c.In)
		if !ok {
			return cmdutil.UsageError(fmt.Errorf("--in %.40q: must be a duration such as 30m or 2d", c.In))
		}
		at = time.Now().Add(delay)
	}
	return c.change(ctx, s, run.TimerRequest{Type: run.TimerSet, At: at.UTC(), Params: c.Param})
}

type timerCancelCmd struct{ timerArgs }

func (timerCancelCmd) Help() string {
	return "The exit code is 1 if the timer has already fired, and 4 if there is no such timer.\n\n" +
		"Examples:\n\n    belfry timer cancel expire order-17"
}

// Run cancels a timer.
func (c *timerCancelCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	return c.change(ctx, s, run.TimerRequest{Type: run.TimerCancel})
}

type timerListCmd struct {
	cmdutil.BackendFlags
	cmdutil.OutputFlag
	Job       string `arg:"" help:"Name of the job."`
	State     string `enum:"pending,fired,cancelled,all" default:"pending" help:"Which timers: ${enum}."`
	KeyPrefix string `placeholder:"TEXT" help:"Only timers whose keys begin with this."`
	Limit     int    `short:"n" default:"50" help:"Show this many, at most 1000."`
}

func (timerListCmd) Help() string {
	return "The earliest come first. Timers that have fired or were cancelled are kept for a day.\n\n" +
		"Examples:\n\n    belfry timer list expire\n    belfry timer list expire --state fired -o json"
}

// Run lists timers.
func (c *timerListCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	if c.Limit < 1 || c.Limit > timers.MaxList {
		return cmdutil.UsageError(fmt.Errorf("--limit must be from 1 to %d", timers.MaxList))
	}
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	list, err := k.Reader.Timers(ctx, timers.Filter{Job: c.Job, Prefix: c.KeyPrefix, State: timer.State(strings.TrimPrefix(c.State, "all")), Limit: c.Limit})
	if err != nil {
		return err
	}
	if list.Next != "" {
		defer s.Note("these are %d of %d timers; see --limit and --key-prefix", len(list.Timers), list.Total)
	}
	if c.Output == "json" {
		return s.PrintJSON(list.Timers)
	}
	unprocessed := members.UnprocessedNote(ctx, k.Reader, time.Now())
	if unprocessed != "" {
		defer s.Note("%s", unprocessed)
	}
	t := render.NewTable("KEY", "STATE", "AT", "RUN")
	for _, one := range list.Timers {
		t.Add(one.Key, string(one.State), one.At, render.OrDash(render.Short(one.Run)))
	}
	return s.Table(t, c.Job+" has no matching timers")
}

type timerShowCmd struct{ timerArgs }

func (timerShowCmd) Help() string {
	return "Shows when the timer was set, replaced, cancelled or fired, with its run.\n\n" +
		"Examples:\n\n    belfry timer show expire order-17"
}

// Run tells the story of a timer.
func (c *timerShowCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	one, err := timers.Find(ctx, k.Reader, c.Job, c.Key)
	if err != nil {
		return err
	}
	if c.Output == "json" {
		return s.PrintJSON(one)
	}
	s.Printf("timer %q of %s: %s\n", one.Key, one.Job, one.State)
	for _, name := range slices.Sorted(maps.Keys(one.Params)) {
		s.Printf("  %s=%q\n", name, one.Params[name])
	}
	if one.State == timer.StatePending && time.Since(one.At) > silence {
		defer s.Note(`the timer is due, but waits while its job is paused, in a blackout, busy or without a worker; see "belfry show %s"`, one.Job)
	}
	if one.State == timer.StateFired {
		if r, err := k.Reader.Run(ctx, string(one.Run)); err == nil && r.Ended() { // a token for timers may not read runs
			defer s.Note("%s", fate(s, &r))
		}
	}
	t := render.NewTable("TIME", "RUN", "WHAT…")
	for _, change := range one.Story {
		t.Add(change.Time, render.OrDash(render.Short(change.Run)), change.Text(render.When))
	}
	return s.Table(t, "")
}
