package cli

import (
	"context"
	"errors"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/run"
)

type runCmd struct {
	backendFlags
	Job string            `arg:"" help:"Name of the job."`
	Env map[string]string `placeholder:"NAME=VALUE" mapsep:"none" help:"Set an environment variable for this run; can be repeated."`
	paramFlag
	needsFlags
	Follow bool `short:"f" help:"Print the output until the run has ended."`
	rawFlag
}

// paramFlag gives values to the parameters of a job.
type paramFlag struct {
	Param map[string]string `placeholder:"NAME=VALUE" mapsep:"none" help:"Set a parameter that the job declares; can be repeated. See docs/parameters.md."`
}

func (runCmd) Help() string {
	return "The job's overlap policy, retries and cluster apply as for every run. " +
		"With --follow, the exit code is 0 if the run succeeds and 5 if it does not. " +
		"A job with needs waits for their latest due times. With --downstream, --env, --param, --ignore-needs and --follow apply to this job only.\n\n" +
		"Examples:\n\n    belfry run backup\n    belfry run backup --follow\n    belfry run export --param region=us\n    belfry run extract --downstream\n    belfry run backup --env REGION=us --env DRY_RUN=1"
}

// silence is how long a followed run may print nothing before the user gets a
// hint. It may wait for a worker.
const silence = 5 * time.Second

// Run requests a run and, with --follow, follows it until it ends.
func (c *runCmd) Run(ctx context.Context, s *session) error {
	k, err := c.open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	if len(c.Env) > 0 {
		if j, err := k.Job(ctx, c.Job); err == nil && j.Job.Signature != "" {
			s.note("%s is signed without these variables: workers that only run signed jobs refuse this run", c.Job)
		}
	}
	began, err := k.Trigger(ctx, c.Job, admin.RunOptions{Env: c.Env, Params: c.Param, NeedsOptions: admin.NeedsOptions(c.needsFlags)})
	if err != nil {
		return err
	}
	for _, r := range began.Downstream {
		s.note("%s follows as %s", r.Job, r.Run)
	}
	if !c.Follow {
		s.printf("%s\n", began.Run)
		return nil
	}
	s.progress.stop()
	hint := time.AfterFunc(silence, func() {
		s.note("no output yet; \"belfry explain %s\" shows what happens to the run", c.Job)
	})
	defer hint.Stop()
	out := &outputPrinter{s: s, raw: c.Raw}
	end, err := k.Follow(ctx, began.Ref(), 0, func(o run.Output) error {
		hint.Stop()
		return out.show(o)
	})
	if ctx.Err() != nil {
		s.note("the run goes on; \"belfry logs -f %[1]s\" follows it, \"belfry cancel %[1]s\" ends it", short(began.Run))
	}
	if err != nil {
		return err
	}
	if end.State != run.StateSucceeded {
		return &exitError{exitRunFailed, errors.New(fate(&end))}
	}
	s.note("%s", fate(&end))
	return nil
}
