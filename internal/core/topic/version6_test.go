package topic_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Release 0.4 reads runs up to version 5, and requests and states up to 7. It would ignore the codes.
func TestExitCodesRaiseTheVersionOfEveryRecordThatHasThem(t *testing.T) {
	def := job.Job{Name: "a", Action: job.Action{Command: []string{"true"}, ExitCodes: job.ExitCodes{Succeed: []int{24}}}}
	require.Equal(t, 6, (&run.Run{Action: def.Action, Host: "web1"}).RecordVersion())

	value, err := topic.EncodeRequest(run.Request{ID: "r", Job: "a", Type: run.RequestReplay, Definition: &def, TimerKey: "k"})
	require.NoError(t, err)
	request, err := topic.DecodeRequest(value)
	require.NoError(t, err)
	require.Equal(t, 8, request.V)

	replay := jobstate.Deferred{ID: "r", Override: &jobstate.Override{Definition: &def, TimerKey: "k"}}
	value, err = topic.EncodeState(jobstate.JobState{Job: "a", Roster: &jobstate.Roster{}, Deferred: []jobstate.Deferred{replay}})
	require.NoError(t, err)
	state, err := topic.DecodeState(value)
	require.NoError(t, err)
	require.Equal(t, 8, state.V)
}
