package worker

import (
	"context"
	"sync"
)

// drainState passes from the loop to the claimers whether an operator has drained the worker.
type drainState struct {
	mu      sync.Mutex
	drained bool
	// changed is closed at the next change. It is nil while nobody waits for one.
	changed chan struct{}
}

func (d *drainState) get() (drained bool, changed <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.changed == nil {
		d.changed = make(chan struct{})
	}
	return d.drained, d.changed
}

func (d *drainState) set(drained bool) (changed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if drained == d.drained {
		return false
	}
	d.drained = drained
	if d.changed != nil {
		close(d.changed)
		d.changed = nil
	}
	return true
}

// followDrain tells the claimers if the state is drained or undrained. Only the loop may call it.
func (w *worker) followDrain() {
	drained := w.state.Drained()
	changed := w.drain.set(drained)
	switch {
	case !changed:
	case drained:
		w.o.Log.Info("this worker is drained and does not start new runs")
	default:
		w.o.Log.Info("this worker is no longer drained")
	}
}

// runUnlessDrained claims runs until ctx ends. While the worker is drained, the claimer stays out of
// its consumer group, so that the other workers get its partitions.
func (c *claimer) runUnlessDrained(ctx context.Context) {
	for ctx.Err() == nil {
		drained, changed := c.w.drain.get()
		unchanged, cancel := context.WithCancel(ctx)
		go func() {
			defer cancel()
			select {
			case <-changed:
			case <-unchanged.Done():
			}
		}()
		if !drained {
			c.run(unchanged)
			continue
		}
		c.readiness.outside.Clear()
		c.readiness.failing.Clear()
		c.markReady()
		<-unchanged.Done()
	}
}
