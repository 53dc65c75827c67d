package actions

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/outcome"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/listing"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// groupOf describes how a form has selected its n jobs, in the words that commands use for the same selection. It
// returns "" for one job that the reader has named.
func groupOf(v url.Values, n int) string {
	if v.Has("group") { // a confirmation names the jobs that the selection had
		return v.Get("group")
	}
	all, q := v.Get("all") != "", listing.JobQueryOf(v)
	if !all && n == 1 {
		return ""
	}
	labels, _ := site.ParseLabels(q.Label) // the search has checked them
	selector := jobs.Selector{Labels: labels}
	if q.Folder != "" || len(labels) == 0 {
		selector.Names = []string{q.Folder + "*"}
	}
	narrowed := q.Text != "" || q.Cluster != "" || !slices.Contains([]string{"", "paused"}, q.Health)
	if !all || narrowed {
		return view.Counted(n, "selected job")
	}
	return selector.Group()
}

// pauseBox returns the box for a paused job.
func pauseBox(t *target, c view.Clock) override {
	p := t.status.Pause
	return override{Text: t.job + ", " + p.Text(c.Short), target: t.job, seen: p.At.Format(time.RFC3339Nano)}
}

// pausedJobs returns the jobs that a requested run would start in spite of their pause.
func pausedJobs(f *form, c view.Clock) (all []override) {
	for i := range f.targets {
		if t := &f.targets[i]; t.status.Paused {
			all = append(all, pauseBox(t, c))
		}
	}
	return all
}

// hasRequestedPause reports whether a job has a pause that a request can end or replace.
func (t *target) hasRequestedPause() bool {
	return t.status.Pause != nil && !t.status.Pause.InDefinition
}

// pausedAt returns the value of the field paused_at, which identifies the pause of a job. It is empty if there is none.
func (t *target) pausedAt() string {
	if !t.hasRequestedPause() {
		return ""
	}
	return strconv.FormatInt(t.status.Pause.At.UnixMilli(), 10)
}

// replacesUnseenPause reports whether a form for one job would end or replace a pause that was made after it was shown.
func (f *form) replacesUnseenPause(posted url.Values) bool {
	isPlainPause := f.action.Name == "pause" && f.hold == ""
	changesPause := isPlainPause || f.action.Name == "resume"
	if !changesPause || f.group != "" || !posted.Has("paused_at") {
		return false
	}
	t := &f.targets[0]
	if !t.hasRequestedPause() || t.pausedAt() == posted.Get("paused_at") {
		return false
	}
	// A second click finds the pause that the first has made.
	p, hasEnd := t.status.Pause, posted.Get("until") != ""
	repeats := isPlainPause && p.Reason == f.reason && p.Until.IsZero() != hasEnd
	return !repeats
}

// pausedInDefinition returns the jobs of a group that a pause does not change, because they have paused: true.
// A hold applies to them too.
func (f *form) pausedInDefinition() (names []string) {
	changesPauses := f.action.Name == "pause" && f.hold == ""
	for i := range f.targets {
		p := f.targets[i].status.Pause
		if changesPauses && f.group != "" && p != nil && p.InDefinition {
			names = append(names, f.targets[i].job)
		}
	}
	return names
}

// pausesToKeep returns the jobs whose pauses a pause of several would replace.
func pausesToKeep(f *form, c view.Clock) (all []override) {
	for i := range f.targets {
		if t := &f.targets[i]; t.hasRequestedPause() {
			all = append(all, pauseBox(t, c))
		}
	}
	return all
}

// pausesToEnd returns the jobs that a resume can change. Those of the group that it undoes are ticked.
func pausesToEnd(f *form, c view.Clock) (all []override) {
	statuses := make([]jobs.JobStatus, len(f.targets))
	for i := range f.targets {
		statuses[i] = f.targets[i].status
	}
	undone := outcome.GroupToResume(f.group, statuses)
	for i := range f.targets {
		t := &f.targets[i]
		if !t.hasRequestedPause() {
			continue
		}
		box := pauseBox(t, c)
		if group := t.status.Pause.Group; group != "" {
			box.Text += " (as part of " + group + ")"
			box.Ticked = group == undone
		}
		all = append(all, box)
	}
	return all
}

// holdBox offers to end a hold in a resume of several jobs.
type holdBox struct {
	Name, Text string
	Ticked     bool
}

// holdBoxes returns a box for each hold of the targets. A hold is ticked if there is nothing else to end.
func (f *form) holdBoxes(c view.Clock) (boxes []holdBox) {
	var holds status.HoldCounter
	for i := range f.targets {
		holds.Add(f.targets[i].job, f.targets[i].status.NamedHolds, c.Now)
	}
	groups := holds.Groups()
	for i := range groups {
		box := holdBox{Name: groups[i].Hold.Name, Text: groups[i].Text(c.Now, c.Short), Ticked: len(groups) == 1 && len(f.overrides) == 0}
		if f.confirm >= 0 {
			box.Ticked = slices.Contains(f.release, box.Name)
		}
		boxes = append(boxes, box)
	}
	return boxes
}

// holdsToEnd returns the holds of a target that the reader has ticked.
func (f *form) holdsToEnd(t *target) []jobstate.NamedHold {
	return slices.DeleteFunc(slices.Clone(t.status.NamedHolds), func(h jobstate.NamedHold) bool { return !slices.Contains(f.release, h.Name) })
}

// resume ends the ticked holds of a job, and its pause unless that is left out.
func (c *call) resume(ctx context.Context, t *target) (report forms.Report, err error) {
	holds := c.holdsToEnd(t)
	var warnings []string
	for _, h := range holds {
		report, err = c.adjust(ctx, t, adjustments.Release, h.Name)
		if err != nil {
			return report, err
		}
		warnings = append(warnings, report.Warnings...)
	}
	keepsPause := c.leftOut[t.value()] || !t.hasRequestedPause()
	if len(holds) == 0 || !keepsPause {
		report, err = c.adjust(ctx, t, adjustments.Resume, "")
		warnings = append(warnings, report.Warnings...)
	}
	report.Warnings = warnings
	return report, err
}

// describePauses adds to the question about a pause or a resume what else it affects.
func (s Pages) describePauses(ctx context.Context, b *confirmBody, f *form, c view.Clock) {
	b.PausedAt = f.targets[0].pausedAt()
	if f.pauseChanged {
		b.NewPause = f.targets[0].status.Pause.Text(c.Short)
	}
	switch f.action.Name {
	case "resume":
		if f.group != "" {
			b.describeResume(f, c)
		}
	case "pause":
		b.Lead = "These jobs are already paused. They keep their pauses, with their ends, unless you tick them:"
		if t := &f.targets[0]; f.group == "" && t.hasRequestedPause() {
			b.describeChange(t, f.confirm < 0, c)
		}
		if names := f.pausedInDefinition(); len(names) > 0 {
			b.InDefinition = run.JobList(names)
		}
		b.Dependants = s.skippedDependants(ctx, f)
	}
}

func (b *confirmBody) describeResume(f *form, c view.Clock) {
	b.Lead, b.Names, b.More = "Tick the jobs to resume:", nil, 0
	b.Holds = f.holdBoxes(c)
	b.Title, b.Verb = "Resume which jobs?", "Resume"
	if len(b.Overrides)+len(b.Holds) == 0 {
		b.Title = fmt.Sprintf("Resume %s?", view.Counted(len(f.targets), "job"))
		b.Note = "None of these jobs is held or has a pause that a resume can end."
	}
}

// describeChange turns the question into one about the pause that a job has. fresh says that the reader has typed nothing yet.
func (b *confirmBody) describeChange(t *target, fresh bool, c view.Clock) {
	p := t.status.Pause
	b.Title, b.Verb, b.Names = "Change the pause of "+t.job+"?", "Change the pause", nil
	b.Note = "The job is " + p.Text(c.Short) + ". Enter when it resumes by itself, or leave that empty to keep it paused until you resume it."
	if !fresh {
		return
	}
	b.Reason = p.Reason
	if !p.Until.IsZero() {
		b.Until = p.Until.In(c.Zone).Format(time.DateTime)
	}
}

// skippedDependants names the jobs whose runs a pause of the targets skips too, or returns "".
func (s Pages) skippedDependants(ctx context.Context, f *form) string {
	links, err := s.Links(ctx)
	if err != nil {
		return "" // the pause matters more than its description
	}
	statuses := make([]jobs.JobStatus, len(f.targets))
	for i := range f.targets {
		statuses[i] = f.targets[i].status
	}
	return outcome.SkippedDependants(links.Graph, statuses)
}
