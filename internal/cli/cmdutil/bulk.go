package cmdutil

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/client"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/recalls"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// MaxUnconfirmed is how many jobs or runs a pattern or a label may select without a confirmation.
	MaxUnconfirmed = 20
	// namedInQuestion is how many of them the question names.
	namedInQuestion = 5
)

// BulkHelp ends the help of commands that take several jobs.
const BulkHelp = "In a pattern, * stands for any text; quote it. If a name or a pattern matches nothing, nothing is done. " +
	"If patterns or labels select more than 20, the command asks first, or needs --yes."

// BulkFlags are shared by the commands that act on several jobs or runs.
type BulkFlags struct {
	LabelFlag
	DryRun bool `help:"Only list what is selected, and say what would happen to it."`
	Yes    bool `short:"y" help:"Do not ask for confirmation."`
	// BELFRY_OUTPUT does not apply: scripts that set it read the text of these commands.
	Output string `short:"o" enum:"table,json" default:"table" help:"Output format: ${enum}."`
}

// Check returns an error about the names or the labels.
func (f *BulkFlags) Check(names []string) error {
	sel, err := f.Selector(names...)
	if err == nil && f.Label != nil && len(sel.Labels) == 0 { // such as an unset variable, which must not select more
		return errors.New("--label is empty; write KEY=VALUE")
	}
	return err
}

// SelectJobs returns the jobs that sel selects, in the order of their names. It fails if one of the
// names or patterns selects none.
func SelectJobs(ctx context.Context, s *Session, from admin.Reader, sel jobs.Selector) ([]jobs.JobStatus, error) {
	s.Progress.Say("reading the jobs")
	jobs, err := from.Jobs(ctx, sel.Filter())
	if err != nil {
		return nil, err
	}
	return Select(jobs, sel)
}

// ListForChange returns the jobs of a filter for a command that changes something. In an overload, reading their state can
// take minutes, and the change may be what ends the overload. The jobs then only have their definitions.
func ListForChange(ctx context.Context, s *Session, from admin.Inspector, f jobs.Filter) (statuses []jobs.JobStatus, withState bool, err error) {
	s.Progress.Say("reading the jobs")
	if _, isServer := from.(client.Reader); isServer { // it answers from its history
		statuses, err = from.Jobs(ctx, f)
		return statuses, true, err
	}
	statuses, err = scan.AdvisoryRead(ctx, from.Jobs, f)
	if !errors.Is(err, scan.ErrAdvisoryTimeout) {
		return statuses, true, err
	}
	s.Note("warning: could not check the state of the jobs: %v", err)
	definitions, err := from.Definitions(ctx)
	if err != nil {
		return nil, false, err
	}
	if own, ok := from.(*kafkaReader); ok {
		maps.Copy(own.listed, definitions)
	}
	statuses = nil
	for _, name := range slices.Sorted(maps.Keys(definitions)) {
		statuses = append(statuses, jobs.JobStatus{Job: definitions[name]})
	}
	return statuses, false, nil
}

// Select is like SelectJobs for a list of all jobs, which it changes.
func Select(statuses []jobs.JobStatus, sel jobs.Selector) ([]jobs.JobStatus, error) {
	statuses = slices.DeleteFunc(statuses, func(j jobs.JobStatus) bool { return !sel.Match(&j.Job.Job) })
	for _, name := range sel.Names {
		if slices.ContainsFunc(statuses, func(j jobs.JobStatus) bool { return jobs.MatchName(name, j.Job.Job.Name) }) {
			continue
		}
		if len(sel.Labels) == 0 && !jobs.IsPattern(name) {
			return nil, &jobs.NotFoundError{Job: name}
		}
		return nil, noMatch(jobs.Selector{Names: []string{name}, Labels: sel.Labels})
	}
	if len(statuses) == 0 && len(sel.Labels) > 0 {
		return nil, noMatch(sel)
	}
	return statuses, nil
}

func noMatch(sel jobs.Selector) error {
	return NotFound("no job matches %s, so nothing was done; \"belfry jobs\" lists them", sel)
}

// Approve returns nil if the command may act on the selected things, whose jobs are named. It asks
// if there are many.
func (f *BulkFlags) Approve(ctx context.Context, s *Session, verb, noun string, jobs []string) error {
	if f.Yes || f.DryRun || len(jobs) <= MaxUnconfirmed {
		return nil
	}
	names := slices.Compact(slices.Sorted(slices.Values(jobs)))
	list := strings.Join(names[:min(len(names), namedInQuestion)], ", ")
	if more := len(names) - namedInQuestion; more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	selected := fmt.Sprintf("this would %s %s (%s)", verb, Counted(len(jobs), noun), list)
	if !s.CanAsk() {
		return UsageError(errors.New(selected + ". Pass --yes to confirm, or --dry-run to list them"))
	}
	s.Note("%s", selected)
	if ok, err := s.Confirm(ctx, "Continue?", false); ok || err != nil {
		return err
	}
	return errors.New("nothing was done")
}

// JobResult is what a command has done with one job.
type JobResult struct {
	Job string `json:"job"`
	// Result is paused, resumed, held, released, skipped, unskipped, muted, unmuted, requested, unchanged, failed, or selected for a dry run.
	Result     string                `json:"result"`
	Would      string                `json:"would,omitempty"` // in a dry run, the Result of the real command
	Run        run.ID                `json:"run,omitempty"`
	Timer      *timers.Result        `json:"timer,omitzero"`
	Downstream []requests.Receipt    `json:"downstream,omitempty"`
	Chain      string                `json:"chain,omitempty"`
	Warnings   []string              `json:"warnings,omitempty"`
	Stopped    int                   `json:"stopped,omitzero"` // waiting runs
	Until      time.Time             `json:"until,omitzero"`   // the end of a pause or a mute
	Due        time.Time             `json:"due,omitzero"`     // of a skip
	Held       []string              `json:"held,omitempty"`   // the holds that remain
	Waiting    int                   `json:"waiting,omitzero"` // runs that have waited for a hold
	Skipped    *jobs.SkippedDueTimes `json:"skipped,omitzero"` // by the pause or the hold that ends
	Error      string                `json:"error,omitempty"`

	Text string // the line for people
	// RunSkipped means in a dry run that the request would be sent, but the overlap policy would skip its run.
	RunSkipped bool `json:"-"`
	// NothingToUndo means that the job has no skip or mute. Result does not say so, because programs rely on it.
	NothingToUndo bool `json:"-"`
	// Forecast is the line for people in a dry run, if Result does not imply one.
	Forecast string `json:"-"`
}

// JobTargets are the arguments of pause, resume, skip, mute and run.
type JobTargets struct {
	BackendFlags
	Jobs []string `arg:"" optional:"" name:"job" help:"Names of jobs, or patterns such as 'etl/*'."`
	BulkFlags

	withState bool
	few       bool // Choose has found fewer than minBatch jobs
	batch     *scan.Batch
	recalls   recalls.Set
}

// KnowsState reports whether the jobs that Choose has returned have their state, such as a pause.
func (c *JobTargets) KnowsState() bool { return c.withState }

// Validate is called by kong.
func (c *JobTargets) Validate() error {
	if len(c.Jobs)+len(c.Label) == 0 {
		return errors.New("name a job or a pattern, or use --label")
	}
	return c.Check(c.Jobs)
}

// Single reports whether the command line names one job and no pattern.
func (c *JobTargets) Single() bool {
	return len(c.Jobs) == 1 && len(c.Label) == 0 && !jobs.IsPattern(c.Jobs[0])
}

// Choose returns the selected jobs, once the user has approved of them. Of a single job it only
// knows the name: the request itself finds that job, even if a server's history does not have it yet.
func (c *JobTargets) Choose(ctx context.Context, s *Session, from admin.Inspector, verb string) ([]jobs.JobStatus, error) {
	if c.Single() && !c.DryRun {
		var j jobs.JobStatus
		j.Job.Job.Name = c.Jobs[0]
		return []jobs.JobStatus{j}, nil
	}
	sel, _ := c.Selector(c.Jobs...) // Validate has checked it
	all, withState, err := ListForChange(ctx, s, from, sel.Filter())
	if err != nil {
		return nil, err
	}
	c.withState = withState
	statuses, err := Select(all, sel)
	c.few = len(statuses) < minBatch
	if err != nil || len(c.Jobs) > 0 && !slices.ContainsFunc(c.Jobs, jobs.IsPattern) { // the user has named each one
		return statuses, err
	}
	names := make([]string, len(statuses))
	for i := range statuses {
		names[i] = statuses[i].Job.Job.Name
	}
	return statuses, c.Approve(ctx, s, verb, "job", names)
}

// Each calls act for the jobs and prints the results. An error that only concerns one job does not
// stop the others. act is also called in a dry run, so its requests must have SendOptions.
func (c *JobTargets) Each(ctx context.Context, s *Session, verb string, jobs []jobs.JobStatus, act func(*jobs.JobStatus) (JobResult, error)) error {
	if c.DryRun {
		return c.forecast(s, verb, jobs, act)
	}
	results, failures := []JobResult{}, 0
	var stopped error
	for i := range jobs {
		name := jobs[i].Job.Job.Name
		s.Progress.Step("sending requests", i, len(jobs))
		r, err := act(&jobs[i])
		goesOn := concernsOneJob(err) && len(jobs) > 1
		if err != nil && !goesOn {
			stopped = err
			break
		}
		r.Job = name
		if err != nil {
			r.Result, r.Error, failures = "failed", Explain(err).Error(), failures+1
			s.Note("%s: %s", name, r.Error)
		} else if c.Output != "json" {
			s.Printf("%s\n", r.Text)
			noteStopped(s, &r, "will")
		}
		results = append(results, r)
	}
	c.warnOfRecalls(ctx, s, results)
	if c.Output == "json" && len(results) > 0 {
		stopped = cmp.Or(stopped, s.PrintJSON(results))
	}
	switch {
	case stopped != nil && len(results) > 0:
		s.Note("stopped after %d of %s", len(results), Counted(len(jobs), "job"))
	case failures > 0:
		return fmt.Errorf("could not %s %d of %s", verb, failures, Counted(len(jobs), "job"))
	}
	return stopped
}

func concernsOneJob(err error) bool {
	code := ExitCode(Explain(err))
	return code == ExitUsage || code == ExitNotFound || errors.As(err, new(*runs.SkippedError))
}

func noteStopped(s *Session, r *JobResult, will string) {
	if r.Stopped > 0 {
		s.Note("%s of %s %s be skipped", Counted(r.Stopped, "waiting run"), r.Job, will)
	}
}

// minBatch is from how many jobs their requests share reads. A shared read decodes a whole shard,
// and a few jobs rarely have the same one.
const minBatch = 5

// SendOptions returns the options for the requests of Each and Act. With --dry-run, they only make their checks.
func (c *JobTargets) SendOptions() requests.SendOptions {
	if c.batch == nil && !c.Single() && !c.few {
		c.batch = scan.NewBatch()
	}
	return requests.SendOptions{DryRun: c.DryRun, Batch: c.batch, Recalls: &c.recalls}
}

// AdjustRequest returns the request for one of the jobs.
func (c *JobTargets) AdjustRequest(verb adjustments.Verb, name string) adjustments.Request {
	return adjustments.Request{Verb: verb, Job: name, Bulk: !slices.Contains(c.Jobs, name), SendOptions: c.SendOptions()}
}

// warnOfRecalls waits once for the runs that all the requests recall.
func (c *JobTargets) warnOfRecalls(ctx context.Context, s *Session, results []JobResult) {
	for _, w := range c.recalls.Wait(ctx) {
		s.NoteAll([]string{"warning: " + w.Text})
		if i := slices.IndexFunc(results, func(r JobResult) bool { return r.Job == w.Job }); i >= 0 {
			results[i].Warnings = append(results[i].Warnings, w.Text)
		}
	}
}

// Act opens the backend, and calls do for each selected job.
func (c *JobTargets) Act(ctx context.Context, s *Session, verb string, do func(*admin.Backend, *jobs.JobStatus) (JobResult, error)) error {
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	statuses, err := c.Choose(ctx, s, k.Reader, verb)
	if err != nil {
		return err
	}
	return c.Each(ctx, s, verb, statuses, func(j *jobs.JobStatus) (JobResult, error) { return do(k, j) })
}

// LabelFlag is shared by the lists that can be filtered by the labels of jobs.
type LabelFlag struct {
	Label []string `short:"l" placeholder:"KEY=VALUE" help:"Only jobs with all these labels."`
}

// Selector returns the selector of the labels and of names or patterns.
func (f *LabelFlag) Selector(names ...string) (jobs.Selector, error) {
	labels, err := jobs.ParseLabels(f.Label...)
	if err != nil {
		return jobs.Selector{}, UsageError(err)
	}
	return jobs.Selector{Names: names, Labels: labels}, nil
}
