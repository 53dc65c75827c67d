package web

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/server/history"
)

const (
	// chartRuns is the number of runs in the chart of durations.
	chartRuns = 60
	// gridDays is the number of days in the grid of past runs.
	gridDays = 7
	// listedDue is the number of upcoming due times that are listed.
	listedDue = 8
	// jobRuns is the number of runs that a job's page lists.
	jobRuns = 15
	// jobNotices and jobBackfills are the numbers of notices and backfills that it
	// lists.
	jobNotices, jobBackfills = 3, 5
)

// jobBody is the page of a job.
type jobBody struct {
	Line     jobLine
	Command  string
	Row      history.JobRow
	Current  bool // false for a removed job, of which only the past is known
	Operates bool
	Edits    bool
	Repairs  bool   // its first button is Repair
	Pause    string // who paused it, when and why
	Holds    []advice
	Aside    string
	Unmet    string // why it does not succeed in time
	Success  string // the rate over the chart
	Rate     string
	Chart    columns
	Periods  []choice
	ByPeriod bool // Chart has a column for each part of a period, not for each run
	Grid     heat
	Hosts    hostGrid
	Workers  []string // the live ones that can run it
	Timers   int      // pending
	Runs     []runRow
	MoreRuns string
	Upcoming []dueRow
	Pending  pendingList
	Versions []versionRow
	Diff     []diffLine
	DiffOf   string
	Text     string // the definition as a job file
	Edited   *fileEdit

	Links     neighbours
	Rules     []ruleRow
	Notices   []noticeRow
	Backfills []backfillRow
	Older     int // backfills that are not listed
}

// dueRow is a due time to come.
type dueRow struct {
	Due   moment
	There string // the time in the job's zone, if that differs from the reader's
	Note  string
}

// versionRow is one version of a job's definition.
type versionRow struct {
	Version string
	At      moment
	By      string
	Removed bool
	Current bool
	Compare string // the address of its difference from the one before
}

func (s *Site) job(ctx context.Context, r *http.Request, rd reader) (frame, error) {
	name := r.PathValue("name")
	definitions, err := s.o.History.Definitions(ctx, name)
	if err != nil {
		return frame{}, fmt.Errorf("reading the definitions of %s: %w", name, err)
	}
	row, err := s.o.History.JobRow(ctx, name, rd.clock.now)
	b := jobBody{Current: err == nil}
	var missing *admin.NoJobError
	if errors.As(err, &missing) && len(definitions) > 0 {
		row.Job = lastDefinition(definitions).Job
		row.Job.Job.Name = name
	} else if err != nil {
		return frame{}, err
	}
	def := &row.Job.Job
	*def, definitions = rd.shown(*def), rd.seen(definitions)
	b.Row, b.Line, b.Command = row, jobLineOf(&row, rd.clock), commandLine(def.Command)
	b.Operates = b.Current && s.o.Writer != nil && rd.Operates()
	b.Edits = s.o.Writer != nil && rd.Edits()
	if row.Pause != nil {
		b.Pause = row.Pause.Text(rd.clock.short)
	}
	b.Holds = s.holdNotes(name, row.Holds, rd)
	if row.Aside != "" {
		b.Aside = run.Words(row.Aside)
	}
	if err := s.past(ctx, rd, name, &b); err != nil {
		return frame{}, err
	}
	if err := s.choosePeriod(ctx, r, rd, &b); err != nil {
		return frame{}, err
	}
	links, err := s.links(ctx)
	if err != nil {
		return frame{}, err
	}
	if b.Current {
		b.Upcoming, b.Links = upcoming(links.Compiler(), def, rd.clock), neighboursOf(links.Graph, def, rd)
		markHeld(b.Upcoming, row.Holds)
		if err := s.addPending(ctx, def.Name, &b, rd.clock); err != nil {
			return frame{}, err
		}
	}
	if b.Repairs, err = s.offersRepair(ctx, &b); err != nil {
		return frame{}, err
	}
	roster, err := s.o.Reader.Members(ctx, admin.MemberFilter{})
	if err != nil {
		return frame{}, fmt.Errorf("reading the workers: %w", err)
	}
	b.Workers = admin.WorkersOf(def, roster.Members)
	b.Rules = ruleRows(def.Notify)
	if b.Notices, _, err = s.noticeRows(ctx, rd, name, 3*jobNotices); err != nil {
		return frame{}, err
	}
	b.Notices = b.Notices[:min(jobNotices, len(b.Notices))]
	if row.NotInTime && b.Current {
		if b.Unmet, err = s.whyNotInTime(ctx, rd, name); err != nil {
			return frame{}, err
		}
	}
	backfills, err := s.o.History.Backfills(ctx, name)
	if err != nil {
		return frame{}, fmt.Errorf("reading the backfills of %s: %w", name, err)
	}
	for i := range backfills[:min(jobBackfills, len(backfills))] {
		b.Backfills = append(b.Backfills, backfillRowOf(&backfills[i], rd.clock))
	}
	if b.Edited, err = s.fileEditOf(ctx, rd, &row.Job); err != nil {
		return frame{}, err
	}
	b.Older, b.Versions = len(backfills)-len(b.Backfills), versionRows(definitions, rd.clock)
	b.Text, b.Diff, b.DiffOf = jobfile.YAML(*def), nil, r.URL.Query().Get("version")
	if b.DiffOf != "" {
		b.Diff = diffOf(definitions, b.DiffOf)
	}
	f := frame{Page: "job", Title: name, Nav: "/jobs", Live: "job=" + name, Body: &b} // the template calls methods of *job.Job
	if !b.Current && !rd.Who.Scope.Whole() {
		f.Live = "" // limited readers hear nothing of deleted jobs
	}
	return f, nil
}

// lastDefinition returns the newest definition that is not a removal.
func lastDefinition(all []history.Definition) history.Definition {
	for _, d := range all {
		if !d.Removed {
			return d
		}
	}
	return history.Definition{}
}

// past reads the runs and skipped due times of a job.
func (s *Site) past(ctx context.Context, rd reader, name string, b *jobBody) error {
	listed, err := s.o.History.SearchRuns(ctx, history.RunSearch{Job: name, WithSkips: true, Limit: jobRuns})
	if err != nil {
		return fmt.Errorf("reading the runs of %s: %w", name, err)
	}
	b.Runs = s.runRows(listed.Runs, rd)
	if listed.Next != "" {
		b.MoreRuns = runQuery{Job: name}.address()
	}
	ran, err := s.o.History.SearchRuns(ctx, history.RunSearch{Job: name, Limit: chartRuns})
	if err != nil {
		return fmt.Errorf("reading the runs of %s: %w", name, err)
	}
	if b.Hosts, err = s.hostGridOf(ctx, rd, name, ran.Runs); err != nil {
		return err
	}
	if b.Timers, err = s.o.History.PendingTimers(ctx, name); err != nil {
		return fmt.Errorf("counting the timers of %s: %w", name, err)
	}
	charted := slices.DeleteFunc(ran.Runs, func(r history.RunRow) bool { return r.State == run.StateSkipped })
	slices.Reverse(charted)
	if len(charted) > 0 {
		b.Chart = durationChart(charted, rd.clock)
	}
	b.Rate, b.Success = successRate(charted)
	days, err := s.o.History.Calendar(ctx, name, "", rd.clock.now.AddDate(0, 0, 1-gridDays), rd.clock.now, rd.clock.zone)
	if err != nil {
		return fmt.Errorf("reading the days of %s: %w", name, err)
	}
	b.Grid = pastGrid(days, rd.clock)
	return nil
}

// successRate returns the percentage of ended runs that succeeded, and both
// numbers in words.
func successRate(runs []history.RunRow) (rate, of string) {
	var well, ended int
	for i := range runs {
		switch toneOf(runs[i].State) {
		case good:
			well++
			ended++
		case bad:
			ended++
		case late, busy, wait, none:
		}
	}
	if ended == 0 {
		return "–", "no run has ended"
	}
	return fmt.Sprintf("%d %%", 100*well/ended), fmt.Sprintf("%d of %s", well, counted(ended, "run"))
}

// upcoming lists the next due times of a job.
func upcoming(compiler *job.Compiler, j *job.Job, c clock) []dueRow {
	compiled, excluded, err := compiler.DueTimes(j)
	if err != nil || compiled == nil {
		return nil
	}
	if above := compiler.Followed(j); len(above) > 0 {
		j = above[len(above)-1]
	}
	preview := plan.Preview{Next: compiled.Next, Wall: wallOf(*j)}
	if excluded != nil {
		preview.Reason = excluded.Reason
	}
	var rows []dueRow
	for _, u := range preview.List(c.now, listedDue) {
		row := dueRow{Due: c.moment(u.At), Note: dueNote(u)}
		there := u.At.In(compiled.Location())
		if here := u.At.In(c.zone); offsetOf(there) != offsetOf(here) {
			layout := "15:04 "
			if there.Day() != here.Day() {
				layout = "2 Jan 15:04 "
			}
			row.There = there.Format(layout) + zoneName(there)
		}
		rows = append(rows, row)
	}
	return rows
}

func offsetOf(at time.Time) int {
	_, offset := at.Zone()
	return offset
}

// wallOf returns the wall-clock times of a job's schedule. It returns nil for
// schedules that do not follow a clock.
func wallOf(j job.Job) plan.Next {
	j.Schedule = schedule.OnWallClock(j.Schedule)
	if j.Schedule == "" {
		return nil
	}
	j.Timezone = "UTC"
	compiled, err := j.Compile()
	if err != nil || compiled == nil {
		return nil
	}
	return compiled.Next
}

// dueNote describes what is special about a due time, such as a clock change.
func dueNote(u plan.Upcoming) string {
	var notes []string
	if u.Skipped > 0 {
		notes = append(notes, fmt.Sprintf("%d skipped before it: %s", u.Skipped, run.Words(u.Why)))
	}
	for _, change := range u.Changes {
		word := "back"
		if change.Forward() {
			word = "forward"
		}
		notes = append(notes, fmt.Sprintf("before this run, the clocks go %s, from %s to %s", word, change.Before().Format("15:04"), change.After().Format("15:04")))
	}
	if !u.MovedFrom.IsZero() {
		notes = append(notes, u.MovedFrom.Format("15:04")+" is skipped by daylight saving time, so the job runs right after the change")
	}
	if !u.Lost.IsZero() {
		notes = append(notes, u.Lost.Format("15:04")+" is skipped by daylight saving time")
	}
	switch {
	case u.Repeat == 0:
	case !u.Both:
		notes = append(notes, "this time occurs twice; the job runs once")
	case u.Repeat == 1:
		notes = append(notes, "this time occurs twice; this is the first")
	default:
		notes = append(notes, "this time occurs twice; this is the second")
	}
	return strings.Join(notes, "; ")
}

func versionRows(definitions []history.Definition, c clock) []versionRow {
	var rows []versionRow
	for i, d := range definitions {
		v := versionRow{Version: d.Version, At: c.moment(d.AppliedAt), By: d.AppliedBy, Removed: d.Removed, Current: i == 0 && !d.Removed}
		if !d.Removed && i < len(definitions)-1 {
			v.Compare = d.Version
		}
		rows = append(rows, v)
	}
	return rows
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
