package waits

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Wait says what a run that has not started waits for, or that a started one is unknown.
type Wait struct {
	For run.WaitKind `json:"for" doc:"time, backoff, needs, blackout, earlier_run, worker, label, slot, resources, scheduler, lock, host, pause, rate or other_hosts; silent_host for a started run whose result is unknown."`
	// Text contains no time of day, so that it suits every time zone.
	Text  string    `json:"text" doc:"A description of the wait and its cause."`
	Until time.Time `json:"until,omitzero" doc:"When the wait ends, if that is known."`
}

// String returns the Text, or "" if w is nil.
func (w *Wait) String() string {
	if w == nil {
		return ""
	}
	return w.Text
}

// ForWorker reports whether the run waits for a matching worker, or for a slot, memory or CPUs on one. w may be nil.
func (w *Wait) ForWorker() bool {
	return w != nil && slices.Contains([]run.WaitKind{run.WaitWorker, run.WaitLabel, run.WaitSlot, run.WaitResources}, w.For)
}

// Unknown reports whether the run has started on a host that has fallen silent, so that its result is unknown. w may be nil.
func (w *Wait) Unknown() bool { return w != nil && w.For == run.WaitSilentHost }

// ForSilentHosts returns the wait of a run that has started on the named hosts, which
// send no more heartbeats, so that its result is unknown.
func ForSilentHosts(names ...string) *Wait {
	return &Wait{For: run.WaitSilentHost, Text: "result unknown: no heartbeat from " + ledger.HostList(names)}
}

// ByRun has the waits of the runs that have not started.
type ByRun map[run.ID]*Wait

// WaitingRun is a run with its wait, which is nil unless it has one.
type WaitingRun struct {
	ledger.Run
	Wait *Wait `json:"wait,omitempty"`
}

// With returns the runs, each paired with its wait from w, or with nil if it has none.
func (w ByRun) With(runs []ledger.Run) []WaitingRun {
	all := make([]WaitingRun, len(runs))
	for i, r := range runs {
		all[i] = WaitingRun{r, w[r.ID]}
	}
	return all
}
