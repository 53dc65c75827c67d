package sim

import (
	"fmt"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// traceLine is a line of the trace: an actor, a run, and an event.
type traceLine struct {
	at   time.Duration
	time time.Time
	who  string
	job  string
	run  run.ID
	text string
}

func (w *world) trace(who, job string, id run.ID, format string, args ...any) {
	if w.cfg.Trace {
		w.entries = append(w.entries, traceLine{w.now, w.real(w.now), who, job, id, fmt.Sprintf(format, args...)})
	}
}

func clock(t time.Time) string { return t.UTC().Format("15:04:05.000") }

func date(t time.Time) string { return t.UTC().Format(time.DateTime) }

// storyMost is the maximum number of violations with a complete story.
const storyMost = 3

// explain returns the lines about the first violations: those about their runs,
// and the faults at that time. Without violations, it returns the whole trace.
func (w *world) explain(r check.Report) string {
	var b strings.Builder
	if len(r.Violations) == 0 || w.cfg.Whole {
		for _, e := range w.entries {
			w.printLine(&b, e)
		}
		return b.String()
	}
	for i, v := range r.Violations {
		if i == storyMost {
			fmt.Fprintf(&b, "… and %d more\n", len(r.Violations)-i)
			break
		}
		fmt.Fprintf(&b, "%s\n", v)
		w.printViolation(&b, v)
	}
	return b.String()
}

func (w *world) printViolation(b *strings.Builder, v check.Violation) {
	first, last := time.Duration(-1), time.Duration(0)
	for _, e := range w.entries {
		if e.run == v.Run && v.Run != "" {
			if first < 0 {
				first = e.at
			}
			last = e.at
		}
	}
	if first < 0 {
		first = v.At.Sub(w.cfg.Start)
		last = first
	}
	for _, e := range w.entries {
		asked := e.who == "users" && e.job == v.Job
		if !asked && (e.at < first-40*time.Second || e.at > last+time.Second) {
			continue
		}
		if asked || e.run == v.Run || e.job == "" || e.job == v.Job && e.run == "" {
			w.printLine(b, e)
		}
	}
}

func (w *world) printLine(b *strings.Builder, e traceLine) {
	what := e.job
	if e.run != "" {
		what += " " + string(e.run[:8])
	}
	fmt.Fprintf(b, "  %s %-6s %-18s %s\n", clock(e.time), e.who, what, e.text)
}
