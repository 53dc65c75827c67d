package check

import "time"

// Hang describes jobs that hang on workers with spare slots.
type Hang struct {
	// Hangs reports whether the job of that name is one of them. They hang until Until.
	Hangs func(job string) bool
	Until time.Time
	// Stuck is how long a worker may take to give a spare slot to a job.
	Stuck time.Duration
}

// judgeHang requires that each other job goes on: once it has no run in progress in these slots, its next run
// starts as soon as they count as stuck. all are the attempts of one kind of slots.
func (j *judge) judgeHang(all []*attempt) {
	hang := j.e.Load.Hang
	lastEnd := map[string]time.Time{}
	for _, a := range all {
		since := later(a.ready, lastEnd[a.h.job])
		lastEnd[a.h.job] = later(lastEnd[a.h.job], a.end)
		if hang.Hangs(a.h.job) || a.backfill || since.After(hang.Until) {
			continue
		}
		if waited := j.calmFor(since, a.start); waited > hang.Stuck+j.e.Load.Dispatch {
			j.addViolation(RuleFairShare, a.h, since, "its job had no slot for %s, while other jobs hung", waited)
		}
	}
}
