package requests

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// decisionWait is how long a request for a run waits for its shard. That is longer than a take-over.
const decisionWait = 10 * time.Second

// AwaitDecision waits for the shard's answer to a requested run that it may skip for lack of room, and then returns a
// *runs.SkippedError. Otherwise the user would wait for that run in vain. Only the shard can tell, since other requests
// compete for the same room. A request stays valid while no scheduler runs, so without an answer the result is only a
// warning.
func (s *Sender) AwaitDecision(ctx context.Context, q *Draft, j *job.Job) (warnings []string, err error) {
	r := &q.Request
	if r.Type != run.RequestRun || s.Author.DryRun {
		return nil, nil
	}
	// The job may have room again by the time that a skipped request is repeated.
	if !q.Again && !s.Advisor.mayBeSkipped(ctx, j) {
		return nil, nil
	}
	id, due, _ := r.NewRun()
	var undecided []string
	if !q.Again {
		undecided = []string{fmt.Sprintf(`no scheduler has accepted the run of %s yet, and it is skipped if the job has no room for it. "belfry explain %.8s" shows the result`, j.Name, id)}
	}
	if !s.Advisor.hasScheduler(ctx) {
		return undecided, nil
	}
	ctx, cancel := context.WithTimeout(ctx, decisionWait)
	defer cancel()
	decided, err := runs.AwaitFirstEvent(ctx, s.Author.Topics, runs.Ref{ID: id, Job: r.Job, Due: due})
	switch {
	case err != nil:
		return undecided, nil // the request is in Kafka, and an error would make the caller send another
	case decided.State == run.StateSkipped:
		return nil, &runs.SkippedError{Job: r.Job, Reason: run.Words(decided.Reason)}
	}
	return nil, nil
}

// mayBeSkipped reports whether a job's overlap policy or its queue could make the shard skip another requested run. Only
// such requests wait for the shard's answer, which would slow down a command about many jobs.
func (a *Advisor) mayBeSkipped(ctx context.Context, j *job.Job) bool {
	if j.Overlap == job.OverlapSkip || j.MaxUnfinished > 0 {
		return true
	}
	// Half of each limit leaves a margin for the requests that the state does not show yet.
	st, _ := a.StateInTime(ctx, j.Name) // if Kafka is too slow for that, it is too slow for the decision
	return st.Unfinished() >= admission.MaxQueued/2 || st.OwnBytes() >= run.MaxOverrideBytes/2
}

// hasScheduler reports whether a scheduler is known to be alive. Without one,
// it is no use waiting for the answer to a request.
func (a *Advisor) hasScheduler(ctx context.Context) bool {
	live, err := a.MembersInTime(ctx)
	return err == nil && slices.ContainsFunc(live.Roster.Members, func(m member.Listed) bool {
		return m.Role == member.RoleScheduler && m.Status == member.StatusLive
	})
}
