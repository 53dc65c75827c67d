package adjustments

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// A bulk change never weakens what was set for one job. Otherwise a deployment that pauses and resumes
// a team's jobs would also end the pause with which a colleague has stopped one of them.

// keepOwnAdjustment compares a request with the pause, hold or mute that its job already has, so that a
// request about many jobs does not weaken what somebody has set for this one. It may change q, and notes in
// sent what the job keeps. needed is false if q need not be sent at all.
func (w *Writer) keepOwnAdjustment(ctx context.Context, h *Request, q *requests.Draft, j *job.Job, sent *requests.Receipt) (needed bool, err error) {
	switch {
	case h.Verb == Hold:
		return true, w.checkRoomForHold(ctx, h, sent)
	case h.Verb == Release:
		w.describeRelease(ctx, h, sent)
	case h.Verb == Pause && h.Bulk:
		return w.keepPause(ctx, h, q, j, sent), nil
	case h.Verb == Resume && h.Reason != "":
		return w.resumeOnly(ctx, h, q, j, sent)
	case h.Verb == Mute && h.Bulk:
		st, _ := w.sender.Advisor.StateInTime(ctx, h.Job) // the shard keeps a longer mute in any case
		if st.Adjustments.MutedUntil.After(h.Until) {
			sent.Unchanged, sent.Until = true, st.Adjustments.MutedUntil
		}
	}
	return true, nil
}

// keepPause changes a pause of many jobs for a job that is already paused: the job keeps its pause, with its author, its
// reason and its end. It returns false if nothing is left to send.
func (w *Writer) keepPause(ctx context.Context, h *Request, q *requests.Draft, j *job.Job, sent *requests.Receipt) (needed bool) {
	until := q.Request.Until
	if j.Paused && !until.IsZero() {
		sent.Unchanged = true
		return false
	}

	own, _ := w.currentPause(ctx, j.Name) // the pause matters more than the reason of an earlier one
	if own == nil {
		sent.Unchanged = j.Paused
		return true
	}

	// A deployment that takes longer than planned repeats its command, to move the end of its own pause.
	isIdentified := h.Reason != "" || h.Group != ""
	repeats := isIdentified && own.note.Reason == h.Reason && own.note.Group == h.Group
	if repeats && !own.lastsThrough(until) {
		return true
	}

	if own.unconfirmed && own.note.Reason == "" {
		sent.Warnings = append(sent.Warnings, "the audit log could not be read, so the pause of "+j.Name+" does not keep its earlier reason")
	} else if own.note.Reason != h.Reason {
		sent.Warnings = append(sent.Warnings, keptReason(j.Name, own.note.Reason, h.Reason))
	}
	setNote(q, own.note)
	if own.unconfirmed && own.lastsThrough(until) {
		// The request keeps its own end. The shard keeps the longer pause, unless that has been resumed.
		return true
	}

	if !own.lastsThrough(until) {
		sent.Warnings = append(sent.Warnings, j.Name+" resumes before the other jobs, when its own pause ends. To change that, pause it by its name")
	}
	sent.Unchanged, sent.Until = true, own.note.Until
	q.Request.Until = own.note.Until
	return own.pending || own.unconfirmed
}

// keptReason returns the warning for a pause of many jobs that finds one of them paused with another
// reason. That reason stays, and the warning says which resume ends the pause.
func keptReason(name, kept, given string) string {
	switch {
	case kept == "":
		return fmt.Sprintf("%s keeps its earlier pause, which has no reason. A resume with the reason %q does not end it", name, given)
	case given == "":
		return fmt.Sprintf("the pause of %s keeps its earlier reason %q. A resume with that reason ends it", name, kept)
	}
	return fmt.Sprintf("the pause of %s keeps its earlier reason %q. A resume with that reason ends it, and one with %q does not", name, kept, given)
}

// resumeOnly handles a resume with a reason, which may only end a pause with that reason. So a deployment
// does not end the pause of a colleague. If the audit log says that the deployment has extended another
// pause, q is changed to restore that one. needed is false if the job stays as it is.
func (w *Writer) resumeOnly(ctx context.Context, h *Request, q *requests.Draft, j *job.Job, sent *requests.Receipt) (needed bool, err error) {
	own, err := w.currentPause(ctx, h.Job)
	switch {
	case err != nil:
		return false, err
	case own == nil:
		sent.Unchanged = true
	case own.note.Reason != h.Reason && own.note.ExtendedFor != h.Reason:
		sent.Unchanged, sent.Until = true, own.note.Until
	case j.PauseAfterFailures > 0 && own.failures >= j.PauseAfterFailures:
		// The last run failed while the deployment waited for it. A shard does not pause a job that is paused already.
		sent.Unchanged, sent.Until = true, own.note.Until
		sent.Warnings = append(sent.Warnings, fmt.Sprintf(`%s stays paused after %s. Run "belfry resume %[1]s" when it is fixed`, j.Name, run.FailedRuns(own.failures)))
	case own.note.Reason == h.Reason:
	case own.note.OwnUntil.After(w.author.Now()):
		restored := jobs.PauseNote{Reason: own.note.Reason, PausedBy: own.note.PausedBy, PausedAt: own.note.PausedAt}
		q.Action = audit.JobPause
		setNote(q, restored)
		q.Request.Type, q.Request.Until = run.RequestPause, own.note.OwnUntil
		sent.Until = own.note.OwnUntil
	}
	return !sent.Unchanged, nil
}

// knownPause is a requested pause, or one after failures.
type knownPause struct {
	note jobs.PauseNote
	// pending means that the job's state does not show the pause yet.
	pending bool
	// unconfirmed means that the audit log could not be read, so a resume may be on its way.
	unconfirmed bool
	// failures count towards pause_after_failures.
	failures int
}

// lastsThrough reports whether p ends no earlier than a pause that ends at until. A
// zero end means that a pause lasts until it is resumed.
func (p *knownPause) lastsThrough(until time.Time) bool {
	if p.note.Until.IsZero() || until.IsZero() {
		return p.note.Until.IsZero()
	}
	return !p.note.Until.Before(until)
}

// currentPause returns the pause that a job will have once its shard has read all requests, or nil. It combines the
// job's state with the audit log, which alone has the requests that still wait for a scheduler.
func (w *Writer) currentPause(ctx context.Context, name string) (*knownPause, error) {
	st, errState := w.sender.Advisor.StateInTime(ctx, name)
	last, err := scan.AdvisoryScan(ctx, w.author.Topics, jobs.LastPause, name)
	afterFailures := st.Adjustments.PausedAfterFailures > 0 && st.Adjustments.PausedAt.After(last.At)
	switch {
	case afterFailures, st.Paused && last.Action == "":
		stored := cmp.Or(st.Pause, &jobstate.Pause{})
		note := jobs.PauseNote{Reason: stored.Reason, Group: stored.Group, PausedBy: stored.By, PausedAt: stored.At, Until: st.Adjustments.PausedUntil}
		return &knownPause{note: note, unconfirmed: err != nil}, err
	case last.Action != audit.JobPause:
		return nil, err
	}
	p := &knownPause{note: jobs.PauseNoteOf(&last), failures: st.Watch.FailuresSinceResume()}
	if st.Paused {
		p.pending = !st.Adjustments.PausedUntil.Equal(p.note.Until)
		shardKeptLonger := p.pending && !p.note.Until.IsZero() && st.PausedThrough(p.note.Until)
		if shardKeptLonger {
			p.note.Until = st.Adjustments.PausedUntil
		}
		return p, nil
	}
	p.pending = true
	j, err := w.sender.Jobs.Quick(ctx, name)
	hasEnded := !p.note.Until.IsZero() && !p.note.Until.After(w.author.Now())
	ofDeletedJob := errState == nil && last.At.Before(j.AppliedAt) // an earlier job of this name
	if hasEnded || ofDeletedJob {
		return nil, err
	}
	return p, err
}
