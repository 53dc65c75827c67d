package api

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Keyed is the header that makes a request safe to repeat.
type Keyed struct {
	Key string `header:"Idempotency-Key" maxLength:"255" doc:"Repeated requests with the same key within 24 hours have no further effect."`
}

// receiptOutput is the response to a request that is sent to a shard.
type receiptOutput struct{ Body requests.Receipt }

func receiptResponse(a requests.Receipt, err error) (*receiptOutput, error) {
	if errors.Is(err, change.ErrWouldSend) {
		return &receiptOutput{a.Unsent()}, nil
	}
	return &receiptOutput{a}, err
}

// Checked is part of the requests that have a dry run.
type Checked struct {
	DryRun bool `query:"dry_run" doc:"Only make the checks. If they pass, the receipt says what the request would do, and has no IDs."`

	BatchAge int32 `header:"Belfry-Batch-Age" minimum:"0" doc:"If you send this request for many jobs in a row, the milliseconds since you began. The server then reuses the states of jobs that it has read since, for up to a minute."`
}

func (s *server) sendOptions(c Checked) requests.SendOptions {
	o := requests.SendOptions{DryRun: c.DryRun}
	if c.BatchAge > 0 {
		o.Batch = s.batches.JoinBatch(time.Duration(c.BatchAge) * time.Millisecond)
	}
	return o
}

type runInput struct {
	Named
	Keyed
	Checked
	Body *struct {
		Env map[string]string `json:"env,omitempty" doc:"Environment variables that are added to those of the job or replace them; at most 100 with 16 KiB. They break the signature of a signed job, so workers that only run signed jobs refuse the run."`

		Params paramValues `json:"params,omitempty" doc:"Values for the parameters that the job declares. The role operator is enough, also for signed jobs. They are not secret."`
		Hosts  []string    `json:"hosts,omitempty" maxItems:"300" doc:"For a job that runs on every worker (each: worker), run only on these hosts. The run must succeed on all of them."`
		At     time.Time   `json:"at,omitzero" doc:"Run at this time instead of now, by a timer. It can only be combined with params."`
		requests.NeedsOptions
	}
}

func (s *server) requests() {
	const tag = "Jobs"
	missing := []int{http.StatusNotFound}
	s.adjustments()
	register(s, operation{
		id: "cancel-backlog", route: routes.CancelBacklog, tag: tag, role: access.Operator, status: http.StatusAccepted, noHistory: true,
		summary: "Cancel the waiting runs of a job", errors: missing,
		about: "This includes requested runs and retries. Running commands, backfills and later runs are not affected.",
	}, func(ctx context.Context, who access.Principal, in *Named) (*receiptOutput, error) {
		return receiptResponse(s.Writer(who).CancelBacklog(ctx, in.Job, nil))
	})
	register(s, operation{
		id: "run-job", route: routes.RunJob, tag: tag, role: access.Operator, status: http.StatusAccepted, noHistory: true,
		summary: "Run a job now", errors: []int{http.StatusNotFound, http.StatusConflict},
		about: "The job's overlap policy, retries and cluster apply as for any other run. If the run is skipped because of that policy or a full queue, the status is 409.",
	}, func(ctx context.Context, who access.Principal, in *runInput) (*receiptOutput, error) {
		o := requests.RunOptions{Key: in.Key, SendOptions: s.sendOptions(in.Checked)}
		if in.Body != nil {
			o.Hosts, o.At = in.Body.Hosts, in.Body.At
			o.Env, o.Params, o.NeedsOptions = in.Body.Env, in.Body.Params.texts(), in.Body.NeedsOptions
		}
		if err := s.checkEmptyHosts(ctx, who, in.Job, o.Hosts); err != nil {
			return nil, err
		}
		sent, err := s.Writer(who).Trigger(ctx, in.Job, o)
		if sent.Timer != nil {
			set := run.TimerRequest{Type: run.TimerSet, Key: sent.Timer.Key, ID: sent.Request, At: o.At, Params: o.Params}
			s.warnOfReusedID(ctx, in.Job, &set, time.Time{}, sent.Timer)
		}
		return receiptResponse(sent, err)
	})
}

// checkEmptyHosts refuses an empty list of hosts, unless the job is known to have no each. With each, it would run on all hosts.
func (s *server) checkEmptyHosts(ctx context.Context, who access.Principal, name string, hosts []string) error {
	if hosts == nil || len(hosts) > 0 {
		return nil
	}
	stored, err := s.Kafka.Job(ctx, name)
	if err != nil && !errors.As(err, new(*jobs.NotFoundError)) {
		return err
	}
	visible := err == nil && who.Scope.Covers(stored.Job.Cluster, stored.Job.Labels)
	if visible && stored.Job.Each == "" {
		return nil
	}
	return emptyLimit("body.hosts")
}
