package api

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/admin/recalls"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
)

type undoInput struct {
	Named
	Keyed
	Checked
}

type resumeInput struct {
	Named
	Keyed
	Checked
	Reason string `query:"reason" maxLength:"500" doc:"Only end a pause with this reason."`
}

// Hurried is part of the requests that wait for workers to give runs back.
type Hurried struct {
	Prefer string `header:"Prefer" maxLength:"1000" doc:"The response waits up to 5 seconds for workers to give back the affected runs, and warns if they do not. With respond-async, it does neither."`
}

func (h *Hurried) async() bool { return strings.Contains(h.Prefer, routes.PreferAsync) }

// recalls returns a collector for which nobody waits, if the caller has asked for that.
func (h *Hurried) recalls() *recalls.Set {
	if h.async() {
		return &recalls.Set{}
	}
	return nil
}

type skipInput struct {
	Named
	Keyed
	Checked
	Hurried
}

type pauseInput struct {
	Named
	Keyed
	Checked
	Hurried
	Group string `header:"Belfry-Group" maxLength:"600" doc:"If you pause many jobs, how you have selected them, escaped as in the query of a URL. The pages preselect the jobs of one group for a resume."`
	Body  *pauseBody
}

type pauseBody struct {
	Reason string `json:"reason,omitempty" doc:"Why, in at most 500 bytes. It is shown with the job and kept in the audit log." example:"the disk is being replaced"`
	HoldEnd
}

// HoldEnd says when a pause or a mute ends.
type HoldEnd struct {
	Until *time.Time `json:"until,omitzero" required:"false" nullable:"false" doc:"When the pause or mute ends, at most 366 days ahead. A mute requires the field until or the field for."`
	For   *string    `json:"for,omitzero" required:"false" nullable:"false" maxLength:"100" doc:"Instead of until, a duration from now, such as 90m or 2d."`
}

// at returns the end, or zero if there is none.
func (e *HoldEnd) at(now time.Time) (time.Time, error) {
	if e.For == nil {
		return optionalTime("body.until", e.Until)
	}
	var until time.Time // beside a duration, the zero time widens nothing
	if e.Until != nil {
		until = *e.Until
	}
	d, ok := periods.ParseSpan(*e.For)
	switch {
	case *e.For == "" && until.IsZero(): // such as an unset variable, which must not pause a job for ever
		return time.Time{}, emptyLimit("body.for")
	case *e.For == "":
		return until, nil
	case !until.IsZero():
		return time.Time{}, &change.InvalidError{Problems: job.Problems{{Field: "for", Message: "cannot be combined with until"}}}
	case !ok:
		return time.Time{}, &change.InvalidError{Problems: job.Problems{{Field: "for", Message: "is not a duration above zero", Hint: "such as 90m or 2d"}}}
	}
	return now.Add(d).Round(time.Second), nil
}

type muteInput struct {
	Named
	Keyed
	Checked
	Prefer string `header:"Prefer" maxLength:"1000" doc:"With keep-longer, the request does not shorten an existing mute."`
	Body   HoldEnd
}

// adjustOperation describes an operation that pauses, holds, skips or mutes jobs, or undoes that.
func adjustOperation(id string, route routes.Route, summary, about string) operation {
	return operation{
		id: id, route: route, tag: "Jobs", role: access.Operator, status: http.StatusAccepted, noHistory: true,
		summary: summary, about: about, errors: []int{http.StatusNotFound},
	}
}

// adjustments adds the routes that pause, skip and mute, and those that undo that.
func (s *server) adjustments() {
	request := func(verb adjustments.Verb, name, key string, c Checked) adjustments.Request {
		return adjustments.Request{Verb: verb, Job: name, Key: key, SendOptions: s.sendOptions(c)}
	}
	withoutBody := func(verb adjustments.Verb, route routes.Route, summary string) {
		register(s, adjustOperation(string(verb)+"-job", route, summary, ""), func(ctx context.Context, who access.Principal, in *undoInput) (*receiptOutput, error) {
			return receiptResponse(s.Writer(who).Adjust(ctx, request(verb, in.Job, in.Key, in.Checked)))
		})
	}

	pause := adjustOperation("pause-job", routes.PauseJob, "Pause a job: skip its due times until it is resumed",
		"Scheduled runs that wait to start are skipped too. Started runs, their retries, requested runs and backfills continue. "+
			"With the header Prefer: keep-longer, an existing pause stays as it is, unless the request repeats its reason and its group with a later end.")
	register(s, pause, func(ctx context.Context, who access.Principal, in *pauseInput) (*receiptOutput, error) {
		body := cmp.Or(in.Body, &pauseBody{})
		until, err := body.at(s.Now())
		if err != nil {
			return nil, err
		}
		h := request(adjustments.Pause, in.Job, in.Key, in.Checked)
		h.Reason, h.Until, h.Recalls = body.Reason, until, in.recalls()
		h.Group, err = url.QueryUnescape(in.Group)
		if err != nil {
			return nil, change.Invalid("", "header."+routes.GroupHeader, err.Error(), "write a percent sign as %25")
		}
		h.Bulk = strings.Contains(in.Prefer, routes.PreferKeepLonger)
		return receiptResponse(s.Writer(who).Adjust(ctx, h))
	})
	register(s, adjustOperation("resume-job", routes.ResumeJob, "Resume a paused job", ""), func(ctx context.Context, who access.Principal, in *resumeInput) (*receiptOutput, error) {
		h := request(adjustments.Resume, in.Job, in.Key, in.Checked)
		h.Reason = in.Reason
		return receiptResponse(s.Writer(who).Adjust(ctx, h))
	})

	skip := adjustOperation("skip-job", routes.SkipJob, "Skip the next due time of a job",
		"The response has that time. Until it has passed, repeating the request does not skip another run.")
	register(s, skip, func(ctx context.Context, who access.Principal, in *skipInput) (*receiptOutput, error) {
		h := request(adjustments.Skip, in.Job, in.Key, in.Checked)
		h.Recalls = in.recalls()
		return receiptResponse(s.Writer(who).Adjust(ctx, h))
	})
	withoutBody(adjustments.Unskip, routes.UnskipJob, "Undo the skip of a job's next run")

	mute := adjustOperation("mute-job", routes.MuteJob, "Mute the notices of a job",
		"The notices are recorded as muted. What is still wrong when the mute ends is sent then.")
	register(s, mute, func(ctx context.Context, who access.Principal, in *muteInput) (*receiptOutput, error) {
		until, err := in.Body.at(s.Now())
		if err != nil {
			return nil, err
		}
		h := request(adjustments.Mute, in.Job, in.Key, in.Checked)
		h.Until, h.Bulk = until, strings.Contains(in.Prefer, routes.PreferKeepLonger)
		return receiptResponse(s.Writer(who).Adjust(ctx, h))
	})
	withoutBody(adjustments.Unmute, routes.UnmuteJob, "Unmute a job")
	s.namedHolds()
}
