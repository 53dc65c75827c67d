package store

import "github.com/belfry-cron/belfry/internal/core/jobstate"

// Repack packs and unpacks a state. It returns nil if the state is busy.
func Repack(st *jobstate.JobState) *jobstate.JobState {
	if busyJobState(st) {
		return nil
	}
	return pack(st).unpack(st.Job)
}
