package api

import (
	"context"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/access"
)

// HoldName names a hold.
type HoldName struct {
	Name string `json:"name" minLength:"1" maxLength:"100" doc:"Letters, digits and - _ . / : @ +" example:"deploy-4711"`
}

type holdInput struct {
	Named
	Keyed
	Checked
	Hurried
	Body holdBody
}

type holdBody struct {
	HoldName
	Reason string `json:"reason,omitempty" doc:"Why, in at most 500 bytes."`
	HoldEnd
}

type releaseInput struct {
	Named
	Keyed
	Checked
	Body HoldName
}

// HeldNames names the jobs of a request about many.
type HeldNames struct {
	Jobs []string `json:"jobs" minItems:"1" maxItems:"1000" doc:"The names of the jobs."`
}

type holdAllInput struct {
	Prefer string `header:"Prefer" doc:"With keep-longer, a job keeps a hold of that name that ends later."`
	Body   holdAllBody
}

type holdAllBody struct {
	HoldName
	Reason string `json:"reason,omitempty" doc:"Why, in at most 500 bytes."`
	HoldEnd
	HeldNames
}

type releaseAllInput struct{ Body releaseAllBody }

type releaseAllBody struct {
	HoldName
	HeldNames
}

type receiptsOutput struct{ Body receiptsBody }

type receiptsBody struct {
	Receipts []requests.Receipt `json:"receipts" doc:"One for each job."`
}

// namedHolds adds the routes that begin and end a named hold.
func (s *server) namedHolds() {
	hold := adjustOperation("hold-job", routes.HoldJob, "Hold a job: start none of its commands until the hold ends",
		"Running commands finish. Afterwards, the job's work continues as after an outage. A job can have ten holds.")
	register(s, hold, func(ctx context.Context, who access.Principal, in *holdInput) (*receiptOutput, error) {
		until, err := in.Body.at(s.Now())
		if err != nil {
			return nil, err
		}
		h := adjustments.Request{Verb: adjustments.Hold, Job: in.Job, Name: in.Body.Name, Key: in.Key, SendOptions: s.sendOptions(in.Checked)}
		h.Reason, h.Until, h.Recalls = in.Body.Reason, until, in.recalls()
		h.Bulk = strings.Contains(in.Prefer, routes.PreferKeepLonger)
		return receiptResponse(s.Writer(who).Adjust(ctx, h))
	})
	register(s, adjustOperation("release-job", routes.ReleaseJob, "End a hold of a job", ""), func(ctx context.Context, who access.Principal, in *releaseInput) (*receiptOutput, error) {
		h := adjustments.Request{Verb: adjustments.Release, Job: in.Job, Name: in.Body.Name, Key: in.Key, SendOptions: s.sendOptions(in.Checked)}
		return receiptResponse(s.Writer(who).Adjust(ctx, h))
	})
	s.holdsOfMany()
}

// holdsOfMany adds the routes for a deployment. With a request for each job, the limit on a token's requests would take minutes.
func (s *server) holdsOfMany() {
	send := func(ctx context.Context, who access.Principal, h adjustments.Request, jobs []string) (*receiptsOutput, error) {
		if err := adjustments.CheckHoldName(h.Name); err != nil {
			return nil, err
		}
		h.Batch = scan.NewBatch()
		writer := s.Writer(who)
		receipts := writer.HoldAll(ctx, h, jobs)
		// A deployment must not take a job for held that is not. Adjust says what is wrong with it.
		for _, h.Job = range jobs {
			if slices.ContainsFunc(receipts, func(r requests.Receipt) bool { return r.Job == h.Job }) {
				continue
			}
			receipt, err := writer.Adjust(ctx, h)
			if err != nil {
				return nil, err
			}
			receipts = append(receipts, receipt)
		}
		return &receiptsOutput{receiptsBody{receipts}}, nil
	}
	hold := adjustOperation("hold-jobs", routes.HoldJobs, "Hold many jobs", "It does not wait until workers have given back the runs that they already have. After an error, some of the jobs may be held.")
	register(s, hold, func(ctx context.Context, who access.Principal, in *holdAllInput) (*receiptsOutput, error) {
		until, err := in.Body.at(s.Now())
		if err != nil {
			return nil, err
		}
		h := adjustments.Request{Verb: adjustments.Hold, Name: in.Body.Name, Reason: in.Body.Reason, Until: until}
		h.Bulk = strings.Contains(in.Prefer, routes.PreferKeepLonger)
		return send(ctx, who, h, in.Body.Jobs)
	})
	release := adjustOperation("release-jobs", routes.ReleaseJobs, "End a hold of many jobs", "")
	register(s, release, func(ctx context.Context, who access.Principal, in *releaseAllInput) (*receiptsOutput, error) {
		return send(ctx, who, adjustments.Request{Verb: adjustments.Release, Name: in.Body.Name}, in.Body.Jobs)
	})
}
