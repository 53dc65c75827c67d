package cmdutil

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"

	"github.com/alecthomas/kong"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/client"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/hosts"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// The exit codes. doc.go and the help explain them.
const (
	ExitOK          = 0
	ExitFailed      = 1
	ExitUsage       = 2
	ExitUnreachable = 3
	ExitNotFound    = 4
	ExitRunFailed   = 5
	ExitDiffers     = 6
	ExitUnhealthy   = 7
	ExitWarning     = 8
	ExitInterrupted = 130
)

// exitError is an error with an exit code.
type exitError struct {
	code int
	error
}

func (e *exitError) Unwrap() error { return e.error }

// UsageError returns err with the exit code for wrong input.
func UsageError(err error) error { return &exitError{ExitUsage, err} }

// NotFound returns an error about something that does not exist.
func NotFound(format string, args ...any) error {
	return &exitError{ExitNotFound, fmt.Errorf(format, args...)}
}

// ExitCode returns the exit code for err.
func ExitCode(err error) int {
	var known *exitError
	var problems job.Problems
	var parse *kong.ParseError
	var part *lifecycle.PartError
	switch {
	case err == nil:
		return ExitOK
	case errors.As(err, &known):
		return known.code
	case errors.As(err, &problems), errors.As(err, &parse), errors.As(err, &part) && part.Usage:
		return ExitUsage
	}
	var problem *client.ProblemError
	switch {
	case errors.As(err, new(*client.UnreachableError)):
		return ExitUnreachable
	case errors.As(err, &problem):
		return exitOfProblem(problem.Status)
	}
	if class := kafka.Classify(err); class == kafka.ClassUnreachable || class == kafka.ClassTimeout {
		return ExitUnreachable
	}
	return ExitFailed
}

// exitOfProblem returns the exit code for the HTTP status of a server's error.
func exitOfProblem(status int) int {
	switch status {
	case http.StatusNotFound:
		return ExitNotFound
	case http.StatusBadRequest, http.StatusUnprocessableEntity, http.StatusRequestEntityTooLarge:
		return ExitUsage
	case http.StatusServiceUnavailable:
		return ExitUnreachable
	}
	return ExitFailed
}

// Explain adds a helpful message and an exit code to errors that the user can fix.
// It returns other errors unchanged.
func Explain(err error) error {
	var job *jobs.NotFoundError
	var noRun *runs.NotFoundError
	var several *runs.AmbiguousError
	var token *access.NoTokenError
	var invalid *change.InvalidError
	switch {
	case errors.As(err, new(*exitError)):
		return err
	case errors.As(err, &token):
		return NotFound("there is no token %q; \"belfry token list\" shows them", token.ID)
	case errors.As(err, new(*members.NoWorkerError)):
		return NotFound("%v; \"belfry members --all\" lists them", err)
	case errors.Is(err, hosts.ErrNotFound):
		return NotFound("%v; \"belfry host list\" shows them", err)
	case errors.As(err, &invalid):
		return UsageError(invalid)
	case errors.As(err, &job) && !job.Since.IsZero():
		return NotFound("there is no job %q, and no job had that name at any time since %s", job.Job, render.When(job.Since))
	case errors.As(err, &job):
		return NotFound("there is no job %q; \"belfry jobs\" lists them", job.Job)
	case errors.As(err, &noRun):
		return NotFound("there is no run %q; \"belfry runs\" lists them", noRun.Prefix)
	case errors.As(err, new(*timers.NotFoundError)):
		return NotFound("%v", err)
	case errors.As(err, new(*chains.NotFoundError)):
		return NotFound("%v; \"belfry backfill list\" shows unfinished backfills", err)
	case errors.As(err, &several):
		return ambiguous(several)
	case errors.As(err, new(*dead.SettledError)):
		return UsageError(fmt.Errorf("%w. Use --again to requeue it anyway", err))
	}
	return err
}

// ambiguous returns an error that lists the runs with the prefix.
func ambiguous(e *runs.AmbiguousError) error {
	var lines []string
	for _, r := range e.Runs {
		lines = append(lines, fmt.Sprintf("  %s  %s, due %s", render.OneLine(string(r.ID)), render.OneLine(r.Job), render.When(r.Due)))
	}
	if len(lines) == runs.MaxMatches {
		lines = append(lines, fmt.Sprintf("  (only the first %d are listed)", len(lines)))
	}
	return NotFound("%v; type more characters of one of them:\n%s", e, strings.Join(lines, "\n"))
}

// WithUsageHint says what to type instead of an unexpected argument.
func WithUsageHint(err error, args []string) error {
	synonyms := map[string]string{
		"list": "jobs", "ls": "jobs", "start": "up", "add": "apply", "rm": "delete", "remove": "delete",
		"producer": "scheduler", "consumer": "worker",
	}
	if meant := synonyms[args[0]]; meant != "" {
		return fmt.Errorf("unknown command %s, did you mean %q?", args[0], meant)
	}
	wrong, ok := errors.AsType[*kong.ParseError](err)
	if !ok || wrong.Context == nil {
		return err
	}
	command := wrong.Context.Selected()
	needsSubcommand := command != nil && len(command.Children) > 0 && command.DefaultCmd == nil
	wantsCommand := command == nil || needsSubcommand
	switch text := err.Error(); {
	case strings.HasPrefix(text, `expected "<`):
		err = errors.New("missing argument " + strings.Trim(strings.TrimPrefix(text, "expected "), `"`))
	case strings.HasPrefix(text, "--") && strings.HasSuffix(text, "(<EOL>)"):
		flag, _, _ := strings.Cut(text, ":")
		err = errors.New(flag + " needs a value")
	case !strings.HasPrefix(text, "unexpected argument"):
		return err
	case wantsCommand:
		err = errors.New(strings.Replace(text, "unexpected argument", "unknown command", 1))
	}
	if command != nil && !strings.HasSuffix(err.Error(), "?") {
		return fmt.Errorf("%w; \"%s --help\" has examples", err, command.FullPath())
	}
	return err
}

// Complain prints the error and returns its exit code.
func Complain(stderr io.Writer, err error) int {
	if err == nil {
		return ExitOK
	}
	err = Explain(err)
	code := ExitCode(err)
	message := err.Error()
	if code == ExitUnreachable {
		message += unreachableAdvice(err)
	}
	if hinted, ok := errors.AsType[*hintedError](err); ok {
		message += "\n  " + hinted.hint
	}
	if errors.As(err, new(*kgo.ErrFirstReadEOF)) {
		message += "\n  The broker probably requires SASL. If Belfry runs as the system service belfry-up, repeat the command with sudo. If you started \"belfry up\" yourself, add these flags: " +
			"--sasl-mechanism SCRAM-SHA-256 --sasl-user belfry --sasl-password-file belfry-data/secret\n" +
			"  If \"belfry up\" was started with --dir, the file \"secret\" is in that folder."
	}
	if _, list := AsProblems(err); !list {
		message = indented(message)
	}
	if message != "" {
		_, _ = fmt.Fprintln(stderr, "belfry: "+strings.TrimSpace(message))
	}
	return code
}

// ListenError returns the cause of err if this process cannot listen on an address, or nil. Such an error is not about Kafka.
func ListenError(err error) *net.OpError {
	failed, ok := errors.AsType[*net.OpError](err)
	if !ok || failed.Op != "listen" {
		return nil
	}
	return failed
}

// unreachableAdvice returns a further line for an error with ExitUnreachable, or "".
func unreachableAdvice(err error) string {
	ofServer := errors.As(err, new(*client.UnreachableError)) || errors.As(err, new(*client.ProblemError))
	hasAdvice := errors.As(err, new(*kafka.CredentialError)) || errors.Is(err, ErrJoinAddress) || errors.Is(err, errFullDisk)
	switch {
	case ofServer, hasAdvice, ListenError(err) != nil, errors.As(err, new(*lifecycle.PartError)):
		return ""
	case errors.Is(err, kerr.LeaderNotAvailable):
		return "\n  Start the brokers that hold this partition. Until then, \"belfry status --server URL\" still answers."
	case errors.As(err, new(*kerr.Error)): // a broker has answered, so the address is right
		return ""
	case errors.As(err, new(*afterContactError)):
		return "\n  A broker answered at first, so the address is right. Check that enough brokers are running, and try again."
	}
	return "\n  Set the address with --brokers or BELFRY_BROKERS, or start \"belfry up\", which includes a broker."
}

// afterContactError is the error of a command that had reached a broker.
type afterContactError struct{ error }

func (e *afterContactError) Unwrap() error { return e.error }

// Annotate adds to the error of a command what the session knows, for Complain. err may be nil.
func (s *Session) Annotate(err error) error {
	if err == nil || !s.reachedKafka {
		return err
	}
	return &afterContactError{err}
}

// indented indents all lines except the first. Text quoted in an error may
// contain line breaks and must not look like a message of its own.
func indented(message string) string {
	lines := strings.Split(message, "\n")
	for i, line := range lines[1:] {
		lines[i+1] = "  " + strings.TrimLeft(line, " ")
	}
	return strings.Join(lines, "\n")
}

// ErrJoinAddress replaces the advice about --brokers.
var ErrJoinAddress = errors.New(`The address is from the join file. On the server, check the firewall, and that "belfry up" has --hosts-listen. ` +
	`If the address is wrong, create a new file there with "belfry host add --replace --address HOST:PORT"`)

// WithExitCode returns err with the exit code that it causes.
func WithExitCode(code int, err error) error { return &exitError{code, err} }

// hintedError is an error with a line that Complain prints after the usual advice.
type hintedError struct {
	error
	hint string
}

func (e *hintedError) Unwrap() error { return e.error }

// WithHint returns err with advice for a less likely cause.
func WithHint(err error, hint string) error { return &hintedError{err, hint} }

// IfKafkaIsLost is what status and doctor add when no broker answers.
const IfKafkaIsLost = `If this Kafka is lost and a standby has a copy, "belfry status --brokers STANDBY" prints the "belfry recover" command to run`
