package api

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

// TimerNamed is the path of a timer.
type TimerNamed struct {
	Named
	Timer string `path:"key" minLength:"1" maxLength:"200" doc:"Key of the timer, of at most 200 bytes, percent-encoded." example:"order-17"`
}

// TimerBody says when a timer fires, and with what.
type TimerBody struct {
	At     time.Time   `json:"at,omitzero" doc:"When it fires, at most 366 days from now. A time in the past fires at once."`
	In     string      `json:"in,omitempty" maxLength:"100" doc:"Instead of at, a duration from now, such as 30m or 2d."`
	Params paramValues `json:"params,omitempty" doc:"Values for the parameters that the job declares, of at most 1 KiB."`
}

type timerRequest struct {
	Type run.TimerRequestType `json:"type" enum:"set,cancel"`
	Key  string               `json:"key"`
	ID   string               `json:"id,omitempty" doc:"The request has no effect if an earlier one for this key had the same ID."`
	TimerBody
}

type setTimerInput struct {
	TimerNamed
	Keyed
	Body TimerBody
}

type cancelTimerInput struct {
	TimerNamed
	Keyed
}

type changeTimersInput struct {
	Named
	Keyed
	Body struct {
		Requests []timerRequest `json:"requests" minItems:"1" maxItems:"1000"`
	}
	conditions conditions
}

// Resolve implements huma.Resolver.
func (in *changeTimersInput) Resolve(ctx huma.Context) []error {
	in.conditions = conditionsOf(ctx.Operation(), ctx.Method(), ctx.Header)
	if in.conditions[ifMatch] == "*" { // the path names the list of timers, which exists
		delete(in.conditions, ifMatch)
	}
	return nil
}

type timersInput struct {
	Named
	Key    string `query:"key" doc:"Only the timer with this key."`
	Prefix string `query:"prefix" doc:"Only timers whose keys begin with this."`
	State  string `query:"state" enum:"pending,fired,cancelled" doc:"Only timers in this state."`
	After  string `query:"after" doc:"The field next of the previous page."`
	Limit  int    `query:"limit" minimum:"1" maximum:"1000" default:"100" doc:"Maximum number of timers."`
}

type timerResultsOutput struct {
	Body struct {
		Results []timers.Result `json:"results" doc:"One for each request, in their order."`
		Warning string          `json:"warning,omitempty" doc:"Set if a cancel has fields that only a set uses."`
	}
}

type (
	timerResultOutput struct{ Body timers.Result }
	timerOutput       struct{ Body timers.Timer }
	timersOutput      struct{ Body timers.List }
)

func (s *server) timers() {
	const tag = "Timers"
	missing, conflict := []int{http.StatusNotFound}, []int{http.StatusNotFound, http.StatusConflict}
	register(s, operation{
		id: "set-timer", route: routes.SetTimer, tag: tag, role: access.Operator, timers: true, noHistory: true, errors: conflict,
		summary: "Set or replace a timer", about: "The status is 409 if the job has too many pending timers.",
	}, func(ctx context.Context, who access.Principal, in *setTimerInput) (*timerResultOutput, error) {
		now := s.Now()
		r, err := (&timerRequest{run.TimerSet, in.Timer, in.Key, in.Body}).resolve("body", now)
		if err != nil {
			return nil, err
		}
		out, err := s.changeTimer(ctx, who, in.Job, r)
		if err == nil {
			s.warnOfReusedID(ctx, in.Job, &r, in.Body.delayedFrom(now), &out.Body)
		}
		return out, err
	})
	register(s, operation{
		id: "cancel-timer", route: routes.CancelTimer, tag: tag, role: access.Operator, timers: true, noHistory: true, errors: conflict,
		summary: "Cancel a timer", about: "The status is 409 if it has already fired.", status: http.StatusOK,
	}, func(ctx context.Context, who access.Principal, in *cancelTimerInput) (*timerResultOutput, error) {
		return s.changeTimer(ctx, who, in.Job, run.TimerRequest{Type: run.TimerCancel, Key: in.Timer, ID: in.requestID(0)})
	})
	register(s, operation{
		id: "change-timers", route: routes.ChangeTimers, tag: tag, role: access.Operator, timers: true, noHistory: true, errors: missing,
		summary: "Set and cancel several timers", about: "If one request is invalid, none is sent. Otherwise each has its own result.",
	}, s.changeTimers)
	register(s, operation{
		id: "get-timer", route: routes.GetTimer, tag: tag, role: access.Viewer, timers: true, noHistory: true, errors: missing,
		summary: "Get a timer with its recent changes",
	}, func(ctx context.Context, who access.Principal, in *TimerNamed) (*timerOutput, error) {
		list, err := s.readTimers(ctx, who, timers.Filter{Job: in.Job, Key: in.Timer, Limit: 1})
		if err != nil || len(list.Timers) == 0 {
			return nil, cmp.Or[error](err, &timers.NotFoundError{Job: in.Job, Key: in.Timer})
		}
		return &timerOutput{list.Timers[0]}, nil
	})
	register(s, operation{
		id: "list-timers", route: routes.ListTimers, tag: tag, role: access.Viewer, timers: true, noHistory: true, errors: missing,
		summary: "List the timers of a job, the earliest first",
	}, func(ctx context.Context, who access.Principal, in *timersInput) (*timersOutput, error) {
		list, err := s.readTimers(ctx, who, timers.Filter{Job: in.Job, Key: in.Key, Prefix: in.Prefix, State: timer.State(in.State), After: in.After, Limit: in.Limit})
		return &timersOutput{list}, err
	})
}

// requestID returns the ID for a request about a timer, or "" if there is no idempotency key. earlier counts
// the requests about the same timer that come before it in a batch.
func (k Keyed) requestID(earlier int) string {
	if k.Key == "" {
		return ""
	}
	return fmt.Sprintf("%x.%d", sha256.Sum256([]byte(k.Key)), earlier)
}

// resolve returns the request that r stands for now. where is its place, for errors.
func (r *timerRequest) resolve(where string, now time.Time) (run.TimerRequest, error) {
	resolved := run.TimerRequest{Type: r.Type, Key: r.Key, ID: r.ID, At: r.At, Params: r.Params.texts()}
	switch delay, ok := schedule.SpeltDuration(r.In); {
	case r.In == "":
	case !r.At.IsZero():
		return resolved, field(where+".in", "cannot be combined with at", r.In)
	case !ok:
		return resolved, field(where+".in", "must be a duration such as 30m or 2d", r.In)
	default:
		resolved.At = now.Add(delay)
	}
	return resolved, nil
}

func (s *server) changeTimer(ctx context.Context, who access.Principal, job string, r run.TimerRequest) (*timerResultOutput, error) {
	results, err := s.Writer(who).ChangeTimers(ctx, job, []run.TimerRequest{r})
	if err != nil {
		return nil, err
	}
	if err = results[0].Err(job); results[0].Result == timer.Full || results[0].Result == timer.TooLate {
		err = huma.Error409Conflict(err.Error())
	}
	return &timerResultOutput{results[0]}, err
}

func (s *server) changeTimers(ctx context.Context, who access.Principal, in *changeTimersInput) (out *timerResultsOutput, err error) {
	requests, now := make([]run.TimerRequest, len(in.Body.Requests)), s.Now()
	earlier := map[string]int{} // by key
	for i := range requests {
		if requests[i], err = in.Body.Requests[i].resolve(fmt.Sprintf("body.requests[%d]", i), now); err != nil {
			return nil, err
		}
		r := &requests[i]
		r.ID = cmp.Or(r.ID, in.requestID(earlier[r.Key]))
		if err := s.checkTimer(ctx, in.conditions, in.Job, r); err != nil {
			return nil, err
		}
		earlier[r.Key]++
	}
	out = &timerResultsOutput{}
	out.Body.Warning = ignoredByCancel(requests)
	out.Body.Results, err = s.Writer(who).ChangeTimers(ctx, in.Job, requests)
	for i := range out.Body.Results {
		s.warnOfReusedID(ctx, in.Job, &requests[i], in.Body.Requests[i].delayedFrom(now), &out.Body.Results[i])
	}
	return out, err
}

// ignoredByCancel returns a warning about the first cancel with a time or parameters, or "".
func ignoredByCancel(requests []run.TimerRequest) string {
	for i, r := range requests {
		if r.Type == run.TimerCancel && (!r.At.IsZero() || len(r.Params) > 0) {
			return fmt.Sprintf("requests[%d]: a cancel acts at once, whatever at, in and params say", i)
		}
	}
	return ""
}

// readTimers lists the timers that the principal may see.
func (s *server) readTimers(ctx context.Context, who access.Principal, f timers.Filter) (timers.List, error) {
	if !who.Scope.Whole() {
		v, err := s.visibility(ctx)
		if err != nil || !v.Job(f.Job) {
			return timers.List{}, cmp.Or[error](err, &jobs.NotFoundError{Job: f.Job})
		}
		f.Visible = v.At
	}
	return s.Kafka.Timers(ctx, f)
}
