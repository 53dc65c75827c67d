package job

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/time/dates"
)

// Exclusions decides which due times of a job are skipped because of calendars
// or blackouts. A nil *Exclusions skips none. It caches results and is not safe
// for concurrent use.
type Exclusions struct {
	zone         *time.Location
	only, except []namedCalendar
	onlyReason   string
	windows      []*window
	reasons      []string // of the windows
	// source is what the fields so far are compiled from.
	source Excluded
	// above are the exclusions of the jobs that this one follows, for which aboveReason is given.
	above       []*Exclusions
	aboveReason string
}

type namedCalendar struct {
	*calendar
	reason string
}

// Reasons for skipped due times begin with one of these prefixes and end with
// the name of the calendar or blackout.
const (
	ReasonCalendar = "calendar:"
	ReasonBlackout = "blackout:"
)

// Reason returns why a due time is skipped, or "". The reason is
// "calendar:NAME" if a calendar of ExceptOn contains its date. If no calendar
// of OnlyOn contains it, the reason names all of those, separated by commas. It
// is "blackout:NAME" if the due time is in that blackout. The date is the one
// in the job's time zone.
func (x *Exclusions) Reason(due time.Time) string {
	if x == nil {
		return ""
	}
	if reason := x.ofDay(due); reason != "" {
		return reason
	}
	for i, w := range x.windows {
		if w.left(due) > 0 {
			return x.reasons[i]
		}
	}
	if x.Inherited(due) != "" {
		return x.aboveReason
	}
	return ""
}

// Inherited returns the calendar or blackout by which a followed job excludes a due time, or "".
func (x *Exclusions) Inherited(due time.Time) string {
	for i := 0; x != nil && i < len(x.above); i++ {
		if reason := x.above[i].Reason(due); reason != "" {
			return reason
		}
	}
	return ""
}

// Own returns the job's own calendars and blackouts.
func (x *Exclusions) Own() Excluded {
	if x == nil {
		return Excluded{}
	}
	return x.source
}

// All returns the calendars and blackouts of the job, and of those that it follows.
func (x *Exclusions) All() (all []Excluded) {
	if x == nil {
		return nil
	}
	for _, above := range x.above {
		all = append(all, above.source)
	}
	return PassOn(all, x.source)
}

// Blackout returns the reason of a blackout that contains an instant, or "". It lasts at least until end.
func (x *Exclusions) Blackout(at time.Time) (reason string, end time.Time) {
	if x == nil {
		return "", end
	}
	windows := Exclusions{zone: x.zone, windows: x.windows, reasons: x.reasons}
	if reason = windows.Reason(at); reason != "" {
		end = windows.end(at)
	}
	return reason, end
}

// HasBlackouts reports whether Blackout can return a reason. x may be nil.
func (x *Exclusions) HasBlackouts() bool { return x != nil && len(x.windows) > 0 }

// ofDay returns the reason if a calendar excludes the date of a due time, or "".
func (x *Exclusions) ofDay(due time.Time) string {
	if len(x.only)+len(x.except) == 0 {
		return ""
	}
	d := dates.LocalDay(due.In(x.zone))
	for _, c := range x.except {
		if c.has(d) {
			return c.reason
		}
	}
	if len(x.only) > 0 && !slices.ContainsFunc(x.only, func(c namedCalendar) bool { return c.has(d) }) {
		return x.onlyReason
	}
	return ""
}

// maxExclusions limits how many exclusions in a row Next passes over. It is more
// than ten years of days.
const maxExclusions = 4000

// Next returns the first due time of s after an instant that is not excluded. If
// there is none, reason says why the last one is skipped. It is empty if s has no
// due time at all.
func (x *Exclusions) Next(s *schedule.Schedule, after time.Time) (due time.Time, reason string, ok bool) {
	for range maxExclusions {
		if due, ok = s.Next(after); !ok {
			return time.Time{}, reason, false
		}
		why := x.Reason(due)
		if why == "" {
			return due, "", true
		}
		reason, after = why, x.end(due).Add(-time.Nanosecond)
	}
	return time.Time{}, reason, false
}

// end returns an instant after an excluded due time. All instants up to it are
// excluded, too.
func (x *Exclusions) end(due time.Time) time.Time {
	left, zone := 0, x.zone
	if x.ofDay(due) != "" {
		local := due.In(zone)
		left = dates.SecondsPerDay - secondOfDay(local)
	}
	for _, w := range x.windows {
		if l := w.left(due); l > left {
			left, zone = l, w.zone
		}
	}
	for i := 0; left == 0 && i < len(x.above); i++ {
		if x.above[i].Reason(due) != "" {
			return x.above[i].end(due)
		}
	}
	end := time.Unix(due.Unix()+int64(left), 0)
	// A change of the clock makes a day or a weekly window longer or shorter. (On 31
	// December of a leap year, Go can return an earlier instant.)
	if _, change := due.In(zone).ZoneBounds(); change.After(due) && change.Before(end) {
		return change
	}
	return end
}

// Calendars compiles the calendars of many jobs and compiles equal ones only
// once. The zero value is ready to use. It is not safe for concurrent use.
type Calendars struct {
	known map[string]compiledCalendar
	zones map[string]ZoneResult
}

type compiledCalendar struct {
	source   Calendar
	compiled *calendar
	err      error
}

// maxKnown limits the cache. Jobs keep references to what they use.
const maxKnown = 1024

// Exclusions returns the exclusions of j, or nil if it has none. zone is the
// location of j's schedule. It replaces the text of j's calendars by a copy
// shared with other jobs.
func (cs *Calendars) Exclusions(j *Job, zone *time.Location) (*Exclusions, error) {
	if len(j.OnlyOn)+len(j.ExceptOn)+len(j.Blackouts) == 0 {
		return nil, nil
	}
	x := &Exclusions{zone: zone}
	var err error
	if j.OnlyOn, x.only, err = cs.ready(j.OnlyOn); err != nil {
		return nil, err
	}
	if j.ExceptOn, x.except, err = cs.ready(j.ExceptOn); err != nil {
		return nil, err
	}
	x.source = j.Excluded()
	names := make([]string, len(j.OnlyOn))
	for i, c := range j.OnlyOn {
		names[i] = c.Name
	}
	x.onlyReason = ReasonCalendar + strings.Join(names, ",")
	for _, b := range j.Blackouts {
		w, err := cs.window(b, zone)
		if err != nil {
			return nil, fmt.Errorf("reading blackout %s: %w", b.Name, err)
		}
		x.windows, x.reasons = append(x.windows, w), append(x.reasons, ReasonBlackout+b.Name)
	}
	return x, nil
}

// ready returns the calendars with shared text, and their compiled form.
func (cs *Calendars) ready(all []Calendar) ([]Calendar, []namedCalendar, error) {
	if len(all) == 0 {
		return all, nil, nil
	}
	shared, ready := make([]Calendar, len(all)), make([]namedCalendar, len(all))
	for i, c := range all {
		known := cs.compile(c)
		if known.err != nil {
			return nil, nil, known.err
		}
		shared[i], ready[i] = known.source, namedCalendar{known.compiled, ReasonCalendar + c.Name}
	}
	return shared, ready, nil
}

// window compiles a blackout for a job in the time zone local.
func (cs *Calendars) window(b Blackout, local *time.Location) (*window, error) {
	if b.Weekly == "" {
		return &window{from: b.From.Unix(), to: b.To.Unix(), zone: time.UTC}, nil
	}
	week, message, _ := parseWeekly(b.Weekly)
	if message != "" {
		return nil, fmt.Errorf("%s", message)
	}
	if b.Timezone != "" {
		z, known := cs.zones[b.Timezone]
		if !known {
			z = loadZone(b.Timezone)
			if cs.zones == nil {
				cs.zones = map[string]ZoneResult{}
			}
			cs.zones[b.Timezone] = z
		}
		if z.Message != "" {
			return nil, fmt.Errorf("%s", z.Message)
		}
		local = z.location
	}
	return &window{week: week, zone: local}, nil
}

func (cs *Calendars) compile(c Calendar) compiledCalendar {
	var key strings.Builder
	fmt.Fprintf(&key, "%s\n%s\n%t", c.Name, c.Days, c.Final)
	for _, r := range c.Rules {
		fmt.Fprintf(&key, "\n%s\n%s\n%d\n%s", r.RRule, r.From, r.Length, r.Except)
	}
	known, ok := cs.known[key.String()]
	if !ok {
		known.source = c
		known.compiled, known.err = c.compile()
		if cs.known == nil || len(cs.known) >= maxKnown {
			cs.known = map[string]compiledCalendar{}
		}
		cs.known[key.String()] = known
	}
	return known
}

// calendarList is a job's field that names calendars.
type calendarList struct {
	field string
	all   []Calendar
}

func (j *Job) calendars() []calendarList {
	return []calendarList{{"only_on", j.OnlyOn}, {"except_on", j.ExceptOn}}
}

// calendarsOf checks the calendars and blackouts of j.
func (c *Checker) calendarsOf(j *Job) {
	for _, list := range j.calendars() {
		if len(list.all) > maxCalendars {
			c.fail(list.field, fmt.Sprintf("names %d calendars, more than %d", len(list.all), maxCalendars), "")
			continue
		}
		for i, cal := range list.all {
			field := IndexPath(list.field, i)
			c.calendarName(field, cal.Name, "calendar")
			if len(cal.Rules) > MaxRules {
				c.fail(field, fmt.Sprintf("has %d rules, more than %d", len(cal.Rules), MaxRules), "write dates")
				continue
			}
			if known := c.calendars.compile(cal); known.err != nil {
				c.fail(field, known.err.Error(), "")
			}
			same := func(other Calendar) bool { return other.Name == cal.Name }
			if slices.ContainsFunc(list.all[:i], same) {
				c.fail(field, fmt.Sprintf("%q is listed twice", cal.Name), "")
			}
			if list.field == "except_on" && slices.ContainsFunc(j.OnlyOn, same) {
				c.fail(field, fmt.Sprintf("%q is also in only_on, so the job would never run", cal.Name), "keep one of them")
			}
		}
	}
	c.blackouts("blackouts", j.Blackouts)
}

// calendarName checks a name that will be part of reasons in the ledger.
func (c *Checker) calendarName(field, name, what string) {
	switch {
	case name == "":
		c.fail(field, "is missing", "the name is shown as the reason for skipped runs")
	case !OnlyAlphanumeric(name, "._-") || len(name) > MaxCalendarName:
		c.fail(field, fmt.Sprintf("%q is not a valid name for a %s", name, what), fmt.Sprintf("letters, digits and . _ -, at most %d", MaxCalendarName))
	}
}

// IsBlackout reports whether a reason names a blackout.
func IsBlackout(reason string) bool { return strings.HasPrefix(reason, ReasonBlackout) }
