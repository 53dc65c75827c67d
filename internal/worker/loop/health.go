package loop

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/inbox"
)

// unavailableFor is how long an executor counts as unhealthy after it could not begin an attempt. A lack of file
// descriptors does not show in its Health, and the run would come back at once.
const unavailableFor = 2 * time.Second

// unavailability is why an executor could not begin an attempt, and until when it counts as unhealthy for
// that.
type unavailability struct {
	err   error
	until time.Duration
}

// noteUnavailable returns a run that its executor could not begin to its shard, and counts that executor as
// unhealthy for unavailableFor.
func (l *Loop) noteUnavailable(key run.Key, kind job.Kind, err error) {
	l.unavailable[kind] = unavailability{err, l.cfg.Self.Mono() + unavailableFor}
	l.checkHealth()
	l.release(key, nil)
	l.Step(claim.Unavailable{Key: key})
}

// checkHealth asks every executor for its health, and publishes the result for heartbeats, /readyz and the
// metrics. It is called before each heartbeat, and when an executor could not begin an attempt. If an executor
// has failed or recovered, it logs that and tells the state, which returns the runs that wait for a failed
// one.
func (l *Loop) checkHealth() {
	before, now, changed := l.cfg.Summary.Unhealthy.Get(), map[job.Kind]readiness.Executor{}, false
	for kind, e := range l.cfg.Executors {
		var err error
		if reporter, ok := e.(executor.HealthReporter); ok {
			err = reporter.Health()
		}
		if last := l.unavailable[kind]; err == nil && l.cfg.Self.Mono() < last.until {
			err = last.err
		}
		healthy := 1.0
		state, was := before[kind]
		switch {
		case err != nil && !was:
			l.cfg.Log.Error("an executor is unhealthy, so this worker cannot run jobs of that type, such as containers. Their runs go to other workers or wait. Run belfry doctor on this host", "executor", kind, "error", err)
			state, changed = readiness.Executor{Kind: string(kind), Since: time.Now()}, true
		case err == nil && was:
			l.cfg.Log.Info("an executor is healthy again, so this worker can run jobs of that type", "executor", kind)
			changed = true
		}
		if err != nil {
			text := strings.Join(strings.Fields(err.Error()), " ")
			state.Problem = strings.ToValidUTF8(text[:min(len(text), member.MaxHealthText)], "")
			now[kind], healthy = state, 0
		}
		l.cfg.Metrics.Healthy.WithLabelValues(string(kind)).Set(healthy)
	}
	l.cfg.Summary.Unhealthy.Set(now)
	if changed {
		l.Step(claim.Health{Unhealthy: slices.Collect(maps.Keys(now))})
	}
}

// pressureEvery is how often the worker looks at the pressure of its host.
const pressureEvery = 2 * time.Second

// FollowPressure reads the host's memory pressure every pressureEvery, and tells the loop when it has changed.
// It runs on a goroutine of its own until ctx ends. If read is nil, it returns at once.
func FollowPressure(ctx context.Context, read func() float64, to *inbox.Inbox) {
	if read == nil {
		return
	}
	var last float64
	for clock.Tick(ctx, pressureEvery) {
		if percent := read(); percent != last {
			last = percent
			to.ReportPressure(percent)
		}
	}
}

// notePressure passes a reading of FollowPressure to the state. It logs when the lack of memory begins to hold
// commands back, and when that ends.
func (l *Loop) notePressure(percent float64) {
	was := l.state.UnderPressure()
	l.Step(claim.Pressure{Memory: percent})
	switch is := l.state.UnderPressure(); {
	case is && !was:
		l.cfg.Log.Warn("the host is short of memory: commands start late or on other workers", "stalled_percent", percent, "at_most", claim.LongestHold)
	case was && !is:
		l.cfg.Log.Info("the host has enough memory again")
	}
}
