package jobs

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/recalls"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// DeleteCmd is "belfry delete".
type DeleteCmd struct {
	cmdutil.BackendFlags
	Job string `arg:"" help:"Name of the job."`
	Yes bool   `short:"y" help:"Do not ask for confirmation. Without a terminal, the job is deleted without asking anyway."`
}

func (DeleteCmd) Help() string {
	return "A command that has started runs to its end, without retries; \"belfry cancel\" stops it sooner. " +
		"The job's other runs do not start. Its old runs stay in the history. A job that others depend on cannot be deleted. " +
		"\"belfry apply --prune\" deletes all jobs that are no longer in a file.\n\n" +
		"Examples:\n\n    belfry delete backup"
}

// Run deletes the job.
func (c *DeleteCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	j, err := k.Reader.Job(ctx, c.Job)
	if err != nil {
		return err
	}
	noteLostTimers(ctx, s, k.Reader, c.Job)
	if !c.Yes && s.TypedAtPrompt() {
		if ok, err := s.Confirm(ctx, "Delete job "+c.Job+"?", false); !ok {
			return cmp.Or(err, errors.New("nothing was deleted"))
		}
	}
	var pending recalls.Set
	if err := k.Writer.DeleteJob(ctx, c.Job, edits.AnyVersion, &pending); err != nil {
		return err
	}
	s.Printf("%s is deleted\n", c.Job)
	for _, warning := range pending.Warnings(ctx) {
		s.Note("warning: %s", warning)
	}
	noteRunning(ctx, s, k.Reader, c.Job)
	if source := j.Job.Source; source != "" {
		if _, err := os.Stat(source); err == nil {
			s.Note(`the job came from %s. Remove it there too, or it will come back the next time that it is applied from that file`, source)
		}
	}
	return nil
}

// noteLostTimers says how many timers go with a job. Deleting needs no right to read them.
func noteLostTimers(ctx context.Context, s *cmdutil.Session, from admin.Inspector, name string) {
	st, err := scan.AdvisoryRead(ctx, from.JobStatus, name)
	lost := st.PendingTimers + st.UnstartedTimers
	switch {
	case errors.Is(err, scan.ErrAdvisoryTimeout):
		s.Note("%s: could not check for pending timers: %v", name, err)
	case err == nil && lost > 0:
		s.Note("%s: %s", name, timers.LostText(name, lost))
	}
}

// noteRunning names the started runs of deleted jobs. The jobs are deleted whether or not
// it can read them, so an error is only a note.
func noteRunning(ctx context.Context, s *cmdutil.Session, from admin.Reader, names ...string) {
	f := runs.Filter{States: []run.State{run.StateStarted}, Since: time.Now()}
	switch len(names) {
	case 0:
		return
	case 1:
		f.Job = names[0]
	}
	list, err := scan.AdvisoryRead(ctx, from.Runs, f)
	if err != nil && !errors.As(err, new(*jobs.NotFoundError)) {
		s.Note("running commands continue, but could not be listed: %v", err)
	}
	for i := range list.Runs {
		if r := &list.Runs[i]; slices.Contains(names, r.Job) {
			s.Note("%[1]s of %[2]s is still running; \"belfry cancel %[1]s\" stops it", render.Short(r.ID), r.Job)
		}
	}
}
