package topic_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// TestOnlyWhatOthersMustNotLeaveOutIsOfALaterVersion checks that the previous
// release can read all records except those it would act on wrongly.
func TestOnlyWhatOthersMustNotLeaveOutIsOfALaterVersion(t *testing.T) {
	own := &shard.Override{Env: map[string]string{"A": "1"}}
	for name, c := range map[string]struct {
		state shard.JobState
		want  int
	}{
		"nothing new":              {shard.JobState{Job: "a", Watch: &shard.Watch{}}, 2},
		"a run with its own":       {shard.JobState{Job: "a", Active: []shard.Active{{ID: "r", Override: own}}}, 3},
		"a deferred with its own":  {shard.JobState{Job: "a", Deferred: []shard.Deferred{{ID: "r", Override: own}}}, 3},
		"links":                    {shard.JobState{Job: "a", Links: &shard.Links{}}, 6},
		"a need on its own past":   {shard.JobState{Job: "a", Links: &shard.Links{Needs: []job.Need{{Job: "a"}}}}, 7},
		"a need on any failure":    {shard.JobState{Job: "a", Links: &shard.Links{Needs: []job.Need{{Job: "b", On: job.OnAnyFailure}}}}, 7},
		"a backfill":               {shard.JobState{Job: "a", Backfills: []shard.Backfill{{}}}, 3},
		"a run of a backfill gone": {shard.JobState{Job: "a", Active: []shard.Active{{ID: "r", Backfill: "b"}}}, 2},
	} {
		value, err := topic.EncodeState(c.state)
		require.NoError(t, err)
		st, err := topic.DecodeState(value)
		require.NoError(t, err)
		require.Equal(t, c.want, st.V, name)
	}
	for want, r := range map[int]run.Request{
		1: {Type: run.RequestBackfill, ID: "x", Job: "a", From: time.Unix(0, 0)},
		2: {Type: run.RequestRun, ID: "x", Job: "a", Env: map[string]string{"A": "1"}},
		4: {Type: run.RequestRequeue, ID: "x", Job: "a", Env: map[string]string{"A": "1"}},
	} {
		value, err := topic.EncodeRequest(r)
		require.NoError(t, err)
		got, err := topic.DecodeRequest(value)
		require.NoError(t, err)
		require.Equal(t, want, got.V)
	}
}

func TestParamsRaiseTheVersion(t *testing.T) {
	values, call := map[string]string{"a": "1"}, &job.Job{Action: job.Action{HTTP: &job.HTTP{URL: "http://a"}}}
	for _, st := range []shard.JobState{
		{Job: "a", Active: []shard.Active{{Override: &shard.Override{Params: values}}}},
		{Job: "a", Deferred: []shard.Deferred{{Override: &shard.Override{Definition: call}}}},
		{Job: "a", Backfills: []shard.Backfill{{Progress: run.Progress{Params: values}}}},
	} {
		value, err := topic.EncodeState(st)
		require.NoError(t, err)
		got, err := topic.DecodeState(value)
		require.NoError(t, err)
		require.Equal(t, 5, got.V)
	}
	value, err := topic.EncodeRequest(run.Request{Type: run.RequestReplay, ID: "x", Job: "a", Definition: call})
	require.NoError(t, err)
	got, err := topic.DecodeRequest(value)
	require.NoError(t, err)
	require.Equal(t, 5, got.V)
}

func TestDecodeRunRefusesCallAsIsolation(t *testing.T) {
	_, err := topic.DecodeRun([]byte(`{"run":"a","job":"b","attempt":1,"command":["x"],"isolation":"http"}`), "c")
	require.ErrorContains(t, err, "isolation http")
}
