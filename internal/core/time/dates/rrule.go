package dates

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/teambition/rrule-go"

	"github.com/belfry-cron/belfry/internal/core/text/suggest"
)

// Rule is the compiled form of a Rule. The library always iterates from a
// rule's first day; rule lets it start near the year that is needed.
type Rule struct {
	Text   string        // as in a record: no prefix, upper case
	option rrule.ROption // without Dtstart and Until
	from   Day
	Until  Day
	Count  int
	Length Day
	Except []Range
}

// RuleError is an error in the text of a rule. offset and length count bytes.
type RuleError struct {
	Offset, Length int
	Message, Hint  string
}

func (e *RuleError) Error() string { return e.Message }

const (
	// maxRule limits the text of a rule, and maxCount its COUNT.
	maxRule  = 1024
	maxCount = 1000
	// MaxLength bounds the days of one occurrence.
	MaxLength = 366
	// maxInterval makes sure that the next day of a rule is within the
	// supported years.
	maxInterval = 1000
)

// ParseRule parses a recurrence rule that begins on the day from. given says
// that the user wrote that day, so the rule may derive missing parts from it.
func ParseRule(text string, from Day, given bool) (*Rule, *RuleError) {
	p := &ruleParser{Rule: Rule{from: from, Until: DayOf(LastYear, time.December, 31), Length: 1}, seen: map[string]piece{}}
	p.option.Interval = 1
	if len(text) > maxRule {
		return nil, &RuleError{Offset: maxRule, Length: len(text) - maxRule, Message: fmt.Sprintf("the rule is longer than %d characters", maxRule)}
	}
	if at := strings.IndexFunc(text, func(r rune) bool { return r > '~' }); at >= 0 {
		return nil, &RuleError{Offset: at, Length: 1, Message: "this character is not allowed in a rule", Hint: "only letters, digits and = ; , - are allowed"}
	}
	offset := 0
	if prefix := "RRULE:"; len(text) >= len(prefix) && strings.EqualFold(text[:len(prefix)], prefix) {
		offset = len(prefix)
	}
	p.Text = strings.ToUpper(text[offset:])
	for part := range strings.SplitSeq(text[offset:], ";") {
		if wrong := p.part(piece{part, offset}); wrong != nil {
			return nil, wrong
		}
		offset += len(part) + 1
	}
	if wrong := p.fit(piece{text, 0}, given); wrong != nil {
		return nil, wrong
	}
	p.complete()
	return &p.Rule, nil
}

// ruleParser is the state of a call of ParseRule.
type ruleParser struct {
	Rule
	seen map[string]piece
}

// piece is a part of a rule's text with its offset.
type piece struct {
	text   string
	offset int
}

func (p piece) fail(hint, format string, args ...any) *RuleError {
	return &RuleError{Offset: p.offset, Length: len(p.text), Message: fmt.Sprintf(format, args...), Hint: hint}
}

func ruleParts() []string {
	return []string{"FREQ", "INTERVAL", "UNTIL", "COUNT", "WKST", "BYMONTH", "BYMONTHDAY", "BYDAY", "BYYEARDAY", "BYSETPOS", "BYEASTER"}
}

func (p *ruleParser) part(t piece) *RuleError {
	name, value, found := strings.Cut(t.text, "=")
	name = strings.ToUpper(name)
	v := piece{strings.ToUpper(value), t.offset + len(name) + 1}
	switch {
	case t.text == "":
		return t.fail("remove the extra semicolon, or write a rule such as FREQ=YEARLY;BYMONTH=12;BYMONTHDAY=25", "an empty part of the rule")
	case !found || value == "":
		return t.fail("a rule consists of NAME=VALUE parts separated by semicolons, such as FREQ=WEEKLY;BYDAY=SA,SU", "%q is not a part of a rule", t.text)
	}
	if _, twice := p.seen[name]; twice {
		return t.fail("", "%s is written twice", name)
	}
	p.seen[name] = t
	switch name {
	case "FREQ":
		return p.frequency(v)
	case "INTERVAL":
		return v.number(&p.option.Interval, maxInterval)
	case "COUNT":
		return v.number(&p.Count, maxCount)
	case "UNTIL":
		return p.readUntil(v)
	case "WKST":
		days, wrong := v.weekdays(0)
		if wrong == nil && len(days) > 1 {
			return v.fail("", "a week has one first day")
		}
		if wrong == nil {
			p.option.Wkst = days[0]
		}
		return wrong
	case "BYMONTH":
		return v.numbers(&p.option.Bymonth, 12, false)
	case "BYMONTHDAY":
		return v.numbers(&p.option.Bymonthday, 31, true)
	case "BYYEARDAY":
		return v.numbers(&p.option.Byyearday, 366, true)
	case "BYSETPOS":
		return v.numbers(&p.option.Bysetpos, 366, true)
	case "BYEASTER":
		return v.easter(&p.option.Byeaster)
	case "BYDAY":
		days, wrong := v.weekdays(53)
		p.option.Byweekday = days
		return wrong
	case "BYHOUR", "BYMINUTE", "BYSECOND":
		return t.fail("set the time of day in the job's schedule", "%s is not allowed in a calendar, which contains whole days", name)
	case "BYWEEKNO":
		return t.fail("write the dates, or BYYEARDAY", "Belfry does not support %s", name)
	}
	return t.fail(suggest.DidYouMean(name, ruleParts()), "%q is not a part of a rule", name)
}

func (p *ruleParser) frequency(v piece) *RuleError {
	known := []string{"DAILY", "WEEKLY", "MONTHLY", "YEARLY"}
	switch v.text {
	case "DAILY":
		p.option.Freq = rrule.DAILY
	case "WEEKLY":
		p.option.Freq = rrule.WEEKLY
	case "MONTHLY":
		p.option.Freq = rrule.MONTHLY
	case "YEARLY":
		p.option.Freq = rrule.YEARLY
	case "HOURLY", "MINUTELY", "SECONDLY":
		return v.fail("set the time of day in the job's schedule", "%s is not allowed in a calendar, which contains whole days", v.text)
	default:
		return v.fail(suggest.DidYouMean(v.text, known), "%q is not a frequency", v.text)
	}
	return nil
}

// readUntil parses a day. If the value is an instant, which many programs
// write, it takes its date.
func (p *ruleParser) readUntil(v piece) *RuleError {
	at, err := time.Parse("20060102", v.text[:min(len(v.text), 8)])
	if err == nil && len(v.text) > 8 {
		_, err = time.Parse("20060102T150405", strings.TrimSuffix(v.text, "Z"))
	}
	if err != nil || at.Year() < FirstYear {
		return v.fail("for example UNTIL=20301231", "%q is not a valid date", v.text)
	}
	p.Until = DayOf(at.Date())
	return nil
}

// number parses a number from 1 to high.
func (p piece) number(into *int, high int) *RuleError {
	n, err := strconv.Atoi(p.text)
	if err != nil || n < 1 || n > high {
		return p.fail(fmt.Sprintf("1 to %d", high), "%q is not allowed here", p.text)
	}
	*into = n
	return nil
}

// numbers parses a list of numbers from 1 to high. If signed is true, they may
// be negative.
func (p piece) numbers(into *[]int, high int, signed bool) *RuleError {
	offset := p.offset
	for text := range strings.SplitSeq(p.text, ",") {
		item := piece{text, offset}
		offset += len(text) + 1
		n, err := strconv.Atoi(text)
		size := n
		if signed && n < 0 {
			size = -n
		}
		if err != nil || size < 1 || size > high {
			expected := fmt.Sprintf("1 to %d", high)
			if signed {
				expected += fmt.Sprintf(", or -1 to -%d counted from the end", high)
			}
			return item.fail("expected "+expected, "%q is not a number in the allowed range", text)
		}
		*into = append(*into, n)
	}
	return nil
}

// easter parses days counted from Easter Sunday. They must be in the same year.
func (p piece) easter(into *[]int) *RuleError {
	const before, after = -80, 250
	offset := p.offset
	for text := range strings.SplitSeq(p.text, ",") {
		n, err := strconv.Atoi(text)
		if err != nil || n < before || n > after {
			return piece{text, offset}.fail(fmt.Sprintf("days from Easter Sunday, %d to %d: -2 is Good Friday, 39 Ascension Day", before, after), "%q is not allowed here", text)
		}
		*into = append(*into, n)
		offset += len(text) + 1
	}
	return nil
}

// weekdays parses MO,TU and, if places is not zero, also 1MO,-1FR.
func (p piece) weekdays(places int) ([]rrule.Weekday, *RuleError) {
	names := []string{"MO", "TU", "WE", "TH", "FR", "SA", "SU"}
	all := []rrule.Weekday{rrule.MO, rrule.TU, rrule.WE, rrule.TH, rrule.FR, rrule.SA, rrule.SU}
	var out []rrule.Weekday
	offset := p.offset
	for text := range strings.SplitSeq(p.text, ",") {
		item := piece{text, offset}
		offset += len(text) + 1
		cut := max(len(text)-2, 0)
		i := slices.Index(names, text[cut:])
		if i < 0 {
			return nil, item.fail("MO, TU, WE, TH, FR, SA or SU", "%q is not a day of the week", text)
		}
		n := 0
		if cut > 0 {
			var err error
			n, err = strconv.Atoi(text[:cut])
			if err != nil || n == 0 || max(n, -n) > places {
				return nil, item.fail("1MO is the first Monday, -1FR the last Friday", "%q is not a day of the week", text)
			}
		}
		out = append(out, all[i].Nth(n))
	}
	return out, nil
}

// fit refuses parts that cannot be combined. It also refuses rules that depend
// on their first day if the user did not write one.
func (p *ruleParser) fit(whole piece, given bool) *RuleError {
	o := &p.option
	if _, ok := p.seen["FREQ"]; !ok {
		return whole.fail("for example FREQ=YEARLY;BYMONTH=12;BYMONTHDAY=25", "the rule has no FREQ")
	}
	furthest, plain := 0, false
	for _, d := range o.Byweekday {
		furthest = max(furthest, d.N(), -d.N())
		plain = plain || d.N() == 0
	}
	for _, c := range []struct {
		wrong         bool
		part, message string
		hint          string
	}{
		{furthest > 0 && o.Freq > rrule.MONTHLY, "BYDAY", "1MO and the like need FREQ=MONTHLY or FREQ=YEARLY", ""},
		{furthest > 0 && plain, "BYDAY", "days with and without a number cannot be combined", "write a rule for each"},
		{furthest > 5 && (o.Freq == rrule.MONTHLY || len(o.Bymonth) > 0), "BYDAY", "the number in BYDAY is too high, because a month has at most five of each weekday", "use 1 to 5, or -1 to -5"},
		{len(o.Bymonthday) > 0 && o.Freq == rrule.WEEKLY, "BYMONTHDAY", "cannot be combined with FREQ=WEEKLY", "use FREQ=MONTHLY"},
		{len(o.Byyearday) > 0 && o.Freq != rrule.YEARLY, "BYYEARDAY", "needs FREQ=YEARLY", ""},
		{len(o.Byeaster) > 0 && o.Freq != rrule.YEARLY, "BYEASTER", "needs FREQ=YEARLY", ""},
		{len(o.Bysetpos) > 0 && len(o.Bymonth)+len(o.Bymonthday)+len(o.Byweekday)+len(o.Byyearday)+len(o.Byeaster) == 0, "BYSETPOS", "BYSETPOS picks from the days that another part selects, but the rule has no such part", "for example BYDAY=MO,TU,WE,TH,FR;BYSETPOS=-1"},
		{p.Count > 0 && p.seen["UNTIL"].text != "", "UNTIL", "cannot be combined with COUNT", "keep one of them"},
	} {
		if c.wrong {
			at := p.seen[c.part]
			return at.fail(c.hint, "%s", c.message)
		}
	}
	if p.Until < p.from {
		return p.seen["UNTIL"].fail("set a later UNTIL", "UNTIL is before the rule's first day, %s", p.from)
	}
	if given {
		return nil
	}
	const write = "add the first day, as in from: 2026-01-02"
	switch {
	case o.Interval > 1:
		return p.seen["INTERVAL"].fail(write, "an interval of %d needs a first day", o.Interval)
	case p.Count > 0:
		return p.seen["COUNT"].fail(write, "a count of %d needs a first day", p.Count)
	case p.openDay():
		return whole.fail("add BYDAY, BYMONTHDAY or the like, or "+write, "the rule does not say which day it is")
	}
	return nil
}

// openDay reports whether the rule's day depends on its first day.
func (p *ruleParser) openDay() bool {
	o := &p.option
	return o.Freq != rrule.DAILY && len(o.Bymonthday)+len(o.Byweekday)+len(o.Byyearday)+len(o.Byeaster) == 0
}

// complete adds the parts that the rule derives from its first day, so that
// iteration can start from another day.
func (p *ruleParser) complete() {
	if !p.openDay() {
		return
	}
	o, from := &p.option, p.from.Time()
	switch o.Freq {
	case rrule.WEEKLY:
		o.Byweekday = []rrule.Weekday{[]rrule.Weekday{rrule.SU, rrule.MO, rrule.TU, rrule.WE, rrule.TH, rrule.FR, rrule.SA}[from.Weekday()]}
	case rrule.YEARLY:
		if len(o.Bymonth) == 0 {
			o.Bymonth = []int{int(from.Month())}
		}
		o.Bymonthday = []int{from.Day()}
	case rrule.MONTHLY:
		o.Bymonthday = []int{from.Day()}
	case rrule.DAILY, rrule.HOURLY, rrule.MINUTELY, rrule.SECONDLY:
	}
}

// walk calls visit with the first day of each recurrence from low to high, in
// order, until visit returns false.
func (r *Rule) walk(low, high Day, visit func(Day) bool) {
	low, high = max(low, r.from), min(high, r.Until)
	if low > high {
		return
	}
	option := r.option
	option.Dtstart, option.Until = r.startBefore(low).Time(), high.Time()
	made, err := rrule.NewRRule(option)
	if err != nil {
		return // cannot happen: ParseRule has checked the bounds
	}
	next := made.Iterator()
	for at, ok := next(); ok; at, ok = next() {
		d := Day(at.Unix() / SecondsPerDay)
		if at.Unix() < 0 {
			d = DayOf(at.Date())
		}
		if d >= low && !Covers(r.Except, d) && !visit(d) {
			return
		}
	}
}

// startBefore returns a day shortly before low from which iteration gives the
// same days as from the rule's own first day.
func (r *Rule) startBefore(low Day) Day {
	n := r.option.Interval
	from, at := r.from.Time(), low.Time()
	start := r.from
	switch r.option.Freq {
	case rrule.DAILY:
		start += (low - r.from) / Day(n) * Day(n)
	case rrule.WEEKLY:
		// Intervals of weeks count from the week of the first day. Start at the
		// beginning of a week, because otherwise the library applies BYSETPOS
		// wrongly.
		first := r.from - Day((int(from.Weekday())+6-r.option.Wkst.Day())%7)
		return first + (low-first)/Day(7*n)*Day(7*n)
	case rrule.MONTHLY:
		months := (at.Year()-from.Year())*12 + int(at.Month()) - int(from.Month())
		start = DayOf(from.Year(), from.Month()+time.Month(months/n*n), 1)
	case rrule.YEARLY:
		start = DayOf(from.Year()+(at.Year()-from.Year())/n*n, time.January, 1)
	case rrule.HOURLY, rrule.MINUTELY, rrule.SECONDLY:
	}
	return max(start, r.from)
}

// Mark sets the bits of the rule's days in a year.
func (r *Rule) Mark(year int, into *YearDays) {
	first, last := DayOf(year, time.January, 1), DayOf(year, time.December, 31)
	r.walk(first-(r.Length-1), last, func(d Day) bool {
		for at := max(d, first); at < d+r.Length && at <= last; at++ {
			n := at - first
			into[n/64] |= 1 << (n % 64)
		}
		return true
	})
}

// Counted returns the days of a rule that has a COUNT.
func (r *Rule) Counted() []Range {
	var all []Range
	left := r.Count
	uncut := *r
	uncut.Except = nil
	uncut.walk(r.from, r.Until, func(d Day) bool {
		if !Covers(r.Except, d) {
			all = append(all, Range{d, d + r.Length - 1})
		}
		left--
		return left > 0
	})
	return Join(all)
}

// Comes reports whether the rule matches any day.
func (r *Rule) Comes() bool {
	found := false
	r.walk(r.from, r.Until, func(Day) bool { found = true; return false })
	return found
}
