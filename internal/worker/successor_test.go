package worker_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/worker"
)

func TestOnlyASuccessorReportsThePreviousDeath(t *testing.T) {
	for _, successor := range []bool{false, true} {
		inWorld(t, func(w *world) {
			said := run.Claims{Last: 5, Announced: []run.Row{{3, 5}}}
			value, err := topic.EncodeHeartbeat(member.Heartbeat{ID: "w1", Role: member.RoleWorker, Incarnation: 1, Seq: 7, Cluster: cluster, Claims: said})
			require.NoError(t, err)
			w.produce(w.names.Members(), "w1", value)
			stop := w.start(newScript(), func(o *worker.Options) { o.Successor = successor })
			var m member.Member
			w.await("the new life", func(_ []run.Event, heartbeats []member.Heartbeat) bool {
				var v member.View
				for _, b := range heartbeats {
					v.Observe(0, b)
				}
				m, _ = v.Find("w1")
				return m.Incarnation > 1
			})
			stop()
			require.Equal(t, successor, m.Departed == 1)
			require.True(t, m.Announces(1, 4), "a run that may have started must not start again")

			var compacted member.View
			compacted.Observe(0, m.Heartbeat)
			m, _ = compacted.Find("w1")
			require.True(t, m.Announces(1, 4), "also if Kafka has kept only the latest heartbeat")
		})
	}
}
