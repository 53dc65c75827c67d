package client

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/output"
	"github.com/belfry-cron/belfry/internal/admin/recalls"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/tokens"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// PutJob asks the server to create or replace a job. It returns an *edits.VersionError if
// the job's version is not the one that the caller has seen.
func (c Writer) PutJob(ctx context.Context, j job.Job, seen string) (edits.Put, error) {
	var put edits.Put
	err := c.client.do(ctx, callTo(routes.PutJob, j.Name).withHeader(precondition(seen)).withBody(j), &put)
	return put, ifStale(err, j.Name, seen)
}

// DeleteJob asks the server to delete a job that has the version seen. The server does not wait until
// workers have given back its runs. That wait is added to pending, which may be nil.
func (c Writer) DeleteJob(ctx context.Context, name, seen string, pending *recalls.Set) error {
	header := precondition(seen)
	header.Set("Prefer", routes.PreferAsync)
	err := c.client.do(ctx, callTo(routes.DeleteJob, name).withHeader(header), nil)
	if err == nil {
		pending.Add(c.client.Reader().dispatchedRuns, recalls.Recall{Job: name, Cause: recalls.ByDeletion})
	}
	return ifMissing(ifStale(err, name, seen), &jobs.NotFoundError{Job: name})
}

// precondition returns the If-Match or If-None-Match header with which the server
// only changes a job that still has the version seen.
func precondition(seen string) http.Header {
	switch seen {
	case edits.NoVersion:
		return http.Header{"If-None-Match": {"*"}}
	case edits.AnyVersion:
		return http.Header{"If-Match": {"*"}}
	}
	return http.Header{"If-Match": {strconv.Quote(seen)}}
}

// ifStale returns an *edits.VersionError if the server has refused an edit because the job has
// changed, and otherwise err. The response's ETag has the current version.
func ifStale(err error, name, seen string) error {
	if p, ok := errors.AsType[*ProblemError](err); ok && p.Status == http.StatusPreconditionFailed {
		return &edits.VersionError{Job: name, Seen: seen, Current: strings.Trim(strings.TrimPrefix(p.etag, "W/"), `"`), By: "somebody"}
	}
	return err
}

// setBody is the body of requests about a set of jobs.
type setBody struct {
	edits.JobSet
	Hours  int       `json:"hours,omitzero"`
	From   time.Time `json:"from,omitzero"`
	DryRun bool      `json:"dry_run,omitzero"`
}

// Apply sends a set of jobs, of which the server writes those that differ, and
// returns the changes. With dryRun, it writes nothing.
func (c Writer) Apply(ctx context.Context, s edits.JobSet, dryRun bool) ([]edits.Change, error) {
	var made struct {
		Changes []edits.Change `json:"changes"`
	}
	r := callTo(routes.ApplyJobs).withBody(setBody{JobSet: s, DryRun: dryRun})
	r.dryRun = dryRun
	err := c.client.do(ctx, r, &made)
	return made.Changes, err
}

// Plan asks the server how applying a set of jobs would change their due times in a window. The API only takes whole hours.
func (c Writer) Plan(ctx context.Context, s edits.JobSet, w plan.Window) (edits.Forecast, error) {
	var f edits.Forecast
	r := callTo(routes.PlanJobs).withBody(setBody{JobSet: s, From: w.From.UTC(), Hours: int(w.To.Sub(w.From) / time.Hour)})
	r.dryRun = true
	err := c.client.do(ctx, r, &f)
	return f, err
}

// Trigger asks the server for a run of a job. It returns a *runs.SkippedError if the job has no room for the run.
func (c Writer) Trigger(ctx context.Context, name string, o requests.RunOptions) (requests.Receipt, error) {
	var body any
	if len(o.Env)+len(o.Params)+len(o.Hosts) > 0 || o.Downstream || o.IgnoreNeeds || !o.At.IsZero() {
		body = struct {
			Env    map[string]string `json:"env,omitempty"`
			Params map[string]string `json:"params,omitempty"`
			Hosts  []string          `json:"hosts,omitempty"`
			At     time.Time         `json:"at,omitzero"`
			requests.NeedsOptions
		}{o.Env, o.Params, o.Hosts, o.At, o.NeedsOptions}
	}
	sent, err := c.postJob(ctx, name, post{call: callTo(routes.RunJob, name).withBody(body), key: o.Key, options: o.SendOptions})
	return sent, ifSkipped(err, name)
}

// Cancel asks the server to end a run. The server itself waits until the worker has given the run
// back, so any warning is in the receipt, and no recall is collected.
func (c Writer) Cancel(ctx context.Context, r runs.Ref, _ *recalls.Set) (requests.Receipt, error) {
	return c.postRun(ctx, r, post{call: callTo(routes.CancelRun, string(r.ID))})
}

// CancelBacklog asks the server to cancel all runs of a job that wait for an
// attempt. As with Cancel, the server waits for the recalls.
func (c Writer) CancelBacklog(ctx context.Context, name string, _ *recalls.Set) (requests.Receipt, error) {
	return c.postJob(ctx, name, post{call: callTo(routes.CancelBacklog, name)})
}

// Requeue asks the server to run the due time of an ended run again, with the job's current definition.
func (c Writer) Requeue(ctx context.Context, r runs.Ref, o requests.RerunOptions) (requests.Receipt, error) {
	return c.postRun(ctx, r, rerunPost(routes.RequeueRun, r.ID, o))
}

// Replay asks the server to repeat an ended run with the definition that it had. The
// server uses its own copy of that, so the given one is not sent.
func (c Writer) Replay(ctx context.Context, r runs.Ref, _ job.Job, o requests.RerunOptions) (requests.Receipt, error) {
	return c.postRun(ctx, r, rerunPost(routes.ReplayRun, r.ID, o))
}

// rerunPost returns the request for a requeue or a replay.
func rerunPost(route routes.Route, id run.ID, o requests.RerunOptions) post {
	p := post{call: callTo(route, string(id)), key: o.Key, options: o.SendOptions}
	if o.IgnoreNeeds {
		p.call.query = given("ignore_needs", "true")
	}
	return p
}

// MarkSucceeded asks the server to let a failed run count as a success for the
// jobs that need it, with these values for its outputs.
func (c Writer) MarkSucceeded(ctx context.Context, r runs.Ref, outputs map[string]string) (requests.Receipt, error) {
	body := struct {
		Outputs map[string]string `json:"outputs,omitempty"`
	}{outputs}
	return c.postRun(ctx, r, post{call: callTo(routes.MarkRunSucceeded, string(r.ID)).withBody(body)})
}

// DeleteOutput asks the server to hide the output of an ended run from every reader.
func (c Writer) DeleteOutput(ctx context.Context, r runs.Ref) (output.Deleted, error) {
	var deleted output.Deleted
	err := c.client.do(ctx, callTo(routes.DeleteLogs, string(r.ID)), &deleted)
	return deleted, ifMissing(err, &runs.NotFoundError{Prefix: string(r.ID)})
}

// Discard tells the server that a dead run will not be repeated, which closes its dead letter.
func (c Writer) Discard(ctx context.Context, r runs.Ref, o requests.SendOptions) (requests.Receipt, error) {
	return c.postRun(ctx, r, post{call: callTo(routes.DiscardRun, string(r.ID)), options: o})
}

// Backfill asks the server to run past due times of a job.
func (c Writer) Backfill(ctx context.Context, name string, o chains.BackfillOptions) (chains.BackfillResult, error) {
	var result chains.BackfillResult
	r := callTo(routes.BackfillJob, name).withHeader(keyed(o.Key)).withBody(o)
	r.dryRun = o.DryRun
	err := c.client.do(ctx, r, &result)
	return result, ifMissing(err, &jobs.NotFoundError{Job: name})
}

// ChangeBackfill asks the server to pause, resume or cancel a backfill of a job.
func (c Writer) ChangeBackfill(ctx context.Context, name, id string, step chains.BackfillStep) (requests.Receipt, error) {
	return c.postJob(ctx, name, post{call: callTo(routes.ChangeBackfill, name, id, string(step))})
}

// CreateToken asks the server for a token with the name, role, scope and end of t. It
// also returns the token's text, which is only shown this once.
func (c Writer) CreateToken(ctx context.Context, t access.Token) (access.Token, string, error) {
	var made struct {
		access.Token
		Text string `json:"token"`
	}
	body := struct {
		Name   string       `json:"name"`
		Role   access.Role  `json:"role"`
		Scope  access.Scope `json:"scope,omitzero"`
		EndsAt time.Time    `json:"ends_at,omitzero"`
	}{t.Name, t.Role, t.Scope, t.EndsAt}
	err := c.client.do(ctx, callTo(routes.CreateToken).withBody(body), &made)
	return made.Token, made.Text, err
}

// RotateToken asks the server to replace a token by a new one with the same
// rights. The old one works until the grace period ends.
func (c Writer) RotateToken(ctx context.Context, id string, r tokens.Rotation) (tokens.Rotated, error) {
	var rotated tokens.Rotated
	body := struct {
		Grace  string    `json:"grace"`
		EndsAt time.Time `json:"ends_at,omitzero"`
	}{r.Grace.String(), r.EndsAt}
	err := c.client.do(ctx, callTo(routes.RotateToken, id).withBody(body), &rotated)
	return rotated, ifMissing(err, &access.NoTokenError{ID: id})
}

// RevokeToken asks the server to revoke a token, or returns an *access.NoTokenError.
func (c Writer) RevokeToken(ctx context.Context, id string) error {
	return ifMissing(c.client.do(ctx, callTo(routes.RevokeToken, id), nil), &access.NoTokenError{ID: id})
}

// ifNotRepeated returns a *runs.RerunError if the server has refused to repeat a run, and otherwise err.
func ifNotRepeated(err error, id run.ID) error {
	p, ok := errors.AsType[*ProblemError](err)
	if ok && p.Code == routes.CodeCannotRepeat {
		return &runs.RerunError{Run: id, Reason: p.Reason, Denied: p.Status == http.StatusForbidden}
	}
	return err
}

// ifSkipped returns a *runs.SkippedError if the server has answered a request for a run with a conflict, and otherwise err.
func ifSkipped(err error, name string) error {
	if p := problemWith(err, http.StatusConflict); p != nil {
		return &runs.SkippedError{Job: name, Reason: cmp.Or(p.Reason, p.Detail)}
	}
	return err
}
