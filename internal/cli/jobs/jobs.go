package jobs

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
)

// ListCmd is "belfry jobs".
type ListCmd struct {
	cmdutil.BackendFlags
	cmdutil.OutputFlag
	Names   []string `arg:"" optional:"" name:"job" help:"Only these jobs: names, or patterns such as 'etl/*'."`
	Cluster string   `placeholder:"NAME" help:"Only jobs of this cluster."`
	Host    string   `placeholder:"NAME" help:"Only jobs that are pinned to this host, by \"runs_on: {host: NAME}\" or because they run on every host (\"each: worker\")."`
	All     bool     `help:"With --host, also list the other jobs that the host can run."`
	cmdutil.LabelFlag
	Text   string   `placeholder:"TEXT" help:"Only jobs with this text in their name, description or command."`
	Health []string `enum:"failing,late,running,paused,suspended,aside,ok,blocked,not_in_time,stalled,held" placeholder:"WORD" help:"Only jobs in one of these states: failing, late (has not started in time), not_in_time (has not succeeded in time), stalled (is not doing its work), blocked (by a dependency), suspended (stopped by an error; \"aside\" means the same), paused, held, running, ok (has no problem, and is not paused or held)."`
}

func (ListCmd) Help() string {
	return "On a terminal, NEXT is in the job's time zone.\n\n" +
		"Examples:\n\n    belfry jobs\n    belfry jobs --health failing,late\n    belfry jobs 'reports/*' --label team=data -o wide\n    belfry jobs --host web1 --all\n    belfry jobs --cluster cluster-b -o json"
}

// jobAnswer is the answer of jobs about one job.
type jobAnswer struct {
	*jobs.JobState
	// AsideWhy explains why the job is set aside, or is empty.
	AsideWhy string `json:"set_aside_why,omitempty"`
}

// Run lists jobs.
func (c *ListCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	if c.All && c.Host == "" {
		return cmdutil.UsageError(errors.New("--all requires --host"))
	}
	selector, err := c.Selector(c.Names...)
	if err != nil {
		return err
	}
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	s.Progress.Say("reading the jobs")
	filter := selector.Filter()
	filter.Cluster = c.Cluster
	found, err := k.Reader.JobStates(ctx, filter)
	if err != nil {
		return err
	}
	// Which other jobs a backend returns with the selected ones depends on how it searches.
	found.Jobs = slices.DeleteFunc(found.Jobs, func(j jobs.JobState) bool { return !selector.Match(&j.Job.Job) })
	onHost, err := newHostFilter(ctx, k.Reader, c.Host, c.All)
	if err != nil {
		return err
	}
	defer onHost.note(s)
	answers := make([]jobAnswer, 0, len(found.Jobs))
	for i := range found.Jobs {
		j := &found.Jobs[i]
		if !c.matches(j) {
			continue
		}
		onHost.count(j)
		if !onHost.selects(j) {
			continue
		}
		a := jobAnswer{JobState: j}
		if j.Aside != "" {
			a.AsideWhy = run.Words(j.Aside)
		}
		answers = append(answers, a)
	}
	if c.Output == "json" {
		return s.PrintJSON(answers)
	}
	checked := len(found.Jobs)
	if checked == 0 && selector.String() != "" { // the note says whether there are other jobs
		all, err := k.Reader.Jobs(ctx, jobs.Filter{Cluster: c.Cluster})
		if err != nil {
			return err
		}
		checked = len(all)
	}
	none := "there are no jobs. Add some with \"belfry apply -f FILE\""
	switch {
	case onHost.unbound > 0:
		none = "no job is restricted to the host " + c.Host
	case checked > 0:
		none = "no job matches the filter (checked " + cmdutil.Counted(checked, "job") + ")"
	case c.Cluster != "":
		none = "there are no jobs in cluster " + c.Cluster
	}
	if err := s.Table(jobsTable(s, answers, c.Host, time.Now()), none); err != nil {
		return err
	}
	for _, j := range answers {
		if j.Aside != "" {
			s.Note("%s", cmdutil.SetAside(j.Job.Job.Name, j.Aside))
		}
	}
	noteConditions(s, answers)
	if found.Unlisted > 0 {
		s.Note("%d more jobs are stopped by an error, but their names are not known", found.Unlisted)
	}
	return nil
}

// noteConditions names the muted, held and stalled jobs, because a pipe or a narrow terminal has no column for that.
func noteConditions(s *cmdutil.Session, jobs []jobAnswer) {
	var muted, held, stalled []string
	for i := range jobs {
		j := &jobs[i]
		if j.Adjustments.Muted() {
			muted = append(muted, j.Job.Job.Name)
		}
		if len(j.NamedHolds) > 0 {
			held = append(held, j.Job.Job.Name)
		}
		if j.Stall != nil && !s.OutTTY {
			stalled = append(stalled, j.Job.Job.Name)
		}
	}
	if len(muted) > 0 {
		s.Note("notices are muted for %s", run.JobList(muted))
	}
	if len(held) > 0 {
		s.Note("held: %s. \"belfry status\" says why", run.JobList(held))
	}
	if len(stalled) > 0 {
		s.Note("stalled: %s. \"belfry status\" says why", run.JobList(stalled))
	}
}

// matches applies the filters that a selector does not have.
func (c *ListCmd) matches(j *jobs.JobState) bool {
	if len(c.Health) > 0 && !slices.ContainsFunc(c.Health, j.Health().Is) {
		return false
	}
	return c.Text == "" || strings.Contains(jobs.SearchText(&j.Job.Job), strings.ToLower(strings.TrimSpace(c.Text)))
}

// jobsTable gives a pipe the column ACTION only if a job does something other than run a command on any worker.
// The table of a host has the state there, and all commands.
func jobsTable(s *cmdutil.Session, answers []jobAnswer, host string, now time.Time) *render.Table {
	t := render.NewTable("JOB", "CLUSTER", "SCHEDULE…", "ZONE", "NEXT", "NOW", "LAST", "ENDED", "ACTION…", "LABELS…", "WHY…", "NOTIFIES…")
	if host == "" {
		t.Minor("ACTION", "CLUSTER", "ENDED", "ZONE", "NOTIFIES", "SCHEDULE")
	} else {
		t.Minor("CLUSTER", "ENDED", "ZONE", "NOTIFIES", "NEXT")
	}
	t.WideOnly("LABELS")
	t.Extra("LABELS", "WHY")
	if !slices.ContainsFunc(answers, func(j jobAnswer) bool { return len(j.Job.Job.Notify) > 0 }) {
		t.WideOnly("NOTIFIES")
	}
	if host == "" && !slices.ContainsFunc(answers, func(j jobAnswer) bool { return jobs.ActionText(&j.Job.Job.Action) != "" }) {
		t.Extra("ACTION")
	}
	t.Rename("NOW", "STATE")
	t.Rename("LAST", "LAST RUN")
	zones := map[string]*time.Location{}
	for i := range answers {
		j := answers[i].JobState
		def, zone := &j.Job.Job, j.Job.Job.Timezone
		action := jobs.ActionText(&def.Action)
		if host != "" {
			j, action = j.OnHost(host), cmp.Or(def.Detail(), def.Summary())
		}
		if j.Inherited != nil {
			zone = j.Inherited.Timezone
		}
		if zones[zone] == nil {
			loaded, _ := tzdata.Load(zone) // a server may know a zone that this program does not
			zones[zone] = s.ShownZone(cmp.Or(loaded, time.UTC))
		}
		next := render.Wording{Piped: j.Next, Shown: render.InZone{At: j.Next, Zone: zones[zone]}}
		var last, ended any = "-", "-"
		if j.Last != nil {
			last, ended = render.StateCell(j.Last.State), render.Wording{Piped: j.Last.EndedAt, Shown: render.InZone{At: j.Last.EndedAt, Zone: zones[zone]}}
		}
		t.Add(def.Name, def.Cluster, render.OrDash(jobs.ScheduleText(def)), zone, next, doing(j, now), last, ended,
			render.OrDash(action), render.OrDash(phrase.Pairs(def.Labels)), render.OrDash(cmp.Or(j.Pause.Text(cmdutil.ClockIn(zones[zone])), jobs.BlockedText(j.Blocked), j.Wait.String())),
			notifies(j))
	}
	if !s.OutTTY { // scripts rely on WHY being the last column
		t.Remove("NOTIFIES")
	}
	return t
}

func notifies(j *jobs.JobState) any {
	targets := strings.Join(j.Job.Job.Targets(), ",")
	if j.Adjustments.Muted() {
		return strings.TrimSpace("(muted) " + targets)
	}
	return render.OrDash(targets)
}

// doing says what the job is doing now.
func doing(j *jobs.JobState, now time.Time) any {
	cell := activity(j, now)
	var shown string
	switch {
	case j.Stall != nil:
		shown = "stalled"
	case len(j.NamedHolds) > 0 && j.SlotsTaken() == 0 && !j.Paused && j.Aside == "":
		shown = "held"
	default:
		return cell
	}
	if words, differ := cell.(render.Wording); differ {
		cell = words.Piped
	}
	return render.Wording{Piped: cell, Shown: shown}
}

func activity(j *jobs.JobState, now time.Time) any {
	phase := j.Phase(now)
	switch {
	case phase == waits.PhaseRunning:
		return "running"
	case phase == waits.PhaseUnknown:
		return render.Wording{Piped: "running", Shown: phase}
	case j.Aside != "":
		return render.Wording{Piped: "set aside", Shown: health.Label("suspended")}
	case j.Paused:
		return "paused"
	case j.Blocked != nil:
		return "blocked"
	case len(j.Active) == 0 && j.NotInTime:
		return render.Wording{Piped: "-", Shown: health.Label("not in time")}
	case len(j.Active) == 0 && j.CalendarEnded != "":
		return render.Wording{Piped: "-", Shown: "calendar ended"}
	case len(j.Active) == 0:
		return render.Wording{Piped: "-", Shown: render.OrDash(string(phase))}
	case j.Active[0].FanOut != nil:
		return string(waits.PhaseWaiting)
	case j.Active[0].State() != run.StateWaiting && j.Active[0].NotBefore.After(now):
		return render.Wording{Piped: "staged", Shown: phase}
	}
	return render.Wording{Piped: j.Active[0].State(), Shown: phase}
}
