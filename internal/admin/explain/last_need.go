package explain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// minDelay is how long after its due time a dependency must have ended to count as the cause of a late start.
const minDelay = time.Second

// LastNeed is the dependency that a run has waited for last.
type LastNeed struct {
	Job string `json:"job"`
	// Run has met the need at MetAt.
	Run   run.ID    `json:"run"`
	Due   time.Time `json:"due"`
	MetAt time.Time `json:"met_at"`
	// Text says that in sentences, with what had happened to the dependency.
	Text string `json:"text"`
}

// LastNeeds says why a run that has waited for its needs has started late. It returns the need that was met last, then
// the one which that had waited for last, and so on. The list is empty if all were met in time, or if the reader does
// not have their runs. clock writes the times, and span the durations.
func LastNeeds(ctx context.Context, from Source, r *ledger.Run, clock func(time.Time) string, span func(time.Duration) string) (all []LastNeed, err error) {
	for len(all) < MaxBlockers {
		last, tries, err := lastNeedOf(ctx, from, r)
		if last == nil || err != nil {
			return all, err
		}
		at := resultAt(last)
		text := fmt.Sprintf("%s waited last for %s (due %s), until %s after its own due time. %s",
			r.Job, last.Job, clock(last.Due), span(at.Sub(r.Due)), historyOf(last, tries, clock, span))
		all = append(all, LastNeed{Job: last.Job, Run: last.ID, Due: last.Due, MetAt: at, Text: text})
		r = last
	}
	return all, nil
}

// lastNeedOf returns the upstream run whose result r has got last, or nil, and all runs of that job and due time. The
// ledger does not record when a need was met, so this takes the last result that came before r was scheduled.
func lastNeedOf(ctx context.Context, from Source, r *ledger.Run) (last *ledger.Run, tries []ledger.Run, err error) {
	if r.EnqueuedAt.Sub(r.Due) < minDelay {
		return nil, nil, nil
	}
	began := r.Due
	if i := slices.IndexFunc(r.Notes, beginsWait); i >= 0 && r.Notes[i].At.After(began) { // a backfill only waits from then on
		began = r.Notes[i].At
	}
	lastAt := began.Add(minDelay - 1)
	for _, need := range r.Needs {
		if need.Job == "" || need.Verdict != run.VerdictMet {
			continue
		}
		candidates, err := runsForNeed(ctx, from, r, &need, began)
		if err != nil {
			return nil, nil, err
		}
		for i := range candidates {
			c := &candidates[i]
			gaveResult := need.Result != run.ResultSucceeded || hasSucceeded(c)
			if at := resultAt(c); gaveResult && at.After(lastAt) && !at.After(r.EnqueuedAt) {
				last, lastAt = c, at
			}
		}
	}
	if last == nil {
		return nil, nil, nil
	}
	list, err := from.Runs(ctx, runs.Filter{Job: last.Job, Since: last.Due, DueFrom: last.Due, DueBefore: last.Due.Add(time.Microsecond), Brief: true})
	return last, list.Runs, err
}

// runsForNeed returns the runs that can have met a need of r since it began to wait. The need only names its newest due
// time, but with match: all, the one that was repaired last may be an earlier one.
func runsForNeed(ctx context.Context, from Source, r *ledger.Run, need *run.NeedStatus, began time.Time) ([]ledger.Run, error) {
	newest := need.Due
	if newest.IsZero() {
		newest = r.Due
	}
	list, err := from.Runs(ctx, runs.Filter{Job: need.Job, Since: began, DueBefore: newest.Add(time.Microsecond), Brief: true})
	if errors.As(err, new(*jobs.NotFoundError)) {
		return nil, nil
	}
	return slices.DeleteFunc(list.Runs, func(c ledger.Run) bool {
		unrelated := c.Trigger == run.TriggerManual || c.OtherParams
		return unrelated && c.ID != need.Run
	}), err
}

// historyOf says in a sentence what had happened to the due time of r. tries are all runs of that due time.
func historyOf(r *ledger.Run, tries []ledger.Run, clock func(time.Time) string, span func(time.Duration) string) string {
	var first *ledger.Run
	for i := range tries {
		t := &tries[i]
		inVain := t.Ended() && t.EndedAt.Before(r.EndedAt) && !hasSucceeded(t)
		isFirst := first == nil || t.EndedAt.Before(first.EndedAt)
		if inVain && isFirst {
			first = t
		}
	}
	switch {
	case r.Marked != nil:
		return fmt.Sprintf("%s %s, and was marked as succeeded at %s", r.Job, endOf(r, clock), clock(r.Marked.At))
	case first != nil:
		return fmt.Sprintf("%s %s, and was repeated as run %.8s, which %s", r.Job, endOf(first, clock), r.ID, endOf(r, clock))
	case len(r.Attempts) > 1:
		why := run.ShortWhy("", r.Attempts[0].Outcome)
		return fmt.Sprintf("%s %s in attempt %d. The first attempt had failed%s", r.Job, endOf(r, clock), len(r.Attempts), inParentheses(why))
	case len(r.Attempts) == 1 && !r.Attempts[0].StartedAt.IsZero():
		started := r.Attempts[0].StartedAt
		return fmt.Sprintf("%s started %s, took %s, and %s", r.Job, LatenessText(started.Sub(r.Due), span), span(r.EndedAt.Sub(started)), endOf(r, clock))
	}
	return r.Job + " " + endOf(r, clock)
}

// endOf says how and when a run has ended, as in "failed at 02:14 (connection refused)".
func endOf(r *ledger.Run, clock func(time.Time) string) string {
	if r.State == run.StateSucceeded {
		return "succeeded at " + clock(r.EndedAt)
	}
	verb := "failed"
	if r.State == run.StateSkipped || r.State == run.StateCancelled {
		verb = "was " + string(r.State)
	}
	last, _ := r.Last()
	return verb + " at " + clock(r.EndedAt) + inParentheses(run.ShortWhy(r.Reason, last.Outcome))
}

func inParentheses(text string) string { return strings.TrimSuffix(" ("+text+")", " ()") }

// hasSucceeded reports whether a run has succeeded, or was marked so.
func hasSucceeded(r *ledger.Run) bool { return r.State == run.StateSucceeded || r.Marked != nil }

// resultAt returns when a run got its result, by its end or by a mark. It is zero for an unfinished run.
func resultAt(r *ledger.Run) time.Time {
	if r.Marked != nil {
		return r.Marked.At
	}
	return r.EndedAt
}

// beginsWait reports whether a note says that its run has begun to wait for its needs.
func beginsWait(n ledger.Note) bool {
	return n.Type == run.EventDeferred && n.Reason == run.ReasonNeeds
}
