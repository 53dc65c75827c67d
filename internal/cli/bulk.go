package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// maxUnconfirmed is how many jobs or runs a pattern or a label may select without a confirmation.
	maxUnconfirmed = 20
	// namedInQuestion is how many of them the question names.
	namedInQuestion = 5
)

// bulkHelp ends the help of commands that take several jobs.
const bulkHelp = "In a pattern, * stands for any text; quote it. If a name or a pattern matches nothing, nothing is done. " +
	"If patterns or labels select more than 20, the command asks first, or needs --yes."

// bulkFlags are shared by the commands that act on several jobs or runs.
type bulkFlags struct {
	labelFlag
	DryRun bool `help:"Only list what is selected."`
	Yes    bool `short:"y" help:"Do not ask, however many are selected."`
	// BELFRY_OUTPUT does not apply: scripts that set it read the text of these commands.
	Output string `short:"o" enum:"table,json" default:"table" help:"Output format: ${enum}."`
}

// check returns an error about the names or the labels.
func (f *bulkFlags) check(names []string) error {
	sel, err := f.selector(names...)
	if err == nil && f.Label != nil && len(sel.Labels) == 0 { // such as an unset variable, which must not select more
		return errors.New("--label is empty; write KEY=VALUE")
	}
	return err
}

// selectJobs returns the jobs that sel selects, in the order of their names. It fails if one of the
// names or patterns selects none.
func selectJobs(ctx context.Context, s *session, from admin.Reader, sel admin.Selector) ([]admin.JobStatus, error) {
	s.progress.Say("reading the jobs")
	jobs, err := from.Jobs(ctx, admin.JobFilter{})
	if err != nil {
		return nil, err
	}
	jobs = slices.DeleteFunc(jobs, func(j admin.JobStatus) bool { return !sel.Match(&j.Job.Job) })
	for _, name := range sel.Names {
		if slices.ContainsFunc(jobs, func(j admin.JobStatus) bool { return admin.MatchName(name, j.Job.Job.Name) }) {
			continue
		}
		if len(sel.Labels) == 0 && !admin.IsPattern(name) {
			return nil, &admin.NoJobError{Job: name}
		}
		return nil, noMatch(admin.Selector{Names: []string{name}, Labels: sel.Labels})
	}
	if len(jobs) == 0 && len(sel.Labels) > 0 {
		return nil, noMatch(sel)
	}
	return jobs, nil
}

func noMatch(sel admin.Selector) error {
	return notFound("no job matches %s, so nothing was done; \"belfry jobs\" lists them", sel)
}

// approve returns nil if the command may act on the selected things, whose jobs are named. It asks
// if there are many.
func (f *bulkFlags) approve(ctx context.Context, s *session, verb, noun string, jobs []string) error {
	if f.Yes || f.DryRun || len(jobs) <= maxUnconfirmed {
		return nil
	}
	names := slices.Compact(slices.Sorted(slices.Values(jobs)))
	list := strings.Join(names[:min(len(names), namedInQuestion)], ", ")
	if more := len(names) - namedInQuestion; more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	selected := fmt.Sprintf("this would %s %s (%s)", verb, counted(len(jobs), noun), list)
	if !s.canAsk() {
		return usageError(errors.New(selected + "; --yes does it, and --dry-run lists them"))
	}
	s.note("%s", selected)
	if ok, err := s.confirm(ctx, "Continue?", false); ok || err != nil {
		return err
	}
	return errors.New("nothing was done")
}

// jobResult is what a command has done with one job.
type jobResult struct {
	Job string `json:"job"`
	// Result is paused, resumed, requested, unchanged, failed, or selected for a dry run.
	Result     string             `json:"result"`
	Run        run.ID             `json:"run,omitempty"`
	Timer      *admin.TimerResult `json:"timer,omitzero"`
	Downstream []admin.Receipt    `json:"downstream,omitempty"`
	Chain      string             `json:"chain,omitempty"`
	Warnings   []string           `json:"warnings,omitempty"`
	Stopped    int                `json:"stopped,omitzero"` // waiting runs
	Error      string             `json:"error,omitempty"`

	text string // the line for people
}

// jobTargets are the arguments of pause, resume and run.
type jobTargets struct {
	backendFlags
	Jobs []string `arg:"" optional:"" name:"job" help:"Names of jobs, or patterns such as 'etl/*'."`
	bulkFlags
}

// Validate is called by kong.
func (c *jobTargets) Validate() error {
	if len(c.Jobs)+len(c.Label) == 0 {
		return errors.New("name a job or a pattern, or use --label")
	}
	return c.check(c.Jobs)
}

// single reports whether the command line names one job and no pattern.
func (c *jobTargets) single() bool {
	return len(c.Jobs) == 1 && len(c.Label) == 0 && !admin.IsPattern(c.Jobs[0])
}

// choose returns the selected jobs, once the user has approved of them. Of a single job it only
// knows the name: the request itself finds that job, even if a server's history does not have it yet.
func (c *jobTargets) choose(ctx context.Context, s *session, from admin.Reader, verb string) ([]admin.JobStatus, error) {
	if c.single() && !c.DryRun {
		var j admin.JobStatus
		j.Job.Job.Name = c.Jobs[0]
		return []admin.JobStatus{j}, nil
	}
	sel, _ := c.selector(c.Jobs...) // Validate has checked it
	jobs, err := selectJobs(ctx, s, from, sel)
	if err != nil || len(c.Jobs) > 0 && !slices.ContainsFunc(c.Jobs, admin.IsPattern) { // the user has named each one
		return jobs, err
	}
	names := make([]string, len(jobs))
	for i := range jobs {
		names[i] = jobs[i].Job.Job.Name
	}
	return jobs, c.approve(ctx, s, verb, "job", names)
}

// each calls act for the jobs and prints the results. An error that only concerns one job does not
// stop the others.
func (c *jobTargets) each(s *session, verb string, jobs []admin.JobStatus, act func(*admin.JobStatus) (jobResult, error)) error {
	results, failures := []jobResult{}, 0
	var stopped error
	for i := range jobs {
		name := jobs[i].Job.Job.Name
		r, err := jobResult{Result: "selected", text: name}, error(nil)
		if !c.DryRun {
			s.progress.Step("sending requests", i, len(jobs))
			r, err = act(&jobs[i])
		}
		if code := exitCode(explain(err)); err != nil && (len(jobs) == 1 || code != exitUsage && code != exitNotFound) {
			stopped = err
			break
		}
		r.Job = name
		if err != nil {
			r.Result, r.Error, failures = "failed", explain(err).Error(), failures+1
			s.note("%s: %s", name, r.Error)
		} else if c.Output != "json" {
			s.printf("%s\n", r.text)
			if r.Stopped > 0 {
				s.note("%s of %s will not start", counted(r.Stopped, "waiting run"), name)
			}
		}
		results = append(results, r)
	}
	if c.Output == "json" && len(results) > 0 {
		stopped = cmp.Or(stopped, s.asJSON(results))
	}
	switch {
	case stopped != nil && len(results) > 0:
		s.note("stopped after %d of %s", len(results), counted(len(jobs), "job"))
	case c.DryRun:
		s.note("would %s %s", verb, counted(len(jobs), "job"))
	case failures > 0:
		return fmt.Errorf("could not %s %d of %s", verb, failures, counted(len(jobs), "job"))
	}
	return stopped
}

// act opens the backend, and calls do for each selected job.
func (c *jobTargets) act(ctx context.Context, s *session, verb string, do func(admin.Backend, *admin.JobStatus) (jobResult, error)) error {
	k, err := c.open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	jobs, err := c.choose(ctx, s, k, verb)
	if err != nil {
		return err
	}
	return c.each(s, verb, jobs, func(j *admin.JobStatus) (jobResult, error) { return do(k, j) })
}
