package job

import (
	"fmt"
	"math"
	"time"

	"github.com/belfry-cron/belfry/internal/core/time/dates"
)

// Calendar is a named set of days. Each job's record contains the calendars
// that the job uses, so all schedulers decide alike.
type Calendar struct {
	Name  string `json:"name"`
	Days  string `json:"days,omitempty"`
	Rules []Rule `json:"rules,omitempty"`
	Final bool   `json:"final,omitzero"`
}

// Fields declares the fields of a calendar in a record.
func (c *Calendar) Fields(yield func(Field) bool) {
	Declare(yield, []Field{
		{
			Name: "name", Value: &c.Name, Version: Version1, Required: true, Max: MaxCalendarName, RecordLimit: 256,
			Help: "The reason of a skipped due time is `calendar:` and this name. If no calendar of `only_on` matches, it has all their names, with commas.",
		},
		{Name: "days", Value: &c.Days, Version: Version1, Help: "Dates and ranges with both ends, in ascending order: `2026-05-01 2026-12-24..2027-01-01`."},
		{Name: "rules", Value: &c.Rules, Version: Version1, Max: MaxRules, RecordLimit: 400, Help: "Rules for days that recur."},
		{Name: "final", Value: &c.Final, Version: Version1, Help: "The calendar is meant to end, so no warning says that it runs out."},
	})
}

// Rule is a recurrence rule as in RFC 5545 that applies to whole days.
type Rule struct {
	RRule  string `json:"rrule"`
	From   string `json:"from,omitempty"`
	Length int    `json:"length,omitzero"`
	Except string `json:"except,omitempty"`
}

// Fields declares the fields of a rule in a record.
func (r *Rule) Fields(yield func(Field) bool) {
	Declare(yield, []Field{
		{Name: "rrule", Value: &r.RRule, Version: Version1, Required: true, Help: "A rule as in RFC 5545 for whole days, without `COUNT`."},
		{Name: "from", Value: &r.From, Version: Version1, RecordLimit: 256, Unset: "`1970-01-01`", Help: "Its first day."},
		{Name: "length", Value: &r.Length, Version: Version1, NotEmpty: true, Min: 1, Max: dates.MaxLength, Unset: "`1`", Help: "How many days each recurrence covers."},
		{Name: "except", Value: &r.Except, Version: Version1, Help: "The first days of recurrences that are left out, in the form of `days`."},
	})
}

// Blackout is a period in which nothing becomes due: either between two
// instants or every week. It excludes its end.
type Blackout struct {
	Name     string    `json:"name"`
	From     time.Time `json:"from,omitzero"`
	To       time.Time `json:"to,omitzero"`
	Weekly   string    `json:"weekly,omitempty"`
	Timezone string    `json:"timezone,omitempty"`
}

// Fields declares the fields of a blackout.
func (b *Blackout) Fields(yield func(Field) bool) {
	Declare(yield, []Field{
		{Name: "name", Value: &b.Name, Version: Version1, Required: true, Max: MaxCalendarName, RecordLimit: 256, Help: "The window's name, which is shown as the reason for the runs that it skips."},
		{Name: "from", Value: &b.From, Version: Version1, Help: "When the window begins. A job file can give a local time, such as `2026-12-31 02:00`."},
		{Name: "to", Value: &b.To, Version: Version1, Help: "When the window ends. A run that is due at exactly this time is not skipped."},
		{Name: "weekly", Value: &b.Weekly, Version: Version1, NotEmpty: true, RecordLimit: 4096, Help: "Instead of `from` and `to`: " + weeklyForm + "."},
		{Name: "timezone", Value: &b.Timezone, Version: Version1, NotEmpty: true, RecordLimit: 256, Unset: "the job's", Help: "The IANA time zone of the window. In a job file, it also applies to local times in the fields `from` and `to`."},
	})
}

// size estimates the bytes that c takes in a record. All of its text is plain
// ASCII.
func (c Calendar) size() int {
	const around = 80 // names of fields
	size := around + len(c.Name) + len(c.Days)
	for _, r := range c.Rules {
		size += around + len(r.RRule) + len(r.From) + len(r.Except)
	}
	return size
}

// calendar is the compiled form of a Calendar.
type calendar struct {
	fixed []dates.Range
	rules []*dates.Rule

	// years caches the days of the rules for recently used years, with one bit
	// per day.
	years map[int]dates.YearDays
}

const maxYears = 8

// compile returns the compiled calendar.
func (c Calendar) compile() (*calendar, error) {
	fixed, err := dates.ReadDays(c.Days)
	if err != nil {
		return nil, fmt.Errorf("reading the days of calendar %s: %w", c.Name, err)
	}
	compiled := &calendar{fixed: fixed}
	for _, r := range c.Rules {
		made, wrong := r.compile()
		if wrong != nil {
			return nil, fmt.Errorf("reading a rule of calendar %s: %w", c.Name, wrong)
		}
		compiled.rules = append(compiled.rules, made)
	}
	return compiled, nil
}

// has reports whether the calendar contains d.
func (c *calendar) has(d dates.Day) bool {
	if dates.Covers(c.fixed, d) {
		return true
	}
	if len(c.rules) == 0 {
		return false
	}
	at := d.Time()
	marks, known := c.years[at.Year()]
	if !known {
		for _, r := range c.rules {
			r.Mark(at.Year(), &marks)
		}
		if c.years == nil || len(c.years) >= maxYears {
			c.years = map[int]dates.YearDays{}
		}
		c.years[at.Year()] = marks
	}
	n := at.YearDay() - 1
	return marks[n/64]>>(n%64)&1 != 0
}

// Last returns the last day of the calendar at midnight UTC, or false if it has
// rules that recur for ever.
func (c Calendar) Last() (last time.Time, ends bool) {
	compiled, err := c.compile()
	if err != nil {
		return time.Time{}, false
	}
	return compiled.last()
}

func (c *calendar) last() (last time.Time, ends bool) {
	end := dates.Day(math.MinInt32)
	if n := len(c.fixed); n > 0 {
		end = c.fixed[n-1].Last
	}
	for _, r := range c.rules {
		if r.Until.Time().Year() == dates.LastYear {
			return time.Time{}, false
		}
		end = max(end, r.Until+r.Length-1)
	}
	return end.Time(), true
}

// compile parses the rule of a record.
func (r Rule) compile() (*dates.Rule, error) {
	from := dates.Day(0)
	if r.From != "" {
		var ok bool
		if from, ok = dates.ParseDay(r.From); !ok {
			return nil, fmt.Errorf("%q is not a valid date", r.From)
		}
	}
	made, wrong := dates.ParseRule(r.RRule, from, r.From != "")
	if wrong != nil {
		return nil, wrong
	}
	if made.Count > 0 {
		return nil, fmt.Errorf("%q has a COUNT, which a record may not", r.RRule)
	}
	if r.Length < 0 || r.Length > dates.MaxLength {
		return nil, fmt.Errorf("a length of %d days is not from 0 to %d", r.Length, dates.MaxLength)
	}
	except, err := dates.ReadDays(r.Except)
	if err != nil {
		return nil, err
	}
	made.Length, made.Except = dates.Day(max(r.Length, 1)), except
	return made, nil
}
