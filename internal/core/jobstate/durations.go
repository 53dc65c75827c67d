package jobstate

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// minDurations is the number of successful runs with a known duration that
// are necessary to call a run long.
const minDurations = 3

// longSlack is the minimum by which a long run exceeds the longest of them.
const longSlack = 30 * time.Second

// durations returns the durations of the last successful runs, shortest first.
func (st *JobState) durations() []time.Duration {
	var all []time.Duration
	for i := range st.Recent {
		if r := &st.Recent[i]; r.State == run.StateSucceeded && !r.Orphaned && r.Took > 0 {
			all = append(all, r.Took)
		}
	}
	slices.Sort(all)
	return all
}

// MedianDuration returns the median duration of the last successful runs, or zero if
// there are none.
func (st *JobState) MedianDuration() time.Duration {
	all := st.durations()
	if len(all) == 0 {
		return 0
	}
	return all[len(all)/2]
}

// LongAfter returns the duration from which a run counts as long: one and a half
// times the longest success, and at least longSlack more.
// It returns false if fewer than minDurations are known.
func (st *JobState) LongAfter() (time.Duration, bool) {
	return WithMargin(st.LongestSuccess()), len(st.durations()) >= minDurations
}

// WithMargin returns the duration from which something counts as unusually long, given the longest that it has taken so
// far.
func WithMargin(longest time.Duration) time.Duration { return longest + max(longest/2, longSlack) }
