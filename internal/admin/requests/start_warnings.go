package requests

import (
	"context"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// describeStart adds to the receipt of a dry run what would keep the requested run from starting
// at once: the job's overlap policy, or the lack of a matching worker.
func (a *Advisor) describeStart(ctx context.Context, r *run.Request, j *job.Job, sent *Receipt) {
	if r.Type != run.RequestRun {
		return
	}
	st, _ := a.StateInTime(ctx, j.Name) // an error only costs the warning
	warning, skipped := overlapWarning(j, &st.JobState, a.author.Now())
	if warning != "" {
		sent.Warnings = append(sent.Warnings, warning)
	}
	if skipped {
		sent.Skip = r.At
		return
	}
	live, err := members.LiveAt(ctx, a.author)
	if err == nil && len(members.WorkersOf(j, live.Roster.Members)) == 0 {
		sent.Warnings = append(sent.Warnings, fmt.Sprintf("the run of %s would wait for %s", j.Name, members.WorkerNeeded(j)))
	}
}

// overlapWarning says whether a run that is requested now would be skipped, would wait or would cancel an
// earlier run, by the job's overlap policy. It returns "" if the job has room for it.
func overlapWarning(j *job.Job, st *jobstate.JobState, now time.Time) (warning string, skipped bool) {
	unfinished, competing := 0, 0
	for _, r := range health.Unfinished(st) {
		if r.IsChild() || r.Due.After(now) || r.AwaitsNeeds() {
			continue
		}
		unfinished++
		if admission.OriginOf(r.Trigger, r.TimerKey, nil).Rights().Competes {
			competing++
		}
	}
	places := j.AtOnce()
	switch {
	case places == 0, unfinished < places:
		return "", false
	case j.Overlap == job.OverlapSkip && competing >= places:
		return fmt.Sprintf("the run of %s would be skipped, because an earlier run has not finished (overlap: skip)", j.Name), true
	case j.Overlap == job.OverlapReplace && competing > 0:
		return fmt.Sprintf("the run of %s would cancel an earlier run (overlap: replace)", j.Name), false
	}
	return fmt.Sprintf("the run of %s would wait for an earlier run", j.Name), false
}
