package mutate

import (
	"context"

	"github.com/google/uuid"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// AcceptClock implements admin.Writer. Each request has the time of its scheduler, so that it has no effect after
// that clock was set again.
func (s *writer) AcceptClock(ctx context.Context) (accepted admin.AcceptedClock, err error) {
	if err := s.who.MayAll(access.Operator); err != nil {
		return accepted, err
	}
	roster, err := s.topics.Members(ctx, admin.MemberFilter{Listen: true})
	if err != nil {
		return accepted, err
	}
	var drafts []draft
	for i := range roster.Members {
		m := &roster.Members[i]
		if m.Status != member.StatusLive || m.ClockWait.Jobs == 0 {
			continue
		}
		accepted.Jobs, accepted.Time = accepted.Jobs+m.ClockWait.Jobs, m.At.UTC()
		for _, shard := range m.Shards {
			request := run.Request{
				Type: run.RequestAcceptClock, ID: uuid.NewString(), Job: topic.KeyOfShard(shard, s.topics.Shards), At: s.instant(), By: s.who.Name, Due: m.At.UTC(),
			}
			drafts = append(drafts, draft{request: request})
		}
	}
	if len(drafts) == 0 {
		return accepted, nil
	}
	drafts[0].action, drafts[0].fields = audit.ClockAccept, map[string]any{"time": accepted.Time, "jobs": accepted.Jobs}
	return accepted, s.writeRequests(ctx, drafts...)
}
