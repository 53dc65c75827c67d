package runs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/client"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/reports"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// ReportCmd is "belfry report".
type ReportCmd struct {
	cmdutil.BackendFlags
	Names []string `arg:"" optional:"" name:"jobs" help:"Only these jobs: names, or patterns such as 'etl/*'."`
	cmdutil.LabelFlag
	Since  string `xor:"period" placeholder:"AGE" help:"How far back to look: a duration or a date (default: 30d)."`
	Month  string `xor:"period" placeholder:"YYYY-MM" help:"Report on this month."`
	By     string `default:"job" placeholder:"KEY" help:"Group by job (the default), cluster, or the key of a label such as team."`
	Output string `short:"o" enum:"table,wide,json,csv" default:"table" env:"BELFRY_OUTPUT" help:"Output format: ${enum}; wide shows all columns."`
}

func (ReportCmd) Help() string {
	return "A report covers whole days in UTC, up to 400 days back. It needs a history: that of --server, or of a \"belfry up\" or a server on this machine. " +
		"\"belfry manual report\" explains the columns.\n\n" +
		"Examples:\n\n    belfry report --since 30d --by team\n    belfry report --month 2026-12 --label team=data -o csv > december.csv"
}

// Run prints the report.
func (c *ReportCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	jobs, err := c.Selector(c.Names...)
	if err != nil {
		return err
	}
	request := reports.Request{Since: c.Since, Month: c.Month, By: c.By, Jobs: jobs}
	if _, _, err := request.Periods(time.Now()); err != nil {
		return cmdutil.UsageError(err)
	}
	read := c.fromServer
	if c.Server == "" {
		read = c.fromLocalHistory
	}
	report, defined, err := read(ctx, s, request)
	if err != nil {
		return err
	}

	switch c.Output {
	case "json":
		err = s.PrintJSON(report)
	case "csv":
		s.Progress.Stop()
		err = report.WriteCSV(s.Out)
	default:
		err = printReport(s, &report)
	}
	if noValues := len(report.Groups) == 1 && report.Groups[0].Name == ""; noValues && request.Label() != "" {
		s.Note("None of these jobs has the label %q. --by takes job, cluster or the key of a label.", request.Label())
	}
	c.noteUnmatched(s, &report, defined)
	for _, gap := range report.Incomplete {
		s.Warn(gap.String())
	}
	return err
}

// definedJobs are the definitions of all jobs. It is nil if they were not read.
type definedJobs map[string]topic.Job

// readJobs reads the jobs if the command line names some.
func (c *ReportCmd) readJobs(ctx context.Context, read func(context.Context) (map[string]topic.Job, error)) definedJobs {
	if len(c.Names) == 0 {
		return nil
	}
	jobs, err := read(ctx)
	if err != nil { // that only costs a warning
		return nil
	}
	return jobs
}

// lacks reports whether it is known that no job matches a name or a pattern.
func (d definedJobs) lacks(pattern string) bool {
	for name := range d {
		if jobs.MatchName(pattern, name) {
			return false
		}
	}
	return d != nil
}

// noteUnmatched names the arguments that add nothing to a report. They are not errors, because reports also cover deleted jobs.
func (c *ReportCmd) noteUnmatched(s *cmdutil.Session, report *reports.Report, defined definedJobs) {
	listsJobs := c.By == reports.ByJob
	for _, name := range c.Names {
		listed := slices.ContainsFunc(report.Groups, func(g reports.Group) bool { return jobs.MatchName(name, g.Name) })
		if listsJobs && listed {
			continue
		}
		if defined.lacks(name) {
			s.Note("warning: there is no job that matches %q; \"belfry jobs\" lists them", name)
		} else if listsJobs && len(report.Groups) > 0 {
			s.Note("no job that matches %q was due or ran in this period", name)
		}
	}
}

func (c *ReportCmd) fromServer(ctx context.Context, s *cmdutil.Session, request reports.Request) (reports.Report, definedJobs, error) {
	backend, err := c.Open(ctx, s)
	if err != nil {
		return reports.Report{}, nil, err
	}
	defer backend.Close()
	server, _ := backend.Reader.(client.Reader) // --server is set
	defined := c.readJobs(ctx, server.Definitions)
	report, err := server.Report(ctx, request)
	return report, defined, err
}

// fromLocalHistory reads the history file of a "belfry up" or a server on this machine.
func (c *ReportCmd) fromLocalHistory(ctx context.Context, s *cmdutil.Session, request reports.Request) (reports.Report, definedJobs, error) {
	k, err := c.Connect(ctx, s)
	if err != nil {
		return reports.Report{}, nil, err
	}
	defer k.Close()
	h, err := c.FindHistory(ctx, &k.Topics)
	if errors.Is(err, cmdutil.ErrNoHistory) {
		err = cmdutil.UsageError(errors.New("a report needs the history of a server, and this user cannot find one of these topics on this machine. " +
			"Use --server URL, with a token in BELFRY_TOKEN"))
	}
	if err != nil {
		return reports.Report{}, nil, err
	}
	defer h.Close()
	caughtUp, err := h.AwaitTopic(ctx, k.Names.Events())
	if err != nil {
		return reports.Report{}, nil, err
	}
	report, err := history.ReportIn(ctx, h.Path, k.Names, request, time.Now())
	if errors.Is(err, history.ErrNoTotals) {
		return report, nil, errors.New("the running \"belfry up\" or server is too old for reports; restart it with this release")
	}
	if !caughtUp {
		report.Incomplete = append(report.Incomplete, reports.CatchingUp(report.Period))
	}
	return report, c.readJobs(ctx, func(ctx context.Context) (map[string]topic.Job, error) {
		return jobs.Definitions(ctx, &k.Topics)
	}), err
}

func printReport(s *cmdutil.Session, r *reports.Report) error {
	days := reports.DaysText(r.Period.From, r.Period.To)
	if len(r.Groups) == 0 {
		return s.Table(render.NewTable(), fmt.Sprintf("no matching job was due or ran %s (UTC)", days))
	}
	s.Printf("Due times %s (UTC). CHANGE compares with those %s.\n\n", days, reports.DaysText(r.Previous.From, r.Previous.To))
	if err := s.Table(groupsTable(r), ""); err != nil || len(r.WorstJobs) == 0 {
		return err
	}
	s.Printf("\nWorst jobs:\n\n")
	t := render.NewTable("JOB", "DUE", "FAILED", "MISSED", "MISSED_DEADLINES", "SUCCESS")
	for i := range r.WorstJobs {
		j := &r.WorstJobs[i]
		t.Add(j.Job, j.Due, j.Failed, j.Missed, j.MissedDeadlines, j.RateText())
	}
	return s.Table(t, "")
}

func groupsTable(r *reports.Report) *render.Table {
	// A label's key could equal another heading, so the column only gets it as its title.
	t := render.NewTable("NAME", "DUE", "SUCCEEDED", "FAILED", "MISSED", "SKIPPED", "CANCELLED", "UNFINISHED", "SUCCESS", "CHANGE",
		"RETRIES", "MISSED_DEADLINES", "LATE_P95", "TOOK_P95", "MANUAL", "TIMERS")
	t.Rename("NAME", render.OneLine(strings.ToUpper(r.By)))
	t.Minor("TOOK_P95", "LATE_P95", "MISSED_DEADLINES", "RETRIES", "TIMERS", "MANUAL", "CANCELLED", "UNFINISHED")
	add := func(name string, g *reports.Group) {
		t.Add(name, g.Due, g.Succeeded, g.Failed, g.Missed, g.Skipped, g.Cancelled, g.Unfinished, g.RateText(), g.ChangeText(),
			g.Retries, g.MissedDeadlines, quantileCell(g.LatenessP95), quantileCell(g.DurationP95), g.Manual.Runs, g.Timers.Runs)
	}
	for i := range r.Groups {
		add(render.OneLine(cmp.Or(r.Groups[i].Name, "(none)")), &r.Groups[i])
	}
	if len(r.Groups) > 1 {
		add("(total)", &r.Total)
	}
	return t
}

func quantileCell(d time.Duration) string {
	if d == 0 {
		return "-"
	}
	return render.Span(d)
}
