package shard_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
)

// declaredParams reads the argument choice=NAME:DEFAULT+OPTION+… of job and replay.
func (p *player) declaredParams() job.Params {
	name, list, ok := strings.Cut(p.arg("choice", ""), ":")
	if !ok {
		return nil
	}
	options := strings.Split(list, "+")
	return job.Params{name: {Type: job.ParamChoice, Options: options, Default: options[0]}}
}

// givenParams reads the argument param=NAME:VALUE of a request.
func (p *player) givenParams() map[string]string {
	if name, value, ok := strings.Cut(p.arg("param", ""), ":"); ok {
		return map[string]string{name: value}
	}
	return nil
}

// shardWith returns a shard with the job a, whose runs wait for each other.
func shardWith(action job.Action) *shard.Shard {
	j := job.Job{Name: "a", Cluster: "cluster-a", Overlap: job.OverlapQueue, Action: action}.WithDefaults()
	s := shard.New(shard.Config{By: "s1"}, nil)
	s.CheckedStep([]shard.Input{shard.JobChanged{Name: j.Name, Job: &j, AppliedAt: midnight()}, shard.JobsLoaded{}}, midnight())
	return s
}

func requestWith(s *shard.Shard, id string, params map[string]string) shard.Effects {
	return s.CheckedStep([]shard.Input{shard.Requested{Request: run.Request{Type: run.RequestRun, ID: id, Job: "a", At: midnight(), Params: params}}}, midnight())
}

func TestParamsAreBoundedInTheState(t *testing.T) {
	s := shardWith(job.Action{Command: []string{"true"}, Params: job.Params{"text": {}}})
	params := map[string]string{"text": strings.Repeat("x", job.MaxParamBytes-len("text"))}
	seen := map[string]bool{}
	for i := range run.MaxOverrideBytes/job.MaxParamBytes + 1 {
		first := requestWith(s, strconv.Itoa(i), params).Events[0]
		require.Equal(t, params, first.Params, first.Type)
		seen[string(first.Type)+" "+first.Reason] = true
	}
	require.Equal(t, map[string]bool{"enqueued ": true, "deferred overlap": true, "skipped own_full": true}, seen)
}

func TestDeadLetterOutlinesTheAction(t *testing.T) {
	s := shardWith(job.Action{
		HTTP:   &job.HTTP{URL: "https://example.org/close?token=x", Headers: map[string]string{"X-Key": "x"}, Body: "x"},
		Params: job.Params{"region": {}},
	})
	params := map[string]string{"region": "us"}
	r := requestWith(s, "r1", params).Enqueue[0].Run
	claimed := run.Event{Type: run.EventClaimed, Job: r.Job, Run: r.ID, Fence: r.Fence, By: "w1"}
	finished := claimed
	finished.Type, finished.Outcome = run.EventFinished, &run.Outcome{State: run.StateFailed}
	dead := s.CheckedStep([]shard.Input{shard.Reported{Event: claimed}, shard.Reported{Event: finished, Offset: 1}}, midnight()).Dead
	require.Len(t, dead, 1)
	require.Equal(t, job.Action{HTTP: &job.HTTP{Method: "POST", URL: "https://example.org/close"}}, dead[0].Letter.Run.Action)
	require.Equal(t, params, dead[0].Letter.Run.ParamValues)
}
