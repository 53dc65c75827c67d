package client

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// PutJob implements admin.Writer.
func (c *Client) PutJob(ctx context.Context, j job.Job, seen string) (admin.Put, error) {
	var put admin.Put
	err := c.do(ctx, http.MethodPut, jobPath(j.Name), precondition(seen), j, &put)
	return put, ifStale(err, j.Name, seen)
}

// DeleteJob implements admin.Writer.
func (c *Client) DeleteJob(ctx context.Context, name, seen string, recalls *admin.Recalls) error {
	header := precondition(seen)
	header.Set("Prefer", admin.PreferAsync)
	err := c.do(ctx, http.MethodDelete, jobPath(name), header, nil, nil)
	if err == nil {
		recalls.Add(c.dispatchedRuns, admin.Recall{Job: name, Cause: admin.ByDeletion})
	}
	return ifMissing(ifStale(err, name, seen), &admin.NoJobError{Job: name})
}

// precondition returns the header that names the version that a change expects.
func precondition(seen string) http.Header {
	switch seen {
	case admin.NoVersion:
		return http.Header{"If-None-Match": {"*"}}
	case admin.AnyVersion:
		return http.Header{"If-Match": {"*"}}
	}
	return http.Header{"If-Match": {strconv.Quote(seen)}}
}

// ifStale returns an *admin.VersionError if the precondition failed, and otherwise err.
func ifStale(err error, name, seen string) error {
	if p, ok := errors.AsType[*ProblemError](err); ok && p.Status == http.StatusPreconditionFailed {
		return &admin.VersionError{Job: name, Seen: seen, Current: strings.Trim(strings.TrimPrefix(p.etag, "W/"), `"`), By: "somebody"}
	}
	return err
}

// setBody is the body of requests about a set of jobs.
type setBody struct {
	admin.JobSet
	Hours  int       `json:"hours,omitzero"`
	From   time.Time `json:"from,omitzero"`
	DryRun bool      `json:"dry_run,omitzero"`
}

// Apply implements admin.Writer.
func (c *Client) Apply(ctx context.Context, s admin.JobSet, dryRun bool) ([]admin.Change, error) {
	var made struct {
		Changes []admin.Change `json:"changes"`
	}
	err := c.do(ctx, http.MethodPost, "/apply", nil, setBody{JobSet: s, DryRun: dryRun}, &made)
	return made.Changes, err
}

// Plan implements admin.Writer, for windows of whole hours.
func (c *Client) Plan(ctx context.Context, s admin.JobSet, w plan.Window) (admin.Forecast, error) {
	var f admin.Forecast
	err := c.do(ctx, http.MethodPost, "/plan", nil, setBody{JobSet: s, From: w.From.UTC(), Hours: int(w.To.Sub(w.From) / time.Hour)}, &f)
	return f, err
}

// Trigger implements admin.Writer.
func (c *Client) Trigger(ctx context.Context, name string, o admin.RunOptions) (admin.Receipt, error) {
	var body any
	if len(o.Env)+len(o.Params)+len(o.Hosts) > 0 || o.Downstream || o.IgnoreNeeds || !o.At.IsZero() {
		body = struct {
			Env    map[string]string `json:"env,omitempty"`
			Params map[string]string `json:"params,omitempty"`
			Hosts  []string          `json:"hosts,omitempty"`
			At     time.Time         `json:"at,omitzero"`
			admin.NeedsOptions
		}{o.Env, o.Params, o.Hosts, o.At, o.NeedsOptions}
	}
	sent, err := c.postJob(ctx, name, post{path: "/run", key: o.Key, body: body, SendOptions: o.SendOptions})
	return sent, ifSkipped(err, name)
}

// Cancel implements admin.Writer. The server waits for the recall, so its warning is in the receipt.
func (c *Client) Cancel(ctx context.Context, r admin.RunRef, _ *admin.Recalls) (admin.Receipt, error) {
	return c.postRun(ctx, r, post{path: "/cancel"})
}

// CancelBacklog implements admin.Writer, like Cancel.
func (c *Client) CancelBacklog(ctx context.Context, name string, _ *admin.Recalls) (admin.Receipt, error) {
	return c.postJob(ctx, name, post{path: "/cancel"})
}

// Requeue implements admin.Writer.
func (c *Client) Requeue(ctx context.Context, r admin.RunRef, o admin.RerunOptions) (admin.Receipt, error) {
	return c.postRun(ctx, r, post{path: "/requeue" + rerunQuery(o), key: o.Key, SendOptions: o.SendOptions})
}

// Replay implements admin.Writer.
func (c *Client) Replay(ctx context.Context, r admin.RunRef, _ job.Job, o admin.RerunOptions) (admin.Receipt, error) {
	return c.postRun(ctx, r, post{path: "/replay" + rerunQuery(o), key: o.Key, SendOptions: o.SendOptions})
}

func rerunQuery(o admin.RerunOptions) string {
	if o.IgnoreNeeds {
		return "?ignore_needs=true"
	}
	return ""
}

// MarkSucceeded implements admin.Writer.
func (c *Client) MarkSucceeded(ctx context.Context, r admin.RunRef, outputs map[string]string) (admin.Receipt, error) {
	return c.postRun(ctx, r, post{path: "/mark-succeeded", body: struct {
		Outputs map[string]string `json:"outputs,omitempty"`
	}{outputs}})
}

// DeleteOutput implements admin.Writer.
func (c *Client) DeleteOutput(ctx context.Context, r admin.RunRef) (admin.OutputDeleted, error) {
	var deleted admin.OutputDeleted
	err := c.do(ctx, http.MethodDelete, runPath(r.ID)+"/logs", nil, nil, &deleted)
	return deleted, ifMissing(err, &admin.NoRunError{Prefix: string(r.ID)})
}

// Discard implements admin.Writer.
func (c *Client) Discard(ctx context.Context, r admin.RunRef, o admin.SendOptions) (admin.Receipt, error) {
	return c.postRun(ctx, r, post{path: "/discard", SendOptions: o})
}

// Backfill implements admin.Writer.
func (c *Client) Backfill(ctx context.Context, name string, o admin.BackfillOptions) (admin.BackfillResult, error) {
	var result admin.BackfillResult
	err := c.do(ctx, http.MethodPost, jobPath(name)+"/backfills", keyed(o.Key), o, &result)
	return result, ifMissing(err, &admin.NoJobError{Job: name})
}

// ChangeBackfill implements admin.Writer.
func (c *Client) ChangeBackfill(ctx context.Context, name, id string, step admin.BackfillStep) (admin.Receipt, error) {
	return c.postJob(ctx, name, post{path: "/backfills/" + url.PathEscape(id) + "/" + string(step)})
}

// CreateToken implements admin.Writer.
func (c *Client) CreateToken(ctx context.Context, t access.Token) (access.Token, string, error) {
	var made struct {
		access.Token
		Text string `json:"token"`
	}
	err := c.do(ctx, http.MethodPost, "/tokens", nil, struct {
		Name   string       `json:"name"`
		Role   access.Role  `json:"role"`
		Scope  access.Scope `json:"scope,omitzero"`
		EndsAt time.Time    `json:"ends_at,omitzero"`
	}{t.Name, t.Role, t.Scope, t.EndsAt}, &made)
	return made.Token, made.Text, err
}

// RotateToken implements admin.Writer.
func (c *Client) RotateToken(ctx context.Context, id string, r admin.Rotation) (admin.Rotated, error) {
	var rotated admin.Rotated
	err := c.do(ctx, http.MethodPost, "/tokens/"+url.PathEscape(id)+"/rotate", nil, struct {
		Grace  string    `json:"grace"`
		EndsAt time.Time `json:"ends_at,omitzero"`
	}{r.Grace.String(), r.EndsAt}, &rotated)
	return rotated, ifMissing(err, &access.NoTokenError{ID: id})
}

// RevokeToken implements admin.Writer.
func (c *Client) RevokeToken(ctx context.Context, id string) error {
	return ifMissing(c.do(ctx, http.MethodDelete, "/tokens/"+url.PathEscape(id), nil, nil, nil), &access.NoTokenError{ID: id})
}

// ifNotRepeated returns an *admin.RerunError if the server answered with one about the
// run, and otherwise err.
func ifNotRepeated(err error, id run.ID) error {
	if p, ok := errors.AsType[*ProblemError](err); ok {
		if reason, found := strings.CutPrefix(p.Detail, (&admin.RerunError{Run: id}).Error()); found {
			return &admin.RerunError{Run: id, Reason: reason, Denied: p.Status == http.StatusForbidden}
		}
	}
	return err
}

// ifSkipped returns an *admin.SkippedError if the server answered a request for a run with one, and otherwise err.
func ifSkipped(err error, name string) error {
	if p, ok := errors.AsType[*ProblemError](err); ok && p.Status == http.StatusConflict {
		return &admin.SkippedError{Job: name, Reason: strings.TrimPrefix(p.Detail, (&admin.SkippedError{Job: name}).Error())}
	}
	return err
}

// keyed returns the header for an idempotency key, if there is one.
func keyed(key string) http.Header {
	if key == "" {
		return nil
	}
	return http.Header{"Idempotency-Key": {key}}
}
