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
		waits := m.ClockDoubt != nil || m.ClockWait.Jobs > 0
		if m.Status != member.StatusLive || !waits {
			continue
		}
		accepted.Jobs, accepted.Time = accepted.Jobs+m.ClockWait.Jobs, m.At.UTC()
		if m.ClockDoubt != nil {
			accepted.Schedulers++
		}
		for _, shard := range s.shardsToTell(m.Shards) {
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

// shardsToTell returns the shards through which a scheduler is reached. One that has waited for its clock since it started
// lists none, but reads the requests of those that it is about to load.
func (s *writer) shardsToTell(loaded []int32) []int32 {
	if len(loaded) > 0 {
		return loaded
	}
	all := make([]int32, s.topics.Shards)
	for i := range all {
		all[i] = int32(i)
	}
	return all
}
