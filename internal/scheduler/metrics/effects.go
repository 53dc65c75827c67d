package metrics

import (
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
)

// CountEffects counts the runs, dead letters, notices, timers and events of one transaction. The owner of a
// shard calls it after the commit, so that nothing is counted that a new owner could decide again.
func (m *Metrics) CountEffects(effects *shard.Effects) {
	now := time.Now()
	for i := range effects.Enqueue {
		r := &effects.Enqueue[i].Run
		m.enqueued.WithLabelValues(m.clusters.label(r.Cluster), r.Trigger.Label()).Inc()
		if r.Trigger == run.TriggerSchedule && r.Attempt == 1 {
			m.staged.Observe(r.NotBefore.Sub(now).Seconds())
		}
		if r.Hops > 0 {
			m.placedAnew.Inc()
		}
	}
	m.deadLetters.Add(float64(len(effects.Dead)))
	for _, n := range effects.Notices {
		m.notices.WithLabelValues(string(n.When)).Inc()
	}
	for _, result := range effects.TimerResults {
		m.timers.WithLabelValues(string(result)).Inc()
	}
	for _, ev := range effects.Succeeded {
		if ev.Parent == "" { // a run with `each` counts once, and not for each host
			m.ended.WithLabelValues(m.clusters.label(ev.Cluster), string(run.StateSucceeded)).Inc()
		}
	}
	for i := range effects.Events {
		m.countEvent(&effects.Events[i])
	}
}

// countEvent increases the counters that concern one committed event. CountEffects calls it for each event that the
// shard has decided. The events of workers do not pass through here.
func (m *Metrics) countEvent(ev *run.Event) {
	if reason := skipLabel(ev); reason != "" {
		m.skipped.WithLabelValues(reason).Add(float64(max(ev.Count, 1)))
	}
	switch ev.Type {
	case run.EventEnded:
		if ev.Parent == "" {
			m.ended.WithLabelValues(m.clusters.label(ev.Cluster), ev.State.Label()).Inc()
		}
	case run.EventRetrying:
		m.retries.Inc()
	case run.EventLost:
		m.lost.Inc()
	case run.EventRecalling:
		m.recalls.Inc()
	case run.EventLate:
		for _, report := range lateReports() {
			if strings.HasPrefix(ev.Reason, string(report)) {
				m.lateReports.WithLabelValues(string(report)).Inc()
			}
		}
	case run.EventSkipped, run.EventEnqueued, run.EventDeferred, run.EventWithdrawn, run.EventDiscarded, run.EventMarked, run.EventClockSetBack, run.EventSignal, run.EventBackfill, run.EventClaimed, run.EventStarting,
		run.EventFinished, run.EventReturned, run.EventDropped:
	}
}

// skipLabel returns the reason under which countEvent counts a committed event as skipped due times, or "" if
// it is none. A due time that is lost because of a hold counts as missed, so that the alert DueTimesMissed
// fires for a hold that was forgotten.
func skipLabel(ev *run.Event) string {
	reason := run.Reason(ev.Reason)
	ends := ev.Type == run.EventSkipped || ev.Type == run.EventEnded
	switch {
	case !ends, ev.Parent != "": // a run with `each` counts once, and not for each host
		return ""
	case ev.LostInHold, reason.Is(run.ReasonHeld):
		return run.ReasonMissed
	case ev.Type == run.EventSkipped:
		return run.ReasonLabel(ev.Reason)
	case reason == run.ReasonMissed, ev.State == run.StateSkipped && reason.Is(run.ReasonHostsMissed): // it had waited for a worker
		return run.ReasonMissed
	}
	return ""
}

// lateReports returns the types of a worker's events that can arrive after its run was given to another worker.
// They are the values of the label `report`, both when that counter is created and when it is increased.
func lateReports() []run.EventType {
	return []run.EventType{run.EventStarting, run.EventFinished, run.EventReturned, run.EventDropped}
}
