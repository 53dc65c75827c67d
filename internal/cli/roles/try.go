package roles

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/app/workers"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/jobs"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/text/suggest"
	"github.com/belfry-cron/belfry/internal/worker"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/secret"
)

// TryCmd is "belfry try". It is in this package because it takes the flags of a worker.
type TryCmd struct {
	Job      string            `arg:"" help:"Name of the job."`
	Files    []string          `short:"f" name:"file" required:"" placeholder:"FILE|DIR" predictor:"file" help:"Job files, or folders of them; - reads the standard input."`
	Due      cmdutil.TimeFlag  `placeholder:"TIME" help:"Due time that the job sees, in the job's time zone (default: now). A date means its first due time on that day."`
	TimerKey string            `placeholder:"KEY" help:"Key of the timer that the job sees."`
	Param    map[string]string `placeholder:"NAME=VALUE" mapsep:"none" help:"Set a parameter that the job declares; can be repeated."`
	Input    map[string]string `placeholder:"JOB.OUTPUT=VALUE" mapsep:"none" help:"Give the job an output of one of its dependencies; can be repeated."`
	DryRun   bool              `help:"Only print the command, the request or the message, with secrets hidden."`
	Raw      bool              `help:"Print the output unchanged, including control characters."`
	commandFlags
	callFlags
	containerFlags
	kubernetesFlags
	cmdutil.MachineFlags
	cmdutil.RecursiveFlag
}

func (TryCmd) Help() string {
	return "Runs one attempt in the foreground, with the shell, the environment and the timeout that it has on a worker. " +
		"It needs no installation, and starts no other job. The exit code is 0 if the attempt succeeds, and 5 if it does not. See docs/jobs/try.md.\n\n" +
		"Examples:\n\n    belfry try report -f jobs.yaml\n    belfry try report -f jobs.d/ --due '2026-03-29 03:00' --param region=eu\n" +
		"    belfry try load -f jobs.yaml --input extract.rows=42 --dry-run"
}

// Run runs or describes one attempt.
func (c *TryCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	set, err := jobs.ReadSet(ctx, s, c.Depth(), c.Files)
	if err != nil {
		return err
	}
	all := map[string]*job.Job{}
	for i := range set.Jobs {
		all[set.Jobs[i].Name] = &set.Jobs[i]
	}
	j := all[c.Job]
	if j == nil {
		return c.noJob(slices.Sorted(maps.Keys(all)))
	}
	r, err := c.firstAttempt(s, j, all)
	if err != nil {
		return cmdutil.UsageError(err)
	}
	trial, err := c.trial(s)
	if err != nil {
		return err
	}
	if c.DryRun {
		return describe(ctx, s, trial, &r)
	}
	return c.try(ctx, s, trial, j, &r)
}

func (c *TryCmd) noJob(names []string) error {
	if len(names) == 0 {
		return cmdutil.NotFound("there is no job %q, because the files contain no jobs", c.Job)
	}
	return cmdutil.NotFound("there is no job %q in the files (%s)", c.Job, suggest.DidYouMean(c.Job, names))
}

// firstAttempt returns what a scheduler would send to a worker for a manual run of j.
func (c *TryCmd) firstAttempt(s *cmdutil.Session, j *job.Job, all map[string]*job.Job) (run.Run, error) {
	zone := zoneOf(j, all)
	due, err := c.dueTime(s, j, all, zone)
	if err != nil {
		return run.Run{}, err
	}
	due = due.Truncate(time.Second)
	_, offset := due.In(zone).Zone()
	// A service that ignores repeated run IDs must not take a later try, or the real run, for a repetition.
	id := run.NewID(j.Name, due, "try "+time.Now().String())
	r := run.Run{
		ID: id, Job: j.Name, Cluster: j.Cluster, Due: due.UTC(), DueOffset: time.Duration(offset) * time.Second,
		Attempt: 1, Fence: 1, Trigger: run.TriggerManual, Action: j.Action, UnsignedLabels: j.Labels,
	}
	if j.Lock != "" {
		r.LockFence = 1
	}
	r.TimerKey = c.TimerKey
	times, except, _ := job.NewCompiler().Among(func(name string) *job.Job { return all[name] }).DueTimes(j) // j is valid
	r.SetPreviousDue(past.DueTimes{Schedule: times, Except: except})
	if err := run.CheckTimerKey(c.TimerKey); err != nil && c.TimerKey != "" {
		return r, fmt.Errorf("--timer-key: %w", err)
	}
	if r.ParamValues, err = j.Params.Resolve(c.Param); err != nil {
		return r, err
	}
	r.Inputs, err = c.inputs(j, all)
	return r, err
}

// dueTime returns the time of --due. Midnight would be wrong for a date: east of Greenwich, it is on the previous day of UTC.
func (c *TryCmd) dueTime(s *cmdutil.Session, j *job.Job, all map[string]*job.Job, zone *time.Location) (time.Time, error) {
	if c.Due.Text == "" {
		return time.Now(), nil
	}
	given, err := periods.ParseBound(c.Due.Text, zone, time.Now())
	if err != nil {
		return time.Time{}, err
	}
	compiler := job.NewCompiler().Among(func(name string) *job.Job { return all[name] })
	first, isDue := compiler.Due(j, given.First.Add(-time.Nanosecond))
	if isDue && first.Before(given.Before) {
		return first, nil
	}
	isDate := given.Before.After(given.Last)
	if isDate {
		s.Note("%s has no due time on that day, so the run is due at %s", j.Name, render.WhenIn(given.First, zone))
	}
	return given.First, nil
}

// zoneOf returns the time zone of j. A job that follows another has the zone of that one.
func zoneOf(j *job.Job, all map[string]*job.Job) *time.Location {
	for range len(all) { // the files may contain a cycle
		if followed := all[j.Follows()]; followed != nil {
			j = followed
		}
	}
	return job.NewCompiler().Location(j.Timezone)
}

// inputs returns the values of --input by their variables.
func (c *TryCmd) inputs(j *job.Job, all map[string]*job.Job) (map[string]string, error) {
	inputs := map[string]string{}
	for _, name := range job.SortedKeys(c.Input) {
		output := strings.TrimPrefix(path.Ext(name), ".") // the name of a job may contain dots
		upstream := strings.TrimSuffix(name, "."+output)
		isNeeded := slices.ContainsFunc(j.Needs, func(n job.Need) bool { return n.Job == upstream })
		switch {
		case output == "":
			return nil, fmt.Errorf("--input %s: expected JOB.OUTPUT=VALUE, such as extract.rows=42", name)
		case !isNeeded:
			return nil, fmt.Errorf("--input %s: %s does not depend on a job %q", name, j.Name, upstream)
		case all[upstream] != nil && !slices.Contains(all[upstream].Outputs, output):
			return nil, fmt.Errorf("--input %s: %s does not declare the output %q", name, upstream, output)
		}
		inputs[job.InputVariable(upstream, output)] = c.Input[name]
	}
	missing := j.MissingInput(inputs)
	for _, need := range j.Needs {
		if output, ok := strings.CutPrefix(missing, job.InputVariable(need.Job, "")); ok {
			return nil, fmt.Errorf("%s uses an output of %s, which is not run. Add --input %[2]s.%s=VALUE", j.Name, need.Job, strings.ToLower(output))
		}
	}
	return inputs, nil
}

// trial returns what the flags of a worker say.
func (c *TryCmd) trial(s *cmdutil.Session) (*worker.Trial, error) {
	commands, err := c.commands(s)
	if err != nil {
		return nil, cmdutil.UsageError(err)
	}
	commands.Privileged, commands.Setuid = true, true // as in up
	settings := executor.Settings{Kubernetes: c.kubernetes()}
	if err := c.configureCalls(&settings); err != nil {
		return nil, err
	}
	if c.CallCA != "" {
		roots, err := workers.CallRoots(c.CallCA)
		if err != nil {
			return nil, cmdutil.UsageError(err)
		}
		settings.CallRoots = func() *x509.CertPool { return roots }
	}
	if settings.MicroVM, err = c.Machines(); err != nil {
		return nil, err
	}
	if settings.Container, err = c.containers(&commands); err != nil {
		return nil, err
	}
	log := s.Log
	if s.Level == slog.LevelInfo { // what a worker logs at its start would be mixed with the job's output
		log = render.NewLogger(s.Err, slog.LevelWarn, s.JSONLog)
	}
	host := executor.Host{Keeper: []string{"belfry", cmdutil.KeeperWord}, Settings: settings, Log: log}
	return &worker.Trial{Drivers: s.Drivers, Host: host, Commands: commands}, nil
}

func describe(ctx context.Context, s *cmdutil.Session, trial *worker.Trial, r *run.Run) error {
	text, err := trial.Describe(r)
	if err != nil {
		return fmt.Errorf("%s could not start: %w", r.Job, err)
	}
	if _, err := io.WriteString(s.Out, text); err != nil {
		return err
	}
	dropUnsupported(r)
	if err := trial.Check(ctx, r); err != nil { // only a warning, because the job's worker may have what is missing here
		s.Note("warning: %s could not start on this machine: %v", r.Job, err)
	}
	return nil
}

// dropUnsupported removes the settings of r that try cannot follow.
func dropUnsupported(r *run.Run) {
	r.Linger = false // its processes would stay behind
	if !canRunAs(r.User) && r.Kind() == job.KindExec {
		r.User = ""
	}
}

// try runs the attempt, and prints its output and how it has ended.
func (c *TryCmd) try(ctx context.Context, s *cmdutil.Session, trial *worker.Trial, j *job.Job, r *run.Run) error {
	dropUnsupported(r)
	noteDifferences(s, j, r)
	stdout, stderr := s.Verbatim(c.Raw)
	streams := map[string]io.Writer{executor.Stdout: stdout, executor.Stderr: stderr}
	o, err := trial.Run(ctx, r, func(stream string, p []byte) {
		_, _ = streams[stream].Write(p) // the command goes on if nobody reads, as on a worker
	})
	switch {
	case ctx.Err() != nil:
		s.Note("%s was cancelled", j.Name)
		return ctx.Err()
	case err != nil: // without the cause's type, which would bring advice about brokers
		return fmt.Errorf("cannot try %s: %s", j.Name, err.Error())
	}
	wouldLinger := j.Linger || j.RunsAsUnderCron()
	if wouldLinger && run.Reason(o.Reason).Is(run.ReasonLeftRunning) { // a worker would have let them live
		o.State, o.Reason = run.StateSucceeded, ""
	}
	for _, name := range job.SortedKeys(o.Outputs) {
		s.Note("output %s=%s", name, o.Outputs[name])
	}
	if o.State == run.StateSucceeded {
		s.Note("%s", verdict(j.Name, &o))
		return nil
	}
	if strings.Contains(o.StartFailure, secret.ErrNotFound.Error()) {
		s.Note("give secrets with --secrets-dir, or in variables such as BELFRY_SECRET_DB_PASSWORD for db/password")
	}
	return cmdutil.WithExitCode(cmdutil.ExitRunFailed, errors.New(verdict(j.Name, &o)))
}

// verdict says how an attempt has ended.
func verdict(name string, o *run.Outcome) string {
	text := name + " " + waits.StateWord(o.State)
	if !o.StartedAt.IsZero() {
		text += " after " + render.Span(o.EndedAt.Sub(o.StartedAt))
	}
	if why := run.Why("", o); why != "" && why != waits.StateWord(o.State) {
		text += ": " + why
	}
	return render.OneLine(text)
}
