package runs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// RunCmd is "belfry run".
type RunCmd struct {
	cmdutil.JobTargets
	Env  map[string]string `placeholder:"NAME=VALUE" mapsep:"none" help:"Set an environment variable for this run; can be repeated."`
	Host []string          `placeholder:"NAME" help:"For a job that runs on every host (each: worker), run only on this one; can be repeated."`
	At   cmdutil.TimeFlag  `placeholder:"TIME" help:"Run at this time instead of now, and print the key for \"belfry timer cancel\"."`
	paramFlag
	needsFlags
	Follow      bool `short:"f" help:"Print the output until the run has ended; for one job, or for all steps with --downstream."`
	FollowFirst bool `help:"Like --follow, but with --downstream it exits when the named job ends. The dependent jobs continue in the background."`
	rawFlag
}

// paramFlag gives values to the parameters of a job.
type paramFlag struct {
	Param map[string]string `placeholder:"NAME=VALUE" mapsep:"none" help:"Set a parameter that the job declares; can be repeated. See docs/jobs/parameters.md."`
}

func (RunCmd) Help() string {
	return "The job's overlap policy, retries and cluster apply as for every run. If that policy or a full queue skips the run, the command fails. " +
		"With --follow, the exit code is 0 if the run succeeds and 5 if it does not. " +
		"If the job depends on others, it waits for the latest scheduled run of each. If one of those will never come, --follow fails without requesting the run.\n\n" +
		"With --downstream, the jobs that depend on it run afterwards (docs/jobs/chains.md). --follow then waits for all of them, " +
		"--param goes to each job that declares it, and --env and --ignore-needs apply to the selected jobs only.\n\n" +
		"The command prints the ID of each run. With several jobs, it also prints their names. " + cmdutil.BulkHelp + "\n\n" +
		"Examples:\n\n    belfry run backup\n    belfry run backup --follow\n    belfry run export --param region=us\n    belfry run orders customers --downstream --follow\n    belfry run backup --env REGION=us --env DRY_RUN=1\n    belfry run 'reports/*' -o json"
}

// silence is how long a followed run may print nothing before the user gets a
// hint. It may wait for a worker.
const silence = 5 * time.Second

// Run requests the runs and, with --follow, follows the only one until it ends.
func (c *RunCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	c.Follow = c.Follow || c.FollowFirst
	if c.At.Text != "" && (c.Follow || c.Downstream) {
		return cmdutil.UsageError(errors.New("--at cannot be combined with --follow or --downstream"))
	}
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	followsChain := c.Follow && c.Downstream && !c.FollowFirst
	c.Yes = c.Yes || c.Follow && !followsChain // there is no need to ask about many jobs, which are refused
	statuses, err := c.Choose(ctx, s, k.Reader, "run")
	switch {
	case err != nil:
		return err
	case c.Downstream && len(c.Host) > 0:
		return cmdutil.UsageError(errors.New("use --host or --downstream, not both: the jobs downstream need the result of all hosts"))
	case c.Downstream && c.DryRun, followsChain, c.Downstream && len(statuses) > 1 && !c.Follow:
		return c.runChain(ctx, s, k, statuses)
	case c.Follow && len(statuses) > 1:
		return cmdutil.UsageError(fmt.Errorf("--follow is for one job, but %d are selected", len(statuses)))
	case c.Follow && !c.DryRun:
		return c.follow(ctx, s, k, &statuses[0].Job.Job)
	}
	return c.Each(ctx, s, "run", statuses, func(j *jobs.JobStatus) (cmdutil.JobResult, error) {
		began, err := c.trigger(ctx, s, k, &j.Job.Job)
		return c.result(&began), err
	})
}

func (c *RunCmd) result(began *requests.Receipt) cmdutil.JobResult {
	r := cmdutil.JobResult{Result: "requested", Run: began.Run, Downstream: began.Downstream, Chain: began.Chain, Warnings: began.Warnings, Text: string(began.Run)}
	r.RunSkipped = !began.Skip.IsZero()
	if r.Timer = began.Timer; r.Timer != nil {
		r.Text = r.Timer.Key
	}
	if !c.Single() {
		r.Text += "  " + began.Job
	}
	return r
}

// runChain runs jobs and those downstream of them as one chain.
func (c *RunCmd) runChain(ctx context.Context, s *cmdutil.Session, k *admin.Backend, statuses []jobs.JobStatus) error {
	o := chains.Options{Kind: chain.Run, Env: c.Env}
	o.Params, o.DryRun, o.NeedsOptions = c.Param, c.DryRun, requests.NeedsOptions(c.needsFlags)
	for i := range statuses {
		o.Jobs = append(o.Jobs, statuses[i].Job.Job.Name)
		c.noteSigned(ctx, s, k.Reader, &statuses[i].Job.Job)
	}
	plan, err := k.Writer.StartChain(ctx, o)
	if c.Follow && errors.As(err, new(*runs.SkippedError)) {
		return cmdutil.WithExitCode(cmdutil.ExitRunFailed, err)
	}
	if err != nil {
		return err
	}
	if c.DryRun {
		return c.listChain(s, &plan)
	}
	for i := range plan.Parts {
		if part := &plan.Parts[i]; !slices.Contains(o.Jobs, part.Job) {
			s.Note("%s will run after its dependencies, as run %s", part.Job, part.Run)
		}
	}
	noteChain(s, plan.Chain, plan.Warnings)
	if c.Follow {
		return watchChain(ctx, k, plan.Chain, outputPrinter{s: s, json: c.Output == "json", raw: c.Raw}, time.Local)
	}
	return c.Each(ctx, s, "run", statuses, func(j *jobs.JobStatus) (cmdutil.JobResult, error) {
		return c.result(new(plan.ReceiptOf(j.Job.Job.Name))), nil
	})
}

// noteChain prints the warnings of a request, and the ID of its chain if it has one.
func noteChain(s *cmdutil.Session, id string, warnings []string) {
	if s.NoteAll(warnings); id != "" {
		s.NoteAll([]string{fmt.Sprintf(`started chain %s. "belfry chain %.8[1]s" shows its progress`, id)})
	}
}

// listChain prints the jobs of a dry run, in the order in which they would run.
func (c *RunCmd) listChain(s *cmdutil.Session, plan *chains.Plan) error {
	defer s.Note("would run %s", cmdutil.Counted(len(plan.Parts), "job"))
	defer s.NoteAll(plan.Warnings)
	results := make([]cmdutil.JobResult, len(plan.Parts))
	for i := range results {
		if results[i] = (cmdutil.JobResult{Job: plan.Parts[i].Job, Result: "selected"}); c.Output != "json" {
			s.Printf("%s\n", results[i].Job)
		}
	}
	if c.Output != "json" || len(results) == 0 {
		return nil
	}
	results[0].Warnings = plan.Warnings
	return s.PrintJSON(results)
}

func (c *RunCmd) noteSigned(ctx context.Context, s *cmdutil.Session, k admin.Reader, j *job.Job) {
	if len(c.Env) > 0 && c.Single() {
		if found, err := k.Job(ctx, j.Name); err == nil {
			j = &found.Job
		}
	}
	if len(c.Env) > 0 && j.Signature != "" {
		s.Note("%s is signed without these variables. Workers that require signed jobs will refuse this run", j.Name)
	}
}

func (c *RunCmd) trigger(ctx context.Context, s *cmdutil.Session, k *admin.Backend, j *job.Job) (requests.Receipt, error) {
	c.noteSigned(ctx, s, k.Reader, j)
	at, err := c.At.Later(time.Now())
	if err != nil {
		return requests.Receipt{}, err
	}
	began, err := k.Writer.Trigger(ctx, j.Name, requests.RunOptions{
		Env: c.Env, Params: c.Param, Hosts: c.Host, At: at,
		NeedsOptions: requests.NeedsOptions(c.needsFlags), SendOptions: c.SendOptions(),
	})
	if began.Timer != nil {
		s.Note("%s", timerText(j.Name, began.Timer))
	}
	for _, r := range began.Downstream {
		s.Note("%s will run after its dependencies, as run %s", r.Job, r.Run)
	}
	noteChain(s, began.Chain, began.Warnings)
	return began, err
}

// follow requests a run and prints its output.
func (c *RunCmd) follow(ctx context.Context, s *cmdutil.Session, k *admin.Backend, j *job.Job) error {
	if err := c.refuseEndlessWait(ctx, s, k, j.Name); err != nil {
		return err
	}
	began, err := c.trigger(ctx, s, k, j)
	if errors.As(err, new(*runs.SkippedError)) {
		return cmdutil.WithExitCode(cmdutil.ExitRunFailed, err)
	}
	if err != nil {
		return err
	}
	s.Progress.Stop()
	hint := time.AfterFunc(silence, func() {
		s.Note("no output yet; \"belfry explain %s\" shows what happens to the run", j.Name)
	})
	defer hint.Stop()
	out := &outputPrinter{s: s, json: c.Output == "json", raw: c.Raw}
	out.onOutput = func() { hint.Stop() }
	end, err := out.follow(ctx, k.Reader, began.Ref(), 0)
	if ctx.Err() != nil {
		s.Note(`the run continues. Follow it with "belfry logs -f %[1]s", or stop it with "belfry cancel %[1]s"`, render.Short(began.Run))
	}
	if err != nil {
		return err
	}
	if end.State != run.StateSucceeded {
		return cmdutil.WithExitCode(cmdutil.ExitRunFailed, errors.New(fate(s, &end)))
	}
	s.Note("%s", fate(s, &end))
	return nil
}

// refuseEndlessWait is called before a run is requested and followed. It fails if the run would wait for a result that its
// dependency will not get, as on a job's first day. The command would otherwise hang until needs_timeout.
func (c *RunCmd) refuseEndlessWait(ctx context.Context, s *cmdutil.Session, k *admin.Backend, name string) error {
	if c.IgnoreNeeds {
		return nil
	}
	// The real request reports the errors of these two calls.
	found, err := k.Reader.Job(ctx, name)
	hasNeeds := err == nil && found.Job.Waits()
	if !hasNeeds {
		return nil
	}
	trial, _ := k.Writer.Trigger(ctx, name, requests.RunOptions{
		Env: c.Env, Params: c.Param, Hosts: c.Host, SendOptions: requests.SendOptions{DryRun: true},
	})
	if !trial.LacksResult {
		return nil
	}
	s.NoteAll(trial.Warnings)
	return cmdutil.WithExitCode(cmdutil.ExitRunFailed,
		fmt.Errorf("%[1]s was not started, because it would wait for a result that its dependency will not get. "+
			"A manual run of the dependency does not count as a result. To run %[1]s without its dependencies, add --ignore-needs", name))
}
