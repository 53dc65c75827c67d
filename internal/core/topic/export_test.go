package topic

import (
	"fmt"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Check checks the bounds of a record, given as a pointer.
func Check(record any) error {
	var b bounds
	switch r := record.(type) {
	case *Job:
		b.checkTopicJob(r)
	case *run.Run:
		b.checkRunRun(r)
	case *run.Event:
		b.checkRunEvent(r)
	case *run.Request:
		b.checkRunRequest(r)
	case *run.Control:
		b.checkRunControl(r)
	case *run.DeadLetter:
		b.checkRunDeadLetter(r)
	case *run.Output:
		b.checkRunOutput(r)
	case *run.Notice:
		b.checkRunNotice(r)
	case *member.Heartbeat:
		b.checkMemberHeartbeat(r)
	case *ShardRecord:
		b.checkTopicShardRecord(r)
	case *jobstate.JobState:
		b.checkJobState(r)
	default:
		return fmt.Errorf("%T is no record", record)
	}
	return b.err
}
