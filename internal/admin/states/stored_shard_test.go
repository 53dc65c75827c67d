package states

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestEventsOfOneJobSurviveTheRestoreOfAnother(t *testing.T) {
	due, names := time.Date(2026, 1, 10, 0, 0, 0, 0, time.UTC), []string{"a", "b", "c"}
	records := map[string][]byte{}
	for _, name := range names {
		value, err := topic.EncodeState(jobstate.JobState{Job: name, Version: "v", Through: due.Add(-time.Hour)})
		require.NoError(t, err)
		records[name] = value
	}
	s := newStoredShard(new(scan.Topics), 0, records)
	for i, name := range names[:2] {
		skip := run.Event{Type: run.EventSkipped, Job: name, At: due, Due: due, Through: due, Count: 1, Reason: run.ReasonPaused, Step: int64(i + 1)}
		s.addEvent(run.Logged{Event: skip, Offset: int64(i + 1)})
	}
	through := map[string]time.Time{}
	s.each(0, func(st *jobstate.JobState) { through[st.Job] = st.Through.UTC() })
	require.Equal(t, map[string]time.Time{"a": due, "b": due, "c": due.Add(-time.Hour)}, through)
}
