package runs

import (
	"context"
	"errors"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/outcome"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
)

// DismissCmd is "belfry dismiss".
type DismissCmd struct {
	cmdutil.BackendFlags
	Jobs []string `arg:"" name:"job" help:"Names of jobs, or patterns such as 'etl/*'."`
}

func (DismissCmd) Help() string {
	return "If a run was skipped because of a dependency, its job shows as blocked until you repair or dismiss that run. " +
		"Dismiss it if you do not want it to run. It stays skipped and does not unblock other jobs, and a repair or a backfill can still run it. " +
		"Use \"belfry cancel\" for runs that are still waiting.\n\nExamples:\n\n    belfry dismiss report\n    belfry dismiss 'etl/*'"
}

// Run dismisses the lost due times of each job.
func (c *DismissCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	statuses, err := k.Reader.Jobs(ctx, jobs.Selector{Names: c.Jobs}.Filter())
	if err != nil {
		return err
	}
	for _, name := range c.Jobs {
		if !slices.ContainsFunc(statuses, func(j jobs.JobStatus) bool { return jobs.Selector{Names: []string{name}}.Match(&j.Job.Job) }) {
			return &jobs.NotFoundError{Job: name}
		}
	}
	statuses = slices.DeleteFunc(statuses, func(j jobs.JobStatus) bool {
		return j.Blocked == nil || !jobs.Selector{Names: c.Jobs}.Match(&j.Job.Job)
	})
	if len(statuses) == 0 {
		s.Printf("there are no skipped runs to dismiss\n")
	}
	for i := range statuses {
		if err := dismiss(ctx, s, k, statuses[i].Job.Job.Name, statuses[i].Blocked); err != nil {
			return err
		}
	}
	return nil
}

// dismiss sends the request for one job, and waits for the shard's decision.
func dismiss(ctx context.Context, s *cmdutil.Session, k *admin.Backend, name string, b *jobstate.Blocked) error {
	if b.Waiting > 0 {
		s.Note("%s still has %s; \"belfry cancel --job %[1]s\" cancels the waiting ones", name, cmdutil.Counted(b.Waiting, "blocked run"))
	}
	if b.LastLost == "" {
		return nil
	}
	ref, done := runs.Ref{ID: b.LastLost, Job: name, Due: b.LastLostDue}, false
	if _, err := k.Writer.Discard(ctx, ref, requests.SendOptions{}); err != nil {
		return err
	}
	err := cmdutil.Poll(ctx, decisionWait, func() (bool, error) {
		r, err := runs.Find(ctx, k.Reader, ref)
		if done = !r.DiscardedAt.IsZero(); errors.As(err, new(*runs.NotFoundError)) { // its events have been deleted
			return false, nil
		}
		return done, err
	})
	s.Printf("%s\n", outcome.Dismiss(name, b, done).Text)
	return err
}
