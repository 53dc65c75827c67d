package charts

import (
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// The cells of a heat map, and the room for what is written beside them.
const (
	cellHeight = 18
	cellGap    = 2
	rowRoom    = 62
	columnRoom = 16
	markSize   = 6
)

// Heat is a heat map: rows of cells.
type Heat struct {
	Width, Height int
	Cells         []Bar
	Marks         []Bar // on cells that are special
	Rows, Columns []heatLabel
	Links         bool // the labels of rows are links
	Label         string

	// The labels of rows are a picture of their own, so that they stay in view when
	// the cells are scrolled. These are the widths of both, and their percentages.
	LabelWidth, CellsWidth int
	LabelShare, CellsShare float64

	cellWidth int
}

// heatLabel is a text beside a heat map.
type heatLabel struct {
	X, Y int
	Text string
	Href string
}

// NewHeat makes an empty map of so many rows and columns, with cells of that
// width.
func NewHeat(rows, columns, cellWidth int, label string) Heat {
	cells := columns * (cellWidth + cellGap)
	share := 100 * rowRoom / float64(rowRoom+cells)
	return Heat{
		Width: rowRoom + cells, Height: columnRoom + rows*(cellHeight+cellGap), Label: label, cellWidth: cellWidth,
		LabelWidth: rowRoom, CellsWidth: cells, LabelShare: share, CellsShare: 100 - share,
	}
}

// at returns the position of a cell.
func (h *Heat) at(row, column int) Bar {
	return Bar{X: rowRoom + column*(h.cellWidth+cellGap), Y: columnRoom + row*(cellHeight+cellGap), W: h.cellWidth, H: cellHeight}
}

// Row labels a row. href may be empty.
func (h *Heat) Row(i int, text, href string) {
	h.Links = h.Links || href != ""
	h.Rows = append(h.Rows, heatLabel{0, h.at(i, 0).Y + 13, text, href})
}

// Column labels a column.
func (h *Heat) Column(i int, text string) {
	h.Columns = append(h.Columns, heatLabel{h.at(0, i).X, 11, text, ""})
}

// Cell draws a cell. href may be empty.
func (h *Heat) Cell(row, column int, class, title, href string) {
	c := h.at(row, column)
	c.Class, c.Title, c.Href = class, title, href
	h.Cells = append(h.Cells, c)
}

// Now frames the cell in which the present lies.
func (h *Heat) Now(row, column int) {
	c := h.at(row, column)
	c.Class = "now"
	h.Marks = append(h.Marks, c)
}

// Special marks the corner of a cell with a clock change or exclusions.
func (h *Heat) Special(row, column int) {
	c := h.at(row, column)
	h.Marks = append(h.Marks, Bar{X: c.X + c.W - markSize, Y: c.Y, W: markSize, H: markSize, Class: "cut"})
}

// Level returns a shade from 0 to 4 for n out of highest.
func Level(n, highest int) int {
	switch {
	case n == 0:
		return 0
	case highest <= 4:
		return min(4, n)
	}
	return 1 + min(3, 4*(n-1)/highest)
}

// PastClass returns the class of a cell in the past.
func PastClass(h history.Hour, highest int) string {
	switch {
	case h.Failed*10 >= h.Ran && h.Failed > 0:
		return "hb"
	case h.Failed > 0:
		return "hf"
	case h.Ran > 0:
		return fmt.Sprintf("h%d", Level(h.Ran, highest))
	case h.Skipped > 0:
		return "hs"
	}
	return "h0"
}

// PastTitle describes a cell in the past, which covers length.
func PastTitle(h history.Hour, length time.Duration, c view.Clock) string {
	at := h.At.In(c.Zone)
	title := fmt.Sprintf("%s–%s: %s ran", at.Format("Mon 2 Jan 15:04"), at.Add(length).Format("15:04"), view.Grouped(h.Ran))
	if h.Failed > 0 {
		title += fmt.Sprintf(", %d failed", h.Failed)
	}
	if h.Skipped > 0 {
		title += fmt.Sprintf(", %d skipped", h.Skipped)
	}
	return title
}

// mostRan returns the highest number of runs in an hour.
func mostRan(days []history.Day) int {
	highest := 0
	for _, d := range days {
		for _, h := range d.Hours {
			highest = max(highest, h.Ran)
		}
	}
	return highest
}

// PastGrid draws past runs with one row per day and one cell per hour. An hour
// that occurs twice when clocks change has two cells.
func PastGrid(days []history.Day, c view.Clock) Heat {
	var ran, failures int
	columns := 24
	for _, d := range days {
		columns = max(columns, len(d.Hours))
		for _, h := range d.Hours {
			ran, failures = ran+h.Ran, failures+h.Failed
		}
	}
	g := NewHeat(len(days), columns, cellHeight, fmt.Sprintf("Runs in each hour of the last %d days: %s, %d failed.", len(days), view.Grouped(ran), failures))
	highest := mostRan(days)
	for hour := 0; hour < 24; hour += 3 {
		g.Column(hour, fmt.Sprintf("%02d", hour))
	}
	for i, d := range days {
		if date, err := time.Parse(time.DateOnly, d.Date); err == nil {
			g.Row(i, date.Format("Mon 2"), "")
		}
		for k, h := range d.Hours {
			if h.At.After(c.Now) {
				break
			}
			g.Cell(i, HourColumn(d.Hours, k, c.Zone), PastClass(h, highest), PastTitle(h, time.Hour, c), "")
		}
	}
	return g
}

// HourColumn returns the column of one of the hours of a day, which is its hour on the clock. When the clocks
// go back, the second of two equal hours comes after the last column.
func HourColumn(day []history.Hour, i int, zone *time.Location) int {
	hour := day[i].At.In(zone).Hour()
	if i > 0 && day[i-1].At.In(zone).Hour() == hour {
		return 24
	}
	return hour
}
