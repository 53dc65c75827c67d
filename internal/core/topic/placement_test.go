package topic_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// TestRecordsElsewhereAreRefused checks that the error says where the record
// belongs.
func TestRecordsElsewhereAreRefused(t *testing.T) {
	jobs := func(p int32) topic.Position { return topic.Position{Topic: "belfry.jobs", Partition: p} }
	r := func(cluster string, shard int32) *run.Run {
		return &run.Run{ID: "66a0", Job: "nightly-report", Cluster: cluster, Shard: shard}
	}
	for name, c := range map[string]struct {
		err  error
		says string // empty if the place is right
	}{
		"a job":                          {topic.CheckJobPartition(jobs(5), []byte("nightly-report"), "nightly-report", 8), ""},
		"a job under another's name":     {topic.CheckJobPartition(jobs(5), []byte("hello"), "nightly-report", 8), `key is "hello" instead of its job's name, "nightly-report"`},
		"a job under no name":            {topic.CheckJobPartition(jobs(5), nil, "nightly-report", 8), `key is "" instead of`},
		"a job of another shard":         {topic.CheckJobPartition(jobs(4), []byte("nightly-report"), "nightly-report", 8), "belong in belfry.jobs/5"},
		"a shard's record":               {topic.CheckShardPartition(jobs(3), topic.ShardRecord{Shard: 3}), ""},
		"another shard's record":         {topic.CheckShardPartition(jobs(3), topic.ShardRecord{Shard: 4}), "belongs in belfry.jobs/4"},
		"a run":                          {topic.CheckRunPartition([]byte("66a0"), r("a", 5), "a", 8), ""},
		"a run under another's ID":       {topic.CheckRunPartition([]byte("77"), r("a", 5), "a", 8), "belongs under its run's ID, 66a0"},
		"a run of another cluster":       {topic.CheckRunPartition([]byte("66a0"), r("b", 5), "a", 8), `cluster "b" and belongs in that cluster's queue, not in that of "a"`},
		"a run of another shard":         {topic.CheckRunPartition([]byte("66a0"), r("a", 4), "a", 8), "belong to shard 5 of 8"},
		"a recall":                       {topic.CheckControlPlace([]byte("66a0"), &run.Control{Type: run.ControlRecall, Run: "66a0"}), ""},
		"a recall of another run":        {topic.CheckControlPlace([]byte("66a1"), &run.Control{Type: run.ControlRecall, Run: "66a0"}), `belongs under "66a0"`},
		"free slots":                     {topic.CheckControlPlace([]byte("a"), &run.Control{Type: run.ControlFree, Cluster: "a"}), ""},
		"another member's end":           {topic.CheckControlPlace([]byte("w1"), &run.Control{Type: run.ControlReplaced, Member: "w1"}), `belongs under "member/w1"`},
		"a control of a later type":      {topic.CheckControlPlace([]byte("x"), &run.Control{Type: "later"}), ""},
		"a heartbeat":                    {topic.CheckHeartbeatPlace([]byte("w1"), &member.Heartbeat{ID: "w1"}), ""},
		"a heartbeat under another name": {topic.CheckHeartbeatPlace([]byte("w2"), &member.Heartbeat{ID: "w1"}), `belongs under its member's ID, "w1"`},
	} {
		t.Run(name, func(t *testing.T) {
			if c.says == "" {
				require.NoError(t, c.err)
			} else {
				require.ErrorContains(t, c.err, c.says)
			}
		})
	}
}
