package jobs

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// runsPollEvery is how often --wait-for-runs reads the states of the jobs.
const runsPollEvery = time.Second

// PauseCmd is "belfry pause".
type PauseCmd struct {
	cmdutil.JobTargets
	Reason string `placeholder:"TEXT" help:"Reason for the pause, shown by \"belfry show\" and on the job's page."`
	untilFlags
	WaitForRuns bool `help:"Wait until the jobs' running commands and their retries have finished."`
}

func (PauseCmd) Help() string {
	return "The due times of a paused job are skipped, including those that are waiting to start. " +
		"Started runs, their retries, requested runs and backfills continue. " +
		"With --until or --for, the job resumes by itself. A pattern or a label does not shorten a pause, and keeps its reason. " + cmdutil.BulkHelp + "\n\n" +
		"Examples:\n\n    belfry pause backup --reason 'disk swap'\n    belfry pause backup --until monday\n    belfry pause 'reports/*' --dry-run\n    belfry pause --label team=data --reason deploy --wait-for-runs"
}

// Run sends the requests.
func (c *PauseCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	until, err := c.end(time.Now())
	if err != nil {
		return err
	}
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	jobs, err := c.Choose(ctx, s, k, "pause")
	if err != nil {
		return err
	}
	err = c.Each(ctx, s, "pause", jobs, func(j *admin.JobStatus) (cmdutil.JobResult, error) { return c.pause(ctx, s, k, j, until) })
	if err != nil || c.DryRun || !c.WaitForRuns {
		return err
	}
	return awaitRuns(ctx, s, k, jobs)
}

func (c *PauseCmd) pause(ctx context.Context, s *cmdutil.Session, to admin.Writer, j *admin.JobStatus, until time.Time) (cmdutil.JobResult, error) {
	name := j.Job.Job.Name
	h := c.HoldRequest(admin.HoldPause, name)
	h.Reason, h.Until = c.Reason, until
	if !h.Bulk && j.Pause != nil {
		h.Reason = cmp.Or(c.Reason, j.Pause.Reason)
	}
	sent, err := to.Hold(ctx, h)
	s.NoteAll(sent.Warnings)
	r := cmdutil.JobResult{Result: "paused", Stopped: sent.Stopped, Warnings: sent.Warnings, Text: name + " is paused"}
	wasPaused := j.Paused && j.Holds.PausedUntil.IsZero()
	switch {
	case sent.Unchanged && !until.IsZero():
		own := cmp.Or(j.Pause, &admin.Pause{Until: sent.Until})
		r.Result, r.Until, r.Text = "unchanged", sent.Until, fmt.Sprintf("%s keeps its longer pause (%s)", name, own.Text(render.When))
	case !until.IsZero():
		r.Until, r.Text = until.UTC(), r.Text+" until "+render.When(until)
	case sent.Unchanged, wasPaused:
		r.Result, r.Text = "unchanged", name+" was already paused"
	case c.Single():
		r.Text += fmt.Sprintf("; \"belfry resume %s\" resumes it", name)
	}
	return r, err
}

// awaitRuns waits until the jobs are paused and idle. It outlasts errors, because the wait may take hours.
func awaitRuns(ctx context.Context, s *cmdutil.Session, from admin.Inspector, jobs []admin.JobStatus) error {
	s.Progress.Stop()
	wasPaused := map[string]bool{} // has the jobs to wait for
	for i := range jobs {
		wasPaused[jobs[i].Job.Job.Name] = false
	}
	told := map[string]run.WaitKind{}
	for last, again := "", true; again; again = clock.Sleep(ctx, runsPollEvery) {
		states, err := from.JobStates(ctx, admin.JobFilter{Names: slices.Collect(maps.Keys(wasPaused))})
		var unpaused, busy, causes []string
		for i := range states.Jobs {
			j := &states.Jobs[i]
			name := j.Job.Job.Name
			before, selected := wasPaused[name]
			switch {
			case !selected:
				continue
			case before && !j.Paused:
				return fmt.Errorf("the pause of %s ended before the runs had finished", name)
			case !j.Paused:
				unpaused = append(unpaused, name)
			case j.QueuedRetries > 0, slices.ContainsFunc(j.Active, continuesInPause):
				busy = append(busy, name)
				causes = append(causes, newCause(j, told)...)
			}
			wasPaused[name] = j.Paused
		}
		var waitsFor string
		switch {
		case err != nil:
			waitsFor = "an answer: " + cmdutil.Explain(err).Error()
		case len(unpaused) > 0:
			waitsFor = "a scheduler to pause " + run.JobList(unpaused)
		case len(busy) > 0:
			waitsFor = "the runs of " + run.JobList(busy) + " to finish"
		default:
			return nil
		}
		if waitsFor != last && ctx.Err() == nil {
			s.Note("waiting for %s", waitsFor)
		}
		for _, cause := range causes {
			s.Note("%s", cause)
		}
		last = waitsFor
	}
	return ctx.Err()
}

// newCause says why a run of j does not proceed, unless told already has that kind of wait for the job.
// It adds the kind to told. The text of a wait has counts, which may change every second.
func newCause(j *admin.JobState, told map[string]run.WaitKind) []string {
	name, wait := j.Job.Job.Name, j.Wait
	if wait == nil || wait.For == run.WaitPause || wait.For == told[name] {
		return nil
	}
	told[name] = wait.For
	text := fmt.Sprintf("a run of %s: %s", name, wait.Text)
	if !wait.Until.IsZero() {
		text += ", until " + render.When(wait.Until)
	}
	return []string{text}
}

// continuesInPause reports whether a run of a paused job is running or can start. Timers wait for the end of the pause.
func continuesInPause(a jobstate.Active) bool { return a.Reason != run.ReasonPaused }
