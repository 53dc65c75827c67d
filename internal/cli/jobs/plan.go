package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
)

// pipedWidth is the width of a plan without a terminal.
const pipedWidth = 80

// PlanCmd is "belfry plan".
type PlanCmd struct {
	cmdutil.BackendFlags
	cmdutil.OutputFlag
	jobSetFlags
	Hours    int              `default:"24" help:"Number of hours to compare."`
	Count    int              `short:"n" default:"10" help:"Number of due times to show per job; 0 shows all."`
	From     cmdutil.TimeFlag `placeholder:"TIME" help:"Begin at this time instead of now, such as tomorrow; in --timezone or the local zone."`
	Timezone string           `placeholder:"ZONE" help:"Show times in this time zone instead of the local one."`
	Strict   bool             `help:"Exit with 2 if there is a warning, such as a job that apply would refuse or that no worker can run."`
}

func (PlanCmd) Help() string {
	return "Shows the old and new values of changed jobs, except those that may be secret, and which jobs from other files or sets would be overwritten. " +
		"For a new job it shows the action, the cluster and the workers that can run it. " +
		"It also shows how the scheduled times would change (+ added, - removed, ~ moved), " +
		"and the runs per minute before and after. It warns if a renamed job could overlap with a run under its old name, " +
		"and about runs that would be left waiting or skipped. The command changes nothing. " +
		"The exit code is 0 if nothing would change, and 6 otherwise. With --strict, it is 2 if there is a warning.\n\nExamples:\n\n    belfry plan -f jobs.yaml\n" +
		"    belfry plan -f jobs.d/ --set shop --prune --hours 168 -o json"
}

// Validate is called by kong.
func (c *PlanCmd) Validate() error {
	const most = 31 * 24
	if c.Hours < 1 || c.Hours > most {
		return fmt.Errorf("--hours must be from 1 to %d", most)
	}
	if c.Count < 0 {
		return errors.New("-n must not be negative")
	}
	c.Timezone = cmp.Or(tzdata.Spelling(c.Timezone), c.Timezone)
	return checkZone(c.Timezone)
}

// Run compares the due times.
func (c *PlanCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	zone, err := zoneOr(c.Timezone, time.Local)
	if err != nil {
		return err
	}
	window, err := c.window(zone)
	if err != nil {
		return err
	}
	set, files, err := c.read(ctx, s)
	if err != nil {
		return err
	}
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	s.Progress.Say("reading the jobs")
	if err := c.checkPrune(ctx, s, k.Reader, set); err != nil {
		return err
	}
	if err := c.keepLegacyWindows(ctx, s, k.Reader); err != nil {
		return err
	}
	a, err := k.Writer.Plan(ctx, set, window)
	if err != nil {
		return cmdutil.PlaceProblems(err, files)
	}
	if a.Differs || a.Resourced > 0 {
		c.warnOfPaths(s)
	}
	if c.Output == "json" {
		s.Note("installation: %s", c.Installation())
		err = s.PrintJSON(a)
	} else {
		c.show(s, a, zone)
	}
	if warnings := a.Findings() + c.warnings; err == nil && c.Strict && warnings > 0 {
		return cmdutil.UsageError(fmt.Errorf("the plan has %s, and --strict allows none", cmdutil.Counted(warnings, "warning")))
	}
	if err == nil && a.Differs {
		return cmdutil.WithExitCode(cmdutil.ExitDiffers, errors.New(""))
	}
	return err
}

// window returns the period to compare.
func (c *PlanCmd) window(zone *time.Location) (plan.Window, error) {
	from, err := c.From.OrNow(zone)
	from = from.Truncate(time.Second)
	return plan.Window{From: from, To: from.Add(time.Duration(c.Hours) * time.Hour)}, err
}

func (c *PlanCmd) show(s *cmdutil.Session, a edits.Forecast, zone *time.Location) {
	for i := range a.Jobs {
		c.showJob(s, &a.Jobs[i], zone)
	}
	if len(a.Jobs) > 0 {
		s.Printf("\n")
	}
	c.showLoad(s, a, zone)
	if a.Resourced > 0 {
		s.Printf("\n%s would now come from another file, without other changes\n", cmdutil.Counted(a.Resourced, "job"))
	}
	for _, warning := range a.Warnings {
		label := "warning"
		if slices.Contains(a.Unchecked, warning) {
			label = "note"
		}
		s.Printf("\n%s: %s\n", label, render.OneLine(warning))
	}
	s.Printf("\ninstallation: %s\n", c.Installation())
	if !a.Differs {
		s.Printf("nothing would change\n")
		return
	}
	s.Printf("%s would change: %s added, %d removed, %d moved\n",
		cmdutil.Counted(len(a.Jobs), "job"), cmdutil.Counted(a.Added, "due time"), a.Removed, a.Moved)
}

func (c *PlanCmd) showJob(s *cmdutil.Session, j *edits.JobChange, zone *time.Location) {
	mark := map[edits.ChangeKind]string{edits.Added: "+", edits.Changed: "~", edits.Removed: "-"}[j.Change]
	what, was, now := "", dueText(j.Was, j.Followed), dueText(j.Now, j.Follows)
	switch {
	case j.Change == edits.Added, was == now && j.Follows != "":
		what = now
	case j.Change == edits.Removed:
		what = was
	case was != now:
		what = was + " → " + now
	}
	s.Printf("%s\n", strings.TrimRight(fmt.Sprintf("%s %s  %s", mark, j.Job, render.OneLine(what)), " "))
	if fields := slices.DeleteFunc(slices.Clone(j.Fields), func(f string) bool { return f == "schedule" || f == "source" }); len(fields) > 0 {
		s.Printf("    changed: %s\n", strings.Join(fields, ", "))
	}
	for _, v := range j.Values {
		if v.Field != "schedule" {
			showValue(s, v)
		}
	}
	if j.Action != "" {
		s.Printf("    action: %s\n", escapeUnseen(j.Action))
	}
	if p := j.Placement; p != nil {
		s.Printf("    cluster: %s\n    workers: %s\n", p.Cluster, plannedWorkers(p))
		if p.Warning != "" {
			s.Printf("    warning: %s\n", p.Warning)
		}
	}
	if j.Replaces != nil {
		s.Printf("    warning: this overwrites %s\n", render.OneLine(ownerWords(j.Replaces)))
	}
	if j.Warning != "" {
		s.Printf("    warning: %s\n", render.OneLine(j.Warning))
	}
	if j.Paused {
		s.Printf("    paused\n")
	}
	s.Printf("    %s\n", countsOf(j.Diff))
	shown := j.Fires
	if c.Count > 0 && !j.Counted {
		shown = shown[:min(len(shown), c.Count)]
	}
	for i, f := range shown {
		if j.Counted && i%2 == 1 {
			s.Printf("      …\n")
		}
		s.Printf("    %s\n", fireLine(f, zone))
	}
	if more := len(j.Fires) - len(shown); more > 0 {
		s.Printf("      … and %d more (-n 0 shows all)\n", more)
	}
}

func plannedWorkers(p *edits.Placement) string {
	switch {
	case p.AwaitsUp:
		return `none yet; "belfry up" starts one on its own machine`
	case len(p.Workers) == 0:
		return "none"
	}
	return workersText(p.Workers, p.Cluster)
}

// showValue prints an old and a new value, below each other if they do not fit on a line.
func showValue(s *cmdutil.Session, v plan.ValueChange) {
	was, now := cmp.Or(v.Was, "(not set)"), cmp.Or(v.Now, "(not set)")
	if line := "      " + v.Field + ": " + was + " → " + now; !strings.Contains(line, "\n") && utf8.RuneCountInString(line) <= cmp.Or(s.Width, pipedWidth) {
		s.Printf("%s\n", escapeUnseen(line))
		return
	}
	s.Printf("      %s:\n", escapeUnseen(v.Field))
	for _, side := range [][2]string{{"was", was}, {"now", now}} {
		for line := range strings.Lines(side[1]) {
			s.Printf("        %s: %s\n", side[0], escapeUnseen(strings.TrimSuffix(line, "\n")))
		}
	}
}

// escapeUnseen spells out the characters with which a value could hide a part of itself from a reviewer.
func escapeUnseen(text string) string {
	var b strings.Builder
	for _, r := range text {
		if strconv.IsPrint(r) {
			b.WriteRune(r)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		}
	}
	return b.String()
}

// dueText says when a job is due that has a schedule, or follows a job, or neither.
func dueText(schedule, follows string) string {
	if follows != "" {
		return "after " + follows
	}
	return render.OrDash(schedule)
}

// countsOf lists how many due times changed.
func countsOf(d plan.Diff) string {
	if !d.Differs() {
		return cmdutil.Counted(d.Kept, "due time") + " unchanged"
	}
	var parts []string
	for _, part := range []struct {
		n    int
		word string
	}{{d.Added, "added"}, {d.Removed, "removed"}, {d.Moved, "moved"}, {d.Kept, "as before"}} {
		if part.n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", part.n, part.word))
		}
	}
	text := "due times: " + strings.Join(parts, ", ")
	if d.Counted {
		text += "; the first and the last:"
	}
	return text
}

func fireLine(f plan.Fire, zone *time.Location) string {
	const layout = "Mon 2006-01-02 15:04:05 -07:00"
	switch f.Kind {
	case plan.Added:
		return "+ " + f.Now.In(zone).Format(layout)
	case plan.Removed:
		return "- " + f.Was.In(zone).Format(layout)
	case plan.Moved:
	}
	by, word := f.Now.Sub(f.Was), "later"
	if by < 0 {
		by, word = -by, "earlier"
	}
	to := layout
	if f.Was.In(zone).Format(time.DateOnly) == f.Now.In(zone).Format(time.DateOnly) {
		to = "15:04:05 -07:00"
	}
	return fmt.Sprintf("~ %s → %s (%s %s)", f.Was.In(zone).Format(layout), f.Now.In(zone).Format(to), roughly(by), word)
}

// showLoad draws the due times per minute, before and after the change, with
// the same scale.
func (c *PlanCmd) showLoad(s *cmdutil.Session, a edits.Forecast, zone *time.Location) {
	minutes := columnMinutes(len(a.Before), cmp.Or(s.Width, pipedWidth))
	const layout = "Mon 2006-01-02 15:04"
	s.Printf("scheduled runs per minute, %s to %s %s\neach column covers %s, and shows its busiest minute\n",
		a.From.In(zone).Format(layout), a.To.In(zone).Format(layout), a.To.In(zone).Format("-07:00"), roughly(time.Duration(minutes)*time.Minute))
	before, after := plan.Load{From: a.From, PerMinute: a.Before}, plan.Load{From: a.From, PerMinute: a.After}
	_, highest := before.Peak()
	if _, n := after.Peak(); n > highest {
		highest = n
	}
	for _, side := range []struct {
		name string
		load plan.Load
	}{{"before", before}, {"after ", after}} {
		at, n := side.load.Peak()
		peak := "none"
		if n > 0 {
			peak = fmt.Sprintf("busiest minute: %d at %s; %d in total", n, at.In(zone).Format("15:04"), side.load.Total())
		}
		s.Printf("%s %s\n       %s\n", side.name, sparkline(side.load.Columns(minutes), highest), peak)
	}
}

// columnMinutes returns how many minutes a column stands for: the smallest
// round number with which all columns fit the width.
func columnMinutes(minutes, width int) int {
	const label = 8
	for _, column := range []int{1, 2, 5, 10, 15, 20, 30, 60, 120, 180, 240, 360, 720} {
		if (minutes+column-1)/column <= width-label {
			return column
		}
	}
	return 24 * 60
}

// sparkline draws numbers as bars, and zero as a dot.
func sparkline(numbers []int, highest int) string {
	bars := []rune("▁▂▃▄▅▆▇█")
	out := make([]rune, len(numbers))
	for i, n := range numbers {
		out[i] = '·'
		if n > 0 {
			out[i] = bars[(n*len(bars)-1)/max(highest, 1)]
		}
	}
	return string(out)
}
