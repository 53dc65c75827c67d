package query

import (
	"context"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
)

// JobsReplayedFor returns the jobs whose states the search for a run brings up to date.
func (t *Topics) JobsReplayedFor(ctx context.Context, prefix string) (names []string, err error) {
	err = t.searchStates(ctx, prefix, func(st *jobstate.JobState) { names = append(names, st.Job) })
	return names, err
}
