package runs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
)

// ExplainCmd is "belfry explain".
type ExplainCmd struct {
	cmdutil.BackendFlags
	cmdutil.OutputFlag
	Job   string      `arg:"" name:"job-or-run" help:"Name of the job, or ID of one of its runs."`
	At    string      `placeholder:"TIME" help:"Explain this due time in detail: 03:00, \"yesterday 03:00\" or \"2026-03-29 03:00\" in the job's time zone, or RFC 3339."`
	Since cmdutil.Age `default:"24h" help:"How far back to look: a duration, or a local time such as yesterday."`
	Limit int         `short:"n" default:"50" help:"Show at most this many due times (the most recent); 0 shows all."`
}

func (ExplainCmd) Help() string {
	return "Lists each due time with its run, or with the reason why there is none. A run that has not started says what it waits for. " +
		"If a run waits for its dependencies or was skipped because of one, explain follows the chain to the cause and says what you can do. " +
		"In a list, it does so for the latest such run. For one run that its dependencies have delayed, it names the one that came last.\n\nExamples:\n\n    belfry explain backup\n    belfry explain 3f9a2c41\n" +
		"    belfry explain backup --at 03:00\n    belfry explain backup --since 168h -o json"
}

// Validate is called by kong.
func (c *ExplainCmd) Validate() error {
	if c.Limit < 0 {
		return errors.New("--limit must not be negative")
	}
	return nil
}

// verdict is the answer of explain about a due time, or about consecutive ones
// with the same fate.
type verdict struct {
	ledger.Entry
	// Verdict is the run's state, "skipped", "pending" (not due yet),
	// "undecided" (no scheduler has decided it yet), or "unrecorded" (there are
	// no events, because they were deleted or another definition was current).
	Verdict string `json:"verdict"`
	Why     string `json:"why,omitempty"`
	// DoubleStart is set if an attempt of the run may have started twice.
	DoubleStart string `json:"double_start,omitempty"`
	// Wait is set if the run has not started.
	Wait *waits.Wait `json:"wait,omitempty"`

	// Through is the last of consecutive due times without events, and Count
	// their number. Both are zero for a single one.
	Through time.Time `json:"through,omitzero"`
	Count   int       `json:"count,omitzero"`

	// Hosts has the children of the run, if a single due time is explained.
	Hosts []waits.WaitingRun `json:"hosts,omitempty"`
	// Chain is set if explain has followed the needs of the run.
	Chain *explain.ExplainedChain `json:"chain,omitempty"`
	// WaitedFor is set if a single due time is explained, and its needs have delayed its run.
	WaitedFor []explain.LastNeed `json:"waited_for,omitempty"`
}

// state returns the exact verdict for a pipe, and its everyday word for people.
func (v *verdict) state(now time.Time) render.Wording {
	if v.Entry.Run != nil {
		return render.Wording{Piped: v.Verdict, Shown: waits.ShownPhase(v.Entry.Run, now).Given(v.Wait)}
	}
	plain := map[string]string{"pending": "scheduled", "undecided": "waiting", "unrecorded": "unknown"}
	return render.Wording{Piped: v.Verdict, Shown: cmp.Or(plain[v.Verdict], v.Verdict)}
}

// Run explains due times.
func (c *ExplainCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.OpenWithHistory(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	now := time.Now()
	since := c.Since.Before(now)
	span := explain.Span{From: since, To: now.Add(now.Sub(since) / 24), Limit: cmdutil.OneMore(c.Limit)}
	x, err := k.Reader.Explain(ctx, c.Job, span)
	if _, none := errors.AsType[*jobs.NotFoundError](err); none && runs.MayBeID(c.Job) {
		return c.explainRun(ctx, s, k)
	}
	if err != nil {
		return err
	}
	zone, err := tzdata.Load(x.Zone)
	if err != nil {
		return err
	}
	at := time.Time{}
	if c.At != "" {
		bound, err := periods.ParseBound(c.At, zone, now)
		if err != nil {
			return cmdutil.UsageError(fmt.Errorf("--at: %w", err))
		}
		at = bound.First
		if x, err = k.Reader.Explain(ctx, c.Job, explain.Span{From: at, To: at}); err != nil {
			return err
		}
	}
	if x.Invalid != "" {
		s.Note("the job's definition is invalid, so its due times are unknown: %s", x.Invalid)
	}
	shown := s.ShownZone(zone)
	if c.At != "" { // the answer is in the zone of the question
		shown = zone
	}
	for _, r := range x.Refused {
		s.Note("request %s (%s, by %s at %s) was refused: %s", r.Request, r.Type, render.OrDash(r.AskedBy), render.WhenIn(r.At, shown), run.Words(r.Reason))
	}
	if x.Aside != "" {
		s.Note("%s", cmdutil.SetAside(c.Job, x.Aside))
	}
	noteAction(s, &x)
	noteLostCommands(ctx, s, k.Reader, &x)
	if err := notePause(ctx, s, k.Reader, &x, shown); err != nil {
		return err
	}
	if c.At != "" {
		return c.explainOne(ctx, s, k.Reader, &x, at.In(zone))
	}
	if err := c.explainAll(ctx, s, k.Reader, &x, shown); err != nil {
		return err
	}
	if now.In(zone).Format("-0700") != now.In(shown).Format("-0700") {
		s.Note("times are local; the job's schedule and --at use %s", zone)
	}
	return noteEarlierBlocked(ctx, s, k.Reader, &x, since)
}

// explainAll lists the due times, and follows the chain of the latest run that its needs hold up.
func (c *ExplainCmd) explainAll(ctx context.Context, s *cmdutil.Session, from admin.Inspector, x *explain.Explained, zone *time.Location) error {
	if c.Output != "json" { // the job did not have these due times
		x.Verdicts = slices.DeleteFunc(x.Verdicts, func(v explain.Verdict) bool { return v.Fate == explain.Superseded })
	}
	if over := len(x.Verdicts) - c.Limit; c.Limit > 0 && over > 0 {
		x.Verdicts = x.Verdicts[over:]
		defer s.CutNote(c.Limit, "due times", "-n 0 shows all")
	}
	all := worded(x, zone)
	held := latestHeld(all)
	if err := followChain(ctx, from, held, zone); err != nil {
		return err
	}
	if c.Output == "json" {
		return s.PrintJSON(all)
	}
	due := "DUE (" + zone.String() + ")"
	t := render.NewTable(due, "BECAME", "RUN", "ATTEMPTS", "LATE", "EXIT", "WHY…")
	t.Minor("EXIT", "ATTEMPTS", "LATE")
	t.Rename(due, "DUE")
	t.Rename("BECAME", "STATE")
	for _, v := range all {
		t.Add(verdictRow(&v, zone)...)
	}
	if err := s.Table(t, fmt.Sprintf("%s had no due time %s", c.Job, c.Since.Phrase())); err != nil {
		return err
	}
	for _, v := range all {
		if v.DoubleStart != "" {
			s.Note("warning: run %s: %s", render.Short(v.Entry.Run.ID), v.DoubleStart)
		}
	}
	for _, v := range slices.Backward(all) {
		if r := v.Entry.Run; r != nil && r.IsParent() {
			latest, err := verdictOf(ctx, from, runs.RefOf(r))
			if err != nil {
				return err
			}
			s.Printf("\n%s, due %s:\n", render.Short(r.ID), cmdutil.ClockIn(zone)(r.Due))
			printHosts(s, latest.Hosts)
			break
		}
	}
	if held == nil || held.Chain == nil {
		return nil
	}
	s.Printf("\n%s, due %s:\n", render.Short(held.Entry.Run.ID), cmdutil.ClockIn(zone)(held.Due))
	printChain(s, held.Chain, zone)
	return nil
}

// explainRun explains the due time of the run whose ID is the argument.
func (c *ExplainCmd) explainRun(ctx context.Context, s *cmdutil.Session, k *admin.Backend) error {
	f, err := cmdutil.FindRun(ctx, k.Reader, c.Job)
	if err != nil {
		return err
	}
	c.Job = f.Job
	x, err := k.Reader.Explain(ctx, f.Job, explain.Span{From: f.Due, To: f.Due})
	if err != nil {
		return err
	}
	for _, v := range x.Verdicts {
		if i := slices.IndexFunc(v.Hosts, func(c waits.WaitingRun) bool { return c.ID == f.ID }); i >= 0 {
			child := &v.Hosts[i]
			x.Verdicts = []explain.Verdict{{Entry: ledger.Entry{Due: f.Due, Run: &child.Run}, Fate: explain.Fate(child.State), Wait: child.Wait}}
		}
	}
	x.Verdicts = slices.DeleteFunc(x.Verdicts, func(v explain.Verdict) bool { return v.Entry.Run == nil || v.Entry.Run.ID != f.ID })
	zone, err := tzdata.Load(x.Zone)
	if err != nil {
		return err
	}
	noteAction(s, &x)
	noteLostCommands(ctx, s, k.Reader, &x)
	if err := notePause(ctx, s, k.Reader, &x, s.ShownZone(zone)); err != nil {
		return err
	}
	return c.explainOne(ctx, s, k.Reader, &x, f.Due.In(s.ShownZone(zone)))
}

// noteAction says what the job does, unless that is a command on any worker.
func noteAction(s *cmdutil.Session, x *explain.Explained) {
	if x.Definition == nil {
		return
	}
	if text := jobs.ActionText(&x.Definition.Job.Action); text != "" {
		s.Note("the action of job %s is: %s", x.Job, render.OneLine(text))
	}
}

// noteEarlierBlocked points to blocked or lost due times before the period that was listed.
func noteEarlierBlocked(ctx context.Context, s *cmdutil.Session, from admin.Reader, x *explain.Explained, since time.Time) error {
	if x.Definition == nil || !x.Definition.Job.Waits() {
		return nil
	}
	statuses, err := from.Jobs(ctx, jobs.Filter{Names: []string{x.Job}})
	for i := range statuses {
		if b := statuses[i].Blocked; b != nil && b.Since.Before(since) {
			s.Note(`earlier runs are blocked, or were skipped because of a dependency; "belfry explain %s" says why`, render.Short(b.Run))
		}
	}
	return err
}

// notePause says who paused or held the job, if that has kept one of the due times from running and still applies.
func notePause(ctx context.Context, s *cmdutil.Session, from admin.Reader, x *explain.Explained, zone *time.Location) error {
	stopped := func(v explain.Verdict) bool {
		if r := v.Entry.Run; r != nil {
			return r.Reason == run.ReasonPaused || run.Reason(r.Reason).Is(run.ReasonHeld)
		}
		return v.Skip != nil && v.Skip.Reason == run.ReasonPaused
	}
	if x.Definition == nil || !slices.ContainsFunc(x.Verdicts, stopped) {
		return nil
	}
	when := func(at time.Time) string { return render.WhenIn(at, zone) }
	statuses, err := from.Jobs(ctx, jobs.Filter{Names: []string{x.Job}})
	for i := range statuses {
		if j := &statuses[i]; j.Pause != nil {
			s.Note("%s is %s", x.Job, j.Pause.Text(when))
		}
		for _, h := range statuses[i].NamedHolds {
			s.Note("%s is %s", x.Job, jobs.HoldText(&h, time.Now(), when))
		}
	}
	return err
}

// worded adds explanations to verdicts, with times in zone.
func worded(x *explain.Explained, zone *time.Location) []verdict {
	verdicts := make([]verdict, 0, len(x.Verdicts))
	for i := range x.Verdicts {
		v := &x.Verdicts[i]
		w := verdict{Entry: v.Entry, Wait: v.Wait, Hosts: v.Hosts, Through: v.Through, Count: v.Count}
		w.Verdict, w.Why = words(v, x, zone)
		if v.Entry.Run != nil {
			w.DoubleStart = runs.DoubleStart(v.Entry.Run)
		}
		verdicts = append(verdicts, w)
	}
	return verdicts
}

// words says what happened to a due time, and why.
func words(v *explain.Verdict, x *explain.Explained, zone *time.Location) (became, because string) {
	became = string(v.Fate)
	switch {
	case v.Skip != nil:
		return became, run.Words(v.Skip.Reason)
	case v.Entry.Run != nil:
		last, _ := v.Entry.Run.Last()
		because = run.Why(v.Entry.Run.Reason, last.Outcome)
		switch text := explain.NeedsText(v.Entry.Run, cmdutil.ClockIn(zone)); {
		case v.Entry.Run.RanEarly():
			return became, strings.TrimSuffix("ran early, while the clock was ahead, and does not run again; "+because, "; ")
		case v.Entry.Run.Marked != nil:
			return became, strings.TrimSuffix(text+"; "+because, "; ")
		case text != "":
			return became, text
		case v.Wait != nil:
			return became, v.Wait.Text
		case v.Entry.Run.IsParent() && !v.Entry.Run.Ended():
			return became, "waiting for all its hosts to finish: " + ledger.HostList(v.Entry.Run.Hosts)
		case because != "":
			return became, because
		case v.Entry.Run.TimerKey != "" && v.Entry.Run.Trigger == run.TriggerManual:
			return became, fmt.Sprintf("the timer %q fired", v.Entry.Run.TimerKey)
		}
		return became, map[run.Trigger]string{
			run.TriggerCatchUp: "caught up later, because no scheduler was running at that time, or Kafka was down",
			run.TriggerManual:  "started on request",
			run.TriggerRequeue: "requeued from a dead letter",
		}[v.Entry.Run.Trigger]
	}
	switch v.Fate {
	case explain.Pending:
		return became, "not due yet"
	case explain.Superseded:
		return "unrecorded", whySuperseded(v, x, zone)
	case explain.Forgotten:
		return "unrecorded", whyForgotten(v.Gap)
	case explain.Undecided:
		if x.Postponed {
			return became, "postponed until the job has fewer waiting runs"
		}
		return became, `no scheduler has processed this due time yet. Check that one is running with "belfry members"`
	case explain.SetAside:
		return "undecided", cmdutil.SetAside(x.Job, x.Aside)
	case explain.Skipped:
	}
	return became, ""
}

func whySuperseded(v *explain.Verdict, x *explain.Explained, zone *time.Location) string {
	if v.Due.Before(x.Created) {
		return "before " + render.WhenIn(x.Created, zone) + ", when the job was created"
	}
	last := cmp.Or(v.Through, v.Due)
	if last.Before(x.Definition.AppliedAt) {
		return "before " + render.WhenIn(x.Definition.AppliedAt, zone) + ", when the current definition was applied"
	}
	return "before the last change of the schedule that this job follows"
}

func whyForgotten(gap *run.Gap) string {
	switch {
	case gap == nil || gap.Reason == run.GapExpired:
		return "processed, but its events have since been deleted"
	case gap.NothingRan:
		return "not caught up, because " + gap.Words()
	}
	return "may have run, but the result is unknown because " + gap.Words()
}

func verdictRow(v *verdict, zone *time.Location) []any {
	due, why := render.Wording{Piped: v.Due.In(zone).Format(time.DateTime), Shown: render.InZone{At: v.Due, Zone: zone}}, render.OrDash(v.Why)
	row := []any{due, v.state(time.Now()), "-", "-", "-", "-", why}
	through, count := v.Through, v.Count
	if v.Skip != nil {
		through, count = v.Skip.Through, v.Skip.Count
	}
	if through.After(v.Due) {
		row[0] = render.Wording{Piped: fmt.Sprint(due.Piped, " to ", through.In(zone).Format(time.DateTime)), Shown: due.Shown}
		row[6] = render.Wording{Piped: fmt.Sprintf("%s (%d due times)", why, count), Shown: fmt.Sprintf("%s (%d due times, up to %s)", why, count, render.WhenIn(through, zone))}
	}
	if v.Entry.Run == nil {
		return row
	}
	row[2] = render.RunCell(v.Entry.Run.ID)
	if a, ok := v.Entry.Run.Last(); ok {
		row[3], row[5] = fmt.Sprint(a.Number), render.Exit(a.Outcome)
		if late, ok := v.Entry.Run.LatenessOf(a); ok {
			row[4] = render.Span(late)
		}
	}
	return row
}

// explainOne prints everything about the requested due time. All times get the zone of local.
func (c *ExplainCmd) explainOne(ctx context.Context, s *cmdutil.Session, from admin.Inspector, x *explain.Explained, local time.Time) error {
	verdicts := worded(x, local.Location())
	if len(verdicts) == 0 {
		neighbour := ""
		if !x.Next.IsZero() {
			neighbour = "; the next one after that is " + x.Next.In(local.Location()).Format(time.RFC3339)
		}
		return cmdutil.NotFound("%s is not a due time of %s%s", local.Format(time.RFC3339), c.Job, neighbour)
	}
	for i := range verdicts {
		if err := followChain(ctx, from, &verdicts[i], local.Location()); err != nil {
			return err
		}
		if err := findLastNeeds(ctx, from, &verdicts[i], local.Location()); err != nil {
			return err
		}
	}
	if c.Output == "json" {
		return s.PrintJSON(verdicts)
	}
	for _, v := range verdicts {
		state := v.Verdict
		if s.OutTTY {
			state = fmt.Sprint(v.state(time.Now()).Shown)
		}
		s.Printf("%s, due %s: %s\n", c.Job, local.Format("Mon 2006-01-02 15:04:05 MST"), state)
		if v.Chain != nil {
			printChain(s, v.Chain, local.Location())
		} else if v.Why != "" {
			s.Printf("  %s\n", v.Why)
		}
		for _, need := range v.WaitedFor {
			s.Printf("  %s\n", render.OneLine(need.Text))
		}
		if v.DoubleStart != "" {
			s.Printf("  warning: %s\n", v.DoubleStart)
		}
		if remedy := v.remedy(); remedy != "" {
			s.Printf("  do: %s\n", remedy)
		}
		if v.Skip != nil && v.Skip.Count > 1 {
			s.Printf("  with %d due times from %s to %s, at %s by %s\n", v.Skip.Count,
				render.WhenIn(v.Skip.Due, local.Location()), render.WhenIn(v.Skip.Through, local.Location()), render.WhenIn(v.Skip.At, local.Location()), v.Skip.By)
		}
		if v.Entry.Run == nil {
			continue
		}
		if err := printRunOf(ctx, s, from, &v, local.Location()); err != nil {
			return err
		}
	}
	return nil
}

// printRunOf prints the run of a verdict, with its hosts, its needs and its timeline.
func printRunOf(ctx context.Context, s *cmdutil.Session, from admin.Inspector, v *verdict, zone *time.Location) error {
	r := v.Entry.Run
	s.Printf("  run %s (%s) on %s\n", r.ID, render.OrDash(string(r.Trigger)), render.OrDash(r.Cluster))
	printRunValues(s, r)
	if r.Backfill != "" && r.Trigger != run.TriggerBackfill {
		printTakeOver(ctx, s, from, r.Backfill)
	}
	if r.IsChild() {
		s.Printf("  the part of run %s on host %s\n", render.Short(r.Parent), r.Host)
	}
	printHosts(s, v.Hosts)
	def, err := definitionOf(ctx, from, r)
	if err != nil {
		return err
	}
	printNeeds(s, r, def, zone)
	printTimeline(s, r, zone)
	return nil
}

// printTimeline prints what has happened to a run.
func printTimeline(s *cmdutil.Session, r *ledger.Run, zone *time.Location) {
	layout := "2006-01-02 15:04:05.000"
	if s.OutTTY {
		layout += " MST"
	}
	for _, step := range explain.Timeline(r, render.Span) {
		text := strings.TrimSuffix(step.Title+": "+step.Detail, ": ")
		if step.Event == run.EventEnded { // the heading has said why
			text = "ended: " + cmdutil.StateWord(step.State, s.OutTTY)
		}
		s.Printf("  %s  %s\n", step.At.In(zone).Format(layout), text)
	}
	if r.NotesCut > 0 {
		s.Printf("  %d more entries are left out\n", r.NotesCut)
	}
}

// remedy returns what to do about the due time, or "". A chain of needs has advice of its own.
func (v *verdict) remedy() string {
	switch {
	case v.Chain != nil:
	case v.Skip != nil:
		return explain.RemedyOf(run.StateSkipped, v.Skip.Reason)
	case v.Entry.Run != nil:
		return explain.RemedyOf(v.Entry.Run.State, v.Entry.Run.Reason)
	}
	return ""
}

// printRunValues prints the key of a run's timer and its parameters, if it has any.
func printRunValues(s *cmdutil.Session, r *ledger.Run) {
	if r.TimerKey != "" {
		s.Printf("  for the timer %q\n", r.TimerKey)
	}
	if len(r.Params) > 0 {
		s.Printf("  with %s\n", phrase.Pairs(r.Params))
	}
}
