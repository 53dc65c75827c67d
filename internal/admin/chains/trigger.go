package chains

import (
	"context"
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Trigger requests a run of a job: now, at a later time, or together with the jobs downstream. Environment variables
// need the role editor, because they can change what is executed. Parameters only need operator.
func (w *Writer) Trigger(ctx context.Context, name string, o requests.RunOptions) (requests.Receipt, error) {
	w = NewWriter(w.sender.For(roleToRun(o.Env)).With(o.SendOptions), w.runs)
	if !o.At.IsZero() {
		return w.sender.RunAt(ctx, name, &o)
	}
	c := Options{Kind: chain.Run, Jobs: []string{name}, Env: o.Env}
	c.Params, c.Key, c.NeedsOptions = o.Params, o.Key, o.NeedsOptions
	if o.Downstream && len(o.Hosts) > 0 {
		return requests.Receipt{}, change.Invalid("", "hosts", "cannot be combined with downstream", "the jobs downstream need the result of all hosts")
	}
	if o.Downstream {
		plan, err := w.StartChain(ctx, c)
		return plan.ReceiptOf(name), err
	}
	if err := w.checkChain(&c); err != nil {
		return requests.Receipt{}, err
	}
	return w.sender.Send(ctx, requests.Draft{Action: audit.JobRun, Key: o.Key, Request: run.Request{
		Type: run.RequestRun, Job: name, Env: o.Env, Params: o.Params, Hosts: o.Hosts, IgnoreNeeds: o.IgnoreNeeds,
	}})
}

// envProblems checks the size and the names of the environment variables that are given for one requested run.
func envProblems(env map[string]string) job.Problems {
	var ps job.Problems
	bytes := 0
	for name, value := range env {
		bytes += len(name) + len(value)
	}
	if len(env) > run.MaxOwnEnvNames || bytes > run.MaxOwnEnv {
		return job.Problems{{
			Field: "env", Message: fmt.Sprintf("has %d variables, of %d bytes", len(env), bytes),
			Hint: fmt.Sprintf("at most %d, of %d bytes", run.MaxOwnEnvNames, run.MaxOwnEnv),
		}}
	}
	for _, p := range (job.Job{Action: job.Action{Env: env}}).Validate() {
		if strings.HasPrefix(p.Field, "env") {
			ps = append(ps, p)
		}
	}
	return ps
}
