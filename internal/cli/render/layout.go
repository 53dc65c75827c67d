package render

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
	"unicode"

	"golang.org/x/text/width"
)

// Widths are counted in the cells of a terminal.
const (
	// Gap separates columns.
	Gap = 2
	// minProse is the width to which prose is wrapped at least, and minLastProse that for the last
	// column, which has whole sentences.
	minProse, minLastProse = 20, 36
	// minName is the width below which a column of names does not shrink.
	minName = 12
	// withoutYear is how near to now a time must be to be clear without its year.
	withoutYear = 150 * 24 * time.Hour
)

// Layout is a table as text, with the width of each column.
type Layout struct {
	columns []*textColumn
	// below is the last column if it has no room beside the others. Its cells follow their rows.
	below  *textColumn
	width  int    // of a line; 0 if it is unlimited
	Hidden int    // columns for which there is no room
	Remark string // for people, so it goes to stderr
}

// textColumn is a column as text.
type textColumn struct {
	column
	cells   []string    // the heading, then a cell for each row
	times   []time.Time // the time of each cell, in its zone, or zero; it ends with the last time
	natural int         // the width of the widest cell
	width   int
}

// form is what a table is written for.
type form int

const (
	forPipe form = iota
	forTerminal
	forWide
)

// text returns the columns of a form.
func (t *Table) text(f form) []*textColumn {
	var all []*textColumn
	for i, c := range t.columns {
		if f == forPipe && c.extra || f == forTerminal && c.wideOnly {
			continue
		}
		text := &textColumn{column: c, cells: make([]string, 0, 1+len(t.rows))}
		text.add(Wording{c.head, c.title}, f)
		for _, row := range t.rows {
			text.add(row[i], f)
		}
		if f == forPipe {
			text.format(time.DateTime)
		} else {
			text.format(zonedLayout)
		}
		all = append(all, text)
	}
	return all
}

func (c *textColumn) add(cell any, f form) {
	text, at := "-", time.Time{}
	switch v := cell.(type) {
	case Wording:
		if cell = v.Shown; f == forPipe {
			cell = v.Piped
		}
		c.add(cell, f)
		return
	case abbreviated:
		if text = v.short; f == forWide {
			text = OneLine(v.whole)
		}
	case time.Time:
		at = v.Local()
	case InZone:
		at = v.At.In(v.Zone)
	case string:
		text = OneLine(v)
	default:
		text = OneLine(fmt.Sprint(v))
	}
	if !at.IsZero() {
		c.times = append(c.times, make([]time.Time, len(c.cells)-len(c.times))...)
		c.times = append(c.times, at)
	}
	c.cells = append(c.cells, text)
}

// format writes the times with a layout, and measures the column.
func (c *textColumn) format(pattern string) {
	c.natural = 0
	for i, at := range c.times {
		if !at.IsZero() {
			c.cells[i] = at.Format(pattern)
		}
	}
	for _, cell := range c.cells {
		c.natural = max(c.natural, TextWidth(cell))
	}
	c.width = c.natural
}

// shorten leaves out of the times what all of them can do without: the year, and seconds of 00.
func (c *textColumn) shorten(now time.Time) {
	day, clock := "Jan 02", " 15:04"
	for _, at := range c.times {
		if !at.IsZero() && at.Sub(now).Abs() > withoutYear {
			day = time.DateOnly
		}
		if !at.IsZero() && at.Second() != 0 {
			clock = " 15:04:05"
		}
	}
	c.format(day + clock + " MST")
}

func (c *textColumn) hasTimes() bool {
	return slices.ContainsFunc(c.times, func(at time.Time) bool { return !at.IsZero() })
}

// filled returns the number of rows whose cell is not blank.
func (c *textColumn) filled() int { return len(slices.DeleteFunc(slices.Clone(c.cells[1:]), blank)) }

// uniform reports whether at least four in five rows have the same cell, which may be blank. Two rows are too few to tell.
func (c *textColumn) uniform() bool {
	rows, counts, commonest := c.cells[1:], map[string]int{}, 0
	for _, cell := range rows {
		counts[cell]++
		commonest = max(commonest, counts[cell])
	}
	return len(rows) > 2 && 5*commonest >= 4*len(rows)
}

// usualWidth returns the width of the column without the cells that are wider than long, if those
// are few. They get a line of their own, so that they do not push out the minor columns of all rows.
func (c *textColumn) usualWidth(long int) int {
	usual, others := 0, 0
	for _, cell := range c.cells {
		if n := TextWidth(cell); n <= long {
			usual = max(usual, n)
		} else {
			others++
		}
	}
	if 2*others >= len(c.cells)-1 {
		return c.natural
	}
	return usual
}

func blank(cell string) bool { return cell == "" || cell == "-" }

// Piped returns the layout for a script. Its times have no zone, so a remark names it.
func (t *Table) Piped() Layout {
	l := Layout{columns: t.text(forPipe)}
	var zones []string
	for _, c := range l.columns {
		for _, at := range c.times {
			if zone, _ := at.Zone(); !at.IsZero() && !slices.Contains(zones, zone) {
				zones = append(zones, zone)
			}
		}
	}
	if len(zones) > 0 {
		l.Remark = "(times in " + strings.Join(zones, " and ") + ")"
	}
	return l
}

// Wide returns the layout with all columns, and one line for each row.
func (t *Table) Wide() Layout { return Layout{columns: t.text(forWide)} }

// Fit returns the layout for a terminal. If the table is too wide, it shortens the times without
// loss, wraps prose, and keeps as many minor columns as have room. Those that say little go first.
func (t *Table) Fit(width int, now time.Time) Layout {
	all := slices.DeleteFunc(t.text(forTerminal), func(c *textColumn) bool {
		optional := c.prose || slices.Contains(t.minors, c.head)
		return optional && c.filled() == 0
	})
	l := Layout{columns: all, width: width}
	if l.spare() >= 0 {
		return l
	}
	for _, c := range all {
		c.shorten(now)
		if c.prose {
			c.width = min(c.natural, minProse)
		} else if !c.hasTimes() {
			c.width = c.usualWidth(width / 2)
		}
	}
	varied, uniform := t.optionalColumns(all)
	l.columns = slices.DeleteFunc(slices.Clone(all), func(c *textColumn) bool { return slices.Contains(varied, c) || slices.Contains(uniform, c) })
	l.placeRemark(all, varied)
	l.shrink()
	l.addWhereRoom(varied)
	if l.Hidden == 0 {
		l.addWhereRoom(uniform)
	} else {
		l.Hidden += len(uniform)
	}
	slices.SortFunc(l.columns, func(a, b *textColumn) int { return slices.Index(all, a) - slices.Index(all, b) })
	for _, c := range slices.Backward(l.columns) {
		if more := c.natural - c.width; c.prose || more <= l.spare() {
			c.width += max(0, min(l.spare(), more))
		}
	}
	return l
}

// optionalColumns returns the minor and the empty columns, the most important first.
func (t *Table) optionalColumns(all []*textColumn) (varied, uniform []*textColumn) {
	for _, head := range slices.Backward(t.minors) {
		switch i := slices.IndexFunc(all, func(c *textColumn) bool { return c.head == head }); {
		case i < 0:
		case all[i].uniform():
			uniform = append(uniform, all[i])
		default:
			varied = append(varied, all[i])
		}
	}
	for _, c := range all[1:] {
		if c.filled() == 0 {
			uniform = append(uniform, c)
		}
	}
	return varied, uniform
}

// placeRemark moves a last column of prose below the rows if it has no room, or if it would push
// out columns that say more.
func (l *Layout) placeRemark(all, varied []*textColumn) {
	if len(l.columns) < 2 || !l.columns[len(l.columns)-1].prose {
		return
	}
	last := l.columns[len(l.columns)-1]
	last.width = min(last.natural, minLastProse)
	needed := 0 // beside l.columns
	switch rows := len(last.cells) - 1; {
	case 2*last.filled() < rows:
		whole := Layout{columns: all, width: l.width}
		needed = l.spare() - whole.spare()
	case len(varied) == 0:
	case last.filled() < rows || last.uniform():
		needed = Gap + varied[0].width
	}
	if l.spare() < needed {
		l.columns, l.below = l.columns[:len(l.columns)-1], last
	}
}

// addWhereRoom adds the columns that fit, and counts the others. Prose is narrowed rather than hidden.
func (l *Layout) addWhereRoom(columns []*textColumn) {
	for _, c := range columns {
		room := l.spare() - Gap
		if c.prose && room >= minName {
			c.width = min(c.width, room)
		}
		if c.width <= room {
			l.columns = append(l.columns, c)
		} else {
			l.Hidden++
		}
	}
}

// spare returns the width that the columns leave free, which is negative if they are too wide.
func (l *Layout) spare() int {
	spare := l.width + Gap
	for _, c := range l.columns {
		spare -= c.width + Gap
	}
	return spare
}

// shrink narrows the widest columns until all fit. A cell that is wider than its column ends its line.
func (l *Layout) shrink() {
	for l.spare() < 0 {
		var widest *textColumn
		for _, c := range l.columns {
			if c.width > minName && !c.hasTimes() && (widest == nil || c.width > widest.width) {
				widest = c
			}
		}
		if widest == nil {
			return
		}
		widest.width--
	}
}

// String returns the lines of the table.
func (l *Layout) String() string {
	if len(l.columns) == 0 {
		return ""
	}
	w := lineWriter{width: l.width}
	if w.width == 0 {
		w.width = math.MaxInt32
	}
	for row := range l.columns[0].cells {
		l.writeRow(&w, row)
		if l.below == nil || row == 0 || blank(l.below.cells[row]) {
			continue
		}
		label := "  " + strings.ToLower(l.below.title) + ":"
		w.put(label, 0)
		for _, line := range Wrap(l.below.cells[row], l.width-len(label)-Gap) {
			w.put(line, len(label)+Gap)
			w.endLine()
		}
		w.endLine()
	}
	return w.b.String()
}

func (l *Layout) writeRow(w *lineWriter, row int) {
	parts, height := make([][]string, len(l.columns)), 1
	for i, c := range l.columns {
		if parts[i] = c.cells[row : row+1]; c.prose {
			parts[i] = Wrap(c.cells[row], c.width)
		}
		height = max(height, len(parts[i]))
	}
	for line := range height {
		at := 0
		for i, c := range l.columns {
			if line < len(parts[i]) {
				w.put(parts[i][line], at)
			}
			at += c.width + Gap
		}
		w.endLine()
	}
}

// lineWriter places texts on lines of a limited width.
type lineWriter struct {
	b           strings.Builder
	width, used int
}

// put writes text at a position, or further left if it would leave the line. It begins a
// new line if that place is taken.
func (w *lineWriter) put(text string, at int) {
	if text = strings.TrimRight(text, " "); text == "" {
		return
	}
	n := TextWidth(text)
	at = max(0, min(at, w.width-n))
	if at < w.used+Gap {
		w.endLine()
	}
	w.b.WriteString(strings.Repeat(" ", at-w.used) + text)
	w.used = at + n
}

// endLine ends the line, unless it is empty.
func (w *lineWriter) endLine() {
	if w.used > 0 {
		w.b.WriteByte('\n')
	}
	w.used = 0
}

// Wrap breaks text at blanks into lines of at most that width. A longer word stays whole.
func Wrap(text string, width int) []string {
	if TextWidth(text) <= width {
		return []string{text}
	}
	var lines []string
	used := 0
	for word := range strings.FieldsSeq(text) {
		n := TextWidth(word)
		if used += 1 + n; len(lines) == 0 || used > width {
			lines, used = append(lines, word), n
			continue
		}
		lines[len(lines)-1] += " " + word
	}
	return lines
}

// TextWidth returns the width of text on a terminal.
func TextWidth(text string) (n int) {
	for _, r := range text {
		if r <= unicode.MaxASCII {
			n++
			continue
		}
		if kind := width.LookupRune(r).Kind(); kind == width.EastAsianWide || kind == width.EastAsianFullwidth {
			n += 2
		} else if !unicode.Is(unicode.Mn, r) {
			n++
		}
	}
	return n
}

// Pad appends blanks to text until it has that width.
func Pad(text string, width int) string {
	return text + strings.Repeat(" ", max(0, width-TextWidth(text)))
}
