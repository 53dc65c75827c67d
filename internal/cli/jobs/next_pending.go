package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

// liveWait is how long next waits for the live state, without which it can still show the schedules.
const liveWait = 10 * time.Second

// soon stands for the time of runs that start as soon as they can.
const soon = "when possible"

// liveState is what an installation knows about future runs, apart from the schedules. It is
// empty for job files.
type liveState struct {
	omissions map[string]jobs.Omission
	holds     map[string][]string // the names of the holds of each job
	pending   []jobs.PendingRun   // in the window, by time
	// notes name the pauses and skips, and gaps say what the answer leaves out.
	notes, gaps []string
}

// readLive reads the live state of the selected jobs. known also has the jobs that they follow.
func (c *NextCmd) readLive(ctx context.Context, from admin.Inspector, definitions, known []job.Job) {
	ctx, cancel := context.WithTimeout(ctx, liveWait)
	defer cancel()
	selected := map[string]bool{}
	for i := range definitions {
		selected[definitions[i].Name] = true
	}
	var filter jobs.Filter
	only := "" // all jobs
	if len(definitions) == 1 {
		only = definitions[0].Name
	}
	compiler := job.NewCompiler().Among(job.GraphOf(known).Job)
	for i := range definitions {
		filter.Names = append(filter.Names, definitions[i].Name)
		for _, upstream := range compiler.Followed(&definitions[i]) {
			filter.Names = append(filter.Names, upstream.Name)
		}
	}
	l := &c.live
	err := l.readStates(ctx, from, filter, selected, c.span, c.now)
	if err == nil {
		err = l.readBackfills(ctx, from, only, selected)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf(`timed out after %s. Check Kafka with "belfry status"`, liveWait)
	}
	if err != nil {
		l.gaps = append(l.gaps, "could not read all pauses, skips, timers and waiting runs, so some may be missing: "+err.Error())
	}
	if c.All && err == nil { // while Kafka is down, a server hears no scheduler either
		l.noteUnprocessed(ctx, from)
	}
	l.pending = slices.DeleteFunc(l.pending, func(p jobs.PendingRun) bool { return !p.In(c.span, c.now) })
	slices.SortStableFunc(l.pending, func(a, b jobs.PendingRun) int { return a.At.Compare(b.At) })
}

func (l *liveState) noteUnprocessed(ctx context.Context, from admin.Reader) {
	note := members.UnprocessedNote(ctx, from, time.Now())
	if note != "" {
		l.gaps = append(l.gaps, note)
	}
}

func (l *liveState) readStates(ctx context.Context, from admin.Inspector, f jobs.Filter, selected map[string]bool, w plan.Window, now time.Time) error {
	states, err := from.JobStates(ctx, f)
	l.omissions = map[string]jobs.Omission{}
	l.holds = map[string][]string{}
	var held []string
	for i := range states.Jobs {
		j := &states.Jobs[i]
		name := j.Job.Job.Name
		l.omissions[name] = jobs.OmissionOf(&j.Job.Job, j.Paused, j.Adjustments)
		if !selected[name] {
			continue
		}
		if len(selected) == 1 {
			l.noteOmissions(j)
		}
		if len(j.NamedHolds) > 0 {
			held = append(held, name)
		}
		for _, h := range j.NamedHolds {
			l.holds[name] = append(l.holds[name], h.Name)
		}
		l.pending = append(l.pending, j.PendingRuns(now)...)
		if j.PendingTimers > 0 && err == nil {
			err = l.readTimers(ctx, from, &j.Job.Job, w, now)
		}
	}
	if len(held) > 0 {
		l.notes = append(l.notes, fmt.Sprintf("held: %s. No run starts until the hold ends", run.JobList(held)))
	}
	return err
}

func (l *liveState) noteOmissions(j *jobs.JobState) {
	name := j.Job.Job.Name
	if j.Pause != nil && !j.Pause.InDefinition {
		l.notes = append(l.notes, fmt.Sprintf("%s is %s", name, j.Pause.Text(render.When)))
	}
	if !j.Adjustments.Skip.IsZero() {
		l.notes = append(l.notes, fmt.Sprintf("%s will skip its run at %s", name, render.When(j.Adjustments.Skip)))
	}
}

func (l *liveState) readTimers(ctx context.Context, from admin.Inspector, j *job.Job, w plan.Window, now time.Time) error {
	list, err := from.Timers(ctx, timers.Filter{Job: j.Name, State: timer.StatePending, Limit: timers.MaxList})
	if err != nil || len(list.Timers) == 0 {
		return err
	}
	l.pending = append(l.pending, timers.Pending(j, l.omissions[j.Name], list.Timers, now)...)
	endsInWindow := w.To.IsZero() || list.Timers[len(list.Timers)-1].At.Before(w.To)
	if list.Next != "" && endsInWindow {
		l.gaps = append(l.gaps, fmt.Sprintf("%s has %d pending timers, and only the first %d were read", j.Name, list.Total, len(list.Timers)))
	}
	return nil
}

func (l *liveState) readBackfills(ctx context.Context, from admin.Inspector, only string, selected map[string]bool) error {
	backfills, err := from.Backfills(ctx, only)
	for _, b := range backfills {
		left := b.Total - b.Begun - b.Blocked
		if selected[b.Job] && b.Phase == run.PhaseRunning && left > 0 {
			l.pending = append(l.pending, jobs.PendingRun{Job: b.Job, Kind: jobs.PendingBackfill, Count: left, Backfill: b.ID})
		}
	}
	return err
}

// firstPending returns the first limit pending runs of each job, and adds a gap for the rest.
func (l *liveState) firstPending(limit int) map[string][]jobs.PendingRun {
	byJob, omitted := map[string][]jobs.PendingRun{}, 0
	for _, p := range l.pending {
		if len(byJob[p.Job]) < limit {
			byJob[p.Job] = append(byJob[p.Job], p)
		} else {
			omitted += p.Count
		}
	}
	if omitted > 0 {
		l.gaps = append(l.gaps, fmt.Sprintf("not shown: %s. Raise -n to see more", cmdutil.Counted(omitted, "more pending run")))
	}
	return byJob
}

// kindNote names the kind of pending runs of a job.
func (l *liveState) kindNote(name string, kind jobs.PendingKind) string {
	if kind == jobs.PendingTimer && l.omissions[name].Indefinite {
		return "paused timer"
	}
	return string(kind)
}

// pendingNote describes p in a table.
func (l *liveState) pendingNote(p *jobs.PendingRun) string {
	kind := l.kindNote(p.Job, p.Kind)
	switch {
	case p.Kind == jobs.PendingTimer:
		return fmt.Sprintf("%s %q", kind, p.TimerKey)
	case p.Run != "":
		return fmt.Sprintf("%s (run %s)", kind, render.Short(p.Run))
	}
	return fmt.Sprintf("%s (%s)", kind, cmdutil.Counted(p.Count, "run"))
}

// pauseNote names the pause that affects a job from that time on, or returns "".
func pauseNote(omissions jobs.Omissions, from time.Time) string {
	for _, h := range omissions {
		subject := ""
		if h.Upstream != "" {
			subject = h.Upstream + " is "
		}
		if h.Indefinite {
			return subject + "paused"
		}
		if h.PausedUntil.After(from) {
			return subject + "paused until " + render.When(h.PausedUntil)
		}
	}
	return ""
}

// withOmissions returns due without the due times that timed pauses and skips keep from running.
func withOmissions(due plan.Due, omissions jobs.Omissions, now time.Time) plan.Due {
	excluded := due.Skipped
	due.Skipped = func(at time.Time) bool {
		if omissions.Reason(at, now) != "" {
			return true
		}
		return excluded != nil && excluded(at)
	}
	return due
}

// skipReason is like withHolds for a plan.Preview.
func skipReason(excluded *job.Exclusions, omissions jobs.Omissions, now time.Time) func(time.Time) string {
	return func(at time.Time) string { return cmp.Or(excluded.Reason(at), omissions.Reason(at, now)) }
}

// noteLive says on stderr what the rows do not show.
func (c *NextCmd) noteLive(s *cmdutil.Session, definitions []job.Job, compiler *job.Compiler) {
	for _, note := range slices.Concat(c.live.notes, c.live.gaps) {
		s.Note("%s", note)
	}
	if c.All {
		return
	}
	held := slices.ContainsFunc(definitions, func(j job.Job) bool {
		return slices.ContainsFunc(jobs.OmissionsOf(compiler, &j, c.live.omissions), func(h jobs.Omission) bool { return !h.Indefinite })
	})
	if held || len(c.live.pending) > 0 {
		s.NoteAll([]string{"these are only the scheduled times. Add --all to also see timers, retries, backfills and waiting runs, and to hide times that are skipped or paused"})
	}
}
