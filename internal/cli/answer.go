package cli

import (
	"fmt"
	"io"
	"time"

	"github.com/alecthomas/kong"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// answer contains the flag --output, for commands that print an answer.
type answer struct {
	Output string `short:"o" enum:"table,wide,json" default:"table" env:"BELFRY_OUTPUT" help:"Output format: ${enum}; wide leaves out nothing."`
}

// asJSON prints v as Belfry's JSON, in which durations are whole milliseconds.
func (s *session) asJSON(v any) error {
	s.progress.Stop()
	data, err := topic.Marshal(v)
	if err != nil {
		return fmt.Errorf("writing the answer: %w", err)
	}
	text := jsontext.Value(data)
	if err := text.Indent(); err != nil {
		return fmt.Errorf("writing the answer: %w", err)
	}
	_, err = fmt.Fprintln(s.out, string(text))
	return err
}

// outputOf returns the value of --output, or "" if the command has no such flag.
func outputOf(parsed *kong.Context) string {
	for _, f := range parsed.Flags() {
		if f.Name == "output" {
			return f.Target.String()
		}
	}
	return ""
}

// table prints t, or the text nothing if t has no rows.
func (s *session) table(t *render.Table, nothing string) error {
	s.progress.Stop()
	if t.Empty() {
		_, err := fmt.Fprintln(s.err, nothing)
		return err
	}
	var l render.Layout
	switch {
	case s.output == "wide":
		if !s.outTTY {
			t.FixColumns()
		}
		l = t.Wide()
	case s.outTTY:
		l = t.Fit(s.width, time.Now())
	default:
		l = t.Piped()
	}
	if _, err := io.WriteString(s.out, l.String()); err != nil {
		return err
	}
	if l.Hidden > 0 {
		l.Remark = "(-o wide shows " + counted(l.Hidden, "more column") + ")"
	}
	if l.Remark != "" {
		_, err := fmt.Fprintln(s.err, l.Remark)
		return err
	}
	return nil
}

// oneMore returns the limit to ask a backend for, so that its answer shows whether a list is cut.
func oneMore(limit int) int {
	if limit <= 0 || limit >= admin.MaxRows {
		return limit
	}
	return limit + 1
}

// cutNote says that a list has only its latest rows, and how to see the others. A program that
// asks for JSON is not told, because it may read both outputs as one.
func (s *session) cutNote(shown int, rows, advice string) {
	if s.output == "json" && !s.errTTY {
		return
	}
	s.note("there are more %s than the latest %d; %s", rows, shown, advice)
}
