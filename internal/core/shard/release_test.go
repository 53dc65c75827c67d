package shard

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestWhichRunsStandInTheWayOfAReleasedOne(t *testing.T) {
	due := time.Unix(1_795_000_000, 0)
	before, after := due.Add(-time.Minute), due.Add(time.Minute)
	running, begunSince := []jobstate.Active{{Due: before, NotBefore: before}}, []jobstate.Active{{Due: before, NotBefore: after}}
	ready := func(n int) []jobstate.Waiting {
		return slices.Repeat([]jobstate.Waiting{{Due: before, Met: before}}, n)
	}
	skip, queue, replace := job.Job{Overlap: job.OverlapSkip}, job.Job{Overlap: job.OverlapQueue}, job.Job{Overlap: job.OverlapReplace}
	limited := func(most int) job.Job { return job.Job{Overlap: job.OverlapAllow, MaxUnfinished: most} }
	for name, c := range map[string]struct {
		def     job.Job
		active  []jobstate.Active
		waiting []jobstate.Waiting
		want    string
	}{
		"one that ran at its due time":       {skip, running, nil, run.ReasonOverlap},
		"one that has begun since":           {skip, begunSince, nil, ""},
		"a running one of a backfill":        {skip, []jobstate.Active{{NotBefore: before, Backfill: "b"}}, nil, ""},
		"one that was ready at its due time": {skip, begunSince, ready(1), run.ReasonOverlap},
		"a ready one of a backfill":          {skip, begunSince, []jobstate.Waiting{{Met: before, Backfill: "b"}}, ""},
		"at max_unfinished":                  {limited(1), running, nil, run.ReasonQueueFull},
		"below max_unfinished":               {limited(2), running, nil, ""},
		"a full queue":                       {queue, running, ready(maxDeferred - 1), run.ReasonQueueFull},
		"the last place of a queue":          {queue, running, ready(maxDeferred - 2), ""},
		"an older one to replace":            {replace, running, nil, ""},
		"a newer one that runs":              {replace, []jobstate.Active{{Due: after, Trigger: run.TriggerSchedule}}, nil, run.ReasonReplaced},
		"a newer one that is ready":          {replace, nil, []jobstate.Waiting{{Due: after, Trigger: run.TriggerSchedule}}, run.ReasonReplaced},
		"a newer one that waits":             {replace, nil, []jobstate.Waiting{{Due: after, Trigger: run.TriggerSchedule, Unmet: make([]jobstate.Unmet, 1)}}, ""},
	} {
		j := shardJob{st: &jobstate.JobState{Active: c.active, Links: &jobstate.Links{Waiting: c.waiting}}}
		j.def = &c.def
		require.Equal(t, c.want, j.whyNotBegin(&jobstate.Waiting{Due: due, Trigger: run.TriggerSchedule}), name)
	}
}

// With overlap: replace, max_unfinished does not count, so only the limit of all jobs bounds runs that do not end.
func TestReplaceStopsAtTheLimitOfUnfinishedRuns(t *testing.T) {
	now, s := time.Unix(1_795_000_000, 0), New(Config{}, nil)
	j := s.add(jobstate.JobState{Job: "j", Active: slices.Repeat([]jobstate.Active{{State: run.StateStarted, Cancel: run.ReasonReplaced}}, job.MaxUnfinished)})
	j.define(s.definitionOf(&job.Job{Overlap: job.OverlapReplace, Action: job.Action{Command: []string{"x"}}}, nil, nil))
	s.admit(j, jobstate.Deferred{ID: "new", Due: now, Trigger: run.TriggerSchedule}, now)
	require.Len(t, s.out.Events, 1)
	require.Equal(t, run.ReasonQueueFull, s.out.Events[0].Reason)
}

func TestScheduledRunIsReleasedBeforeABackfill(t *testing.T) {
	now, s := time.Unix(1_795_000_000, 0), New(Config{}, nil)
	j := s.add(jobstate.JobState{
		Job: "j", Backfills: []jobstate.Backfill{{Progress: run.Progress{ID: "b", Parallel: 1}}},
		Links: &jobstate.Links{Waiting: []jobstate.Waiting{
			{ID: "backfilled", Due: now.Add(-time.Hour), Trigger: run.TriggerBackfill, Backfill: "b"},
			{ID: "scheduled", Due: now, Trigger: run.TriggerSchedule},
		}},
	})
	j.define(s.definitionOf(&job.Job{Overlap: job.OverlapSkip, Action: job.Action{Command: []string{"x"}}}, nil, nil))
	s.advanceWaiting(j, now)
	require.NotNil(t, j.st.Find("scheduled"))
	require.NotNil(t, j.st.Links.FindWaiting("backfilled"))
}

func TestReleaseKeepsToTheParallelismOfABackfill(t *testing.T) {
	for begun, want := range []bool{true, true, false} {
		j := shardJob{st: &jobstate.JobState{Backfills: []jobstate.Backfill{{Progress: run.Progress{ID: "b", Parallel: 2, Begun: begun}}}}}
		j.def = &job.Job{Overlap: job.OverlapAllow}
		require.Equal(t, want, j.hasTurn(&jobstate.Waiting{Backfill: "b"}), "with %d unfinished", begun)
	}
}
