package api

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

const ifMatch, ifNoneMatch, ifUnmodifiedSince = "If-Match", "If-None-Match", "If-Unmodified-Since"

// conditions has the conditional headers that an operation does not declare, by name.
type conditions map[string]string

func conditionsOf(op *huma.Operation, method string, header func(string) string) conditions {
	c := conditions{}
	for _, name := range []string{ifMatch, ifNoneMatch, ifUnmodifiedSince} {
		if value := header(name); value != "" && undeclared(op, method, name) {
			c[name] = value
		}
	}
	if header(ifMatch) != "" { // RFC 9110, 13.1.4
		delete(c, ifUnmodifiedSince)
	}
	return c
}

// undeclared reports whether op is a change that does not read a header itself.
func undeclared(op *huma.Operation, method, name string) bool {
	declared := slices.ContainsFunc(op.Parameters, func(p *huma.Param) bool { return p.In == "header" && p.Name == name })
	return method != http.MethodGet && method != http.MethodHead && !declared
}

// check returns a 412 unless the conditions hold for something. tags has its ETag, and * if it exists.
func (c conditions) check(what string, modified time.Time, tags ...string) error {
	matches := func(name string) bool {
		return slices.ContainsFunc(strings.Split(c[name], ","), func(tag string) bool {
			return slices.Contains(tags, strings.TrimPrefix(strings.TrimSpace(tag), "W/")) // as in chooseTag
		})
	}
	var failed string
	switch since, err := http.ParseTime(c[ifUnmodifiedSince]); {
	case c[ifMatch] != "" && !matches(ifMatch):
		failed = ifMatch
	case matches(ifNoneMatch):
		failed = ifNoneMatch
	case err == nil && modified.Truncate(time.Second).After(since):
		failed = ifUnmodifiedSince
	default:
		return nil
	}
	return huma.Error412PreconditionFailed(failed + " does not hold for " + what + ", so nothing was done")
}

// checkHeaders sees to it that no change ignores a protecting header in silence.
func (s *server) checkHeaders(o *operation, op *huma.Operation, w http.ResponseWriter, r *http.Request) error {
	if r.Header.Get("Idempotency-Key") != "" && undeclared(op, r.Method, "Idempotency-Key") { // many clients send one with every request
		w.Header().Add("Warning", warningHeader("this operation does not support Idempotency-Key, so a repeated request is carried out again"))
	}
	for _, name := range []string{ifMatch, ifNoneMatch} { // several lines are one list
		if lines := r.Header.Values(name); len(lines) > 1 {
			r.Header.Set(name, strings.Join(lines, ", "))
		}
	}
	if err := checkNumberHeaders(op, r.Header); err != nil {
		return err
	}
	emptyCondition := r.Header.Values(ifMatch) != nil && r.Header.Get(ifMatch) == ""
	if emptyCondition && r.Method != http.MethodGet {
		return emptyLimit("header." + ifMatch)
	}
	c := conditionsOf(op, r.Method, r.Header.Get)
	if len(c) > 0 {
		if err := s.checkGrants(r.Context(), o.role, r.PathValue("job")); err != nil {
			return err
		}
	}
	switch name, key := r.PathValue("job"), r.PathValue("key"); {
	case len(c) == 0, o.timers && key == "": // changeTimers checks each key of a batch
		return nil
	case o.timers:
		request := run.TimerRequest{Type: run.TimerSet, Key: key, ID: r.Header.Get("Idempotency-Key")}
		if r.Method == http.MethodDelete {
			request.Type, request.ID = run.TimerCancel, Keyed{request.ID}.requestID(0)
		}
		return s.checkTimer(r.Context(), c, name, &request)
	case name != "" && r.Header.Get(ifNoneMatch) != "*", name != "" && r.Method == http.MethodDelete:
		return s.checkJob(r.Context(), c, name)
	}
	for _, name := range []string{ifNoneMatch, ifUnmodifiedSince} { // by RFC 9110, they hold for a target without versions
		if c[name] != "" {
			w.Header().Add("Warning", warningHeader(name+" has no effect on this operation"))
		}
	}
	return conditions{ifMatch: c[ifMatch]}.check("an operation without an ETag", time.Time{}, "*")
}

// checkGrants refuses a principal who only has the role for other jobs, before conditions are compared.
// With a single grant, such a job is hidden anyway.
func (s *server) checkGrants(ctx context.Context, role access.Role, name string) error {
	who := access.Of(ctx)
	if len(who.Grants) == 0 || name == "" {
		return nil
	}
	stored, err := s.Kafka.Job(ctx, name)
	j := &stored.Job
	if visible := err == nil && who.Scope.Covers(j.Cluster, j.Labels); visible {
		return who.MayWith(role, name, j.Cluster, j.Labels)
	}
	return nil // the operation reports it
}

// checkNumberHeaders refuses an empty header that the document declares as an integer. huma takes it for a missing one.
func checkNumberHeaders(op *huma.Operation, header http.Header) error {
	for _, p := range op.Parameters {
		isNumber := p.In == "header" && p.Schema.Type == huma.TypeInteger
		if isNumber && slices.Contains(header.Values(p.Name), "") {
			return field("header."+p.Name, "must not be empty; omit it instead", "")
		}
	}
	return nil
}

func (s *server) checkJob(ctx context.Context, c conditions, name string) error {
	if err := s.Ingester.CatchUp(ctx, s.Client); err != nil {
		return err
	}
	s.Ingester.AwaitOwnDefinitions(ctx)
	row, err := s.History.JobRow(ctx, name, s.Now())
	if err != nil {
		return err
	}
	return c.check("the job", row.Job.AppliedAt, "*", quoted(row.Version))
}

// checkTimer holds conditions against a timer, which exists while it is pending.
func (s *server) checkTimer(ctx context.Context, c conditions, name string, r *run.TimerRequest) error {
	if len(c) == 0 {
		return nil
	}
	list, err := s.readTimers(ctx, access.Of(ctx), timers.Filter{Job: name, Key: r.Key, Limit: 1})
	if err != nil {
		return err
	}
	var modified time.Time
	var tags []string
	for _, t := range list.Timers {
		if len(t.Story) > 0 {
			modified = t.Story[len(t.Story)-1].Time
		}
		if t.State == timer.StatePending {
			tags = []string{"*"}
		}
	}
	err = c.check("the timer "+strconv.Quote(r.Key), modified, tags...)
	if err != nil && r.ID != "" && s.timerIs(ctx, name, r.Key, func(t *timer.Timer) bool { return t.Knows(r) }) {
		return nil // a repetition must not fail on its own effect, and has no further one
	}
	return err
}

// warningHeader returns the value of a Warning header.
func warningHeader(text string) string { return "299 - " + strconv.Quote(text) }
