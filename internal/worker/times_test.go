package worker_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/scheduler"
	"github.com/belfry-cron/belfry/internal/worker/executor/exec"
)

// TestOrderOfTimes checks the order of the times that prevent a run from being
// in two places. They are in packages that must not import each other.
func TestOrderOfTimes(t *testing.T) {
	// A membership snapshot counts heartbeats, and two heartbeats can be half an interval closer than
	// usual.
	counted := func(heartbeats int) time.Duration {
		return time.Duration(heartbeats)*member.SchedulerEvery - 750*time.Millisecond
	}
	for _, tt := range []struct {
		why             string
		shorter, longer time.Duration
	}{
		{"a heartbeat may be lost before a worker stops", 2 * member.WorkerEvery, claim.HeartbeatFresh},
		{"an idle worker of up can start a run at once", member.IdleEvery, claim.HeartbeatFresh},
		{"an idle worker of up can claim a run at once", member.IdleEvery + 100*time.Millisecond, claim.ControlFresh},
		{"an idle scheduler of up does not take its own heartbeats for delayed", member.IdleEvery, member.OwnReadLag},
		{"what is in touch may start, what is out of touch gives back", claim.HeartbeatFresh + claim.ExecSoon, claim.HeartbeatStale},
		{"runs are given back before a shard places them again", claim.HeartbeatStale, counted(member.WorkerSilent)},
		{"a shard counts on what workers know of control", claim.ControlFresh, member.ControlFresh + time.Nanosecond},
		{"a look at the end of control may fail three times", 4 * claim.ControlEvery, claim.ControlFresh},
		{"control that cannot be read does not delay what is given back", claim.ControlFresh, claim.HeartbeatStale},
		{"a start is announced in heartbeats before a shard may judge its worker", claim.StartAhead, claim.HeartbeatFresh},
		{"a scheduler that judges has heard itself more lately than it judges by", member.OwnReadLag, counted(member.WorkerSilent)},
		{"a run is announced before it is too late to ask the heartbeats", claim.StartAhead, claim.ExecSoon},
		{"starting is sent again before its run waits for long", claim.StartingRetry, claim.ExecSoon},
		{
			"what is killed for lost contact is gone before it starts elsewhere",
			claim.HeartbeatLost + exec.DefaultKillGrace + exec.DefaultWaitDelay, counted(member.WorkerGone),
		},
		{"runs are given back before any is killed", claim.HeartbeatStale, claim.HeartbeatLost},
		{"a claim that takes its time is not stuck", claim.HeartbeatFresh, claim.ClaimStuck},

		{"a shard has time to answer", 5 * time.Second, claim.ConfirmWait},
		{"what is staged ahead and claimed late is not old when its time comes", shard.MaxLead + shard.BatchWindowFor(shard.MaxLead) + 2*claim.ClaimStuck, claim.ConfirmAfter},
		{"the lead covers a failover of Kafka with ZooKeeper, 18 s and an election", 18*time.Second + 5*time.Second, scheduler.DefaultLead},
		{"the lead covers a coordinator's wait for a frozen broker, and a claim after it", 30*time.Second + 3*time.Second, scheduler.DefaultLead},
		{"a run is not old while its worker may still be silent", counted(member.WorkerGone), claim.ConfirmAfter},
	} {
		require.Less(t, tt.shorter, tt.longer, tt.why)
	}
}
