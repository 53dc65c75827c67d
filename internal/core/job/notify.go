package job

import (
	"cmp"
	"slices"
	"time"
)

// When is an occasion for telling people about a job.
type When string

// The occasions. See When.Lasts.
const (
	// WhenFailed: a run has no attempts left. Each such run causes a notice.
	WhenFailed When = "failed"
	// WhenFailing: a run has no attempts left, for the first time since a
	// success, or as often as Notify.FailuresInARow says.
	WhenFailing When = "failing"
	// WhenRecovered: the job succeeded after an earlier notice.
	WhenRecovered When = "recovered"
	// WhenLate: a run has not started LateAfter after its time.
	WhenLate When = "late"
	// WhenMissed: a due time did not run although it should have.
	WhenMissed When = "missed"
	// WhenLong: a run takes longer than expected_duration, or much longer than the
	// previous ones.
	WhenLong When = "long"
	// WhenSkipped: InARow due times were skipped because of earlier runs.
	WhenSkipped When = "skipped"
	// WhenNoSuccess: expect_success_within has passed without a success.
	WhenNoSuccess When = "no_success"
	// WhenNotDone: done_by will not be met, or was not.
	WhenNotDone When = "not_done"
	// WhenSucceeded: a run has succeeded. Each such run causes a notice.
	WhenSucceeded When = "succeeded"
	// WhenOutput: an attempt has printed something. Each such attempt causes a notice.
	WhenOutput When = "output"
	// WhenStalled: the job has not done its work for two due times, and for longer than it usually needs.
	WhenStalled When = "stalled"
)

// Lasts reports whether the occasion opens an incident, which ends when the job next succeeds.
func (w When) Lasts() bool { return w != WhenRecovered && w != WhenSucceeded && w != WhenOutput }

// Whens returns all occasions in the order of the documentation.
func Whens() []When {
	return []When{
		WhenFailed, WhenFailing, WhenRecovered, WhenLate, WhenMissed, WhenLong, WhenSkipped, WhenNoSuccess, WhenNotDone, WhenSucceeded, WhenOutput, WhenStalled,
	}
}

func (When) words() []string { return wordsOf(Whens()...) }

// Notify says who is told about which occasions of a job.
type Notify struct {
	When      []When        `json:"when"`
	To        []string      `json:"to"`
	Every     time.Duration `json:"every_ms,omitzero"`
	LateAfter time.Duration `json:"late_after_ms,omitzero"`
	InARow    int           `json:"in_a_row,omitzero"`
}

// Fields declares the fields of a rule of notify.
func (n *Notify) Fields(yield func(Field) bool) {
	Declare(yield, []Field{
		{Name: "when", Value: &n.When, Version: Version1, Required: true, RecordLimit: 100, Help: "The events that cause a notice."},
		{Name: "to", Value: &n.To, Version: Version1, Required: true, Max: MaxTargets, MaxEntry: MaxTarget, RecordLimit: 100, Help: "Where to send the notices: the names of targets in the servers' `--notices` file."},
		{Name: "every", Value: &n.Every, Version: Version1, Help: "The minimum time between two notices of the same kind. The next notice says how many were left out."},
		{Name: "late_after", Value: &n.LateAfter, Version: Version1, Default: DefaultLateAfter, Implied: true, Help: "How late a run must be before a notice is sent. It applies to rules with `when: late`."},
		{
			Name: "in_a_row", Value: &n.InARow, Version: Version1, Default: DefaultInARow, Implied: true, NotEmpty: true, Min: 1, Max: MaxInARow,
			Unset: "`3` for `skipped`, `1` for `failing`",
			Help:  "Notify only after this many failures in a row (`when: failing`). If the rule has `when: skipped`, it counts runs that were skipped because of overlap instead.",
		},
	})
}

// FailuresInARow returns how many runs in a row must fail before the rule sends WhenFailing. In a
// rule with WhenSkipped, InARow counts only skips.
func (n *Notify) FailuresInARow() int {
	if !slices.Contains(n.When, WhenFailing) || slices.Contains(n.When, WhenSkipped) {
		return 1
	}
	return max(n.InARow, 1)
}

// LateLimit returns LateAfter or its default.
func (n *Notify) LateLimit() time.Duration { return cmp.Or(n.LateAfter, DefaultLateAfter) }

// Equal reports whether two rules are the same.
func (n *Notify) Equal(o *Notify) bool {
	sameOptions := n.Every == o.Every && n.LateAfter == o.LateAfter && n.InARow == o.InARow
	return sameOptions && slices.Equal(n.When, o.When) && slices.Equal(n.To, o.To)
}

// NotifiesOn reports whether the job has a rule for the occasion.
func (j *Job) NotifiesOn(when When) bool {
	return slices.ContainsFunc(j.Notify, func(rule Notify) bool { return slices.Contains(rule.When, when) })
}

// Targets returns the targets of all rules of the job, sorted.
func (j *Job) Targets() (names []string) {
	for i := range j.Notify {
		names = append(names, j.Notify[i].To...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Defaults and limits of notify.
const (
	DefaultLateAfter = 5 * time.Minute
	DefaultInARow    = 3
	MaxNotify        = 10
	MaxTargets       = 10
	MaxTarget        = 63
	MaxInARow        = 1000
)

// DoneByForm is the layout of done_by for package time.
const DoneByForm = "15:04"
