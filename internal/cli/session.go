package cli

import (
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// session contains the outputs of a command and what is known about the
// terminal.
type session struct {
	// out and err escape control characters; rawOut and rawErr do not.
	out, err       io.Writer
	rawOut, rawErr io.Writer

	log            *slog.Logger
	level          slog.Level
	json           bool // whether the log is in JSON
	outTTY, errTTY bool
	width          int    // width of the terminal; 0 if out is not a terminal
	output         string // the value of --output, if the command has it
	progress       *render.Progress
	secrets        map[string]string // variables with secrets of jobs, which hideSecrets removes
	drivers        executor.Drivers
}

func newSession(g *general, stdout, stderr io.Writer) *session {
	s := &session{out: render.NewScreen(stdout), err: render.NewScreen(stderr), rawOut: stdout, rawErr: stderr}
	s.outTTY, s.width = render.Terminal(stdout)
	s.errTTY, _ = render.Terminal(stderr)
	s.json = g.LogFormat == "json" || g.LogFormat == "auto" && !s.errTTY
	if err := s.level.UnmarshalText([]byte(g.LogLevel)); err != nil {
		s.level = slog.LevelInfo
	}
	s.log = render.NewLogger(s.err, s.level, s.json)
	s.progress = render.NewProgress(stderr, s.errTTY)
	return s
}

// quietLog returns the logger for commands that print an answer and exit. They
// return their errors, so it logs only at level debug.
func (s *session) quietLog() *slog.Logger {
	if s.level <= slog.LevelDebug {
		return s.log
	}
	return slog.New(slog.DiscardHandler)
}

func (s *session) printf(format string, args ...any) {
	s.progress.Stop()
	_, _ = fmt.Fprintf(s.out, format, render.Flat(args)...)
}

// verbatim returns the writers for a run's output. Files and pipes get it
// unchanged, a terminal only if raw is set.
func (s *session) verbatim(raw bool) (out, err io.Writer) {
	out, err = s.rawOut, s.rawErr
	if s.outTTY && !raw {
		out = s.out
	}
	if s.errTTY && !raw {
		err = s.err
	}
	return out, err
}

// note prints a message to standard error.
func (s *session) note(format string, args ...any) {
	s.progress.Stop()
	_, _ = fmt.Fprintf(s.err, "belfry: "+format+"\n", render.Flat(args)...)
}

// shownZone returns the zone in which to print the times of a job. A terminal gets the local zone
// from all commands. Programs keep the job's.
func (s *session) shownZone(ofJob *time.Location) *time.Location {
	if s.outTTY && s.output != "json" {
		return time.Local
	}
	return ofJob
}

// stateWord returns the everyday word of a state for a terminal, and the exact state for programs.
func stateWord(state run.State, terminal bool) string {
	if terminal {
		return admin.StateWord(state)
	}
	return string(state)
}
