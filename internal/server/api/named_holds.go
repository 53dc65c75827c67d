package api

import (
	"context"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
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

// namedHolds adds routes of their own, because an older server could take a field of a pause for an ordinary one.
func (s *server) namedHolds() {
	hold := adjustOperation("hold", "Hold a job: start none of its commands until the hold ends",
		"Running commands finish. Afterwards, the job's work continues as after an outage. A job can have ten holds.")
	route(s, hold, func(ctx context.Context, who access.Principal, in *holdInput) (*receiptOutput, error) {
		until, err := in.Body.at(s.Now())
		if err != nil {
			return nil, err
		}
		h := admin.AdjustRequest{Verb: admin.AdjustHold, Job: in.Job, Name: in.Body.Name, Key: in.Key, SendOptions: s.sendOptions(in.Checked)}
		h.Reason, h.Until, h.Recalls = in.Body.Reason, until, in.recalls()
		h.Bulk = strings.Contains(in.Prefer, admin.PreferKeepLonger)
		return receiptResponse(s.Writer(who).Adjust(ctx, h))
	})
	route(s, adjustOperation("release", "End a hold of a job", ""), func(ctx context.Context, who access.Principal, in *releaseInput) (*receiptOutput, error) {
		h := admin.AdjustRequest{Verb: admin.AdjustRelease, Job: in.Job, Name: in.Body.Name, Key: in.Key, SendOptions: s.sendOptions(in.Checked)}
		return receiptResponse(s.Writer(who).Adjust(ctx, h))
	})
}
