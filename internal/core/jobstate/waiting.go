package jobstate

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Waiting is a run that waits for its job's needs, and after that for its turn. It is on no queue, and does not count
// for overlap.
type Waiting struct {
	ID       run.ID      `json:"run"`
	Due      time.Time   `json:"due"`
	Trigger  run.Trigger `json:"trigger" bound:"word"`
	Backfill string      `json:"backfill,omitempty" bound:"maxWho"`
	Override *Override   `json:"own,omitempty" copy:"shared"`

	// Since is when it began to wait. Until is when it is skipped, unless Unmet is empty by then.
	Since time.Time `json:"since,omitzero"`
	Until time.Time `json:"until"`
	Unmet []Unmet   `json:"unmet,omitempty" bound:"job.MaxNeeds+1"`
	// Failure is the failed upstream run that blocks this one, or nil. Expected is when its needs will probably be met.
	Failure  *run.Failure `json:"failure,omitempty" copy:"shared"`
	Expected run.Estimate `json:"expected,omitzero"`
	// Skip is set if the run is to be skipped, but the followed job has yet to confirm that its due time counts. It is
	// the reason for the skip, and SkipNeed is the need that has caused it.
	Skip     string          `json:"skip,omitempty" bound:"maxReason"`
	SkipNeed *run.NeedStatus `json:"skip_need,omitempty" copy:"shared"`

	// Met is when its needs were met. NotBefore is the end of a blackout that holds it back.
	Met       time.Time `json:"met,omitzero"`
	NotBefore time.Time `json:"not_before,omitzero"`
	// Held is set if the run's needs are met, and it waits for a named hold. Stranded is as in Active.
	Held     run.Reason `json:"held,omitempty" bound:"maxReason"`
	Stranded time.Time  `json:"stranded,omitzero"`
	// Confirmed says that the run was due before its job began to follow another. Its due time then counts even if the
	// followed job does not have it.
	Confirmed bool `json:"confirmed,omitzero"`
	// Late is as in Active.
	Late time.Duration `json:"late_ms,omitzero"`
}

// Unmet is a need that is not met.
type Unmet struct {
	Job string `json:"job" bound:"job.MaxName"`
	// Status is a digest of the need's status as an event last reported it, or "" before the first answer.
	Status   string       `json:"status,omitempty" bound:"word"`
	Blockage run.Blockage `json:"hold,omitzero"`
	// Run is the unfinished run of Job that the need waits for, if that is known. Excused and Recomputed are as in run.Answer.
	Run        run.ID `json:"run,omitempty"`
	Excused    int    `json:"excused,omitzero" bound:"small"`
	Recomputed int    `json:"recomputed,omitzero" bound:"small"`
	// Known and KnownResult are as in run.Query. Chain is that of a backfill from which another has adopted the run.
	Known       bool       `json:"known,omitzero"`
	KnownResult run.Result `json:"known_result,omitempty" bound:"word"`
	Chain       string     `json:"chain,omitempty" bound:"maxWho"`
}

// handlerSlack extends the timeout of a run that waits for something other than a success, such as a failure. Otherwise
// it would race with an upstream run that is skipped after the same timeout.
const handlerSlack = time.Minute

// NearestNeed returns the job among a run's own needs through which the failure f has reached it. That is the failed
// job itself, or the first job on the way to it.
func NearestNeed(f *run.Failure) string {
	if len(f.Via) > 0 {
		return f.Via[0]
	}
	return f.Job
}

// Blocked reports whether w does not start unless somebody acts.
func (w *Waiting) Blocked() bool { return w.Blockage().Depth > 0 }

// Recomputed returns how many jobs up the chain a backfill repeats what w needs. It is zero if none does, or if w is blocked.
func (w *Waiting) Recomputed() (depth int) {
	if w.Blocked() {
		return 0
	}
	for _, u := range w.Unmet {
		if u.Recomputed > 0 {
			depth = min(cmp.Or(depth, u.Recomputed), u.Recomputed)
		}
	}
	return depth
}

// Blockage combines the blockages of all unmet needs of w. Depth is that of the nearest obstacle, or zero if w is not
// blocked. Busy says that w is blocked, but that other upstream runs are still under way.
func (w *Waiting) Blockage() (all run.Blockage) {
	for _, u := range w.Unmet {
		all.Busy = all.Busy || u.Blockage.Busy || u.Blockage.Depth == 0
		if u.Blockage.Depth > 0 && (all.Depth == 0 || u.Blockage.Depth < all.Depth) {
			all.Depth = u.Blockage.Depth
		}
	}
	all.Busy = all.Busy && all.Depth > 0
	return all
}

// MadeByBackfill reports whether a backfill has made w, rather than adopted it.
func (w *Waiting) MadeByBackfill() bool { return w.Trigger == run.TriggerBackfill }

// Until returns when a run that begins to wait now with this timeout is skipped.
func (l *Links) Until(now time.Time, timeout time.Duration) time.Time {
	if slices.ContainsFunc(l.Needs, func(n job.Need) bool { return n.Result() != job.OnSuccess }) {
		timeout += handlerSlack
	}
	return now.Add(timeout).UTC()
}

// IndexOfUnmet returns the index of a job in Unmet, or -1.
func (w *Waiting) IndexOfUnmet(upstream string) int {
	return slices.IndexFunc(w.Unmet, func(u Unmet) bool { return u.Job == upstream })
}

// FailedNeed returns the final status of the need through which a failure holds w up, or nil.
func (w *Waiting) FailedNeed() *run.NeedStatus {
	if w.Failure == nil {
		return nil
	}
	status := &run.NeedStatus{Job: NearestNeed(w.Failure), Result: run.ResultFailed, Verdict: run.VerdictNever, Failure: w.Failure, Blocked: true}
	if len(w.Failure.Via) > 0 {
		status.Result = run.ResultPending
	}
	return status
}

// FirstWaiting returns the first waiting run that fits, or nil. l may be nil.
func (l *Links) FirstWaiting(fits func(*Waiting) bool) *Waiting {
	for i := 0; l != nil && i < len(l.Waiting); i++ {
		if fits(&l.Waiting[i]) {
			return &l.Waiting[i]
		}
	}
	return nil
}

// FindWaiting returns the waiting run with the ID, or nil. l may be nil.
func (l *Links) FindWaiting(id run.ID) *Waiting {
	return l.FirstWaiting(func(w *Waiting) bool { return w.ID == id })
}

// StopWaiting removes a run from the waiting ones.
func (l *Links) StopWaiting(id run.ID) {
	l.Waiting = slices.DeleteFunc(l.Waiting, func(w Waiting) bool { return w.ID == id })
}

// CountWaiting returns how many waiting runs fit. l may be nil.
func (l *Links) CountWaiting(fits func(*Waiting) bool) (n int) {
	for i := 0; l != nil && i < len(l.Waiting); i++ {
		if fits(&l.Waiting[i]) {
			n++
		}
	}
	return n
}

// Released returns the run that w becomes once its needs are met. Its override says so, and it does not wait for them
// again.
func (w *Waiting) Released() Deferred {
	own := *cmp.Or(w.Override, &Override{})
	own.NeedsMet, own.Met = true, nil
	return Deferred{ID: w.ID, Due: w.Due, Ready: w.Met, Trigger: w.Trigger, Backfill: w.Backfill, Override: &own, Late: w.Late}
}

// FirstExpired returns the first run whose time to wait for its needs is up, or nil.
func (l *Links) FirstExpired(now time.Time) *Waiting {
	return l.FirstWaiting(func(w *Waiting) bool { return len(w.Unmet) > 0 && !now.Before(w.Until) })
}

// Phase returns how far w has come.
func (w *Waiting) Phase() phase.Phase {
	answered := slices.ContainsFunc(w.Unmet, func(u Unmet) bool { return u.Status != "" })
	switch {
	case w.Blocked():
		return phase.Blocked
	case answered:
		return phase.AwaitsNeeds
	case len(w.Unmet) > 0:
		return phase.Asking
	case w.Met.IsZero():
		return phase.Arrived
	}
	return phase.Waiting
}
