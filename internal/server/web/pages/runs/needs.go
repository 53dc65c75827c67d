package runs

import (
	"cmp"
	"context"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// needSteps returns the steps of a run that waited for its needs: the start of the wait, and the
// last news of each need. The ledger has no time for news, so it is placed at the end of the
// upstream run, within the wait.
func (s Pages) needSteps(ctx context.Context, r *ledger.Run, def *job.Job, c view.Clock) ([]step, error) {
	var all []step
	began, ended := cmp.Or(r.EndedAt, r.Due), cmp.Or(r.EnqueuedAt, r.EndedAt, c.Now)
	if i := slices.IndexFunc(r.Notes, beginsWait); i >= 0 {
		began = r.Notes[i].At
		all = append(all, step{At: c.Moment(began), Tone: view.Wait, Word: "waits for dependencies"})
	}
	for _, need := range r.Needs {
		one, at := step{Tone: view.VerdictTone(need.Verdict), Word: "needs " + cmp.Or(need.Job, "a job that is missing or hidden"), Note: needNews(&need, c)}, began
		if explain.NeedWasRemoved(def, &need) {
			one.Note = "was removed from the job"
		}
		if need.Run != "" {
			upstream, err := s.RunIfKept(ctx, need.Run)
			if err != nil {
				return nil, err
			}
			if upstream.Marked != nil && need.Result == run.ResultSucceeded {
				upstream.EndedAt = upstream.Marked.At
			}
			if upstream.ID != "" {
				one.Href = "/runs/" + string(upstream.ID)
			}
			if need.Result != run.ResultPending {
				at = instant.Earliest(upstream.EndedAt, ended)
			}
		}
		one.At = c.Moment(instant.Latest(at, began))
		all = append(all, one)
	}
	return all, nil
}

func beginsWait(n ledger.Note) bool {
	return n.Type == run.EventDeferred && n.Reason == run.ReasonNeeds
}

// needNews says what has become of the due time that a need is about, and what that means.
func needNews(s *run.NeedStatus, c view.Clock) string {
	verdict := map[run.Verdict]string{run.VerdictMet: "met", run.VerdictWait: "not met", run.VerdictNever: "cannot be met"}[s.Verdict]
	if s.Job == "" {
		return verdict
	}
	subject := "it"
	if !s.Due.IsZero() {
		subject = "its run for " + c.Short(s.Due)
	}
	result := map[run.Result]string{
		run.ResultPending: "has no result", run.ResultSkipped: "was skipped", run.ResultNotDue: "is excluded",
		run.ResultExpired: "succeeded, and its outputs are no longer kept", run.ResultUnknown: "has no recorded result",
		run.ResultNone: "has no due time that early", run.ResultNoJob: "does not exist", run.ResultRefused: "has too many dependants",
	}[s.Result]
	return verdict + ": " + subject + " " + cmp.Or(result, string(s.Result))
}
