package mutate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// namedHold begins or ends a named hold.
func (s *writer) namedHold(ctx context.Context, h *admin.AdjustRequest) (admin.Receipt, error) {
	if err := admin.CheckHoldName(h.Name); err != nil {
		return admin.Receipt{}, err
	}
	if h.Verb == admin.AdjustRelease {
		q := adjustmentDraft(h, audit.JobRelease, run.RequestRelease)
		q.request.Hold = h.Name
		return s.send(ctx, q)
	}
	q := adjustmentDraft(h, audit.JobHold, run.RequestHold)
	q.request.Hold, q.request.Until, q.request.KeepLonger = h.Name, h.Until.UTC(), h.Bulk
	return s.sendWithReason(ctx, q)
}

// holdsAtOnce is how many requests of HoldAll are on their way. Each waits for Kafka twice, and they share its batches.
const holdsAtOnce = 250

// HoldAll implements admin.Writer.
func (s *writer) HoldAll(ctx context.Context, h admin.AdjustRequest, jobs []string) []admin.Receipt {
	receipts := make([]admin.Receipt, len(jobs))
	var group errgroup.Group
	group.SetLimit(holdsAtOnce)
	var failed atomic.Bool
	for i := 0; i < len(jobs) && !failed.Load(); i++ {
		one := h
		one.Job, one.Recalls = jobs[i], &admin.Recalls{} // not safe for concurrent use, so those of h follow below
		group.Go(func() error {
			sent, err := s.Adjust(ctx, one)
			concernsOneJob := errors.As(err, new(*admin.NoJobError)) || errors.As(err, new(*admin.InvalidError))
			if err == nil {
				receipts[i] = sent
			} else if !concernsOneJob {
				failed.Store(true)
			}
			return nil
		})
	}
	_ = group.Wait() // none returns an error
	receipts = slices.DeleteFunc(receipts, func(r admin.Receipt) bool { return r.Job == "" })
	for i := 0; h.Verb == admin.AdjustHold && i < len(receipts); i++ {
		h.Recalls.Add(s.recalledRuns, admin.Recall{Job: receipts[i].Job, Cause: admin.ByHold})
	}
	return receipts
}

// checkRoomForHold refuses what the shard would, and warns if two senders share a name.
func (s *writer) checkRoomForHold(ctx context.Context, h *admin.AdjustRequest, sent *admin.Receipt) error {
	st, _ := s.stateInTime(ctx, h.Job) // the hold matters more than the check
	if !st.HasRoomForHold(h.Name) {
		return invalid("", "hold", fmt.Sprintf("job %s already has %d holds, which is the limit", h.Job, run.MaxHolds), "end one that is no longer needed")
	}
	if old := st.FindHold(h.Name); old != nil {
		sent.Warnings = append(sent.Warnings, h.Job+" was already "+s.holdText(old)+". One resume ends both requests")
		if h.Bulk && old.Outlasts(h.Until) {
			sent.Unchanged, sent.Until = true, old.Until
		}
	}
	return nil
}

func (s *writer) holdText(h *jobstate.NamedHold) string {
	return admin.HoldText(h, s.now(), func(at time.Time) string { return at.UTC().Format(time.RFC3339) })
}

// describeRelease says what the end of a hold starts, and what the hold has cost. The request is sent whatever
// the state says, because the hold may be on its way.
func (s *writer) describeRelease(ctx context.Context, h *admin.AdjustRequest, sent *admin.Receipt) {
	st, err := s.stateInTime(ctx, h.Job)
	if err != nil {
		return
	}
	s.describeOtherHolds(&st.JobState, h.Name, sent)
	ended := st.FindHold(h.Name)
	if ended == nil {
		sent.Unchanged = true
		return
	}
	sent.Waiting = len(st.Backlog(st.ReadAt))
	if ended.Lost > 0 {
		sent.Skipped = &admin.SkippedDueTimes{Count: ended.Lost, From: ended.FirstLost, To: ended.LastLost}
		sent.Warnings = append(sent.Warnings, sent.Skipped.Text(h.Job, "hold"))
	}
	if st.Paused {
		sent.Warnings = append(sent.Warnings, h.Job+" is also paused, and stays so")
	}
}

func (s *writer) describeOtherHolds(st *jobstate.JobState, except string, sent *admin.Receipt) {
	for i := range st.Held {
		if h := &st.Held[i]; h.Name != except {
			sent.Held = append(sent.Held, h.Name)
			sent.Warnings = append(sent.Warnings, fmt.Sprintf(`%s is still %s. To end that hold, run "%s"`, st.Job, s.holdText(h), admin.ReleaseCommand(st.Job, h.Name)))
		}
	}
}

// heldWarnings says, for each hold of a job, that the runs which a request makes wait for it.
func (s *writer) heldWarnings(st *jobstate.JobState) (warnings []string) {
	for i := range st.Held {
		h := &st.Held[i]
		warnings = append(warnings, fmt.Sprintf(`%s is %s. Its runs wait until that ends. To end the hold, run "%s"`,
			st.Job, strings.TrimSuffix(s.holdText(h), "."), admin.ReleaseCommand(st.Job, h.Name)))
	}
	return warnings
}

// warnIfHeld is heldWarnings for the jobs of a request. An error only costs the warnings.
func (s *writer) warnIfHeld(ctx context.Context, names ...string) (warnings []string) {
	if len(names) == 1 { // a batch shares this read
		st, _ := s.stateInTime(ctx, names[0])
		return s.heldWarnings(&st.JobState)
	}
	states, _ := admin.AdvisoryRead(ctx, s.topics.StatesOf, slices.Values(names))
	for _, name := range names {
		warnings = append(warnings, s.heldWarnings(new(states.Jobs[name]))...)
	}
	return warnings
}

// describeResume names the holds that remain after a resume, and the due times that the pause has skipped.
func (s *writer) describeResume(ctx context.Context, j *job.Job, sent *admin.Receipt) {
	st, _ := s.stateInTime(ctx, j.Name) // the resume matters more than its description
	s.describeOtherHolds(&st.JobState, "", sent)
	if !st.Paused || j.Paused {
		return
	}
	since := st.PausedSince()
	if since.IsZero() { // an earlier release has paused it
		last, _ := admin.AdvisoryRead(ctx, s.topics.LastPause, j.Name)
		since = last.At
	}
	if since.IsZero() {
		return
	}
	sent.Skipped = s.dueTimesIn(ctx, j, run.Range{From: since, To: instant.Sooner(s.now(), st.Adjustments.PausedUntil)})
	if sent.Skipped != nil {
		sent.Warnings = append(sent.Warnings, sent.Skipped.Text(j.Name, "pause"))
	}
}

// dueTimesIn counts the due times of j in a period, or returns nil if it has none.
func (s *writer) dueTimesIn(ctx context.Context, j *job.Job, period run.Range) (found *admin.SkippedDueTimes) {
	const most = 10_000
	followed := func(name string) *job.Job {
		def, _ := admin.JobOrNil(s.job(ctx, name))
		return def
	}
	schedule, excluded, _ := job.NewCompiler().Among(followed).DueTimes(j)
	times := needs.DueTimes{Schedule: schedule, Except: excluded}
	for due := times.Next(period.From); !due.IsZero() && period.Contains(due); due = times.Next(due) {
		found = cmp.Or(found, &admin.SkippedDueTimes{From: due.UTC()})
		if found.Count == most {
			found.More, found.To = true, period.To.UTC().Truncate(time.Second)
			break
		}
		found.Count, found.To = found.Count+1, due.UTC()
	}
	return found
}

// deletionWarning says that the deletion of a job also deletes what keeps it from running, or returns "".
func deletionWarning(st *jobstate.JobState) string {
	switch {
	case st.Paused:
		return admin.DeletesPause
	case st.IsHeld():
		return admin.DeletesHold
	}
	return ""
}
