package requests

import (
	"context"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// declaredParams returns the parameters that j declares. If j has any or values are given, it reads the
// definition from Kafka, because j may come from a history that lacks an edit of a moment ago.
func (p *Preparer) declaredParams(ctx context.Context, j *job.Job, values map[string]string) (job.Params, error) {
	if len(j.Params)+len(values) == 0 {
		return nil, nil
	}
	current, err := p.jobs.Current(ctx, j.Name)
	return current.Job.Params, err
}

// resolveParams checks the values that a user has given for the parameters of j,
// and returns them with the defaults of the others.
func (p *Preparer) resolveParams(ctx context.Context, j *job.Job, given map[string]string) (map[string]string, error) {
	declared, err := p.declaredParams(ctx, j, given)
	if err != nil {
		return nil, err
	}
	values, err := declared.Resolve(given)
	return values, change.AsInvalid(err)
}

// carryParams gives a requeue or a replay the parameters of the run that it repeats. It returns a
// *runs.RerunError if the definition that is to run no longer accepts them.
func (p *Preparer) carryParams(ctx context.Context, r *run.Request, current *job.Job, earlier map[string]string) (err error) {
	var declared job.Params
	if r.Definition != nil {
		declared = r.Definition.Params
	} else if declared, err = p.declaredParams(ctx, current, earlier); err != nil {
		return err
	}
	carry := declared.Carry
	if r.TimerKey != "" {
		carry = declared.CarryTimer
	}
	if r.Params, err = carry(earlier); err != nil {
		why := strings.ReplaceAll(err.Error(), "\n", "; ")
		return &runs.RerunError{Run: r.Run, Reason: "the job no longer accepts its parameters (" + why + "). Start a new run with \"belfry run --param\""}
	}
	return nil
}
