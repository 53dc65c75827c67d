package worker

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// partitions returns the partitions of the queue that this worker owns.
func (c *claimer) partitions() []int32 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.owned)
}

// claimable returns the partitions on which schedulers may place runs for this worker:
// those it owns, as many as fit a heartbeat, or none if the worker is not able to claim.
func (c *claimer) claimable(able bool) []int32 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if stuck := !able && len(c.owned) > 0; stuck != c.stuck {
		c.stuck = stuck
		if stuck {
			c.w.o.Log.Debug("no run can be claimed: heartbeats list no partitions until one can", "queue", c.queue, "partitions", c.owned)
		} else {
			c.w.o.Log.Debug("runs can be claimed again", "queue", c.queue, "partitions", c.owned)
		}
	}
	if c.stuck {
		return nil
	}
	return slices.Clone(c.owned[:min(len(c.owned), maxPartitions)])
}

// watch returns the client options that report fetched records and changes of our partitions.
func (c *claimer) watch() []kgo.Opt {
	gone := func(_ context.Context, _ *kgo.Client, p map[string][]int32) {
		c.revoked.Store(true)
		c.own(nil, p[c.topic])
		c.wake.signal()
	}
	return []kgo.Opt{
		kgo.WithHooks(c.wake),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, p map[string][]int32) {
			c.own(p[c.topic], nil)
		}),
		kgo.OnPartitionsRevoked(gone),
		kgo.OnPartitionsLost(gone),
	}
}

// own notes a change of our partitions and sends a heartbeat about it.
func (c *claimer) own(gained, lost []int32) {
	if len(gained)+len(lost) == 0 {
		return
	}
	c.mu.Lock()
	c.owned = slices.DeleteFunc(append(c.owned, gained...), func(p int32) bool { return slices.Contains(lost, p) })
	slices.Sort(c.owned)
	c.owned = slices.Compact(c.owned)
	owned := slices.Clone(c.owned)
	c.mu.Unlock()
	c.w.metrics.partitions.WithLabelValues(string(c.queue)).Set(float64(len(owned)))
	c.w.o.Log.Debug("partitions changed", "queue", c.queue, "partitions", owned)
	c.w.heartbeater.Soon()
}
