package view

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/periods"
)

// Clock is the reader's time and zone.
type Clock struct {
	Now  time.Time
	Zone *time.Location
}

// Moment is an instant in the forms that pages show. The zero moment stands for no
// instant.
type Moment struct {
	At    time.Time
	ISO   string // for machines and the script
	Full  string // with date and zone
	Short string // the time of day; with the date unless it is today
	Rel   string // "3 min ago", "in 2 h"
	// Elapsed is the time since then, in the words of a running duration in belfry.js.
	Elapsed string
}

// Zero reports whether there is no instant.
func (m Moment) Zero() bool { return m.At.IsZero() }

// Exact is like Short, but always has seconds, so that times in a column line up.
func (m Moment) Exact() string {
	if m.At.Second() == 0 {
		return m.Short + ":00"
	}
	return m.Short
}

// TimeOfDay returns a moment whose Short has no date, for pages about one day.
func (c Clock) TimeOfDay(at time.Time) Moment {
	m := c.Moment(at)
	m.Short = Clock{Now: at, Zone: c.Zone}.Short(at)
	return m
}

// Moment formats an instant, which may be zero.
func (c Clock) Moment(at time.Time) Moment {
	if at.IsZero() {
		return Moment{}
	}
	local := at.In(c.Zone)
	return Moment{
		At: at, ISO: at.UTC().Format("2006-01-02T15:04:05.000Z"),
		Full:  local.Format("Mon 2 Jan 2006 15:04:05 ") + ZoneName(local),
		Short: c.Short(local), Rel: relative(at.Sub(c.Now)), Elapsed: fine(max(0, c.Now.Sub(at))),
	}
}

// Short formats a time without the parts that the reader can infer: today's date,
// the current year, and zero seconds.
func (c Clock) Short(at time.Time) string {
	at = at.In(c.Zone)
	now := c.Now.In(c.Zone)
	layout := "15:04:05"
	if at.Second() == 0 {
		layout = "15:04"
	}
	switch {
	case at.Format(time.DateOnly) == now.Format(time.DateOnly):
	case at.Year() == now.Year():
		layout = "2 Jan " + layout
	default:
		layout = "2 Jan 2006 " + layout
	}
	return at.Format(layout)
}

// ZoneName returns the abbreviation of a zone, or its offset if it has none.
func ZoneName(at time.Time) string {
	name, _ := at.Zone()
	if strings.HasPrefix(name, "+") || strings.HasPrefix(name, "-") {
		return "UTC" + at.Format("-07:00")
	}
	return name
}

// relative describes a time relative to now, in the same words as belfry.js.
func relative(d time.Duration) string {
	if d < 0 {
		if d > -time.Second {
			return "now"
		}
		return coarse(-d) + " ago"
	}
	if d < time.Second {
		return "now"
	}
	return "in " + fine(d)
}

// coarse formats a duration with one unit.
func coarse(d time.Duration) string {
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%d s", int(d.Seconds()))
	case d < time.Hour:
		return fmt.Sprintf("%d min", int(d.Minutes()))
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h", int(d.Hours()))
	}
	return fmt.Sprintf("%d d", int(d.Hours()/24))
}

// fine formats a duration with two units, for countdowns.
func fine(d time.Duration) string {
	s := int(d.Seconds())
	switch {
	case s < 60:
		return fmt.Sprintf("%d s", s)
	case s < 3600:
		return two(s/60, "min", s%60, "s")
	case s < 48*3600:
		return two(s/3600, "h", s%3600/60, "min")
	}
	return two(s/86400, "d", s%86400/3600, "h")
}

func two(a int, unitA string, b int, unitB string) string {
	if b == 0 {
		return fmt.Sprintf("%d %s", a, unitA)
	}
	return fmt.Sprintf("%d %s %d %s", a, unitA, b, unitB)
}

// Lasting formats a duration with up to three digits or two units.
func Lasting(d time.Duration) string {
	switch {
	case d < 0:
		return "−" + Lasting(-d)
	case d > 0 && d < time.Millisecond:
		return "< 1 ms"
	case d < time.Second:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	case d < 10*time.Second:
		return strings.TrimSuffix(fmt.Sprintf("%.1f", d.Seconds()), ".0") + " s"
	}
	return fine(d)
}

// AddDays returns the start of the day that is n days after that of at, in its zone.
func AddDays(at time.Time, n int) time.Time {
	return periods.StartOfDay(at.Year(), at.Month(), at.Day()+n, at.Location())
}

// utcTime matches the times that the messages of commands have, with the word before them.
var utcTime = regexp.MustCompile(`(\S+ )?(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d)?)(?:Z| UTC)`)

// Localise rewrites the UTC times in a message that commands print too. It leaves what is in quotes or follows
// a flag, because that is a command to copy.
func (c Clock) Localise(message string) string {
	parts := strings.Split(message, `"`)
	for i := 0; i < len(parts); i += 2 {
		parts[i] = utcTime.ReplaceAllStringFunc(parts[i], func(found string) string {
			m := utcTime.FindStringSubmatch(found)
			at, err := time.Parse(time.DateTime, (m[2] + " " + m[3] + ":00")[:len(time.DateTime)])
			if err != nil || strings.HasPrefix(m[1], "--") {
				return found
			}
			return m[1] + c.Moment(at).Full
		})
	}
	return strings.Join(parts, `"`)
}
