package executor

import (
	"context"
	"time"
)

// CPUReporter is an Executor whose attempts use the worker's machine, but are not processes below the worker.
type CPUReporter interface {
	// CPUTimes returns the CPU time that each running attempt has used so far, under any name that stays the
	// same. It leaves out those about which it learns nothing before ctx ends.
	CPUTimes(ctx context.Context) map[string]time.Duration
}

// CPUTimes implements CPUReporter.
func (d *Deferred) CPUTimes(ctx context.Context) map[string]time.Duration {
	e, _ := d.current()
	if reporter, ok := e.(CPUReporter); ok {
		return reporter.CPUTimes(ctx)
	}
	return nil
}
