package status_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/status"
)

func TestOutageOfKafkaIsNotBlamedOnMembers(t *testing.T) {
	withoutHeartbeats := func(problems ...admin.Problem) admin.Status {
		s, err := status.Of(t.Context(), nil, &status.Survey{
			Counts: admin.Counts{Jobs: 1, Unserved: []string{"east"}},
			Facts:  diagnosis.Facts{Jobs: []diagnosis.Job{{Name: "a", Cluster: "east"}}},
			Kafka:  problems,
		})
		require.NoError(t, err)
		require.Equal(t, admin.LevelError, s.Level)
		return s
	}
	require.Equal(t, "there is no live scheduler", withoutHeartbeats().Problems[0].Problem)

	outage := admin.Problem{Check: diagnosis.ReachableCheck, Problem: "Kafka does not answer"}
	s := withoutHeartbeats(outage)
	require.Equal(t, []admin.Problem{outage}, s.Problems)
	require.NotContains(t, s.Sentence, "no worker")
}
