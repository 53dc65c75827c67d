package timers

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/dispatch"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

func TestRequestsInABackupMayHaveFired(t *testing.T) {
	restored, s := time.Unix(1_795_000_000, 0), store.New(store.Config{})
	ts := New(s.Store, runs.New(s.Store, dispatch.NewTracker(), placement.New()))
	now, j := restored.Add(time.Minute), s.Add(&jobstate.JobState{Job: "j", Timers: &jobstate.TimerState{Doubt: restored}})
	j.Define(s.DefinitionOf(&job.Job{Action: job.Action{Command: []string{"x"}, Timers: &job.Timers{}}}, nil, nil))
	ts.Load(&timer.Store{}, jobstate.ParkedByJob{}, nil, now)
	ts.Read(nil, nil, now, now)
	for key, written := range map[string]time.Time{"before": restored.Add(-time.Hour), "after": now} {
		r := run.TimerRequest{Job: "j", Type: run.TimerSet, Key: key, At: written.Add(-10 * time.Minute)}
		ts.handle(&timer.Record{Request: r, Timestamp: written.UnixMilli()}, false, now)
	}
	ts.fireTimers(j, now)
	require.Len(t, s.Out.Dead, 1)
	require.Equal(t, []string{"before", run.ReasonMayHaveFired}, []string{s.Out.Dead[0].Letter.Run.TimerKey, s.Out.Dead[0].Letter.Reason})
}

// After `belfry run --at`, a job remembers the key for a day. That must not suspend it after a rollback.
func TestEndedTimersNeedNoLaterRelease(t *testing.T) {
	require.Equal(t, job.Version1, (&jobstate.JobState{Timers: &jobstate.TimerState{}}).RecordVersion())
	for _, inUse := range []jobstate.TimerState{{Pending: 1}, {Commands: make([]run.TimerRequest, 1)}, {Epoch: 1}, {Doubt: time.Unix(1, 0)}} {
		require.Equal(t, job.Version5, (&jobstate.JobState{Timers: &inUse}).RecordVersion(), "%+v", inUse)
	}
}
