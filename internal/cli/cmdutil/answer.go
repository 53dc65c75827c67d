package cmdutil

import (
	"encoding/json/jsontext"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/worker/image"
)

// OutputFlag contains the flag --output, for commands that print an answer.
type OutputFlag struct {
	Output string `short:"o" enum:"table,wide,json" default:"table" env:"BELFRY_OUTPUT" help:"Output format: ${enum}; wide shows all columns."`
}

// PrintJSON prints v as Belfry's JSON, in which durations are whole milliseconds.
func (s *Session) PrintJSON(v any) error {
	s.Progress.Stop()
	data, err := topic.Marshal(v)
	if err != nil {
		return fmt.Errorf("writing the output: %w", err)
	}
	text := jsontext.Value(data)
	if err := text.Indent(); err != nil {
		return fmt.Errorf("writing the output: %w", err)
	}
	_, err = fmt.Fprintln(s.Out, string(text))
	return err
}

// OutputOf returns the value of --output, or "" if the command has no such flag.
func OutputOf(parsed *kong.Context) string {
	for _, f := range parsed.Flags() {
		if f.Name == "output" {
			return f.Target.String()
		}
	}
	return ""
}

// Table prints t, or the text nothing if t has no rows.
func (s *Session) Table(t *render.Table, nothing string) error {
	s.Progress.Stop()
	if t.Empty() {
		_, err := fmt.Fprintln(s.Err, nothing)
		return err
	}
	var l render.Layout
	switch {
	case s.Output == "wide":
		if !s.OutTTY {
			t.FixColumns()
		}
		l = t.Wide()
	case s.OutTTY:
		l = t.Fit(s.Width, time.Now())
	default:
		l = t.Piped()
	}
	if _, err := io.WriteString(s.Out, l.String()); err != nil {
		return err
	}
	if l.Hidden > 0 {
		l.Remark = "(-o wide shows " + Counted(l.Hidden, "more column") + ")"
	}
	if l.Remark != "" {
		_, err := fmt.Fprintln(s.Err, l.Remark)
		return err
	}
	return nil
}

// OneMore returns the limit to ask a backend for, so that its answer shows whether a list is cut.
func OneMore(limit int) int {
	if limit <= 0 || limit >= paging.MaxRows {
		return limit
	}
	return limit + 1
}

// CutNote says that a list has only its latest rows, and how to see the others. A program that
// asks for JSON is not told, because it may read both outputs as one.
func (s *Session) CutNote(shown int, rows, advice string) {
	if s.Output == "json" && !s.ErrTTY {
		return
	}
	s.Note("there are more %s than the %d shown here; %s", rows, shown, advice)
}

// Show answers with images.
func (a *OutputFlag) Show(s *Session, images []image.Image, none string) error {
	if a.Output == "json" {
		return s.PrintJSON(images)
	}
	t := render.NewTable("IMAGE…", "DIGEST", "SIZE", "USED")
	t.Minor("SIZE")
	for _, i := range images {
		var used any = i.Used
		if i.InUse {
			used = "now"
		}
		size := fmt.Sprintf("%.1f MiB", float64(i.Bytes)/float64(job.MiB))
		t.Add(render.OrDash(strings.Join(i.Names, ", ")), render.Abbreviate(i.Digest[:len("sha256:")+12], i.Digest), size, used)
	}
	return s.Table(t, none)
}

// Counted returns "1 file" or "2 files".
func Counted(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// SetAside says that a job is set aside, why, and what to do about it.
func SetAside(job, why string) string {
	text := fmt.Sprintf("job %s is stopped by an error and does not run: %s", job, run.Words(why))
	if why == run.ReasonOversized {
		text += "; it continues when you apply a new definition"
	}
	return text
}
