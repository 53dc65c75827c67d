package status

import (
	"context"
	"fmt"

	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/member"
)

const doubleStartCheck = "double starts"

// addDoubleStarts adds a problem to the status for each run that a worker has started late, and that may therefore
// have run twice. They do not change the level, because they are over and cannot be fixed.
func addDoubleStarts(ctx context.Context, from Reader, late []member.LateStart, s *Status) {
	problems := len(s.Problems)
	for _, start := range late {
		r, err := runs.Find(ctx, from, runs.Ref{ID: start.Run, Job: start.Job, Due: start.Due})
		if err != nil { // it may be hidden from the caller
			continue
		}
		if text := runs.DoubleStart(&r); text != "" {
			s.Problems = append(s.Problems, Problem{
				Check:   doubleStartCheck,
				Problem: fmt.Sprintf("run %.8s of %s: %s", r.ID, r.Job, text),
				Remedy:  fmt.Sprintf(`check the effects of the run, and of others of that time. "belfry explain %.8s" shows what happened`, r.ID),
			})
		}
	}
	if len(s.Problems) > problems {
		s.Sentence += " A run may have started twice in the last 24 hours."
	}
}
