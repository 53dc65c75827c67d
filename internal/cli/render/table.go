package render

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Table is an answer in columns. Nothing in it is ever cut: a terminal that is too narrow gets fewer
// columns and wrapped prose (see Fit). Scripts read what goes into a pipe, so those columns,
// words and times do not change between releases.
type Table struct {
	columns []column
	minors  []string // headings, the least important first
	rows    [][]any
}

// column describes a column of a table.
type column struct {
	head  string // in a pipe
	title string // on a terminal and with -o wide

	prose, wideOnly, extra, ifUsed bool
}

// NewTable returns a table with the given headings. A heading that ends in … marks prose,
// which can be wrapped.
func NewTable(head ...string) *Table {
	t := &Table{}
	for _, h := range head {
		name, prose := strings.CutSuffix(h, "…")
		t.columns = append(t.columns, column{head: name, title: name, prose: prose})
	}
	return t
}

// Minor names the columns that a narrow terminal can do without, the least important first.
func (t *Table) Minor(heads ...string) { t.minors = append(t.minors, heads...) }

// WideOnly names the columns that a terminal shows only with -o wide.
func (t *Table) WideOnly(heads ...string) { t.change(heads, func(c *column) { c.wideOnly = true }) }

// Extra names the columns that a pipe gets only with -o wide.
func (t *Table) Extra(heads ...string) { t.change(heads, func(c *column) { c.extra = true }) }

// ExtraIfUsed is like Extra, but removes the column if all its cells are a dash. It comes after the last Add.
func (t *Table) ExtraIfUsed(head string) {
	i := slices.IndexFunc(t.columns, func(c column) bool { return c.head == head })
	if t.Extra(head); slices.ContainsFunc(t.rows, func(row []any) bool { return row[i] != "-" }) {
		t.columns[i].ifUsed = true
		return
	}
	t.Remove(head)
}

// FixColumns moves the column of ExtraIfUsed to the end of the last one, which is free text. Scripts need columns that do not come and go.
func (t *Table) FixColumns() {
	i := slices.IndexFunc(t.columns, func(c column) bool { return c.ifUsed })
	if i < 0 {
		return
	}
	for _, row := range t.rows {
		if last := &row[len(row)-1]; row[i] != "-" {
			*last = fmt.Sprintf("%s (%s %q)", *last, strings.ToLower(t.columns[i].head), row[i])
		}
	}
	t.Remove(t.columns[i].head)
}

// Remove removes a column. It comes after the last Add.
func (t *Table) Remove(head string) {
	i := slices.IndexFunc(t.columns, func(c column) bool { return c.head == head })
	t.columns = slices.Delete(t.columns, i, i+1)
	for r := range t.rows {
		t.rows[r] = slices.Delete(t.rows[r], i, i+1)
	}
}

// Rename gives a column another heading for people.
func (t *Table) Rename(head, title string) {
	t.change([]string{head}, func(c *column) { c.title = title })
}

func (t *Table) change(heads []string, f func(*column)) {
	for i := range t.columns {
		if slices.Contains(heads, t.columns[i].head) {
			f(&t.columns[i])
		}
	}
}

// Add adds a row. A cell is a time.Time, which is shown in the local zone, an InZone, a Wording, a
// RunCell, or anything else that fmt can print.
func (t *Table) Add(cells ...any) { t.rows = append(t.rows, cells) }

// Empty reports whether the table has no rows.
func (t *Table) Empty() bool { return len(t.rows) == 0 }

// InZone is a cell with a time in a certain zone.
type InZone struct {
	At   time.Time
	Zone *time.Location
}

// Wording is a cell that differs between a pipe and what is shown to people.
type Wording struct{ Piped, Shown any }

// abbreviated is a cell with an ID of which commands accept the beginning. -o wide shows all of it.
type abbreviated struct{ short, whole string }

// Abbreviate returns the cell for an ID and its short form.
func Abbreviate(short, whole string) any { return abbreviated{short, whole} }

// RunCell returns the cell for the ID of a run.
func RunCell(id run.ID) any { return Abbreviate(Short(id), string(id)) }

// StateCell returns the exact state for a pipe, and its everyday word for people.
func StateCell(state run.State) Wording { return Wording{string(state), waits.StateWord(state)} }
