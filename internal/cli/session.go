package cli

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"sync"
	"time"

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

// progress shows on a terminal what a command is doing if it takes longer than
// a second.
type progress struct {
	w io.Writer

	mu      sync.Mutex
	doing   string
	records int
	since   time.Time
	done    chan struct{}
	shown   bool
}

func newProgress(w io.Writer, tty bool) *progress {
	p := &progress{w: w, since: time.Now(), done: make(chan struct{})}
	if tty {
		go p.draw()
	}
	return p
}

// say sets what the command is doing.
func (p *progress) say(doing string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.doing, p.records = oneLine(doing), 0
}

// count counts a record that was read.
func (p *progress) count() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.records++
}

func (p *progress) draw() {
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-p.done:
			return
		case <-tick.C:
			p.line()
		}
	}
}

func (p *progress) line() {
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case <-p.done:
		return
	default:
	}
	if waited := time.Since(p.since); p.doing != "" && waited > time.Second {
		p.shown = true
		_, _ = fmt.Fprintf(p.w, "\r\x1b[K%s … %d records, %.0f s", p.doing, p.records, waited.Seconds())
	}
}

// stop erases the line and ends the display. It may be called several times.
func (p *progress) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case <-p.done:
		return
	default:
		close(p.done)
	}
	if p.shown {
		_, _ = fmt.Fprint(p.w, "\r\x1b[K")
	}
}
