package jobstate

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Earlier returns the job's earlier schedules, or nil. Read them with this method, and not from Past: a release up to
// 0.12 changes Rescheduled and leaves Past as it is.
func (st *JobState) Earlier() *past.Record {
	noted := st.Created.At
	if st.Past != nil {
		noted = instant.Latest(noted, st.Past.Rescheduled)
	}
	if st.Rescheduled.After(noted) {
		return st.Past.Missing(st.Rescheduled)
	}
	return st.Past
}

// ScheduledSince returns since when the job has had its current due times. It is zero if that is not known.
func (st *JobState) ScheduledSince() time.Time {
	return instant.Latest(st.Created.At, st.Past.End())
}

// correctPast is called once a clock that was ahead has been corrected. The current schedule decides the time after now.
func (st *JobState) correctPast(now time.Time) { st.Past = st.Past.Until(now) }
