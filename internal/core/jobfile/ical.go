package jobfile

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/text/yamlfile"
	"github.com/belfry-cron/belfry/internal/core/time/dates"
	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
)

// ical reads the days of an iCalendar file (RFC 5545). Its events must last
// whole days. Belfry has its own reader because problems must be reported with
// their line.
type ical struct {
	source   *source
	problems []job.Problem

	inside []string // the components around the current line
	event  *event
	events []*event
	zones  map[string]*time.Location
}

// event contains the parts of a VEVENT that determine its days.
type event struct {
	line            int
	uid             string
	zone            *time.Location // of DTSTART, or nil
	start, end      dates.Day
	hasStart        bool
	length          int // DURATION, or zero
	hasEnd          bool
	rule            string
	ruleLine        int
	more, except    []dates.Range // RDATE, EXDATE
	instead         dates.Day     // RECURRENCE-ID
	isInstead, gone bool
}

// maxICalProblems limits the problems of a file that is probably something
// else.
const maxICalProblems = 20

// readICal returns the days and rules of an iCalendar file.
func readICal(s *source) (fixed []dates.Range, rules []job.Rule, problems []job.Problem) {
	c := &ical{source: s, zones: map[string]*time.Location{}}
	first := firstLine(s.text)
	if !strings.EqualFold(first, "BEGIN:VCALENDAR") {
		c.fail(1, "the file is not an iCalendar file", "it must begin with BEGIN:VCALENDAR")
		return nil, nil, c.problems
	}
	for i := 0; i < len(s.lines) && len(c.problems) < maxICalProblems; {
		line, number := s.lines[i], i+1
		var folded strings.Builder
		folded.WriteString(line)
		for i++; i < len(s.lines) && s.lines[i] != "" && strings.ContainsAny(s.lines[i][:1], " \t"); i++ {
			folded.WriteString(s.lines[i][1:])
		}
		if strings.TrimSpace(line) != "" {
			c.line(number, folded.String())
		}
	}
	if len(c.inside) > 0 && len(c.problems) == 0 {
		c.fail(len(s.lines), "the file ends inside "+c.inside[len(c.inside)-1], "is it cut off?")
	}
	if len(c.events) == 0 && len(c.problems) == 0 {
		c.fail(1, "the calendar has no events", "add a VEVENT for each day or period")
	}
	if len(c.problems) > 0 {
		return nil, nil, c.problems
	}
	fixed, rules = c.collect()
	return fixed, rules, c.problems
}

// firstLine returns the first line that is not blank.
func firstLine(text string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	return strings.TrimSpace(line)
}

func (c *ical) fail(line int, message, hint string) {
	c.problems = append(c.problems, c.source.problem(span{line: line, column: 1}, "", message, hint))
}

// line reads an unfolded line.
func (c *ical) line(number int, text string) {
	name, params, value, ok := cutProperty(text)
	if !ok {
		c.fail(number, "the line is not a property", "write NAME:value; continuation lines begin with a space")
		return
	}
	value = strings.TrimSpace(value)
	switch name {
	case "BEGIN":
		c.inside = append(c.inside, strings.ToUpper(value))
		if len(c.inside) > yamlfile.MaxDepth {
			c.fail(number, "components nest too deep", "")
			c.inside = c.inside[:1]
		}
		if strings.EqualFold(value, "VEVENT") && len(c.inside) == 2 {
			c.event = &event{line: number}
		}
		return
	case "END":
		last := len(c.inside) - 1
		if last < 0 || c.inside[last] != strings.ToUpper(value) {
			c.fail(number, "this END has no matching BEGIN", "is the file cut off?")
			return
		}
		if last == 1 && c.event != nil {
			c.finish()
		}
		c.inside = c.inside[:last]
		return
	}
	if len(c.inside) == 2 && c.event != nil {
		c.property(number, name, params, value)
	}
}

// cutProperty splits NAME;PARAM=x:value. It ignores colons in quotes.
func cutProperty(text string) (name, params, value string, ok bool) {
	quoted := false
	for i := range len(text) {
		switch {
		case text[i] == '"':
			quoted = !quoted
		case text[i] == ':' && !quoted:
			name, params, _ = strings.Cut(text[:i], ";")
			return strings.ToUpper(name), params, text[i+1:], job.OnlyAlphanumeric(name, "-")
		}
	}
	return "", "", "", false
}

func (c *ical) property(number int, name, params, value string) {
	e := c.event
	switch name {
	case "UID":
		e.uid = value
	case "STATUS":
		e.gone = strings.EqualFold(value, "CANCELLED")
	case "DTSTART":
		e.start, e.hasStart = c.date(number, value)
		if _, id, ok := strings.Cut(params, "TZID="); ok {
			id, _, _ = strings.Cut(id, ";")
			if _, known := c.zones[id]; !known && len(c.zones) < job.MaxProblems {
				c.zones[id], _ = tzdata.Load(strings.Trim(id, `"`)) // other names do not matter for whole days
			}
			e.zone = c.zones[id]
		}
	case "DTEND":
		e.end, e.hasEnd = c.date(number, value)
	case "DURATION":
		e.length = c.duration(number, value)
	case "RRULE":
		if e.rule != "" {
			c.fail(number, "a second RRULE in one event", "make two events of it")
		}
		e.rule, e.ruleLine = value, number
	case "EXRULE":
		c.fail(number, "Belfry does not support EXRULE", "write EXDATE")
	case "RDATE", "EXDATE":
		for text := range strings.SplitSeq(value, ",") {
			d, ok := c.date(number, text)
			switch {
			case !ok:
				return
			case name == "RDATE":
				e.more = append(e.more, dates.Range{First: d, Last: d})
			default:
				e.except = append(e.except, dates.Range{First: d, Last: d})
			}
		}
	case "RECURRENCE-ID":
		if strings.Contains(strings.ToUpper(params), "RANGE=") {
			c.fail(number, "Belfry does not support RANGE", "end the event with UNTIL and begin another")
		}
		e.instead, e.isInstead = c.date(number, value)
	}
}

// localUntil replaces an UNTIL in UTC by its date in the event's zone, if that is
// known. It belongs to events that begin at midnight in a zone.
func localUntil(rule string, zone *time.Location) string {
	rule = strings.ToUpper(rule)
	_, value, _ := strings.Cut(rule, "UNTIL=")
	value, _, _ = strings.Cut(value, ";")
	at, err := time.Parse("20060102T150405Z", value)
	if zone == nil || err != nil {
		return rule
	}
	return strings.Replace(rule, value, at.In(zone).Format("20060102"), 1)
}

// date parses a whole day. It also accepts midnight without a time zone, which
// some programs write.
func (c *ical) date(number int, value string) (dates.Day, bool) {
	text := strings.TrimSuffix(value, "T000000")
	at, err := time.Parse("20060102", text)
	switch {
	case err == nil && at.Year() >= dates.FirstYear:
		return dates.DayOf(at.Date()), true
	case err == nil:
		c.fail(number, fmt.Sprintf("%q is out of range", value), fmt.Sprintf("years %d to %d", dates.FirstYear, dates.LastYear))
	case len(value) > 8 && value[8] == 'T':
		c.fail(number, fmt.Sprintf("%q is a time, but a calendar contains whole days", value), "write VALUE=DATE:20261225; to exclude a part of a day, use blackouts in the job file")
	default:
		c.fail(number, fmt.Sprintf("%q is not a valid date", value), "for example VALUE=DATE:20261225")
	}
	return 0, false
}

// duration parses P3D or P1W into days.
func (c *ical) duration(number int, value string) int {
	unit := 0
	switch {
	case strings.HasSuffix(value, "D"):
		unit = 1
	case strings.HasSuffix(value, "W"):
		unit = 7
	}
	n, err := strconv.Atoi(strings.TrimPrefix(value[:max(len(value)-1, 0)], "P"))
	if unit == 0 || err != nil || n < 1 || n > dates.MaxLength/max(unit, 1) || value[0] != 'P' {
		c.fail(number, fmt.Sprintf("%q is not a number of days", value), fmt.Sprintf("for example P3D, at most P%dD", dates.MaxLength))
		return 0
	}
	return n * unit
}

// finish checks an event at its end and reports what is missing.
func (c *ical) finish() {
	e := c.event
	c.event = nil
	switch {
	case !e.hasStart:
		if len(c.problems) == 0 {
			c.fail(e.line, "the event has no DTSTART", "")
		}
		return
	case e.hasEnd && e.end > e.start:
		e.end-- // DTEND is the day after the last
	case e.hasEnd && e.end < e.start:
		c.fail(e.line, "the event ends before it begins", "")
		return
	case e.length > 0:
		e.end = e.start + dates.Day(e.length) - 1
	default:
		e.end = e.start
	}
	if e.rule != "" && e.end-e.start >= dates.MaxLength {
		c.fail(e.line, fmt.Sprintf("an event that recurs lasts more than %d days", dates.MaxLength), "")
		return
	}
	c.events = append(c.events, e)
}

// collect turns the events into days and rules. An event with a RECURRENCE-ID
// replaces one recurrence of the event with the same UID.
func (c *ical) collect() (fixed []dates.Range, rules []job.Rule) {
	moved := map[string][]dates.Range{}
	for _, e := range c.events {
		if e.isInstead {
			moved[e.uid] = append(moved[e.uid], dates.Range{First: e.instead, Last: e.instead})
		}
	}
	exceptions, recurrences := 0, 0
	for _, e := range c.events {
		if e.gone {
			continue
		}
		if !e.isInstead {
			exceptions += len(moved[e.uid])
		}
		// Recurrences on days in a row become one range, but each has to be computed.
		hasTooManyDays := len(fixed)+len(e.more)+exceptions > maxDays || recurrences > maxDays
		if hasTooManyDays || len(rules) > job.MaxRules {
			c.fail(e.line, fmt.Sprintf("the calendar has more than %d days or %d rules", maxDays, job.MaxRules), "")
			break
		}
		if len(c.problems) >= maxICalProblems {
			break
		}
		except := e.except
		if !e.isInstead {
			except = append(except, moved[e.uid]...)
		}
		except = dates.Join(except)
		for _, s := range append([]dates.Range{{First: e.start, Last: e.start}}, e.more...) {
			if !dates.Covers(except, s.First) {
				fixed = append(fixed, dates.Range{First: s.First, Last: s.First + e.end - e.start})
			}
		}
		if e.rule == "" {
			continue
		}
		made, wrong := dates.ParseRule(localUntil(e.rule, e.zone), e.start, true)
		if wrong != nil {
			c.fail(e.ruleLine, wrong.Message, wrong.Hint)
			continue
		}
		made.Length, made.Except = e.end-e.start+1, except
		if made.Count > 0 {
			recurrences += made.Count
			fixed = append(fixed, made.Counted()...)
			continue
		}
		rule := job.Rule{RRule: made.Text, From: e.start.String(), Except: dates.FormatDays(except)}
		if made.Length > 1 {
			rule.Length = int(made.Length)
		}
		rules = append(rules, rule)
	}
	return fixed, rules
}
