package adjustments

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/recalls"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// namedHold checks the name of a hold, and sends the request that begins or ends it.
func (w *Writer) namedHold(ctx context.Context, h *Request) (requests.Receipt, error) {
	if err := CheckHoldName(h.Name); err != nil {
		return requests.Receipt{}, err
	}
	if h.Verb == Release {
		q := adjustmentDraft(h, audit.JobRelease, run.RequestRelease)
		q.Request.Hold = h.Name
		return w.send(ctx, h, q)
	}
	q := adjustmentDraft(h, audit.JobHold, run.RequestHold)
	q.Request.Hold, q.Request.Until, q.Request.KeepLonger = h.Name, h.Until.UTC(), h.Bulk
	return w.sendWithReason(ctx, h, q)
}

// holdsAtOnce is how many requests of HoldAll are on their way. Each waits for Kafka twice, and they share its batches.
const holdsAtOnce = 250

// HoldAll begins or ends a hold of many jobs in parallel, as a deployment does, and returns the receipts of those for which
// that has worked. It goes on after an error about one job, and stops after any other. It does not wait for recalls.
func (w *Writer) HoldAll(ctx context.Context, h Request, names []string) []requests.Receipt {
	receipts := make([]requests.Receipt, len(names))
	var group errgroup.Group
	group.SetLimit(holdsAtOnce)
	var failed atomic.Bool
	for i := 0; i < len(names) && !failed.Load(); i++ {
		one := h
		one.Job, one.Recalls = names[i], &recalls.Set{} // not safe for concurrent use, so those of h follow below
		group.Go(func() error {
			sent, err := w.Adjust(ctx, one)
			concernsOneJob := errors.As(err, new(*jobs.NotFoundError)) || errors.As(err, new(*change.InvalidError))
			if err == nil {
				receipts[i] = sent
			} else if !concernsOneJob {
				failed.Store(true)
			}
			return nil
		})
	}
	_ = group.Wait() // none returns an error
	receipts = slices.DeleteFunc(receipts, func(r requests.Receipt) bool { return r.Job == "" })
	for i := 0; h.Verb == Hold && i < len(receipts); i++ {
		h.Recalls.Add(recalls.ReaderOf(w.author.Topics), recalls.Recall{Job: receipts[i].Job, Cause: recalls.ByHold})
	}
	return receipts
}

// checkRoomForHold returns an error if the job already has the maximum number of holds, because its shard would refuse
// another. If the job has a hold of the same name, it warns in the receipt that one resume ends both requests.
func (w *Writer) checkRoomForHold(ctx context.Context, h *Request, sent *requests.Receipt) error {
	st, _ := w.sender.Advisor.StateInTime(ctx, h.Job) // the hold matters more than the check
	if !st.HasRoomForHold(h.Name) {
		return change.Invalid("", "hold", fmt.Sprintf("job %s already has %d holds, which is the limit", h.Job, run.MaxHolds), "end one that is no longer needed")
	}
	if old := st.FindHold(h.Name); old != nil {
		sent.Warnings = append(sent.Warnings, h.Job+" was already "+w.sender.Advisor.HoldText(old)+". One resume ends both requests")
		if h.Bulk && old.Outlasts(h.Until) {
			sent.Unchanged, sent.Until = true, old.Until
		}
	}
	return nil
}

// describeRelease adds to the receipt for the end of a hold how many runs have waited, which due times
// the hold has cost, and what else keeps the job from running. The request is sent even if the state
// shows no such hold, because that may still wait for a scheduler.
func (w *Writer) describeRelease(ctx context.Context, h *Request, sent *requests.Receipt) {
	st, err := w.sender.Advisor.StateInTime(ctx, h.Job)
	if err != nil {
		return
	}
	w.describeOtherHolds(&st.JobState, h.Name, sent)
	ended := st.FindHold(h.Name)
	if ended == nil {
		sent.Unchanged = true
		return
	}
	sent.Waiting = len(st.Backlog(st.ReadAt))
	if ended.Lost > 0 {
		sent.Skipped = &jobs.SkippedDueTimes{Count: ended.Lost, From: ended.FirstLost, To: ended.LastLost}
		sent.Warnings = append(sent.Warnings, sent.Skipped.Text(h.Job, "hold"))
	}
	if st.Paused {
		sent.Warnings = append(sent.Warnings, h.Job+" is also paused, and stays so")
	}
}

// describeOtherHolds lists in the receipt the job's holds other than the named one, each with the
// command that ends it. Otherwise the user would expect the job to run again.
func (w *Writer) describeOtherHolds(st *jobstate.JobState, except string, sent *requests.Receipt) {
	for i := range st.Held {
		if h := &st.Held[i]; h.Name != except {
			sent.Held = append(sent.Held, h.Name)
			sent.Warnings = append(sent.Warnings, fmt.Sprintf(`%s is still %s. To end that hold, run "%s"`, st.Job, w.sender.Advisor.HoldText(h), jobs.ReleaseCommand(st.Job, h.Name)))
		}
	}
}

// describeResume adds to the receipt of a resume the holds that remain, and the due times that
// the pause has skipped, with the command that catches up on them.
func (w *Writer) describeResume(ctx context.Context, j *job.Job, sent *requests.Receipt) {
	st, _ := w.sender.Advisor.StateInTime(ctx, j.Name) // the resume matters more than its description
	w.describeOtherHolds(&st.JobState, "", sent)
	if !st.Paused || j.Paused {
		return
	}
	since := st.PausedSince()
	if since.IsZero() { // an earlier release has paused it
		last, _ := scan.AdvisoryScan(ctx, w.author.Topics, jobs.LastPause, j.Name)
		since = last.At
	}
	if since.IsZero() {
		return
	}
	sent.Skipped = w.dueTimesIn(ctx, j, run.Range{From: since, To: instant.Sooner(w.author.Now(), st.Adjustments.PausedUntil)})
	if sent.Skipped != nil {
		sent.Warnings = append(sent.Warnings, sent.Skipped.Text(j.Name, "pause"))
	}
}

// dueTimesIn counts the due times of j in a period, such as that of a pause, or
// returns nil if it has none. It stops counting at 10,000.
func (w *Writer) dueTimesIn(ctx context.Context, j *job.Job, period run.Range) (found *jobs.SkippedDueTimes) {
	const most = 10_000
	followed := func(name string) *job.Job {
		def, _ := jobs.OrNil(w.sender.Jobs.Quick(ctx, name))
		return def
	}
	schedule, excluded, _ := job.NewCompiler().Among(followed).DueTimes(j)
	times := past.DueTimes{Schedule: schedule, Except: excluded}
	for due := times.Next(period.From); !due.IsZero() && period.Contains(due); due = times.Next(due) {
		found = cmp.Or(found, &jobs.SkippedDueTimes{From: due.UTC()})
		if found.Count == most {
			found.More, found.To = true, period.To.UTC().Truncate(time.Second)
			break
		}
		found.Count, found.To = found.Count+1, due.UTC()
	}
	return found
}
