package status_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/core/member"
)

func TestOutageOfKafkaIsNotBlamedOnMembers(t *testing.T) {
	withoutHeartbeats := func(problems ...status.Problem) status.Status {
		s, err := status.Of(t.Context(), nil, &status.Survey{
			Counts: status.Counts{Jobs: 1, Unserved: []string{"east"}},
			Facts:  diagnosis.Facts{Jobs: []diagnosis.Job{{Name: "a", Cluster: "east"}}},
			Kafka:  problems,
		})
		require.NoError(t, err)
		require.Equal(t, status.LevelError, s.Level)
		return s
	}
	require.Equal(t, "there is no live scheduler", withoutHeartbeats().Problems[0].Problem)

	outage := status.Problem{Check: diagnosis.ReachableCheck, Problem: "Kafka does not answer"}
	s := withoutHeartbeats(outage)
	require.Equal(t, []status.Problem{outage}, s.Problems)
	require.NotContains(t, s.Sentence, "no worker")
}

func TestLateJobInAnOutageOfKafkaIsNotBlamedOnTheScheduler(t *testing.T) {
	whyLate := func(problems ...status.Problem) string {
		late := jobs.JobState{Late: true, Wait: &waits.Wait{Text: "waiting for a scheduler: none is running"}}
		v := status.Survey{Kafka: problems}
		v.SetJobs([]jobs.JobState{late})
		s, err := status.Of(t.Context(), nil, &v)
		require.NoError(t, err)
		require.Len(t, s.Jobs, 1)
		return s.Jobs[0].Why
	}
	require.Contains(t, whyLate(), "a scheduler")
	require.Equal(t, "no start is recorded, and Kafka does not answer", whyLate(status.Problem{Check: diagnosis.ReachableCheck, Problem: "Kafka is down"}))
}

func TestJumpOfAClockIsReported(t *testing.T) {
	right := time.Date(2026, 1, 10, 12, 0, 0, 0, time.UTC)
	var v status.Survey
	jump := &member.ClockJump{From: right.Add(8 * time.Hour), To: right}
	v.Facts.Members.Members = []member.Listed{{Heartbeat: member.Heartbeat{ID: "s1", Role: member.RoleScheduler, ClockJump: jump}}}
	s, err := status.Of(t.Context(), nil, &v)
	require.NoError(t, err)
	require.Contains(t, s.Problems[len(s.Problems)-1].Problem, "the clock of s1 jumped back, from 2026-01-10T20:00:00Z to 2026-01-10T12:00:00Z")
}
