package cli

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/client"
	"github.com/belfry-cron/belfry/internal/admin/mutate"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// The exit codes. doc.go and the help explain them.
const (
	exitOK          = 0
	exitFailed      = 1
	exitUsage       = 2
	exitUnreachable = 3
	exitNotFound    = 4
	exitRunFailed   = 5
	exitDiffers     = 6
	exitUnhealthy   = 7
	exitWarning     = 8
	exitInterrupted = 130
)

// exitError is an error with an exit code.
type exitError struct {
	code int
	error
}

func (e *exitError) Unwrap() error { return e.error }

// usageError returns err with the exit code for wrong input.
func usageError(err error) error { return &exitError{exitUsage, err} }

// notFound returns an error about something that does not exist.
func notFound(format string, args ...any) error {
	return &exitError{exitNotFound, fmt.Errorf(format, args...)}
}

// exitCode returns the exit code for err.
func exitCode(err error) int {
	var known *exitError
	var problems job.Problems
	var parse *kong.ParseError
	switch {
	case err == nil:
		return exitOK
	case errors.As(err, &known):
		return known.code
	case errors.As(err, &problems), errors.As(err, &parse):
		return exitUsage
	}
	var problem *client.ProblemError
	switch {
	case errors.As(err, new(*client.UnreachableError)):
		return exitUnreachable
	case errors.As(err, &problem):
		return exitOfProblem(problem.Status)
	}
	if class := kafka.Classify(err); class == kafka.ClassUnreachable || class == kafka.ClassTimeout {
		return exitUnreachable
	}
	return exitFailed
}

// exitOfProblem returns the exit code for the HTTP status of a server's error.
func exitOfProblem(status int) int {
	switch status {
	case http.StatusNotFound:
		return exitNotFound
	case http.StatusBadRequest, http.StatusUnprocessableEntity, http.StatusRequestEntityTooLarge:
		return exitUsage
	case http.StatusServiceUnavailable:
		return exitUnreachable
	}
	return exitFailed
}

// explain adds a helpful message and an exit code to errors that the user can fix.
// It returns other errors unchanged.
func explain(err error) error {
	var job *admin.NoJobError
	var noRun *admin.NoRunError
	var several *admin.AmbiguousError
	var token *access.NoTokenError
	var invalid *admin.InvalidError
	switch {
	case errors.As(err, new(*exitError)):
		return err
	case errors.As(err, &token):
		return notFound("there is no token %q; \"belfry token list\" shows them", token.ID)
	case errors.Is(err, mutate.ErrNoHost):
		return notFound("%v; \"belfry host list\" shows them", err)
	case errors.As(err, &invalid):
		return usageError(invalid)
	case errors.As(err, &job) && !job.Since.IsZero():
		return notFound("there is no job %q, and there has been none since %s", job.Job, render.When(job.Since))
	case errors.As(err, &job):
		return notFound("there is no job %q; \"belfry jobs\" lists them", job.Job)
	case errors.As(err, &noRun):
		return notFound("there is no run %q; \"belfry runs\" lists them", noRun.Prefix)
	case errors.As(err, new(*admin.NoTimerError)):
		return notFound("%v", err)
	case errors.As(err, new(*admin.NoChainError)):
		return notFound("%v; \"belfry backfill list\" shows unfinished backfills", err)
	case errors.As(err, &several):
		return ambiguous(several)
	case errors.As(err, new(*admin.SettledError)):
		return usageError(fmt.Errorf("%w; --again requeues it nevertheless", err))
	}
	return err
}

// ambiguous returns an error that lists the runs with the prefix.
func ambiguous(e *admin.AmbiguousError) error {
	var lines []string
	for _, r := range e.Runs {
		lines = append(lines, fmt.Sprintf("  %s  %s, due %s", render.OneLine(string(r.ID)), render.OneLine(r.Job), render.When(r.Due)))
	}
	if len(lines) == admin.MaxMatches {
		lines = append(lines, fmt.Sprintf("  (only the first %d are listed)", len(lines)))
	}
	return notFound("%v; type more characters of one of them:\n%s", e, strings.Join(lines, "\n"))
}

// withUsageHint says what to type instead of an unexpected argument.
func withUsageHint(err error, args []string) error {
	wrong, ok := errors.AsType[*kong.ParseError](err)
	if !ok || wrong.Context == nil || !strings.HasPrefix(err.Error(), "unexpected argument") {
		return err
	}
	synonyms := map[string]string{"list": "jobs", "ls": "jobs", "start": "up", "add": "apply", "rm": "delete", "remove": "delete"}
	if meant := synonyms[args[0]]; meant != "" {
		return fmt.Errorf("unexpected argument %s, did you mean %q?", args[0], meant)
	}
	if command := wrong.Context.Selected(); command != nil && !strings.HasSuffix(err.Error(), "?") {
		return fmt.Errorf("%w; \"%s --help\" has examples", err, command.FullPath())
	}
	return err
}
