package api

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/server/auth"
	"github.com/belfry-cron/belfry/internal/server/ingest"
)

// busyRetrySeconds is the Retry-After of admin.ErrBusy. It is short, because the next request waits for its turn too.
const busyRetrySeconds = "2"

// problem converts an error to a problem document.
func (s *server) problem(err error) error {
	var known huma.StatusError
	var denied *access.DeniedError
	var stale *admin.VersionError
	var invalid *admin.InvalidError
	var unsure *admin.UnsureError
	var several *admin.AmbiguousError
	var rerun *admin.RerunError
	switch {
	case errors.As(err, &known):
		return err
	case errors.As(err, &rerun) && rerun.Denied:
		return huma.Error403Forbidden(rerun.Error())
	case rerun != nil:
		return huma.Error409Conflict(rerun.Error())
	case errors.As(err, new(*admin.SkippedError)):
		return huma.Error409Conflict(err.Error())
	case errors.As(err, &denied):
		return huma.Error403Forbidden(denied.Error())
	case errors.As(err, &stale):
		return huma.ErrorWithHeaders(huma.NewError(http.StatusPreconditionFailed, stale.Error()), etagOf(stale.Current))
	case errors.As(err, &invalid):
		return unprocessable(invalid.Problems)
	case errors.As(err, &unsure):
		return huma.Error503ServiceUnavailable(unsure.Error())
	case errors.As(err, new(*admin.NoJobError)), errors.As(err, new(*admin.NoRunError)), errors.As(err, new(*access.NoTokenError)), errors.As(err, new(*admin.NoWorkerError)),
		errors.As(err, new(*admin.NoChainError)), errors.As(err, new(*admin.NoTimerError)):
		return huma.Error404NotFound(err.Error())
	case errors.As(err, &several):
		var details []error
		for _, r := range several.Runs {
			details = append(details, &huma.ErrorDetail{Message: "matches " + string(r.ID), Location: "path.run", Value: r})
		}
		return huma.Error404NotFound(err.Error(), details...)
	case errors.As(err, new(*admin.SettledError)):
		return huma.Error409Conflict(err.Error() + "; POST /runs/{run}/requeue repeats it anyway")
	case errors.As(err, new(*auth.TooManyStreamsError)):
		return huma.ErrorWithHeaders(huma.Error429TooManyRequests(err.Error()), http.Header{"Connection": {"close"}})
	case errors.Is(err, admin.ErrBusy):
		return huma.ErrorWithHeaders(huma.Error503ServiceUnavailable(admin.ErrBusy.Error()), http.Header{"Retry-After": {busyRetrySeconds}})
	case errors.Is(err, ingest.ErrBehind), errors.Is(err, admin.ErrMoved):
		return huma.Error503ServiceUnavailable(err.Error())
	case errors.As(err, new(*admin.CursorError)):
		return field("query.after", "is not a cursor of this list; use the field next of the previous page, with the same filter", "")
	}
	return s.failed(err)
}

// failed returns the problem document for errors that the client did not cause.
func (s *server) failed(err error) error {
	if errors.Is(err, context.Canceled) {
		return huma.NewError(499, "the request was interrupted, because the server is stopping or the client has disconnected. Try again")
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
	if version == admin.NoVersion {
		return http.Header{}
	}
	return http.Header{"Etag": {quoted(version)}}
}

func quoted(version string) string { return `"` + version + `"` }
