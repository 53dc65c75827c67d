package api

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/server/auth"
	"github.com/belfry-cron/belfry/internal/server/ingest"
)

// busyRetrySeconds is the Retry-After of scan.ErrBusy. It is short, because the next request waits for its turn too.
const busyRetrySeconds = "2"

// problem converts an error to a problem document.
func (s *server) problem(err error) error {
	var known huma.StatusError
	var denied *access.DeniedError
	var stale *edits.VersionError
	var invalid *change.InvalidError
	var unsure *edits.UnsureError
	var rerun *runs.RerunError
	var skipped *runs.SkippedError
	switch {
	case errors.As(err, &known):
		return err
	case errors.As(err, &rerun):
		return cannotRepeat(rerun)
	case errors.As(err, &skipped):
		p := newProblem(http.StatusConflict, routes.CodeRunSkipped, err.Error())
		p.Reason = skipped.Reason
		return p
	case errors.As(err, &denied):
		return huma.Error403Forbidden(denied.Error())
	case errors.As(err, &stale):
		return huma.ErrorWithHeaders(newProblem(http.StatusPreconditionFailed, routes.CodeJobChanged, stale.Error()), etagOf(stale.Current))
	case errors.As(err, &invalid):
		return unprocessable(invalid.Problems)
	case errors.As(err, &unsure):
		return newProblem(http.StatusServiceUnavailable, routes.CodeResultUnknown, unsure.Error())
	case errors.As(err, new(*dead.SettledError)):
		return newProblem(http.StatusConflict, routes.CodeLetterClosed, err.Error()+"; POST /runs/{run}/requeue repeats it anyway")
	case errors.As(err, new(*auth.TooManyStreamsError)):
		return huma.ErrorWithHeaders(huma.Error429TooManyRequests(err.Error()), http.Header{"Connection": {"close"}})
	case errors.Is(err, scan.ErrBusy):
		busy := newProblem(http.StatusServiceUnavailable, routes.CodeBusy, scan.ErrBusy.Error())
		return huma.ErrorWithHeaders(busy, http.Header{"Retry-After": {busyRetrySeconds}})
	case errors.Is(err, change.ErrMoved):
		return newProblem(http.StatusServiceUnavailable, routes.CodeMoved, err.Error())
	case errors.Is(err, ingest.ErrBehind):
		return huma.Error503ServiceUnavailable(err.Error())
	case errors.As(err, new(*paging.CursorError)):
		return field("query.after", "is not a cursor of this list; use the field next of the previous page, with the same filter", "")
	}
	if p := notFound(err); p != nil {
		return p
	}
	return s.failed(err)
}

// cannotRepeat returns the problem document of a refused requeue or replay. Its status is 403 if a higher role could do it.
func cannotRepeat(e *runs.RerunError) *problemError {
	status := http.StatusConflict
	if e.Denied {
		status = http.StatusForbidden
	}
	p := newProblem(status, routes.CodeCannotRepeat, e.Error())
	p.Reason = e.Reason
	return p
}

// notFound returns the problem document if an error says that something does not exist, and otherwise nil.
func notFound(err error) *problemError {
	p := newProblem(http.StatusNotFound, "", err.Error())
	var noJob *jobs.NotFoundError
	var several *runs.AmbiguousError
	switch {
	case errors.As(err, &noJob):
		p.Code, p.Job = routes.CodeNoJob, noJob.Job
	case errors.As(err, new(*runs.NotFoundError)):
		p.Code = routes.CodeNoRun
	case errors.As(err, new(*access.NoTokenError)):
		p.Code = routes.CodeNoToken
	case errors.As(err, new(*members.NoWorkerError)):
		p.Code = routes.CodeNoWorker
	case errors.As(err, new(*chains.NotFoundError)):
		p.Code = routes.CodeNoChain
	case errors.As(err, new(*timers.NotFoundError)):
		p.Code = routes.CodeNoTimer
	case errors.As(err, &several):
		p.Code = routes.CodeAmbiguousRun
		for _, r := range several.Runs {
			p.Errors = append(p.Errors, &huma.ErrorDetail{Message: "matches " + string(r.ID), Location: "path.run", Value: r})
		}
	default:
		return nil
	}
	return p
}

// failed returns the problem document for errors that the client did not cause.
func (s *server) failed(err error) error {
	if errors.Is(err, context.Canceled) {
		return huma.NewError(routes.StatusInterrupted, "the request was interrupted, because the server is stopping or the client has disconnected. Try again")
	}
	s.Log.Error("a request failed", "error", err)
	if stall, ok := errors.AsType[*topicadmin.StallError](err); ok {
		return huma.Error503ServiceUnavailable(stall.Error())
	}
	switch kafka.Classify(err) {
	case kafka.ClassUnreachable, kafka.ClassTimeout:
		return huma.Error503ServiceUnavailable("Kafka does not respond; try again")
	case kafka.ClassTopicGone:
		return huma.Error503ServiceUnavailable("a topic is missing in Kafka; create it with \"belfry topics create --timers\"")
	case kafka.ClassAuthorization:
		return huma.Error503ServiceUnavailable("Kafka does not allow this server to do that; see the server's log")
	case kafka.ClassNone, kafka.ClassFenced, kafka.ClassTooLarge, kafka.ClassClosed, kafka.ClassOther:
	}
	return huma.Error500InternalServerError("internal error; see the server's log")
}

// unprocessable returns a problem document that lists all invalid fields of a
// body.
func unprocessable(problems job.Problems) error {
	details := make([]error, 0, len(problems))
	for _, p := range problems {
		text := p.Message
		if p.Hint != "" {
			text += " (" + p.Hint + ")"
		}
		at := "body"
		if p.Field != "" {
			at += "." + p.Field
		}
		details = append(details, &huma.ErrorDetail{Message: text, Location: at})
	}
	return huma.Error422UnprocessableEntity("the request is not valid", details...)
}

// field returns the problem document for one invalid field.
func field(where, what, value string) error {
	detail := &huma.ErrorDetail{Message: what, Location: where}
	if value != "" {
		detail.Value = value
	}
	return huma.Error422UnprocessableEntity(strings.TrimPrefix(strings.TrimPrefix(where, "query."), "body.")+" "+what, detail)
}

// etagOf returns the ETag header for the version of a job, if the job exists.
func etagOf(version string) http.Header {
	if version == edits.NoVersion {
		return http.Header{}
	}
	return http.Header{"Etag": {quoted(version)}}
}

func quoted(version string) string { return `"` + version + `"` }
