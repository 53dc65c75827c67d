//go:build synctests

package virtual

import (
	"fmt"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// The first word of a job's name says how its command behaves.
const (
	requestJob = "quick-requested"
	timerJob   = "quick-timer"
	hookJob    = "quick-hook"
	failingJob = "failing-notified"

	messageTopic = "orders"
	noticeTarget = "pager"
	hookSecret   = "the secret of the webhook"
)

func shardOf(job string) int32 { return topic.Partition(job, trialShards) }

// inShard returns a name that begins with prefix and belongs to the shard.
func inShard(prefix string, shard int32) string {
	for i := 0; ; i++ {
		name := fmt.Sprint(prefix, "-", i)
		if shardOf(name) == shard {
			return name
		}
	}
}

// applyLoad applies a job for each feature that has a way of its own through Kafka. Needs and locks
// cross the shards in both directions.
func (t *trial) applyLoad() {
	require.NoError(t.t, t.fake.CreateTopic(messageTopic, 1, nil))
	every := func(seconds int) string { return fmt.Sprintf("*/%d * * * * *", seconds) }
	ordered := job.Action{Params: job.Params{check.TimerParam: {}}}
	timed := job.Action{Params: ordered.Params, Timers: &job.Timers{}}
	for _, j := range []job.Job{
		{Name: "tick-1", Schedule: every(5)},
		{Name: "flaky-1", Schedule: every(10), Retries: 3},
		{Name: inShard("quick-first", 0), Schedule: every(10)},
		{Name: inShard("quick-second", 1), Schedule: every(10), Needs: []job.Need{{Job: inShard("quick-first", 0)}}},
		{Name: inShard("quick-third", 0), Schedule: every(10), Needs: []job.Need{{Job: inShard("quick-second", 1)}}},
		{Name: inShard("quick-follower", 1), Needs: []job.Need{{Job: inShard("quick-first", 0)}}},
		{Name: inShard("locked", 0), Schedule: every(15), Lock: "database", LockPermits: 1},
		{Name: inShard("locked", 1), Schedule: every(15), Lock: "database", LockPermits: 1},
		{Name: "message-1", Schedule: every(5), Action: job.Action{Kafka: &job.Message{Topic: messageTopic, Value: "due"}}},
		{Name: failingJob, Schedule: every(6), Notify: []job.Notify{{When: []job.When{job.WhenFailed}, To: []string{noticeTarget}}}},
		{Name: requestJob, Action: ordered, Retries: 3},
		{Name: timerJob, Action: timed, Retries: 3},
		{Name: hookJob, Action: timed, Retries: 3},
	} {
		j.Seconds, j.OnLost = j.Schedule != "", job.LostRetry
		if j.Schedule != "" || j.Needs != nil {
			j.CatchUp = job.CatchUp{Policy: job.CatchUpAll, Window: time.Hour}
		}
		if j.Retries > 0 {
			j.RetryBackoff = job.Backoff{Initial: time.Second, Factor: 2, Max: time.Minute}
		}
		t.apply(j)
	}
}

// probe applies a new job in a shard, requests a run, and returns the job's name.
func (t *trial) probe(shard int32) string {
	for i := 0; ; i++ {
		name := fmt.Sprint("quick-probe-", i)
		if _, used := t.jobs[name]; !used && shardOf(name) == shard {
			t.apply(job.Job{Name: name, OnLost: job.LostRetry})
			t.ask(run.Request{Type: run.RequestRun, Job: name})
			return name
		}
	}
}
