package requests

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Receipt says that a request was sent to a shard.
type Receipt struct {
	Job     string `json:"job"`
	Request string `json:"request" doc:"ID of the request, or of the backfill."`
	Run     run.ID `json:"run,omitempty" doc:"The affected run, or the run that the request creates."`
	Again   bool   `json:"again" doc:"True if this repeats an earlier request, so that it has no further effect."`
	// EnvNames never contains values, which may be secret.
	EnvNames []string `json:"env_names,omitempty" doc:"Names of the environment variables that are set only for this run."`
	// Params are those of a new run or backfill.
	Params map[string]string `json:"params,omitempty" doc:"Values of the job's parameters, including defaults."`
	Hosts  []string          `json:"hosts,omitempty" doc:"The hosts to which the new run is limited."`
	Timer  *timers.Result    `json:"timer,omitzero" doc:"The timer of a run that was requested for later."`
	// Downstream has the requests for the other jobs of a chain.
	Downstream []Receipt `json:"downstream,omitempty" doc:"The runs of the downstream jobs."`
	Chain      string    `json:"chain,omitempty" doc:"ID of the chain of a run with its downstream jobs."`
	Warnings   []string  `json:"warnings,omitempty" doc:"Which jobs are left out, and which runs are left waiting."`
	// LacksResult is not set for a run with its downstream jobs.
	LacksResult bool `json:"dependency_lacks_result,omitzero" doc:"True if the run waits for a result that its dependency will not get by itself, such as that of a due time from before the dependency existed."`
	// Stopped is counted before the request is sent, so it can be off by the runs of that moment.
	Stopped int       `json:"stopped,omitzero" doc:"For a pause or the cancellation of a job's backlog, the number of waiting runs that it stops."`
	Skip    time.Time `json:"skip,omitzero" doc:"The due time that is skipped, or that runs after all. In the dry run of a run, set if overlap would skip it."`

	Needed bool `json:"needed,omitzero" doc:"For a pause, true if other jobs need this one."`

	Unchanged bool                  `json:"unchanged,omitzero" doc:"True if the job keeps its pause or mute, or if a resume finds no pause with its reason. In a dry run, also if there is nothing to undo."`
	Until     time.Time             `json:"until,omitzero" doc:"The end of the pause or mute that the job keeps. In a dry run, also of the one that it would get."`
	Held      []string              `json:"held,omitempty" doc:"For a resume or the end of a hold, the holds that remain."`
	Waiting   int                   `json:"waiting,omitzero" doc:"For the end of a hold, the number of runs that have waited."`
	Skipped   *jobs.SkippedDueTimes `json:"skipped,omitzero" doc:"For a resume or the end of a hold, the due times that have not run because of it."`
	// Due and Cluster are those of a new run. A server leaves them out.
	Due     time.Time `json:"-"`
	Cluster string    `json:"-"`
}

// Unsent returns the receipt as the result of a dry run: without the IDs of the
// request, the run and the chain, which do not exist.
func (r *Receipt) Unsent() Receipt {
	unsent := *r
	unsent.Request, unsent.Run, unsent.Chain, unsent.Downstream = "", "", "", nil
	for i := range r.Downstream {
		unsent.Downstream = append(unsent.Downstream, r.Downstream[i].Unsent())
	}
	return unsent
}

// Ref returns the reference to the run that the request creates, so that its output can be followed. It only
// works with the backend that gave the receipt, because a server leaves out the due time.
func (r *Receipt) Ref() runs.Ref {
	return runs.Ref{ID: r.Run, Job: r.Job, Due: r.Due, Cluster: r.Cluster}
}

// KeyReused is the warning about a request under the idempotency key of a different one.
const KeyReused = "this idempotency key was already used for a different request, which remains in effect. Send this request with a new key"

// NewReceipt returns the receipt for a complete request, with the run that it creates or concerns.
// cluster is that of its job, and again says that it repeats an earlier request.
func NewReceipt(r *run.Request, cluster string, again bool) Receipt {
	id, due, _ := r.NewRun()
	sent := Receipt{Job: r.Job, Request: r.ID, Run: cmp.Or(id, r.Run), Again: again, EnvNames: change.EnvNames(r.Env), Params: r.Params, Hosts: r.Hosts, Due: due, Cluster: cluster}
	if r.Type == run.RequestSkip {
		sent.Skip = r.Due
	}
	return sent
}
