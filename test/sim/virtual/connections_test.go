//go:build synctests

package virtual

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func (h *host) connections() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.conns)
}

// The bounds allow for any placement of leaders and coordinators.
func TestMembersKeepFewConnections(t *testing.T) {
	withMembers(t, func(t *testing.T, w *world) {
		w.tick(8)
		w.pass(30 * time.Second)
		for name, most := range map[string]int{"worker-1": 26, "scheduler-1": 16 + 7*shards} {
			n := w.members[name].host.connections()
			t.Logf("%s has %d connections", name, n)
			require.LessOrEqual(t, n, most, name)
		}
	})
}

func TestAClientLearnsOfNewPartitionsThroughAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 3)
		o, h, name := w.kafka, newHost(w.network.DialContext), w.names.Output(cluster)
		o.Dialer, o.MetadataClient = h.dial, w.cl
		cl, err := o.Client()
		require.NoError(t, err)
		defer cl.Close()
		require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: name}).FirstErr())
		w.pass(65 * time.Second)
		require.Zero(t, h.connections(), "an idle client needs none")
		_, err = kadm.NewClient(w.cl).UpdatePartitions(t.Context(), 50, name)
		require.NoError(t, err)
		w.pass(11 * time.Second)
		require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: name, Partition: 49}).FirstErr())
	})
}
