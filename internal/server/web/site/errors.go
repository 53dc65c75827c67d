package site

import (
	"errors"
	"net/http"

	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/server/auth"
	"github.com/belfry-cron/belfry/internal/server/ingest"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// missingError says that there is nothing at the address.
type missingError struct{ what string }

// Error implements error.
func (e *missingError) Error() string { return e.what }

// BadRequestError describes an error in a form or an address.
type BadRequestError struct {
	what string
	// Field is the name of the input that has the error, if it is known.
	Field string
}

// Error implements error.
func (e *BadRequestError) Error() string { return e.what }

// StatusOf returns the HTTP status for an error.
func StatusOf(err error) int {
	switch {
	case errors.As(err, new(*missingError)), errors.As(err, new(*jobs.NotFoundError)), errors.As(err, new(*runs.NotFoundError)), errors.As(err, new(*runs.AmbiguousError)),
		errors.As(err, new(*chains.NotFoundError)):
		return http.StatusNotFound
	case errors.As(err, new(*BadRequestError)), errors.As(err, new(*paging.CursorError)):
		return http.StatusBadRequest
	case errors.As(err, new(*change.InvalidError)):
		return http.StatusUnprocessableEntity
	case errors.As(err, new(*access.DeniedError)):
		return http.StatusForbidden
	case errors.As(err, new(*edits.VersionError)), errors.As(err, new(*runs.RerunError)), errors.As(err, new(*runs.SkippedError)):
		return http.StatusConflict
	case errors.As(err, new(*auth.TooManyStreamsError)):
		return http.StatusTooManyRequests
	case errors.Is(err, ingest.ErrBehind), errors.Is(err, change.ErrMoved), errors.Is(err, scan.ErrBusy):
		return http.StatusServiceUnavailable
	}
	return http.StatusInternalServerError
}

// NotFound returns an error with the status 404. The reader sees the text.
func NotFound(text string) error { return &missingError{text} }

// BadRequest returns an error with the status 400. The reader sees the text.
func BadRequest(text string) error { return &BadRequestError{what: text} }

// BadField is like BadRequest for a mistake in one input of a form.
func BadField(name, text string) error { return &BadRequestError{what: text, Field: name} }

// ErrorPage is the body of the page of an error.
type ErrorPage struct {
	Title, Text, Hint string
	Runs              []runs.Ref
	Again             bool // the page reloads, since the run may appear in a moment
}

// Refuse answers with an error page.
func (s *Env) Refuse(w http.ResponseWriter, r *http.Request, err error) {
	status := StatusOf(err)
	if errors.Is(err, scan.ErrBusy) {
		w.Header().Set("Retry-After", "2")
	}
	t := ErrorPage{Title: http.StatusText(status), Text: err.Error()}
	var ambiguous *runs.AmbiguousError
	var noRun *runs.NotFoundError
	switch {
	case errors.As(err, &ambiguous):
		t.Title, t.Runs = "Which run?", ambiguous.Runs
	case errors.As(err, &noRun):
		t.Title, t.Again = "No such run yet", true
		t.Hint = "A new run appears here within a moment. Old runs are removed from the history."
	case status == http.StatusNotFound:
		t.Hint = "It may have been deleted. The audit log shows who changed what."
	case status == http.StatusForbidden:
		t.Title = "Not allowed"
		t.Hint = "Ask an admin for a token with a wider role or scope."
		if access.Of(r.Context()).Role == "" {
			t.Hint = "Log in first."
		}
	case status == http.StatusInternalServerError:
		if r.Context().Err() != nil {
			return // the client is gone
		}
		s.Log.Error("a page failed", "path", r.URL.Path, "error", err)
		t.Title = "Something went wrong"
		t.Hint = "The server's log has details. Jobs are not affected."
	}
	s.Show(w, r, s.ReaderOf(r), status, Frame{Page: "trouble", Timeless: true, Title: t.Title, Body: t})
}

// ParseLabels reads "team=web, tier=1".
func ParseLabels(text string) (map[string]string, error) {
	labels, err := jobs.ParseLabels(text)
	if err != nil {
		return nil, BadRequest(view.Capital(err.Error()) + ".")
	}
	return labels, nil
}

// ParseBound reads a bound of a period in the reader's zone. It is zero for an empty text.
func ParseBound(text string, c view.Clock) (periods.Bound, error) {
	b, err := periods.ParseBound(text, c.Zone, c.Now)
	return optionalBound(text, b, err)
}

// ParseLimit is like ParseBound for a time that limits a change.
func ParseLimit(text string, c view.Clock) (periods.Bound, error) {
	b, err := periods.ParseLimit(text, c.Zone, c.Now)
	return optionalBound(text, b, err)
}

func optionalBound(text string, b periods.Bound, err error) (periods.Bound, error) {
	if err != nil && text != "" {
		return b, BadRequest(err.Error() + ".")
	}
	return b, nil
}
