package container

import (
	"context"
	"encoding/json/v2"
	"sync"
	"time"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"
)

// CPUTimes implements executor.CPUReporter. It asks the engine, which may be outside of the worker's namespaces.
func (e *Executor) CPUTimes(ctx context.Context) map[string]time.Duration {
	times := map[string]time.Duration{}
	var mu sync.Mutex
	var requests sync.WaitGroup
	for key := range e.inUse.Range {
		name := key.(string)
		requests.Go(func() {
			used, err := e.engine.cpuTime(ctx, name)
			if err != nil || used == 0 { // it has not started, or has ended
				return
			}
			mu.Lock()
			defer mu.Unlock()
			times[name] = used
		})
	}
	requests.Wait()
	return times
}

// cpuTime returns the CPU time of all processes that have run in a container.
func (e engine) cpuTime(ctx context.Context, name string) (time.Duration, error) {
	answer, err := e.ContainerStats(ctx, name, client.ContainerStatsOptions{})
	if err != nil {
		return 0, err
	}
	defer func() { _ = answer.Body.Close() }()
	var stats container.StatsResponse
	err = json.UnmarshalRead(answer.Body, &stats)
	return time.Duration(stats.CPUStats.CPUUsage.TotalUsage), err
}
