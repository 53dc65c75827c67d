package runs

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/outcome"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// CancelCmd is "belfry cancel".
type CancelCmd struct {
	cmdutil.BackendFlags
	ID  string `arg:"" optional:"" name:"run" help:"ID of the run or of a chain, or its first characters."`
	Job string `placeholder:"NAME" help:"Instead of one run, cancel all waiting runs of this job."`

	Timers bool `help:"With --job, also cancel the job's timers (see 'belfry timer') that are overdue."`
}

func (CancelCmd) Help() string {
	return "If the run has started, its command gets SIGTERM, and SIGKILL after 10 s. If it has not, it will not start. " +
		"This also works after its job was deleted, and for a lost run whose command may still be running. To cancel all runs of a \"belfry run --downstream\", a backfill or a repair, pass the ID that it printed.\n\n" +
		"--job clears a backlog: it cancels the job's runs that are waiting to start, including requested runs and retries. " +
		"Running commands, backfills and later due times are not affected.\n\n" +
		"Examples:\n\n    belfry cancel 3f2a9c1e\n    belfry cancel --job import"
}

// Validate is called by kong.
func (c *CancelCmd) Validate() error {
	if (c.ID != "") == (c.Job != "") {
		return errors.New("name either a run, or a job with --job")
	}
	if c.Timers && c.Job == "" {
		return errors.New("--timers needs --job")
	}
	return nil
}

// Run sends the request.
func (c *CancelCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	if c.Timers { // first, or they would take the places of the cancelled runs
		n, err := timers.CancelDue(ctx, k.Reader, k.Writer, c.Job, time.Now())
		s.Printf("cancelled %s of %s\n", cmdutil.Counted(n, "due timer"), c.Job)
		if err != nil {
			return err
		}
	}
	if c.Job != "" {
		return c.cancelBacklog(ctx, s, k.Writer)
	}
	f, err := k.Reader.Run(ctx, c.ID)
	missing := errors.As(err, new(*runs.NotFoundError))
	if missing || strings.HasPrefix(c.ID, "key-") { // as with an idempotency key
		if err := changeChain(ctx, s, k.Writer, c.ID, chains.ChainStop, "is being cancelled"); !errors.As(err, new(*chains.NotFoundError)) {
			return err
		}
	}
	if missing && cmdutil.MayAppear(c.ID) { // otherwise a second search would only take as long again
		f, err = cmdutil.FindRun(ctx, k.Reader, c.ID)
	}
	if err != nil {
		return err
	}
	if f.Ended() && !commandMayContinue(ctx, k.Reader, &f) {
		s.Printf("%s\n", outcome.Ended(&f, cmdutil.StateWord(f.State, s.OutTTY)).Text)
		return nil
	}
	sent, err := k.Writer.Cancel(ctx, runs.RefOf(&f), nil)
	if err != nil {
		return err
	}
	s.Printf("%s\n", outcome.Cancel(&f, &f).Text)
	if f.Ended() {
		return nil
	}
	for _, warning := range sent.Warnings {
		s.Note("warning: %s", warning)
	}
	if j, err := k.Reader.Job(ctx, f.Job); err == nil { // the job may have been deleted
		if note := cancelNote(&f, &j.Job.Action); note != "" {
			s.Note("%s", note)
		}
	}
	return nil
}

// commandMayContinue reports whether r has ended as lost, and its worker has not said that the command has ended.
func commandMayContinue(ctx context.Context, from admin.Inspector, r *ledger.Run) bool {
	j, err := from.JobStatus(ctx, r.Job)
	return err == nil && j.LostCommands.Has(r.ID)
}

// cancelNote says what a cancel does if the attempt of r may go on without its worker, and otherwise returns "".
// The ledger does not tell an attempt that was handed over from one that has not started.
func cancelNote(r *ledger.Run, a *job.Action) string {
	stop := a.Kind().Properties().StopCommand
	again := slices.ContainsFunc(r.Notes, func(n ledger.Note) bool { return n.Type == run.EventRecalling && n.Reason == run.ReasonCancelled })
	switch {
	case stop == nil:
	case r.State == run.StateStarted && again:
		return "the run ends when its worker has stopped it. If that worker is gone, the next worker stops it"
	case r.State != run.StateWaiting || len(r.Attempts) == 0 || !run.Reason(r.Reason).IsObstacle():
	case again:
		return "the run is cancelled, but its work may still be running. Stop it with: " + stop(a, string(r.ID))
	default:
		return "if the run has started, it continues until a worker of " + r.Cluster + " is available to stop it. Cancel again to end the run without stopping its work"
	}
	return ""
}

func (c *CancelCmd) cancelBacklog(ctx context.Context, s *cmdutil.Session, to admin.RunWriter) error {
	sent, err := to.CancelBacklog(ctx, c.Job, nil)
	if err != nil {
		return err
	}
	s.Printf("%s\n", outcome.CancelBacklog(&sent, false).Text)
	s.NoteAll(sent.Warnings)
	return nil
}
