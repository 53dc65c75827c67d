package roles

import (
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker"
)

// lines prints a line for each event of a run: aligned columns for people, or
// JSON.
type lines struct {
	s      *cmdutil.Session
	quiet  bool
	tracer *worker.Tracer // if it is not nil, lines name the trace of their run
	json   *slog.Logger

	mu    sync.Mutex
	width int // of the job column; grows with the names
}

func newLines(s *cmdutil.Session, quiet bool) *lines {
	l := &lines{s: s, quiet: quiet, width: 12}
	if s.JSONLog {
		l.json = render.NewLogger(s.Out, slog.LevelInfo, true)
	}
	return l
}

// line contains the fields of a line.
type line struct {
	at      time.Time
	what    string
	job     string
	run     run.ID
	attempt int
	member  string
	host    string // of a child
	due     time.Time
	late    time.Duration
	timed   bool // whether late is known
	took    time.Duration
	exit    string
	why     string // a code or an explanation
}

// explanation returns the reason in words. Programs read the column with "returned" or "dropped", so
// the explanation says what those mean.
func (n *line) explanation() string {
	why := run.Words(n.why)
	switch n.what {
	case "returned":
		return "not started here, and handed back to the scheduler: " + why
	case "dropped":
		return "not started: " + why
	}
	return why
}

// scheduled prints an event of a scheduler, if it interests people. It leaves
// out runs that are put on a queue, because their start will be printed.
func (l *lines) scheduled(e run.Event) {
	n := line{at: e.At, job: e.Job, run: e.Run, attempt: e.Attempt, member: e.By, due: e.Due, host: e.Host, why: e.Reason}
	switch e.Type {
	case run.EventSkipped:
		n.what = "skipped"
		switch {
		case e.Count > 1:
			n.why = fmt.Sprintf("%s: %d due times up to %s", run.Words(e.Reason), e.Count, render.When(e.Through))
		case !e.Through.IsZero():
			n.why = fmt.Sprintf("%s: all due times up to %s", run.Words(e.Reason), render.When(e.Through))
		}
	case run.EventRetrying:
		n.what, n.why = "retrying", "next attempt at "+e.NotBefore.Local().Format("15:04:05 MST")
	case run.EventLost:
		n.what = "lost"
	case run.EventEnded:
		if e.HostResults == nil && (e.Host == "" || e.State != run.StateSkipped) && e.State != run.StateDead && (e.State != run.StateCancelled || e.Outcome != nil) {
			return // the worker's line contains this
		}
		n.what, n.why = string(e.State), run.Why(e.Reason, e.Outcome)
		if e.HostResults != nil && n.why == "" {
			n.why = "on " + runs.HostsText(e.HostResults.Total())
		}
	case run.EventEnqueued, run.EventRecalling, run.EventDeferred, run.EventLate, run.EventWithdrawn, run.EventDiscarded, run.EventMarked, run.EventClockSetBack, run.EventSignal, run.EventBackfill, run.EventClaimed, run.EventStarting, run.EventFinished, run.EventReturned, run.EventDropped:
		fallthrough
	default:
		return
	}
	l.write(n)
}

// ran prints an event of a worker.
func (l *lines) ran(e run.Event, r run.Run) {
	n := line{at: e.At, job: e.Job, run: e.Run, attempt: e.Attempt, member: e.By, due: r.Due, host: r.Host, why: e.Reason}
	switch e.Type {
	case run.EventStarting:
		// The start is announced a little early, so only a positive value means
		// anything.
		n.what, n.late = "started", e.At.Sub(r.NotBefore)
		n.timed = n.late > 0
	case run.EventFinished:
		if e.Outcome == nil {
			return
		}
		o := e.Outcome
		n.what, n.why = string(o.State), o.Reason
		if o.StartFailure != "" {
			n.why = run.Ending(o)
		}
		if !o.StartedAt.IsZero() {
			n.late, n.timed = o.StartedAt.Sub(r.NotBefore), true
			n.took, n.exit = o.Duration(), render.Exit(o)
		}
	case run.EventReturned:
		n.what = "returned"
	case run.EventDropped:
		n.what = "dropped"
	case run.EventEnqueued, run.EventSkipped, run.EventRecalling, run.EventRetrying, run.EventLost, run.EventDeferred, run.EventEnded, run.EventLate, run.EventWithdrawn, run.EventDiscarded, run.EventMarked, run.EventClockSetBack, run.EventSignal, run.EventBackfill, run.EventClaimed:
		fallthrough
	default:
		return
	}
	l.write(n)
}

func (l *lines) write(n line) {
	if l.quiet {
		return
	}
	if l.json != nil {
		l.writeJSON(n)
		return
	}
	n.job = render.OneLine(n.job)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.width = min(max(l.width, render.TextWidth(n.job)), 32)
	clock := render.ClockLayout
	if l.s.OutTTY {
		clock += " MST"
	}
	text := fmt.Sprintf("%s  %s  %s  %s", n.at.Local().Format(clock), render.Pad(n.what, 9), render.Pad(n.job, l.width), render.Pad(render.Short(n.run), 8))
	if n.attempt > 0 {
		text += fmt.Sprintf("  #%d", n.attempt)
	}
	text += "  " + n.member
	if n.host != "" {
		text += "  host " + n.host
	}
	if n.timed {
		text += "  late " + render.Span(n.late)
	}
	if n.exit != "" {
		text += fmt.Sprintf("  exit %s  took %s", n.exit, render.Span(n.took))
	}
	if n.why != "" {
		text += "  (" + n.explanation() + ")"
	}
	if l.tracer != nil && n.run != "" {
		text += "  trace " + l.tracer.TraceID(n.run)
	}
	_, _ = fmt.Fprintln(l.s.Out, render.OneLine(text)) // ignored: the runs must continue if nobody reads the output
}

func (l *lines) writeJSON(n line) {
	attrs := []any{"event", n.what, "job", n.job, "run", n.run, "attempt", n.attempt, "member", n.member, "due", n.due.UTC()}
	if n.host != "" {
		attrs = append(attrs, "host", n.host)
	}
	if n.timed {
		attrs = append(attrs, "late_ms", n.late.Milliseconds())
	}
	if n.exit != "" {
		attrs = append(attrs, "exit", n.exit, "took_ms", n.took.Milliseconds())
	}
	if n.why != "" {
		attrs = append(attrs, "why", n.why)
	}
	if l.tracer != nil && n.run != "" {
		attrs = append(attrs, "trace_id", l.tracer.TraceID(n.run))
	}
	l.json.Info("run", attrs...)
}
