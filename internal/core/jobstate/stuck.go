package jobstate

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// stuckFactor is how many times longer than its job's longest success a run takes before it counts as stuck.
const stuckFactor = 3

// StuckAfter returns run.Run.StuckAfter for a job with this expected_duration, which may be zero.
func (st *JobState) StuckAfter(expected time.Duration) time.Duration {
	longest := st.LongestSuccess()
	if st.Usual != nil && st.Usual.Trusted > 0 {
		longest = min(longest, st.Usual.Trusted)
	}
	if longest == 0 && expected == 0 {
		return 0
	}
	return min(max(run.LeastStuckAfter, stuckFactor*longest, expected), run.MostStuckAfter)
}

// trust is called for each success, before it is added to Usual. A run that was stuck counts only as long as it was
// not. So a hang triples the usual duration at most, and a job that has become slower is trusted after a few runs.
func (st *JobState) trust(took time.Duration, endedAt time.Time) {
	limit := cmp.Or(st.StuckAfter(0), run.DefaultStuckAfter)
	u := st.Usual
	switch {
	case u.Trusted > 0 && endedAt.Add(-took).Before(u.TrustedAt): // it may have hung together with that run
	case took > limit:
		u.Trusted, u.TrustedAt = limit, endedAt.UTC()
	case u.Trusted > 0:
		u.Trusted = max(u.Trusted, took.Truncate(time.Millisecond))
	}
}
