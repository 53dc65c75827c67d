package members

import (
	"context"
	"time"
	"uuid"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// AcceptedClock is the result of Writer.AcceptClock.
type AcceptedClock struct {
	Jobs       int       `json:"jobs" doc:"Number of jobs that were waiting."`
	Schedulers int       `json:"schedulers,omitzero" doc:"Number of schedulers on which all jobs were waiting, after a clock jump or a boot. Their jobs are not counted."`
	Time       time.Time `json:"time,omitzero" doc:"The time that their scheduler has shown. Absent if no job was waiting."`
}

// AcceptClock tells the schedulers whose jobs wait because of a doubtful clock that their time is
// right, and returns how many waited. Each request has the time that its scheduler has shown, so
// it has no effect if that clock was set again meanwhile.
func (w *Writer) AcceptClock(ctx context.Context) (accepted AcceptedClock, err error) {
	if err := w.author.Who.MayAll(access.Operator); err != nil {
		return accepted, err
	}
	roster, err := Read(ctx, w.author.Topics, Filter{Listen: true})
	if err != nil {
		return accepted, err
	}
	var requests []change.Request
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
		for _, shard := range w.shardsToTell(m.Shards) {
			request := run.Request{
				Type: run.RequestAcceptClock, ID: uuid.NewV4().String(), Job: topic.KeyOfShard(shard, w.author.Topics.Shards), At: w.author.Instant(), By: w.author.Who.Name, Due: m.At.UTC(),
			}
			requests = append(requests, change.Request{Record: &request})
		}
	}
	if len(requests) == 0 {
		return accepted, nil
	}
	requests[0].Action, requests[0].Fields = audit.ClockAccept, map[string]any{"time": accepted.Time, "jobs": accepted.Jobs}
	return accepted, w.author.WriteRequests(ctx, requests...)
}

// shardsToTell returns the shards to which a request for a scheduler must be sent: those that it has
// loaded, or all if it lists none. One that has waited for its clock since it started has none yet,
// but reads the requests of those that it is about to load.
func (w *Writer) shardsToTell(loaded []int32) []int32 {
	if len(loaded) > 0 {
		return loaded
	}
	all := make([]int32, w.author.Topics.Shards)
	for i := range all {
		all[i] = int32(i)
	}
	return all
}
