package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/test/harness/site"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// overload is the tag of experiments whose workers have few slots. The judge then also applies the
// rules for overload.
const overload = "overload"

// The slots of each worker in such an experiment, and its ticks a second.
const overloadSlots, overloadRetrySlots, overloadRate = 4, 2, 4

// greedy begins the names of the jobs of flood.
const greedy = "greedy-"

// flood adds two jobs that ask for so many times all slots, and one that fails three times in each
// run. Its end takes their schedules away and leaves their backlog.
func flood(v *victim, settings []string) action {
	a := v.lab.arm
	sleep := fmt.Sprintf("sleep %g", number(settings[0])*float64(overloadSlots*len(workers()))/2)
	apply := func(schedule string) func(context.Context) error {
		return func(ctx context.Context) error {
			f := site.NewJobFile(a.Journal)
			f.Add(greedy+"1", schedule, sleep, 0, "overlap: allow"+always)
			f.Add(greedy+"2", schedule, sleep, 0, "overlap: allow"+always)
			f.Add(greedy+"failing", schedule, "", 1, "retries: 2, retry_backoff: {initial: 1s, factor: 1, jitter: 0}"+always)
			return a.Apply(ctx, greedy+"jobs.yaml", f.String())
		}
	}
	return action{Do: apply("* * * * * *"), Undo: apply(""), Took: a.hasStarted(greedy)}
}

// addLoad has the rules for overload judged. They hold throughout the flood and while a broker
// is away, but not in the time that Kafka needs to notice that it has gone or come back.
func (a *arm) addLoad(e *check.Evidence, began time.Time) {
	const failover = 20 * time.Second
	e.Load = &check.Load{Claim: 3 * time.Second, Dispatch: 10 * time.Second, Overtake: time.Minute, Reserves: true}
	for _, name := range workers() {
		e.Load.Workers = append(e.Load.Workers, check.Worker{Name: name, Slots: overloadSlots, RetrySlots: overloadRetrySlots, Joined: began})
	}
	e.Limits.Late, e.Faults = 0, []check.Fault{{Name: "warm-up", Until: began, Landed: true}}
	for _, d := range a.deeds {
		if strings.HasPrefix(d.name, "flood") {
			e.Load.Ended = d.until
			continue
		}
		for _, at := range []time.Time{d.from, d.until} {
			e.Faults = append(e.Faults, check.Fault{Name: d.name, From: at, Until: at.Add(failover), Landed: d.took})
		}
	}
}
