package cli

import (
	"fmt"
	"io"
	"log/slog"
	"os"

	"golang.org/x/term"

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
	progress       *progress
	secrets        map[string]string // variables with secrets of jobs, which hideSecrets removes
	drivers        executor.Drivers
}

func newSession(g *general, stdout, stderr io.Writer) *session {
	s := &session{out: &screen{w: stdout}, err: &screen{w: stderr}, rawOut: stdout, rawErr: stderr}
	s.outTTY, s.width = terminal(stdout)
	s.errTTY, _ = terminal(stderr)
	s.json = g.LogFormat == "json" || g.LogFormat == "auto" && !s.errTTY
	if err := s.level.UnmarshalText([]byte(g.LogLevel)); err != nil {
		s.level = slog.LevelInfo
	}
	s.log = newLogger(s.err, s.level, s.json)
	s.progress = newProgress(stderr, s.errTTY)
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

// terminal reports whether w is a terminal, and returns its width.
func terminal(w io.Writer) (bool, int) {
	f, ok := w.(*os.File)
	if !ok || !term.IsTerminal(int(f.Fd())) {
		return false, 0
	}
	width, _, err := term.GetSize(int(f.Fd()))
	if err != nil || width < 40 {
		width = 80
	}
	return true, width
}

func (s *session) printf(format string, args ...any) {
	s.progress.stop()
	_, _ = fmt.Fprintf(s.out, format, flat(args)...)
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
	s.progress.stop()
	_, _ = fmt.Fprintf(s.err, "belfry: "+format+"\n", flat(args)...)
}
