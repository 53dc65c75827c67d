package jobs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// ShowCmd is "belfry show".
type ShowCmd struct {
	cmdutil.BackendFlags
	cmdutil.OutputFlag
	Job   string `arg:"" help:"Name of the job."`
	Limit int    `short:"n" default:"5" help:"Show this many of its runs (the most recent)."`
}

func (ShowCmd) Help() string {
	return "Shows when the job runs, why its last run failed, what a run waits for and who paused it. " +
		"The definition and the latest runs follow.\n\n" +
		"Examples:\n\n    belfry show backup\n    belfry show backup -o json"
}

// showAnswer is the answer of show.
type showAnswer struct {
	jobs.JobStatus
	Version string `json:"version"`
	// Failure is the last run that failed, if the job is failing. Waiting is the oldest one that is
	// due and has not started.
	Failure       *ledger.Run       `json:"failure,omitempty"`
	Waiting       *waits.WaitingRun `json:"waiting,omitempty"`
	Running       int               `json:"running"`
	PendingTimers int               `json:"pending_timers,omitzero"`
	wait          *waits.Wait
	Runs          []waits.WaitingRun `json:"runs"`

	// Workers are the live workers that can run the job.
	Workers []string `json:"workers"`

	health   health.Summary
	unknown  int // among Running
	failures []jobstate.Summary
}

// Run describes a job.
func (c *ShowCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.OpenWithHistory(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	j, err := k.Reader.JobStatus(ctx, c.Job)
	if err != nil {
		return err
	}
	for _, upstream := range j.UnreadUpstream {
		s.Note("cannot read from Kafka whether %s is paused or skips a run, so the next run of %s may be later than shown", upstream, c.Job)
	}
	runs, err := c.readRuns(ctx, k.Reader, &j)
	if err != nil {
		return err
	}
	now := time.Now()
	a, shown := showAnswer{JobStatus: j.JobStatus, health: j.Health(), Version: j.Job.Job.Version()}, runs[:min(len(runs), max(c.Limit, 0))]
	a.PendingTimers, a.wait, a.failures = j.PendingTimers, j.Wait, j.FailuresInRow
	found, err := explain.FindWaits(ctx, k.Reader, runs, now)
	if err != nil {
		return err
	}
	a.Workers, err = workersOf(ctx, k.Reader, &j.Job.Job)
	if err != nil {
		return err
	}
	var waiting []ledger.Run
	for i := range runs { // newest first
		r := &runs[i]
		if phase := waits.RunPhase(r, now).Given(found[r.ID]); phase == waits.PhaseRunning || phase == waits.PhaseUnknown {
			a.Running++
		} else if phase == waits.PhaseWaiting && explainsMore(r, waiting, a.health.Late) {
			waiting = runs[i : i+1]
		}
		if found[r.ID].Unknown() {
			a.unknown++
		}
		if a.health.Failing && r.State == run.StateDead && (a.Failure == nil || r.EndedAt.After(a.Failure.EndedAt)) {
			a.Failure = r
		}
	}
	if a.Runs = found.With(shown); len(waiting) > 0 {
		a.Waiting = &found.With(waiting)[0]
	}
	if c.Output == "json" {
		return s.PrintJSON(a)
	}
	return a.print(s, now)
}

// firstLook is how many of the latest runs usually include all that have not ended.
const firstLook = 20

// readRuns returns the latest runs of a job, with the unfinished ones and its last failure. If the latest few
// have all of those, it does not read the whole day, which is half a million events in a busy shard.
func (c *ShowCmd) readRuns(ctx context.Context, from admin.Reader, j *jobs.JobState) ([]ledger.Run, error) {
	f := runs.Filter{Job: c.Job, Brief: c.Output != "json"}
	if j.EndedBefore.IsZero() || j.Failing() {
		return cmdutil.RecentRuns(ctx, from, f, hasResult)
	}
	f.Since, f.Limit = time.Now().Add(-24*time.Hour), max(c.Limit, firstLook)
	latest, err := from.Runs(ctx, f)
	if err != nil {
		return nil, err
	}
	all := latest.Runs
	wholeDayWithResult := len(all) < f.Limit && slices.ContainsFunc(all, func(r ledger.Run) bool { return hasResult(&r) })
	restHasEnded := len(all) == f.Limit && all[len(all)-1].Due.Before(j.EndedBefore)
	if wholeDayWithResult || restHasEnded {
		return all, nil
	}
	return cmdutil.RecentRuns(ctx, from, f, hasResult)
}

// explainsMore reports whether r should be shown instead of a newer waiting run. For a late job,
// that is the run that should have started first, as in "belfry status".
func explainsMore(r *ledger.Run, newer []ledger.Run, late bool) bool {
	return !late || len(newer) == 0 || !health.StartBy(r).After(health.StartBy(&newer[0]))
}

// hasResult reports whether r has succeeded or has failed for good.
func hasResult(r *ledger.Run) bool { return r.State == run.StateSucceeded || r.State == run.StateDead }

// headingWidth is the width of the column with the headings of facts.
const headingWidth = 12

func (a *showAnswer) print(s *cmdutil.Session, now time.Time) error {
	def := &a.Job.Job
	s.Printf("%s: %s\n", def.Name, a.condition(s.OutTTY))
	for _, f := range a.facts(s) {
		heading, lines := f[0], []string{f[1]}
		if s.OutTTY {
			lines = render.Wrap(render.OneLine(f[1]), s.Width-headingWidth-3)
		}
		for i := 0; f[1] != "" && i < len(lines); i++ {
			s.Printf("  %-*s %s\n", headingWidth, heading, lines[i])
			heading = ""
		}
	}
	s.Printf("\nDefinition\n")
	if _, err := fmt.Fprint(s.Out, jobfile.YAMLEntry(*def)); err != nil || len(a.Runs) == 0 {
		return err
	}
	s.Printf("\n")
	t := render.NewTable("RUN", "DUE", "STATE", "TOOK", "WHY…")
	t.Minor("TOOK")
	for i := range a.Runs {
		r := &a.Runs[i].Run
		last, _ := r.Last()
		took := "-"
		if o := last.Outcome; o != nil && !o.StartedAt.IsZero() {
			took = render.Span(o.Duration())
		}
		t.Add(render.RunCell(r.ID), r.Due, string(waits.ShownPhase(r, now).Given(a.Runs[i].Wait)), took, cmp.Or(a.Runs[i].Wait.String(), render.WhyCell(r.Reason, last.Outcome)))
	}
	return s.Table(t, "")
}

// condition says in a few words how the job is.
func (a *showAnswer) condition(terminal bool) string {
	var words []string
	for _, c := range []struct {
		word string
		is   bool
	}{
		{"suspended", a.health.Suspended},
		{"paused", a.health.Paused},
		{"failing", a.health.Failing},
		{"blocked", a.health.Blocked},
		{"late", a.health.Late},
		{"not in time", a.health.NotInTime},
		{"stalled", a.health.Stalled},
		{"calendar ended", a.CalendarEnded != ""},
		{"running", a.Running > a.unknown},
		{"unknown", a.unknown > 0},
		{"waiting", a.Waiting != nil},
	} {
		if c.is && terminal {
			words = append(words, health.Label(c.word))
		} else if c.is {
			words = append(words, c.word)
		}
	}
	return cmp.Or(strings.Join(words, ", "), "ok")
}

// facts returns headings with their texts, which may be empty.
func (a *showAnswer) facts(s *cmdutil.Session) [][2]string {
	def := &a.Job.Job
	var facts [][2]string
	add := func(heading, format string, args ...any) {
		facts = append(facts, [2]string{heading, fmt.Sprintf(format, args...)})
	}
	if a.Aside != "" {
		add("Suspended", "%s", run.Words(a.Aside))
	}
	if a.Pause != nil {
		add("Paused", "%s", strings.TrimPrefix(a.Pause.Text(render.When), "paused "))
	}
	for i := range a.NamedHolds {
		add("Held", "%s", strings.TrimPrefix(jobs.HoldText(&a.NamedHolds[i], time.Now(), render.When), "held "))
	}
	if a.Adjustments.Muted() {
		add("Muted", "until %s", render.When(a.Adjustments.MutedUntil))
	}
	if r := a.Failure; r != nil {
		last, _ := r.Last()
		add("Failed", "%s", render.WhyCell(r.Reason, last.Outcome))
		add("", "run %s, ended %s", render.Short(r.ID), render.When(r.EndedAt))
		add("", "\"belfry logs %s\" shows its output", render.Short(r.ID))
	}
	if a.Failure == nil && len(a.failures) > 0 {
		last := a.failures[len(a.failures)-1]
		add("Failed", "the details have expired")
		add("", "run %s, ended %s", render.Short(last.ID), render.When(last.EndedAt))
	}
	for _, note := range a.LostCommandNotes() {
		add("Lost run", "%s", note)
	}
	if b := a.Blocked; b != nil {
		add("Blocked", "%s", jobs.BlockedText(b))
		add("", "\"belfry explain %s\" says why, and what to do", cmp.Or(fmt.Sprintf("%.8s", b.Run), def.Name))
	}
	if a.Stall != nil {
		add("Stalled", "since %s: %s", render.When(a.Stall.Since), jobs.StallText(a.Stall))
		add("", "%s", jobs.StallRemedy(&a.Job.Job, a.Stall).Text)
	}
	if a.health.NotInTime {
		add("Overdue", "no run has succeeded by the job's deadline (expect_success_within or done_by); \"belfry explain\" shows why")
	}
	if w := a.Waiting; w != nil {
		add("Not started", "%s", cmp.Or(w.Wait.String(), "waiting"))
		add("", "run %s, due %s", render.Short(w.Run.ID), render.When(w.Run.Due))
	}
	schedule, zone := a.schedule()
	add("Schedule", "%s", schedule)
	if !a.Adjustments.Skip.IsZero() {
		add("Skips", "%s", render.WhenIn(a.Adjustments.Skip, s.ShownZone(zone)))
	}
	if !a.Next.IsZero() {
		add("Next", "%s", render.WhenIn(a.Next, s.ShownZone(zone)))
	}
	if a.CalendarEnded != "" {
		add("Next", "never: %s", jobs.CalendarEndedText(a.CalendarEnded))
		add("", "%s", expiry.CalendarRemedy)
	}
	if a.PendingTimers > 0 || def.Timers != nil {
		add("Timers", "%d pending, of at most %d", a.PendingTimers, def.Timers.Limit())
		if a.Waiting == nil && a.wait != nil {
			add("", "%s", a.wait)
		}
	}
	add("Workers", "%s", workersText(a.Workers, def.Cluster))
	add("Changed", "%s by %s", render.When(a.AppliedAt), render.OrDash(a.AppliedBy))
	add("File", "%s", def.Source)
	return facts
}

// schedule says in words when the job is due, and returns the zone of its due times.
func (a *showAnswer) schedule() (string, *time.Location) {
	def, c := &a.Job.Job, job.NewCompiler()
	times, err := c.Schedule(def)
	prefix := ""
	if def.Follows() != "" {
		prefix = jobs.ScheduleText(def) + ", "
	}
	if a.Inherited != nil {
		times, _, err = c.Inherit(def, *a.Inherited, nil)
	}
	switch {
	case err != nil:
		return "invalid: " + err.Error(), time.Local
	case times == nil:
		return cmp.Or(jobs.ScheduleText(def), "only on request"), time.Local
	}
	return prefix + times.Describe() + ", " + times.Location().String(), times.Location()
}
