package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/plan"
)

// maxCounted is the number of a job's due times that next counts in a period.
const maxCounted = 10_000

// periodAnswer is the answer of next about a period, which excludes its end.
type periodAnswer struct {
	periods.Period
	Jobs []dueJob `json:"jobs"`
	// Pending are the runs that Jobs does not include. Incomplete says what the answer leaves out.
	Pending    []jobs.PendingRun `json:"pending,omitempty"`
	Incomplete []string          `json:"incomplete,omitempty"`
}

// dueJob is a job that is due in a period. See periods.DueTimes.
type dueJob struct {
	Job      string    `json:"job"`
	Schedule string    `json:"schedule,omitempty"`
	Follows  string    `json:"follows,omitempty"`
	Timezone string    `json:"timezone"`
	Paused   bool      `json:"paused,omitzero"`
	HeldFor  []string  `json:"held_for,omitempty"`
	First    time.Time `json:"first"`
	Last     time.Time `json:"last"`
	Count    int       `json:"count"`
	Excluded int       `json:"excluded,omitzero"`
	More     bool      `json:"more,omitzero"`
	// Omitted counts the due times that timed pauses and skips keep from running. Count includes them, except with --all.
	Omitted int `json:"held,omitzero"`

	note string
}

// ofSeveral reports whether the argument selects among the jobs of the installation.
func (c *NextCmd) ofSeveral() bool {
	return c.What == "" || jobs.IsPattern(c.What) && !c.isSchedule() && c.mayBeJob()
}

// window returns the period that the flags name. Its end is zero if they ask for the next due times of each job.
func (c *NextCmd) window(now time.Time) (plan.Window, error) {
	if c.Between != "" {
		return c.between(now)
	}
	from := c.From
	if from.Text == "" {
		from.Text = "now"
	}
	w, err := cmdutil.WindowOf(from, c.To, time.UTC, now)
	if w.To.IsZero() && c.What == "" {
		w.To = w.From.Add(time.Hour)
	}
	return w, err
}

// between reads --between. Times without a day mean the first such period that is not over.
func (c *NextCmd) between(now time.Time) (plan.Window, error) {
	text := strings.ReplaceAll(c.Between, "–", "-")
	start, end, _ := strings.Cut(text, "..")
	if at := strings.LastIndex(text, "-"); end == "" && at >= 0 && (strings.Count(text, "-") == 1 || periods.IsClock(text[at+1:])) {
		start, end = text[:at], text[at+1:]
	}
	if start == "" || end == "" {
		return plan.Window{}, cmdutil.UsageError(errors.New(`--between needs two times, such as 02:00-03:00 or "2026-03-29 02:00..03:00"`))
	}
	zone, err := zoneOr(c.Timezone, time.Local)
	if err != nil {
		return plan.Window{}, err
	}
	from, to := cmdutil.TimeFlag{Text: start}, cmdutil.TimeFlag{Text: end}
	if !periods.IsClock(from.Text) || !periods.IsClock(to.Text) {
		return cmdutil.WindowOf(from, to, zone, now)
	}
	for day := -1; ; day++ {
		if w, err := cmdutil.WindowOf(from, to, zone, now.In(zone).AddDate(0, 0, day)); err != nil || day == 2 || w.To.After(now) && w.To.After(w.From) {
			return w, err
		}
	}
}

// selected returns the jobs of the argument that have the labels. known also has the jobs that they follow.
func (c *NextCmd) selected(ctx context.Context, s *cmdutil.Session) (jobs, known []job.Job, err error) {
	selector, err := c.Selector()
	if err != nil {
		return nil, nil, err
	}
	jobs, known, err = c.jobs(ctx, s)
	return slices.DeleteFunc(slices.Clone(jobs), func(j job.Job) bool { return !selector.Match(&j) }), known, err
}

// installed returns the jobs of the installation that the argument and --job select, and at least those that they follow.
func (c *NextCmd) installed(ctx context.Context, s *cmdutil.Session) (definitions, all []job.Job, err error) {
	selector, err := c.Selector(slices.DeleteFunc(append([]string{c.What}, c.Job...), func(name string) bool { return name == "" })...)
	if err != nil {
		return nil, nil, err
	}
	k, err := c.Open(ctx, s)
	if err != nil {
		return nil, nil, err
	}
	defer k.Close()
	s.Progress.Say("reading the jobs")
	filter := selector.Filter()
	filter.WithLinked = true
	found, err := k.Reader.Jobs(ctx, filter)
	if err != nil {
		return nil, nil, err
	}
	compiler := job.NewCompiler().Among(jobs.GraphOf(found).Job)
	for i := range found {
		j := found[i].Job.Job
		j.Paused = found[i].Paused
		if all = append(all, j); !selector.Match(&j) {
			continue
		}
		if _, _, err := compiler.DueTimes(&j); err != nil {
			s.Note("job %s is left out: %s", j.Name, err.Error())
			continue
		}
		if found[i].Aside != "" {
			s.Note("%s", cmdutil.SetAside(j.Name, found[i].Aside))
		}
		definitions = append(definitions, j)
	}
	if len(definitions) == 0 && selector.String() != "" {
		return nil, nil, cmdutil.NotFound("no job matches %s", selector)
	}
	c.readLive(ctx, k.Reader, definitions, all)
	return definitions, all, nil
}

// period lists the jobs that are due in w, by their first due time.
func (c *NextCmd) period(s *cmdutil.Session, jobs []job.Job, compiler *job.Compiler, w plan.Window) error {
	zone, err := zoneOr(c.Timezone, time.Local)
	if err != nil {
		return err
	}
	a := periodAnswer{Period: periods.New(w.From, w.To, zone), Jobs: []dueJob{}, Pending: c.live.pending, Incomplete: c.live.gaps}
	if zone == time.Local {
		a.Timezone, _ = a.From.Zone()
	}
	for i := range jobs {
		row, err := c.dueJob(&jobs[i], compiler, zone)
		if err != nil {
			return err
		}
		if !row.First.IsZero() {
			a.Jobs = append(a.Jobs, row)
		}
	}
	if c.All && c.Output != "json" {
		a.Jobs = append(a.Jobs, c.pendingRows()...)
	}
	slices.SortStableFunc(a.Jobs, func(x, y dueJob) int { return cmp.Or(x.First.Compare(y.First), cmp.Compare(x.Job, y.Job)) })
	if c.Output == "json" {
		return s.PrintJSON(a)
	}
	period := fmt.Sprintf("from %s to %s", render.WhenIn(w.From, zone), render.WhenIn(w.To, zone))
	if err := s.Table(a.table(zone), "no job is due "+period); err != nil {
		return err
	}
	if len(a.Jobs) > 0 {
		s.Note("%s due %s", cmdutil.Counted(a.countJobs(), "job"), period)
	}
	if _, offset := a.From.Zone(); offset != 0 && periods.IsClock(c.To.Text) && !strings.Contains(c.To.Text, " ") {
		s.Note("--from and --to are interpreted as UTC. To give times in %s, use --between", a.Timezone)
	}
	if w.To.Before(time.Now()) {
		s.Note(`that period is over; "belfry runs --from --to" shows what ran`)
	}
	return nil
}

// dueJob sums up the due times of a job in the period. First is zero if there are none.
func (c *NextCmd) dueJob(j *job.Job, compiler *job.Compiler, zone *time.Location) (dueJob, error) {
	due, err := plan.DueOf(compiler, j)
	if err != nil {
		return dueJob{}, err
	}
	in := periods.DueIn(due, c.span, maxCounted)
	bound := phrase.AtLeast(in.Count+in.Excluded, maxCounted)
	row := dueJob{Job: j.Name, Schedule: j.Schedule, Follows: j.Follows(), Timezone: originOf(j, compiler).Timezone, Paused: j.Paused, Excluded: in.Excluded}
	row.HeldFor = c.live.holds[j.Name]
	if j.Paused {
		row.note = "paused"
	}
	if holds := jobs.OmissionsOf(compiler, j, c.live.omissions); len(holds) > 0 {
		left := periods.DueIn(withOmissions(due, holds, c.now), c.span, maxCounted)
		row.Omitted = in.Count - left.Count
		if c.All {
			in, row.note = left, pauseNote(holds, c.span.From)
		}
	}
	if c.All && row.Omitted > 0 {
		row.note = joinNotes(row.note, fmt.Sprintf("%s%d will not run (paused, or skipped on request)", bound, row.Omitted))
	}
	if row.Excluded > 0 {
		row.note = joinNotes(row.note, fmt.Sprintf("%s%d skipped by calendars or blackouts", bound, row.Excluded))
	}
	row.First, row.Last, row.Count, row.More = in.First.In(zone), in.Last.In(zone), in.Count, in.More
	return row, nil
}

// pendingRows returns a row for each job and kind of pending run. First is zero if some start as soon as they can.
func (c *NextCmd) pendingRows() []dueJob {
	var rows []dueJob
	for _, g := range jobs.GroupPending(c.live.pending) {
		row := dueJob{Job: g.Job, Timezone: "-", Count: len(g.Times) + g.Untimed, note: c.live.kindNote(g.Job, g.Kind)}
		if len(g.Times) > 0 {
			row.Last = g.Times[len(g.Times)-1]
		}
		if g.Untimed == 0 {
			row.First = g.Times[0]
		}
		rows = append(rows, row)
	}
	return rows
}

func (a *periodAnswer) countJobs() int {
	names := map[string]bool{}
	for _, j := range a.Jobs {
		names[j.Job] = true
	}
	return len(names)
}

func (a *periodAnswer) table(zone *time.Location) *render.Table {
	t := render.NewTable("JOB", "FIRST", "RUNS", "LAST", "SCHEDULE…", "ZONE", "NOTE…")
	t.Minor("ZONE", "LAST", "SCHEDULE")
	for _, j := range a.Jobs {
		count := fmt.Sprint(j.Count)
		if j.More {
			count += "+"
		}
		var first any = render.InZone{At: j.First, Zone: zone}
		if j.First.IsZero() {
			first = soon
		}
		t.Add(j.Job, first, count, render.InZone{At: j.Last, Zone: zone}, dueText(j.Schedule, j.Follows), j.Timezone, j.note)
	}
	return t
}
