package jobs

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
)

// heatAnswer is the answer of next --calendar.
type heatAnswer struct {
	Jobs     []string  `json:"jobs"`
	Timezone string    `json:"timezone"`
	Days     []heatDay `json:"days"`
}

type heatDay struct {
	Date  string `json:"date"`
	Total int    `json:"total"`
	Hours []int  `json:"hours"`
}

// heat draws the due times of all jobs in the current month or year. It leaves
// out those that calendars and blackouts exclude. It includes jobs that are paused
// indefinitely, because they may be resumed at any time.
func (c *NextCmd) heat(s *cmdutil.Session, definitions []job.Job, compiler *job.Compiler, from time.Time) error {
	zone, err := c.heatZone(definitions, compiler)
	if err != nil {
		return err
	}
	from = from.In(zone)
	first := time.Date(from.Year(), 1, 1, 0, 0, 0, 0, time.UTC)
	end := first.AddDate(1, 0, 0)
	if c.Calendar == "month" {
		first = time.Date(from.Year(), from.Month(), 1, 0, 0, 0, 0, time.UTC)
		end = first.AddDate(0, 1, 0)
	}
	answer := heatAnswer{Jobs: []string{}, Timezone: zone.String(), Days: []heatDay{}}
	var due []plan.Due
	for _, j := range definitions {
		one, err := plan.DueOf(compiler, &j)
		if err != nil {
			return err
		}
		if c.All {
			one = withOmissions(one, jobs.OmissionsOf(compiler, &j, c.live.omissions), c.now)
		}
		due = append(due, one)
		answer.Jobs = append(answer.Jobs, j.Name)
	}
	h, err := plan.Count(due, first, end, zone, plan.MaxHeat)
	if err != nil {
		return fmt.Errorf("counting due times: %w", err)
	}
	if c.All {
		c.addPending(&h, first)
	}
	if c.Output == "json" {
		for _, d := range h.Days {
			answer.Days = append(answer.Days, heatDay{Date: d.Date.Format(time.DateOnly), Total: d.Total, Hours: d.Hours[:]})
		}
		return s.PrintJSON(answer)
	}
	p := &heatPainter{colour: s.OutTTY && os.Getenv("NO_COLOR") == ""}
	p.title(answer, first, c.Calendar)
	if c.Calendar == "month" {
		p.month(h)
	} else {
		p.year(h)
	}
	p.changes(first, end, zone)
	// The drawing contains colour codes, so it must bypass the screen. All
	// other text in it is already printable.
	s.Progress.Stop()
	_, err = io.WriteString(s.RawOut, p.b.String())
	return err
}

// addPending counts the pending runs in a calendar that begins on the day first. Those without a time count now.
func (c *NextCmd) addPending(h *plan.Heat, first time.Time) {
	for _, p := range c.live.pending {
		at := cmp.Or(p.At, c.now).In(h.Zone)
		day := at.YearDay() - first.YearDay()
		if at.Year() == first.Year() && day >= 0 && day < len(h.Days) {
			h.Days[day].Total += p.Count
			h.Days[day].Hours[at.Hour()] += p.Count
		}
	}
}

// heatZone returns the requested time zone, or the one that all jobs share, or
// UTC.
func (c *NextCmd) heatZone(jobs []job.Job, compiler *job.Compiler) (*time.Location, error) {
	name := c.Timezone
	if name == "" {
		name = "UTC"
		for i := range jobs {
			zone := originOf(&jobs[i], compiler).Timezone
			if i > 0 && zone != name {
				name = "UTC"
				break
			}
			name = zone
		}
	}
	return tzdata.Load(name)
}

// heatPainter draws with shaded blocks, which work on every terminal and in
// files.
type heatPainter struct {
	b      strings.Builder
	colour bool
	max    int
}

func (p *heatPainter) title(a heatAnswer, first time.Time, span string) {
	what := cmdutil.Counted(len(a.Jobs), "job")
	if len(a.Jobs) == 1 {
		what = render.OneLine(a.Jobs[0])
	}
	layout := "2006"
	if span == "month" {
		layout = "January 2006"
	}
	fmt.Fprintf(&p.b, "%s, %s, %s\n\n", what, first.Format(layout), a.Timezone)
}

// month draws a line per day and a cell per hour.
func (p *heatPainter) month(h plan.Heat) {
	_, p.max = h.Max()
	p.b.WriteString(render.Pad("", 8))
	for hour := range 24 {
		if hour%3 == 0 {
			p.b.WriteString(render.Pad(fmt.Sprintf("%02d", hour), 6))
		}
	}
	p.b.WriteString("  due times\n")
	for _, d := range h.Days {
		p.b.WriteString(render.Pad(d.Date.Format("Mon _2"), 8))
		for _, n := range d.Hours {
			p.cell(n)
		}
		fmt.Fprintf(&p.b, "  %d\n", d.Total)
	}
	p.legend("an hour")
}

// year draws a line per month and a cell per day.
func (p *heatPainter) year(h plan.Heat) {
	p.max, _ = h.Max()
	p.b.WriteString(render.Pad("", 8) + render.Pad("1", 8))
	for dom := 5; dom < 30; dom += 5 {
		p.b.WriteString(render.Pad(fmt.Sprint(dom), 10))
	}
	p.b.WriteString(render.Pad("30", 4) + "  due times\n")
	for i := 0; i < len(h.Days); {
		month, total, dom := h.Days[i].Date.Month(), 0, 0
		p.b.WriteString(render.Pad(h.Days[i].Date.Format("Jan"), 8))
		for ; i < len(h.Days) && h.Days[i].Date.Month() == month; i++ {
			p.cell(h.Days[i].Total)
			total += h.Days[i].Total
			dom++
		}
		fmt.Fprintf(&p.b, "%s  %d\n", strings.Repeat("  ", 31-dom), total)
	}
	p.legend("a day")
}

// shades returns the characters for no due time and for four levels.
func shades() []string { return []string{"·", "░", "▒", "▓", "█"} }

// level returns the index of the shade for n.
func (p *heatPainter) level(n int) int {
	if n == 0 {
		return 0
	}
	return 1 + (n-1)*4/max(p.max, 4)
}

func (p *heatPainter) cell(n int) { p.shade(p.level(n)) }

func (p *heatPainter) shade(level int) {
	text := strings.Repeat(shades()[level], 2)
	if level == 0 {
		text = " " + shades()[0]
	}
	if p.colour {
		greens := []int{240, 22, 28, 34, 46} // from the palette of 256 colours
		text = fmt.Sprintf("\x1b[38;5;%dm%s\x1b[0m", greens[level], text)
	}
	p.b.WriteString(text)
}

func (p *heatPainter) legend(unit string) {
	fmt.Fprintf(&p.b, "\n%s", render.Pad("", 8))
	for level := range shades() {
		low, high := -1, -1
		for n := 0; n <= p.max; n++ {
			if p.level(n) == level {
				if low < 0 {
					low = n
				}
				high = n
			}
		}
		switch {
		case low < 0:
			continue
		case level == 0:
			p.shade(0)
			p.b.WriteString(" none")
		case low == high:
			p.shade(level)
			fmt.Fprintf(&p.b, " %d", low)
		default:
			p.shade(level)
			fmt.Fprintf(&p.b, " %d–%d", low, high)
		}
		p.b.WriteString("   ")
	}
	p.b.WriteString("due times " + unit + "\n")
}

// changes lists the clock changes.
func (p *heatPainter) changes(first, end time.Time, zone *time.Location) {
	for _, change := range plan.Changes(first.In(zone), end.In(zone)) {
		fmt.Fprintf(&p.b, "%s%s %s\n", render.Pad("", 8), change.Before().Format("Mon 2 Jan:"), changeNote(change, change.Before()))
	}
}
