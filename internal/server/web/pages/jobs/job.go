package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/reports"
	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/charts"
	"github.com/belfry-cron/belfry/internal/server/web/forecast"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/listing"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/summary"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

const (
	// chartRuns is the number of runs in the chart of durations.
	chartRuns = 60
	// gridDays is the number of days in the grid of past runs.
	gridDays = 7
	// jobRuns is the number of runs that a job's page lists.
	jobRuns = 15
	// jobNotices and jobBackfills are the numbers of notices and backfills that it
	// lists.
	jobNotices, jobBackfills = 3, 5
)

// jobBody is the page of a job.
type jobBody struct {
	Line        summary.Job
	Command     string
	Row         history.JobRow
	Current     bool // false for a removed job, of which only the past is known
	Operates    bool
	Edits       bool
	Repairs     bool   // its first button is Repair
	Pause       string // who paused it, when and why
	Holds       []forms.Advice
	LostToPause bool // a pause upstream has skipped the last run that it lost
	Aside       string
	Ended       string // why it never runs again
	Waiting     int    // runs that are due and have not started
	Unmet       string // why it does not succeed in time
	Stalled     string // what is in its way
	Remedy      forms.Advice
	Running     []summary.Run // the oldest first
	Usual       string        // how long its runs take
	Success     string        // the runs that Rate covers
	Rate        string
	Chart       charts.Columns
	Periods     []listing.Choice
	ByPeriod    bool              // Chart has a column for each part of a period, not for each run
	Gaps        []reports.DataGap // of that period
	Grid        charts.Heat
	Hosts       hostGrid
	Workers     []string // the live ones that can run it
	Timers      int      // pending
	Runs        []summary.Run
	Failure     *summary.Run // the latest one, if the job is failing
	MoreRuns    string
	Upcoming    []summary.DueTime
	Pending     forecast.PendingList
	Versions    []versionRow
	Diff        []view.DiffLine
	DiffOf      string
	Text        string // the definition as a job file
	Edited      *fileEdit

	Links     neighbours
	Rules     []ruleRow
	Notices   []summary.Notice
	Backfills []backfillRow
	Older     int // backfills that are not listed
}

// Job shows a job, which may have been deleted.
func (s Pages) Job(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
	name := r.PathValue("name")
	definitions, err := s.History.Definitions(ctx, name)
	if err != nil {
		return site.Frame{}, fmt.Errorf("reading the definitions of %s: %w", name, err)
	}
	row, err := s.History.JobRow(ctx, name, rd.Clock.Now)
	b := jobBody{Current: err == nil}
	var missing *jobs.NotFoundError
	if errors.As(err, &missing) && len(definitions) > 0 {
		row.Job = lastDefinition(definitions).Job
		row.Job.Job.Name = name
	} else if err != nil {
		return site.Frame{}, err
	}
	def := &row.Job.Job
	*def, definitions = rd.Shown(*def), rd.Seen(definitions)
	rd = rd.On(def)
	b.Row, b.Line, b.Command = row, summary.JobOf(&row, rd.Clock), commandLine(def.Command)
	b.Operates = b.Current && s.Writer != nil && rd.Operates()
	b.Edits = s.Writer != nil && rd.Edits()
	if row.Pause != nil {
		b.Pause = row.Pause.Text(rd.Clock.Short)
	}
	b.Holds = append(s.namedHoldNotes(name, row.NamedHolds, rd), s.adjustmentNotes(name, row.Adjustments, rd)...)
	if row.Aside != "" {
		b.Aside = run.Words(row.Aside)
	}
	if row.CalendarEnded != "" {
		b.Ended = jobs.CalendarEndedText(row.CalendarEnded) + ". " + expiry.CalendarRemedy
	}
	if b.Waiting, err = s.History.CountUnstarted(ctx, name, rd.Clock.Now); err != nil {
		return site.Frame{}, err
	}
	if row.Stall != nil {
		b.Stalled = "since " + rd.Clock.Short(row.Stall.Since) + ": " + jobs.StallText(row.Stall)
		b.Remedy = forms.AdviceOf(s.Env, jobs.StallRemedy(&row.Job.Job, row.Stall), rd, view.JobPath(name))
	}
	if err := s.past(ctx, rd, name, &b); err != nil {
		return site.Frame{}, err
	}
	if err := s.choosePeriod(ctx, r, rd, &b); err != nil {
		return site.Frame{}, err
	}
	links, err := s.Links(ctx)
	if err != nil {
		return site.Frame{}, err
	}
	if b.Current {
		omissions := append(jobs.Omissions{jobs.OmissionOf(def, row.Paused, row.Adjustments)}, row.Omissions...) // with a pause without an end
		b.Upcoming, b.Links = summary.Upcoming(links.Compiler(), def, omissions, rd.Clock), neighboursOf(links.Graph, def, rd)
		markHeld(b.Upcoming, row.NamedHolds)
		if err := s.addPending(ctx, def.Name, &b, rd.Clock); err != nil {
			return site.Frame{}, err
		}
	}
	b.LostToPause, err = s.lostToPause(ctx, &row)
	if err != nil {
		return site.Frame{}, err
	}
	if b.Repairs, err = s.offersRepair(ctx, &b); err != nil {
		return site.Frame{}, err
	}
	roster, err := s.Reader.Members(ctx, members.Filter{})
	if err != nil {
		return site.Frame{}, fmt.Errorf("reading the workers: %w", err)
	}
	b.Workers = members.WorkersOf(def, roster.Members)
	b.Rules = ruleRows(def.Notify)
	if b.Notices, _, err = summary.Notices(ctx, s.Env, rd, name, 3*jobNotices); err != nil {
		return site.Frame{}, err
	}
	b.Notices = b.Notices[:min(jobNotices, len(b.Notices))]
	if row.NotInTime && b.Current {
		if b.Unmet, err = summary.WhyNotInTime(ctx, s.Env, rd, name, row.Deadline); err != nil {
			return site.Frame{}, err
		}
	}
	backfills, err := s.History.Backfills(ctx, name)
	if err != nil {
		return site.Frame{}, fmt.Errorf("reading the backfills of %s: %w", name, err)
	}
	for i := range backfills[:min(jobBackfills, len(backfills))] {
		row, err := s.backfillRow(ctx, name, backfills[i], rd.Clock)
		if err != nil {
			return site.Frame{}, err
		}
		b.Backfills = append(b.Backfills, row)
	}
	if b.Edited, err = s.fileEditOf(ctx, rd, &row.Job); err != nil {
		return site.Frame{}, err
	}
	b.Older, b.Versions = len(backfills)-len(b.Backfills), versionRows(definitions, rd.Clock)
	b.Text, b.Diff, b.DiffOf = jobfile.YAML(*def), nil, r.URL.Query().Get("version")
	if b.DiffOf != "" {
		b.Diff = diffOf(definitions, b.DiffOf, r.URL.Query().Get("applied"))
	}
	f := site.Frame{Page: "job", Title: name, Nav: "/jobs", Live: "job=" + name, Poll: site.PollForLateness, Body: &b} // the template calls methods of *job.Job
	if !b.Current && !rd.Who.Scope.Whole() {
		f.Live = "" // limited readers hear nothing of deleted jobs
	}
	return f, nil
}

// past reads the runs and skipped due times of a job.
func (s Pages) past(ctx context.Context, rd site.Reader, name string, b *jobBody) error {
	if err := cmp.Or(s.addRunning(ctx, rd, name, b), s.addRuns(ctx, rd, name, b)); err != nil {
		return fmt.Errorf("reading the runs of %s: %w", name, err)
	}
	ran, err := s.History.SearchRuns(ctx, history.RunSearch{Job: name, Limit: chartRuns})
	if err != nil {
		return fmt.Errorf("reading the runs of %s: %w", name, err)
	}
	if b.Hosts, err = s.hostGridOf(ctx, rd, name, ran.Runs); err != nil {
		return err
	}
	if b.Timers, err = s.History.PendingTimers(ctx, name); err != nil {
		return fmt.Errorf("counting the timers of %s: %w", name, err)
	}
	missed := countMissed(ran.Runs)
	charted, err := s.withoutSkips(ctx, name, ran)
	if err != nil {
		return fmt.Errorf("reading the runs of %s: %w", name, err)
	}
	charted = slices.DeleteFunc(charted, func(r history.RunRow) bool { return view.ToneOf(r.State) == view.Wait && r.StartedAt.IsZero() })
	slices.Reverse(charted)
	if len(charted) > 0 {
		b.Chart = charts.Durations(charted, rd.Clock)
	}
	b.Rate, b.Success = successRate(charted, missed)
	days, err := s.History.Calendar(ctx, name, "", rd.Clock.Now.AddDate(0, 0, 1-gridDays), rd.Clock.Now, rd.Clock.Zone)
	if err != nil {
		return fmt.Errorf("reading the days of %s: %w", name, err)
	}
	b.Grid = charts.PastGrid(days, rd.Clock)
	return nil
}

// commandLine returns a command as one would type it.
func commandLine(command []string) string {
	if len(command) == 3 && command[0] == "/bin/sh" && command[1] == "-c" {
		return command[2]
	}
	words := make([]string, 0, len(command))
	for _, w := range command {
		if w == "" || strings.ContainsAny(w, " \t\n'\"\\$&|;<>()*?[]#~`") {
			w = "'" + strings.ReplaceAll(w, "'", `'\''`) + "'"
		}
		words = append(words, w)
	}
	return strings.Join(words, " ")
}

// lostToPause reports whether the last run that a blocked job has lost was skipped because of a pause.
func (s Pages) lostToPause(ctx context.Context, row *history.JobRow) (bool, error) {
	if row.Blocked == nil || row.Blocked.LastLost == "" {
		return false, nil
	}
	lost, err := s.RunIfKept(ctx, row.Blocked.LastLost)
	if err != nil {
		return false, err
	}
	return lost.SkippedForPause(), nil
}

// ruleRow is a rule of a job's notify.
type ruleRow struct {
	When, To string
}

func ruleRows(rules []job.Notify) []ruleRow {
	var rows []ruleRow
	for i := range rules {
		var when []string
		for _, w := range rules[i].When {
			when = append(when, summary.WhenMark(w).Word)
		}
		rows = append(rows, ruleRow{When: strings.Join(when, ", "), To: strings.Join(rules[i].To, ", ")})
	}
	return rows
}

// addPending adds a job's timers, retries and waiting runs to the upcoming runs on its page.
func (s Pages) addPending(ctx context.Context, name string, b *jobBody, c view.Clock) error {
	ahead, err := s.Forecasts.Current(ctx)
	if err != nil {
		return err
	}
	q := forecast.PendingQuery{Job: name, Window: plan.Window{From: c.Now, To: c.Now.AddDate(100, 0, 0)}}
	w, err := s.Forecasts.Pending(ctx, ahead, &q, c)
	for _, d := range forecast.DueIn(w.Groups, q.Window) {
		row := summary.DueTime{Due: c.Moment(d.First), Note: string(d.Kind)}
		if d.Count > 1 {
			row.Note += fmt.Sprintf(", the first of %d", d.Count)
		}
		b.Upcoming = append(b.Upcoming, row)
	}
	slices.SortStableFunc(b.Upcoming, func(x, y summary.DueTime) int { return x.Due.At.Compare(y.Due.At) })
	b.Pending = w.List(summary.ListedDue)
	return err
}
