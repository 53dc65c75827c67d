package topic_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// TestOnlyWhatOthersMustNotLeaveOutIsOfALaterVersion checks that the previous
// release can read all records except those it would act on wrongly.
func TestOnlyWhatOthersMustNotLeaveOutIsOfALaterVersion(t *testing.T) {
	own := &jobstate.Override{Env: map[string]string{"A": "1"}}
	for name, c := range map[string]struct {
		state jobstate.JobState
		want  int
	}{
		"nothing new":              {jobstate.JobState{Job: "a", Watch: &jobstate.Watch{}}, 2},
		"a run with its own":       {jobstate.JobState{Job: "a", Active: []jobstate.Active{{ID: "r", Override: own}}}, 3},
		"a deferred with its own":  {jobstate.JobState{Job: "a", Deferred: []jobstate.Deferred{{ID: "r", Override: own}}}, 3},
		"links":                    {jobstate.JobState{Job: "a", Links: &jobstate.Links{}}, 6},
		"a need on its own past":   {jobstate.JobState{Job: "a", Links: &jobstate.Links{Needs: []job.Need{{Job: "a"}}}}, 7},
		"a need on any failure":    {jobstate.JobState{Job: "a", Links: &jobstate.Links{Needs: []job.Need{{Job: "b", On: job.OnAnyFailure}}}}, 7},
		"a backfill":               {jobstate.JobState{Job: "a", Backfills: []jobstate.Backfill{{}}}, 3},
		"a run of a backfill gone": {jobstate.JobState{Job: "a", Active: []jobstate.Active{{ID: "r", Backfill: "b"}}}, 2},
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
	for _, st := range []jobstate.JobState{
		{Job: "a", Active: []jobstate.Active{{Override: &jobstate.Override{Params: values}}}},
		{Job: "a", Deferred: []jobstate.Deferred{{Override: &jobstate.Override{Definition: call}}}},
		{Job: "a", Backfills: []jobstate.Backfill{{Progress: run.Progress{Params: values}}}},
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
