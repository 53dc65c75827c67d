package mutate

import (
	"context"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// startWarnings says in a dry run what would keep a requested run from starting at once.
func (s *writer) startWarnings(ctx context.Context, r *run.Request, j *job.Job) (warnings []string) {
	if r.Type != run.RequestRun {
		return nil
	}
	st, _ := s.stateInTime(ctx, j.Name) // an error only costs the warning
	if warning := overlapWarning(j, &st.JobState, s.now()); warning != "" {
		warnings = append(warnings, warning)
	}
	live, err := s.liveMembersAt(ctx)
	if err == nil && len(admin.WorkersOf(j, live.roster.Members)) == 0 {
		warnings = append(warnings, fmt.Sprintf("the run of %s would wait for %s", j.Name, workerNeeded(j)))
	}
	return warnings
}

// overlapWarning says what the overlap policy would do about a run that is requested now, or returns "".
func overlapWarning(j *job.Job, st *jobstate.JobState, now time.Time) string {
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
		return ""
	case j.Overlap == job.OverlapSkip && competing >= places:
		return fmt.Sprintf("the run of %s would be skipped, because an earlier run has not finished (overlap: skip)", j.Name)
	case j.Overlap == job.OverlapReplace && competing > 0:
		return fmt.Sprintf("the run of %s would cancel an earlier run (overlap: replace)", j.Name)
	}
	return fmt.Sprintf("the run of %s would wait for an earlier run", j.Name)
}
