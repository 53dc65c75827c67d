package runs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/output"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// LogsCmd is "belfry logs".
type LogsCmd struct {
	cmdutil.BackendFlags
	cmdutil.OutputFlag
	ID      string `arg:"" name:"job-or-run" help:"Name of a job, for its last run; or ID of a run, or its first characters."`
	Failed  bool   `help:"Show the job's last run that failed."`
	Follow  bool   `short:"f" help:"Follow the output until the run has ended."`
	Attempt int    `placeholder:"N" help:"Show only this attempt."`
	Host    string `placeholder:"NAME" help:"For a job that runs on every host (each: worker), show only this host. Otherwise the output of each host follows its name."`
	Delete  bool   `help:"Delete the output of a run that has ended, with all excerpts of it."`
	Yes     bool   `short:"y" help:"With --delete, do not ask for confirmation. Required in scripts."`
	rawFlag
}

func (LogsCmd) Help() string {
	return "Prints the command's standard output to standard output, and its standard error " +
		"to standard error. If Belfry only kept the beginning and the end, a line says how much is missing. " +
		"With -o json, each line is a part of the output. On a terminal, control characters are printed as \\uXXXX; --raw prints them unchanged.\n\n" +
		"Examples:\n\n    belfry logs backup\n    belfry logs backup --failed\n    belfry logs 3f2a9c1e -f\n    belfry logs 3f2a9c1e --delete"
}

// Validate is called by kong.
func (c *LogsCmd) Validate() error {
	selectsPart := c.Follow || c.Attempt != 0
	switch {
	case c.Delete && selectsPart:
		return errors.New("--delete removes the output of all attempts, and cannot be combined with --follow or --attempt")
	case c.Delete && c.ID == "": // such as an unset variable, which would select the last run of any job
		return errors.New("the job or run is empty. Name the one whose output you want to delete")
	case c.Yes && !c.Delete:
		return errors.New("--yes only applies to --delete")
	}
	return nil
}

// Run prints the output of a run.
func (c *LogsCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.OpenWithHistory(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	r, err := c.find(ctx, s, k.Reader)
	if err == nil && c.Host != "" {
		r, err = childOn(ctx, k.Reader, &r, c.Host)
	}
	if err != nil {
		return err
	}
	f := runs.OutputRefOf(&r)
	if f.Cluster == "" {
		return fmt.Errorf("%s of %s never started, so it has no output", render.Short(f.ID), render.OneLine(f.Job))
	}
	if c.Delete {
		return c.delete(ctx, s, k.Writer, &r)
	}
	p := &outputPrinter{s: s, json: c.Output == "json", raw: c.Raw}
	if c.Follow && followable(&r) {
		_, err = p.follow(ctx, k.Reader, f, c.Attempt)
		// The run had ended, and the output that it has reported has not come, as when its topic was deleted.
		if err == nil && r.Ended() && p.chunks == 0 {
			return c.noOutput(&r)
		}
		return err
	}
	if r.IsParent() {
		return p.showHosts(ctx, k.Reader, f, c.Attempt)
	}
	var start output.LogStart
	var end output.LogEnd
	err = k.Reader.Output(ctx, f, c.Attempt, func(o run.Output) error {
		start.Add(&o)
		end.Add(&o)
		return p.show(o)
	})
	if err != nil {
		return err
	}
	if start.Expired {
		s.Note("%s", output.StartExpired)
	}
	if p.chunks == 0 {
		return c.noOutput(&r)
	}
	if missing := end.Missing(&r, c.Attempt); missing != "" {
		s.Note("%s", missing)
	}
	return nil
}

// followable reports whether more output of a run may arrive. The last of it can come after the run has ended.
func followable(r *ledger.Run) bool {
	return new(output.LogEnd).Awaited(r, time.Now())
}

// find returns the run that the argument means. Eight or more characters of an ID mean a run
// first, and anything else a job.
func (c *LogsCmd) find(ctx context.Context, s *cmdutil.Session, from admin.Reader) (ledger.Run, error) {
	byID := func() (ledger.Run, error) { return cmdutil.FindRun(ctx, from, c.ID) }
	byJob := func() (ledger.Run, error) { return c.lastOfJob(ctx, s, from) }
	first, second := byJob, byID
	switch {
	case c.Failed, strings.Trim(strings.ToLower(c.ID), "0123456789abcdef-") != "": // a server refuses such an ID
		return byJob()
	case runs.MayBeID(c.ID):
		first, second = byID, byJob
	}
	r, err := first()
	if !isMissing(err) {
		return r, err
	}
	if r, err := second(); !isMissing(err) {
		return r, err
	}
	return r, err
}

func isMissing(err error) bool {
	return errors.As(err, new(*runs.NotFoundError)) || errors.As(err, new(*jobs.NotFoundError))
}

// lastOfJob returns the run of the job that started last. With --follow, one that is due but has not
// started comes before one that has ended.
func (c *LogsCmd) lastOfJob(ctx context.Context, s *cmdutil.Session, from admin.Reader) (ledger.Run, error) {
	now := time.Now()
	wanted := func(r *ledger.Run) bool {
		phase := waits.RunPhase(r, now)
		if c.Failed {
			return phase == waits.PhaseFailed
		}
		return !cmdutil.StartOf(r).IsZero() || phase == waits.PhaseFailed || c.Follow && phase == waits.PhaseWaiting
	}
	_, gone := from.Job(ctx, c.ID)
	if gone != nil && !errors.As(gone, new(*jobs.NotFoundError)) {
		return ledger.Run{}, gone
	}
	all, err := cmdutil.RecentRuns(ctx, from, runs.Filter{Job: c.ID, Brief: true}, wanted)
	if c.Host != "" && err == nil && len(all) > 0 {
		all, err = runsOnHost(ctx, from, &all[0], c.Host)
	}
	all = slices.DeleteFunc(all, func(r ledger.Run) bool { return !wanted(&r) })
	switch {
	case len(all) == 0 && gone != nil:
		return ledger.Run{}, gone
	case err != nil:
		return ledger.Run{}, err
	case len(all) == 0 && c.Failed:
		return ledger.Run{}, cmdutil.NotFound("no run of %s has failed in the retained history", c.ID)
	case len(all) == 0:
		return ledger.Run{}, cmdutil.NotFound("no run of %[1]s has started in the retained history; \"belfry show %[1]s\" says when one will", c.ID)
	}
	r := slices.MaxFunc(all, func(a, b ledger.Run) int {
		if c.Follow && a.Ended() != b.Ended() {
			return b.EndedAt.Compare(a.EndedAt) // the unfinished one has no end
		}
		if c.Follow && !a.Ended() && cmdutil.StartOf(&a).IsZero() && cmdutil.StartOf(&b).IsZero() {
			return b.Due.Compare(a.Due) // the earliest starts first
		}
		return cmdutil.ByStart(a, b)
	})
	s.Note("run %s of %s, due %s: %s", render.Short(r.ID), r.Job, render.When(r.Due), waits.ShownPhase(&r, now))
	return r, nil
}

// noOutput returns an error that explains why there is no output, or nil if the
// run wrote nothing.
func (c *LogsCmd) noOutput(r *ledger.Run) error {
	last, started := r.Last()
	switch {
	case c.Attempt > len(r.Attempts):
		return cmdutil.NotFound("%s has had %d attempts", render.Short(r.ID), len(r.Attempts))
	case !started || last.StartedAt.IsZero():
		return fmt.Errorf("%s has not started (it is %s); -f waits for it", render.Short(r.ID), render.OneLine(string(r.State)))
	case last.Outcome == nil:
		return fmt.Errorf("%s has written nothing yet; -f waits for it", render.Short(r.ID))
	case last.Outcome.OutputBytes == 0:
		return nil // it wrote nothing
	}
	return fmt.Errorf("the output of %s has been deleted, has not arrived yet, or was refused by Kafka (see the log of %s)", render.Short(r.ID), last.Worker)
}
