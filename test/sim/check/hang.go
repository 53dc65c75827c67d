package check

import (
	"slices"
	"time"
)

// Hang describes jobs that hang on workers with spare slots.
type Hang struct {
	// Hangs reports whether the job of that name is one of them. They hang until Until.
	Hangs func(job string) bool
	Until time.Time
	// Stuck is how long a worker may take to give a spare slot to a job.
	Stuck time.Duration
	// Burst is how much longer a job may wait that came due together with a run that hangs.
	Burst time.Duration
}

// judgeHang requires that each other job goes on: once it has no run in progress in these slots, its next run
// starts as soon as they count as stuck. all are the attempts of one kind of slots.
func (j *judge) judgeHang(all []*attempt) {
	hang := j.e.Load.Hang
	lastEnd := map[string]time.Time{}
	for _, a := range all {
		since := later(a.ready, lastEnd[a.h.job])
		lastEnd[a.h.job] = later(lastEnd[a.h.job], a.end)
		// docs/operating/overload.md: "Backfills take turns in the slots that nothing else wants".
		if hang.Hangs(a.h.job) || a.backfill || since.After(hang.Until) {
			continue
		}
		// docs/operating/overload.md: "Otherwise it waits its turn, for up to ten minutes".
		cameTogether := slices.ContainsFunc(all, func(b *attempt) bool {
			hungMeanwhile := hang.Hangs(b.h.job) && b.start.Before(a.start) && b.end.After(since.Add(hang.Stuck))
			return hungMeanwhile && b.notBefore.Sub(a.notBefore).Abs() < time.Second
		})
		limit := hang.Stuck + j.e.Load.Dispatch
		if cameTogether && !j.dueAgain(all, a) {
			limit += hang.Burst
		}
		if waited := j.calmFor(since, a.start); waited > limit {
			j.addViolation(RuleFairShare, a.h, since, "its job had no slot for %s, while other jobs hung", waited)
		}
	}
}

// dueAgain reports whether the job of a came due again soon after it, and so left the burst of a.
func (j *judge) dueAgain(all []*attempt, a *attempt) bool {
	return slices.ContainsFunc(all, func(b *attempt) bool {
		later := b.notBefore.Sub(a.notBefore)
		return a.sameShare(b) && later > 0 && later < j.e.Load.Hang.Stuck
	})
}

// judgeHealthyWaits requires that at most one command runs beyond the slots of a worker.
func (j *judge) judgeHealthyWaits(all []*attempt) {
	for _, w := range j.e.Load.Workers {
		var ends []time.Time
		for _, a := range all {
			if a.worker != w.Name {
				continue
			}
			ends = slices.DeleteFunc(ends, func(end time.Time) bool { return end.Before(a.start.Add(sameStep)) })
			ends = append(ends, a.end)
			j.counts.Backlog = max(j.counts.Backlog, a.start.Sub(a.ready))
			// docs/reference/promises.md: "healthy jobs exceed the slots by one at most".
			if len(ends) > w.Slots+1 {
				j.addViolation(RuleFairShare, a.h, a.start, "%d healthy commands ran on %d slots", len(ends), w.Slots)
			}
		}
	}
}
