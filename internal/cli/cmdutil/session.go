package cmdutil

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"syscall"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/outputlog"
)

// Session contains the outputs of a command and what is known about the
// terminal.
type Session struct {
	// Out and err escape control characters; RawOut and RawErr do not.
	Out, Err       io.Writer
	RawOut, RawErr io.Writer

	Log            *slog.Logger
	Level          slog.Level
	JSONLog        bool // whether the log is in JSON
	OutTTY, ErrTTY bool
	Width          int    // width of the terminal; 0 if out is not a terminal
	Output         string // the value of --output, if the command has it
	Progress       *render.Progress
	Secrets        map[string]string // variables with secrets of jobs, which HideSecrets removes
	Drivers        executor.Drivers
	OpenTracer     worker.TracerOpener
	// OutQueue is nil unless QueueLogs has been called.
	OutQueue *outputlog.Log

	errQueue  *outputlog.Log
	unwritten error // the last error of Printf
	// reachedKafka says that a broker has answered the last Dial.
	reachedKafka bool
}

// NewSession returns the session of a command that writes to stdout and stderr.
func NewSession(logLevel, logFormat string, stdout, stderr io.Writer) *Session {
	s := &Session{Out: render.NewScreen(stdout), Err: render.NewScreen(stderr), RawOut: stdout, RawErr: stderr}
	s.OutTTY, s.Width = render.Terminal(stdout)
	s.ErrTTY, _ = render.Terminal(stderr)
	s.JSONLog = logFormat == "json" || logFormat == "auto" && !s.ErrTTY
	if err := s.Level.UnmarshalText([]byte(logLevel)); err != nil {
		s.Level = slog.LevelInfo
	}
	s.Log = render.NewLogger(s.Err, s.Level, s.JSONLog)
	s.Progress = render.NewProgress(stderr, s.ErrTTY)
	return s
}

// QuietLog returns the logger for commands that print an answer and exit. They
// return their errors, so it logs only at level debug.
func (s *Session) QuietLog() *slog.Logger {
	if s.Level <= slog.LevelDebug {
		return s.Log
	}
	return slog.New(slog.DiscardHandler)
}

// Printf prints a part of the answer.
func (s *Session) Printf(format string, args ...any) {
	s.Progress.Stop()
	_, err := fmt.Fprintf(s.Out, format, render.Flat(args)...)
	if err != nil && !errors.Is(err, syscall.EPIPE) {
		s.unwritten = err
	}
}

// OutputError returns an error if a part of the answer was lost. After "token rotate > FILE" on a full
// disk, nobody has the new token.
func (s *Session) OutputError() error {
	if s.unwritten != nil {
		return fmt.Errorf("the command has done its work, but could not write its output: %w", s.unwritten)
	}
	return nil
}

// Verbatim returns the writers for a run's output. Files and pipes get it
// unchanged, a terminal only if raw is set.
func (s *Session) Verbatim(raw bool) (out, err io.Writer) {
	out, err = s.RawOut, s.RawErr
	if s.OutTTY && !raw {
		out = s.Out
	}
	if s.ErrTTY && !raw {
		err = s.Err
	}
	return out, err
}

// Note prints a message to standard error.
func (s *Session) Note(format string, args ...any) {
	s.Progress.Stop()
	_, _ = fmt.Fprintf(s.Err, "belfry: "+format+"\n", render.Flat(args)...)
}

// ShownZone returns the zone in which to print the times of a job. A terminal gets the local zone
// from all commands. Programs keep the job's.
func (s *Session) ShownZone(ofJob *time.Location) *time.Location {
	if s.OutTTY && s.Output != "json" {
		return time.Local
	}
	return ofJob
}

// StateWord returns the everyday word of a state for a terminal, and the exact state for programs.
func StateWord(state run.State, terminal bool) string {
	if terminal {
		return waits.StateWord(state)
	}
	return string(state)
}

// NoteAll prints the warnings of a request. A program that asks for JSON finds them there, and may read
// both outputs as one.
func (s *Session) NoteAll(warnings []string) {
	for i := 0; i < len(warnings) && (s.Output != "json" || s.ErrTTY); i++ {
		s.Note("%s", warnings[i])
	}
}

// MakeOutputPrivate keeps other users from the file that a shell has created for the output.
func (s *Session) MakeOutputPrivate() {
	if out, ok := s.RawOut.(*os.File); ok {
		if info, err := out.Stat(); err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o077 != 0 && out.Chmod(0o600) != nil {
			s.Note("others can read the file; run chmod 600 on it")
		}
	}
}

// Warn prints a warning about the topics.
func (s *Session) Warn(text string) { s.Note("%s", text) }
