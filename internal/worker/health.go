package worker

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// unhealthyExecutors holds what is wrong with executors. It is replaced, never changed.
type unhealthyExecutors map[job.Kind]readiness.Executor

// unavailableFor is how long an executor counts as unhealthy after it could not begin an attempt. A lack of file
// descriptors does not show in its Health, and the run would come back at once.
const unavailableFor = 2 * time.Second

type unavailability struct {
	err   error
	until time.Duration
}

// unhealthy returns the result of the latest checkHealth.
func (w *worker) unhealthy() unhealthyExecutors {
	if all := w.readiness.unhealthy.Load(); all != nil {
		return *all
	}
	return nil
}

// checkHealth asks the executors for their health, and acts on a change. Only the loop may call it.
func (w *worker) checkHealth() {
	before, now, changed := w.unhealthy(), unhealthyExecutors{}, false
	for kind, e := range w.o.Executors {
		var err error
		if reporter, ok := e.(executor.HealthReporter); ok {
			err = reporter.Health()
		}
		if last := w.unavailable[kind]; err == nil && w.mono() < last.until {
			err = last.err
		}
		healthy := 1.0
		state, was := before[kind]
		switch {
		case err != nil && !was:
			w.o.Log.Error("an executor is unhealthy, so this worker cannot run jobs of that type, such as containers. Their runs go to other workers or wait. Run belfry doctor on this host", "executor", kind, "error", err)
			state, changed = readiness.Executor{Kind: string(kind), Since: time.Now()}, true
		case err == nil && was:
			w.o.Log.Info("an executor is healthy again, so this worker can run jobs of that type", "executor", kind)
			changed = true
		}
		if err != nil {
			text := strings.Join(strings.Fields(err.Error()), " ")
			state.Problem = strings.ToValidUTF8(text[:min(len(text), member.MaxHealthText)], "")
			now[kind], healthy = state, 0
		}
		w.metrics.healthy.WithLabelValues(string(kind)).Set(healthy)
	}
	w.readiness.unhealthy.Store(&now)
	if changed {
		w.step(claim.Health{Unhealthy: slices.Collect(maps.Keys(now))})
	}
}

// offer lists the healthy and the unhealthy executors in a heartbeat.
func (w *worker) offer(b *member.Heartbeat) {
	kinds := slices.Sorted(maps.Keys(w.o.Executors))
	if unhealthy := w.unhealthy(); len(unhealthy) > 0 {
		b.Unhealthy = map[string]string{}
		for _, e := range unhealthy {
			b.Unhealthy[e.Kind] = e.Problem
		}
		kinds = slices.DeleteFunc(kinds, func(kind job.Kind) bool { _, found := unhealthy[kind]; return found })
	}
	b.Offer(kinds)
}

// returnUnavailable gives r back if o is that of executor.Unavailable, and reports whether it is.
// The caller must then leave the output open, because the same attempt is still to run.
func (w *worker) returnUnavailable(r *run.Run, o *run.Outcome) bool {
	if o.Reason != run.ReasonUnhealthy {
		return false
	}
	w.inLoop(func() {
		if w.unavailable == nil {
			w.unavailable = map[job.Kind]unavailability{}
		}
		w.unavailable[r.Kind()] = unavailability{errors.New(o.StartFailure), w.mono() + unavailableFor}
		w.checkHealth()
		w.forgetRunner(r.Key())
		w.step(claim.Unavailable{Key: r.Key()})
	})
	return true
}
