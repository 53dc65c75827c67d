package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// answer contains the flag --output, for commands that print an answer.
type answer struct {
	Output string `short:"o" enum:"table,wide,json" default:"table" env:"BELFRY_OUTPUT" help:"Output format: ${enum}; wide leaves out nothing."`
}

// asJSON prints v as Belfry's JSON, in which durations are whole milliseconds.
func (s *session) asJSON(v any) error {
	s.progress.stop()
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

// table is an answer in columns. Nothing in it is ever cut: a terminal that is too narrow gets fewer
// columns and wrapped prose (see fit). Scripts read what goes into a pipe, so those columns,
// words and times do not change between releases.
type table struct {
	columns []column
	minors  []string // headings, the least important first
	rows    [][]any
}

// column describes a column of a table.
type column struct {
	head  string // in a pipe
	title string // on a terminal and with -o wide

	prose, wideOnly, extra bool
}

// newTable returns a table with the given headings. A heading that ends in … marks prose,
// which can be wrapped.
func newTable(head ...string) *table {
	t := &table{}
	for _, h := range head {
		name, prose := strings.CutSuffix(h, "…")
		t.columns = append(t.columns, column{head: name, title: name, prose: prose})
	}
	return t
}

// minor names the columns that a narrow terminal can do without, the least important first.
func (t *table) minor(heads ...string) { t.minors = append(t.minors, heads...) }

// wideOnly names the columns that a terminal shows only with -o wide.
func (t *table) wideOnly(heads ...string) { t.change(heads, func(c *column) { c.wideOnly = true }) }

// extra names the columns that a pipe gets only with -o wide.
func (t *table) extra(heads ...string) { t.change(heads, func(c *column) { c.extra = true }) }

// rename gives a column another heading for people.
func (t *table) rename(head, title string) {
	t.change([]string{head}, func(c *column) { c.title = title })
}

func (t *table) change(heads []string, f func(*column)) {
	for i := range t.columns {
		if slices.Contains(heads, t.columns[i].head) {
			f(&t.columns[i])
		}
	}
}

// add adds a row. A cell is a time.Time, which is shown in the local zone, an inZone, a wording, an
// abbreviated ID, or anything else that fmt can print.
func (t *table) add(cells ...any) { t.rows = append(t.rows, cells) }

// inZone is a cell with a time in a certain zone.
type inZone struct {
	at   time.Time
	zone *time.Location
}

// wording is a cell that differs between a pipe and what is shown to people.
type wording struct{ piped, shown any }

// abbreviated is a cell with an ID of which commands accept the beginning. -o wide shows all of it.
type abbreviated struct{ short, whole string }

func runCell(id run.ID) abbreviated { return abbreviated{short(id), string(id)} }

// stateCell returns the exact state for a pipe, and its everyday word for people.
func stateCell(state run.State) wording { return wording{string(state), admin.StateWord(state)} }

// table prints t, or the text nothing if t has no rows.
func (s *session) table(t *table, nothing string) error {
	s.progress.stop()
	if len(t.rows) == 0 {
		_, err := fmt.Fprintln(s.err, nothing)
		return err
	}
	var l layout
	switch {
	case s.output == "wide":
		l = t.wide()
	case s.outTTY:
		l = t.fit(s.width, time.Now())
	default:
		l = t.piped()
	}
	if _, err := io.WriteString(s.out, l.String()); err != nil {
		return err
	}
	if l.hidden > 0 {
		_, err := fmt.Fprintf(s.err, "(-o wide shows %s)\n", counted(l.hidden, "more column"))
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

// zonedLayout is the layout of a whole time for people.
const zonedLayout = "2006-01-02 15:04:05 MST"

// when formats an instant for a sentence, in the local zone.
func when(at time.Time) string { return whenIn(at, time.Local) }

// whenIn formats an instant for a sentence: to the second, with its zone.
func whenIn(at time.Time, zone *time.Location) string {
	if at.IsZero() {
		return "-"
	}
	return at.In(zone).Format(zonedLayout)
}

// span formats a duration for people, with about three digits.
func span(d time.Duration) string {
	switch abs := d.Abs(); {
	case abs < time.Second:
		return d.Round(time.Millisecond).String()
	case abs < time.Minute:
		return d.Round(10 * time.Millisecond).String()
	}
	return d.Round(time.Second).String()
}

// shortLength is the number of characters of a run ID that lists show. They are usually
// unique.
const shortLength = 8

// short returns the first characters of a run ID.
func short(id run.ID) string {
	text := []rune(oneLine(string(id)))
	return string(text[:min(len(text), shortLength)])
}

// exit formats how an attempt ended, or "-" if it did not run.
func exit(o *run.Outcome) string { return orDash(oneLine(o.Exit())) }

func orDash(text string) string {
	if text == "" {
		return "-"
	}
	return text
}

// whyCell explains a run in a table. The cause comes first if the rest only repeats the
// exit code.
func whyCell(reason string, o *run.Outcome) string {
	if cause := o.Cause(); cause != "" && o.State == run.StateFailed && o.Reason == "" {
		return cause + " (" + run.Why(reason, o.WithoutOutput()) + ")"
	}
	return orDash(run.Why(reason, o))
}
