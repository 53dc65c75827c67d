package jobstate

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Watch contains what a job needs for its deadlines and notices, besides its last results and its unfinished runs. A
// job without deadlines and notices has none. Replaying the events restores it, except for the record of which notices
// were sent, so the state is written together with each notice.
type Watch struct {
	// Since is when the job began to be watched, or when its last requested pause ended.
	Since time.Time `json:"since" clock:"limit"`

	// Success is when the job last succeeded. SuccessDue is the newest due time
	// that succeeded.
	Success    time.Time `json:"success,omitzero" clock:"limit"`
	SuccessDue time.Time `json:"success_due,omitzero" clock:"keep"`

	// ExpectFrom and DoneByFrom say since when expect_success_within and done_by are watched. While they are zero,
	// Since applies. They are set for a deadline without a notify rule, and at the first pause.
	ExpectFrom time.Time `json:"expect_from,omitzero" clock:"limit"`
	DoneByFrom time.Time `json:"done_by_from,omitzero" clock:"limit"`
	// Stops are the pauses and skips that have stopped the clock of expect_success_within, oldest first.
	Stops []Stop `json:"stops,omitempty" bound:"maxNotify" clock:"fields"`
	// Excused has the due times that done_by does not watch, because somebody chose to skip them.
	Excused []run.Range `json:"excused,omitempty" bound:"run.MaxRanges" clock:"correctExcused"`
	// Overdue has the latest deadline of each kind that the job has missed since its last success.
	Overdue []Deadline `json:"overdue,omitempty" bound:"maxNotify" clock:"correctOverdue"`

	// NothingOwed is the time up to which done_by expects no run. It is set when an edit changes the job's due times,
	// so that the new schedule is not applied to the past.
	NothingOwed time.Time `json:"nothing_owed,omitzero" clock:"limit"`

	// Failures is the number of runs that were given up since the last success.
	// Skips is the number of due times that were skipped because of earlier
	// runs since the last run began, and SkipsFrom the first of them.
	Failures  int       `json:"failures,omitzero" bound:"count"`
	Skips     int       `json:"skips,omitzero" bound:"count" clock:"clear"`
	SkipsFrom time.Time `json:"skips_from,omitzero" clock:"clear"`

	// FailingSince is when the first of Failures ended. It is zero if a release up to 0.7 has counted that.
	FailingSince time.Time `json:"failing_since,omitzero" clock:"limit"`

	// FailuresBeforeResume is how many of Failures do not count for pause_after_failures any more.
	FailuresBeforeResume int `json:"failures_before_resume,omitzero" bound:"count"`

	// Open contains the incidents that have had a notice and are not over.
	Open []Incident `json:"open,omitempty" bound:"maxNotify" clock:"keep"`
	// Throttles says when each rule with `every` last sent a notice, and how many it has held back since.
	Throttles []Throttle `json:"held,omitempty" bound:"maxNotify" clock:"fields"`
	// NotDone is the latest done_by that was missed, and NoSuccess the latest expect_success_within that was.
	NotDone time.Time `json:"not_done,omitzero" clock:"clearFuture"`

	NoSuccess time.Time `json:"no_success,omitzero" clock:"clearFuture"`

	// Corrected is when a clock that was ahead was last corrected, or zero.
	Corrected time.Time `json:"corrected,omitzero" clock:"now"`
	// Recheck has the indexes of the notify rules whose targets may have missed a condition, because the rule was
	// edited or the job was muted. Package notice sends what they have missed, and clears it.
	Recheck []int `json:"recheck,omitempty" bound:"maxNotify,small" pack:"busy"`
	// Unmuted says that the cause of Recheck is the end of a mute, and that the job has not failed since.
	Unmuted bool `json:"unmuted,omitzero"`

	// MutedFailure is nil unless the job is muted, and has failed since. It is never changed in place.
	MutedFailure *MutedFailure `json:"muted_failure,omitzero" clock:"keep" copy:"shared" pack:"busy"`

	// Unknown is nil unless events have expired, and the targets have yet to be told. It is never changed in place.
	Unknown *UnknownWork `json:"unknown,omitzero" clock:"keep" copy:"shared" pack:"busy"`
}

// UnknownWork lists the runs and due times whose results are unknown, because Kafka deleted their events before the
// shard read them. The shard finds that out before it has read the job's notify rules, so it stores the list until it
// can send the notices.
type UnknownWork struct {
	// Runs has the runs that may have started, and those that were not created by a due time, at most MaxSent.
	Runs []UnknownRun `json:"runs,omitempty" bound:"maxNotify"`
	// Waiting counts the due times whose runs had not left the shard, and FirstWaiting is the first of them.
	Waiting      int       `json:"waiting,omitzero" bound:"count"`
	FirstWaiting time.Time `json:"first_waiting,omitzero"`
	// PassedFrom and PassedTo are the period whose due times may have been decided, or zero.
	PassedFrom time.Time `json:"passed_from,omitzero"`
	PassedTo   time.Time `json:"passed_to,omitzero"`
}

// UnknownRun is a run of UnknownWork.
type UnknownRun struct {
	ID       run.ID      `json:"run"`
	Due      time.Time   `json:"due"`
	Trigger  run.Trigger `json:"trigger" bound:"word"`
	Attempt  int         `json:"attempt" bound:"small"`
	TimerKey string      `json:"timer_key,omitempty" bound:"run.MaxTimerKey"`
}

// NoteUnknown calls change with a copy of w.Unknown, or with an empty one, and stores the result. It does nothing if w
// is nil.
func (w *Watch) NoteUnknown(change func(*UnknownWork)) {
	if w == nil {
		return
	}
	var u UnknownWork
	if w.Unknown != nil {
		u = *w.Unknown
		u.Runs = slices.Clone(u.Runs)
	}
	change(&u)
	w.Unknown = &u
}

// MaxStops bounds Watch.Stops and Watch.Excused. Beyond it, the oldest two are joined.
const MaxStops = 20

// Stop is a period that does not count for expect_success_within. To is zero while the job is paused.
type Stop struct {
	From time.Time `json:"from" clock:"limit"`
	To   time.Time `json:"to,omitzero" clock:"limit"`
	// NextDue is the job's first due time after the period, and is only set if a due time was skipped in it. The job
	// cannot succeed before then, so its deadline is extended to Grace, by when that run should have ended.
	NextDue time.Time `json:"next_due,omitzero" clock:"keep"`
	Grace   time.Time `json:"grace,omitzero" clock:"keep"`
}

// Deadline is a missed expect_success_within or done_by.
type Deadline struct {
	When    job.When  `json:"when" bound:"word" doc:"no_success for expect_success_within, or not_done for done_by."`
	Until   time.Time `json:"until" doc:"By when the job should succeed."`
	Due     time.Time `json:"due,omitzero" doc:"The due time that done_by watches."`
	Success time.Time `json:"last_success,omitzero"`
	Host    string    `json:"host,omitempty" bound:"maxWho" doc:"Set if only this host lacks a success."`
	Cluster string    `json:"cluster" bound:"job.MaxCluster"`
}

// FindOverdue returns the missed deadline of a kind, or nil. w may be nil.
func (w *Watch) FindOverdue(kind job.When) *Deadline {
	for i := 0; w != nil && i < len(w.Overdue); i++ {
		if w.Overdue[i].When == kind {
			return &w.Overdue[i]
		}
	}
	return nil
}

// MutedFailure is the last failure of a muted job, kept for the notice at the end of the mute. It contains no output,
// because a user who deletes a run's output could not remove it from the state.
type MutedFailure struct {
	Run     run.ID       `json:"run"`
	Reason  string       `json:"reason,omitempty" bound:"maxReason"`
	Outcome *run.Outcome `json:"outcome,omitzero"`
}

// Incident is one problem of a job, from its first notice until it is over, which is usually at the next success.
type Incident struct {
	ID    string    `json:"id" bound:"id"`
	When  job.When  `json:"when" bound:"word"`
	Since time.Time `json:"since"`
	// To contains the targets that got a notice.
	To []string `json:"to" bound:"maxTargets,word" copy:"shared"`
	// Sent has the latest notices, oldest first. It is never changed in place. Releases up to 0.7 drop it.
	Sent []SentNotice `json:"sent,omitempty" bound:"maxNotify" copy:"shared"`
}

// MaxSent limits Incident.Sent. A notice that is forgotten may be repeated after a mute or an edit.
const MaxSent = 10

// SentNotice says what a notice was about, and who got it. One incident can cover many runs or deadlines.
type SentNotice struct {
	// About names the run or the deadline. LateAfter is the limit that a late run has exceeded.
	About     string        `json:"about" bound:"maxReason"`
	LateAfter time.Duration `json:"late_after_ms,omitzero"`
	To        []string      `json:"to" bound:"maxTargets,word"`
}

// Throttle implements a notify rule's `every` for one occasion. It says when the rule last sent a notice, and how many it
// has held back since.
type Throttle struct {
	Rule  int       `json:"rule" bound:"small"`
	When  job.When  `json:"when" bound:"word"`
	At    time.Time `json:"at" clock:"limit"`
	Count int       `json:"count,omitzero" bound:"count"`
}

// Union returns a, followed by the elements of b that a does not contain.
func Union(a, b []string) []string {
	for _, name := range b {
		if !slices.Contains(a, name) {
			a = append(a, name)
		}
	}
	return a
}

// Watches reports whether the result of a counts for notices and deadlines. The runs of backfills do not, and nor do
// their requeues with other parameters, or the runs of a deleted job of the same name.
func (st *JobState) Watches(a *Active) bool {
	return !a.Orphaned && a.Trigger != run.TriggerBackfill && !st.Root(a).Override.HasOtherParams()
}

// ended counts the success or the final failure of a run for which Watches is true.
func (w *Watch) ended(sum Summary) {
	switch sum.State {
	case run.StateSucceeded:
		w.NoteSuccess(NewestSuccess([]Summary{sum}), sum.EndedAt)
	case run.StateDead:
		if w.Failures == 0 || sum.EndedAt.Before(w.FailingSince) {
			w.FailingSince = sum.EndedAt
		}
		w.Failures++
	case run.StateQueued, run.StateClaimed, run.StateStarted, run.StateWaiting, run.StateFailed, run.StateTimedOut,
		run.StateCancelled, run.StateLost, run.StateSkipped:
	}
}

// FailuresSinceResume returns the failed runs in a row that count for pause_after_failures. w may be nil.
func (w *Watch) FailuresSinceResume() int {
	if w == nil {
		return 0
	}
	return w.Failures - w.FailuresBeforeResume
}

// NoteSuccess records a success, and clears the job's failures, skips, missed deadlines and open incidents.
func (w *Watch) NoteSuccess(due, endedAt time.Time) {
	w.Success, w.SuccessDue = instant.Latest(w.Success, endedAt), instant.Latest(w.SuccessDue, due)
	w.Failures, w.Skips, w.SkipsFrom, w.Open = 0, 0, time.Time{}, nil
	w.FailuresBeforeResume, w.FailingSince = 0, time.Time{}
	w.Overdue = nil
}

// NoteBegun resets the count of skipped due times when a scheduled run begins. w may be nil.
func (w *Watch) NoteBegun(trigger run.Trigger) {
	if w != nil && !trigger.Manual() {
		w.Skips, w.SkipsFrom = 0, time.Time{}
	}
}

// NoteSkipped counts the due times that ev skips because earlier runs were still unfinished. It ignores other events. w
// may be nil.
func (w *Watch) NoteSkipped(ev *run.Event) {
	if w == nil || ev.State != run.StateSkipped || ev.Trigger.Manual() || OccasionOfSkip(ev.Reason) != job.WhenSkipped {
		return
	}
	if w.Skips == 0 {
		w.SkipsFrom = ev.Due
	}
	w.Skips += max(ev.Count, 1)
}

// FindIncident returns the open incident of that kind, or nil.
func (w *Watch) FindIncident(kind job.When) *Incident {
	for i := range w.Open {
		if w.Open[i].When == kind {
			return &w.Open[i]
		}
	}
	return nil
}
