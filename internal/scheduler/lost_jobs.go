package scheduler

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
)

const (
	// jobsLostHeader, on the record of a shard, says when it noticed that the jobs topic was created again.
	jobsLostHeader = "jobs-lost"
	// keepLostDays is how long after that a job without a definition does not count as deleted.
	keepLostDays = 7
)

// lostJobs keeps the states of the jobs whose definitions were deleted with their topic.
type lostJobs struct {
	since    time.Time // zero if nothing is lost
	reported bool      // by an earlier owner
	names    map[string]bool
}

// findLostJobs takes all jobs for lost if the shard's record calls for it. loadJobs removes those that it finds.
func (t *term) findLostJobs(record *kgo.Record) (lost lostJobs) {
	for _, h := range record.Headers {
		if h.Key == jobsLostHeader {
			lost.reported = lost.since.UnmarshalText(h.Value) == nil
		}
	}
	if t.origin.Recreated(metadata.OriginOf(record), 0) {
		lost = lostJobs{since: time.Now().UTC()}
	}
	if lost.since.AddDate(0, 0, keepLostDays).Before(time.Now()) {
		return lostJobs{}
	}
	lost.names = map[string]bool{}
	t.core.States(func(st jobstate.JobState) {
		if st.Version != "" {
			lost.names[st.Job] = true
		}
	})
	return lost
}

func (l *lostJobs) headers() []kgo.RecordHeader {
	if len(l.names) == 0 {
		return nil
	}
	return []kgo.RecordHeader{{Key: jobsLostHeader, Value: l.since.AppendFormat(nil, time.RFC3339)}}
}

// inputs make the jobs wait for their definitions, as if those could not be read.
func (l *lostJobs) inputs(by string) (inputs []shard.Input) {
	for i, name := range slices.Sorted(maps.Keys(l.names)) {
		reason := fmt.Sprintf("the jobs topic was deleted and created again, so %s does not run; "+
			"apply all job files within %d days to keep the timers and pauses", name, keepLostDays)
		inputs = append(inputs, shard.Unreadable{
			Job: name, Replayed: l.reported || i >= topic.MaxListed,
			Letter: run.DeadLetter{At: l.since, By: by, Key: []byte(name), Reason: reason},
		})
	}
	return inputs
}
