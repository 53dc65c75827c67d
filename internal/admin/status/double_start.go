package status

import (
	"context"
	"fmt"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/member"
)

const doubleStartCheck = "double starts"

// addDoubleStarts adds a problem for each late start that may have repeated an attempt. They do not change the
// level, because they are over and cannot be fixed.
func addDoubleStarts(ctx context.Context, from admin.Reader, late []member.LateStart, s *admin.Status) {
	problems := len(s.Problems)
	for _, start := range late {
		r, err := readRun(ctx, from, start)
		if err != nil { // it may be hidden from the caller
			continue
		}
		if text := explain.DoubleStart(&r); text != "" {
			s.Problems = append(s.Problems, admin.Problem{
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

// readRun uses the job and the due time if the reader can. Without them, it reads all events from Kafka.
func readRun(ctx context.Context, from admin.Reader, start member.LateStart) (ledger.Run, error) {
	direct, ok := from.(interface {
		RunOf(ctx context.Context, ref admin.RunRef) (ledger.Run, error)
	})
	if ok {
		return direct.RunOf(ctx, admin.RunRef{ID: start.Run, Job: start.Job, Due: start.Due})
	}
	return from.Run(ctx, string(start.Run))
}
