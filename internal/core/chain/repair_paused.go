package chain

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// A pause may have postponed work or called it off. Only its author knows, so a repair says what it does
// with the due times that a pause has skipped.

// skippedByPause returns those of a job's due times that its pause has skipped, in order.
func (r *repairer) skippedByPause(name string, among dueSet) []time.Time {
	return slices.DeleteFunc(among.sorted(), func(due time.Time) bool {
		return !run.Reason(r.resultOf(name, due).reason).Is(run.ReasonPaused)
	})
}

// excludePaused applies Spec.ExcludePaused to the wanted due times of a job.
func (r *repairer) excludePaused(name string) {
	if !r.ExcludePaused {
		return
	}
	skipped := r.skippedByPause(name, r.wanted[name])
	for _, due := range skipped {
		delete(r.wanted[name], due)
	}
	if len(skipped) > 0 {
		r.warn("%s was skipped during a pause, and will not be run", r.describe(name, skipped))
	}
}

// warnOfPaused names the planned due times of a job that its pause has skipped.
func (r *repairer) warnOfPaused(name string) {
	if skipped := r.skippedByPause(name, r.planned[name]); len(skipped) > 0 {
		r.warn("%s was skipped during a pause, and will run as part of the repair", r.describe(name, skipped))
		narrower := Spec{Kind: Repair, Jobs: r.Jobs, From: r.From, IncludeMissed: r.IncludeMissed, ExcludePaused: true}
		r.WithoutPaused = &narrower
	}
}
