package runs

import (
	"errors"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// The values of a job's parameters are fixed when a run or a backfill is requested, defaults
// included, and stay in the job's state until it ends. Scheduled runs store none: each attempt
// gets the defaults of the definition that it is dispatched by.

// paramsFor returns the values for the next attempt of a. It fails if the job was edited and no
// longer accepts the requested ones.
func paramsFor(j *store.Job, a *jobstate.Active) (map[string]string, error) {
	declared := j.RulesFor(a).Params
	if len(declared) == 0 {
		return nil, nil
	}
	if a.Backfill != "" && j.State.FindBackfill(a.Backfill) == nil {
		return nil, errors.New("the values of its backfill were deleted with the job")
	}
	if j.State.ByTimer(a) {
		return declared.CarryTimer(j.State.RequestedParams(a))
	}
	return declared.Carry(j.State.RequestedParams(a))
}

// InvalidParams returns the reason for an error about parameters.
func InvalidParams(err error) string {
	return run.Detailed(run.ReasonInvalidParams, strings.ReplaceAll(err.Error(), "\n", "; "))
}
