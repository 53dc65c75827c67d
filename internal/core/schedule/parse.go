package schedule

import (
	"fmt"
	"math/bits"
	"strconv"
	"strings"
)

// field describes a field of an expression.
type field struct {
	name   string
	lo, hi int
	count  int      // number of different values; 7 and 0 are the same day
	spread int      // the highest value that H and an open ~ choose by default
	first  int      // the value of the first name
	names  []string // three letters, as in cron
}

func fieldSecond() field { return field{name: "second", hi: 59, count: 60, spread: 59} }
func fieldMinute() field { return field{name: "minute", hi: 59, count: 60, spread: 59} }
func fieldHour() field   { return field{name: "hour", hi: 23, count: 24, spread: 23} }

// H chooses from the days that every month has.
func fieldDom() field {
	return field{name: "day of month", lo: 1, hi: 31, count: 31, spread: 28}
}

func fieldMonth() field {
	return field{
		name: "month", lo: 1, hi: 12, count: 12, spread: 12, first: 1,
		names: []string{"jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"},
	}
}

// The range ends with 7, like LAST_DOW in cron.h: */2 is 0, 2, 4, 6 and */7 is
// Sunday alone.
func fieldDow() field {
	return field{
		name: "day of week", hi: 7, count: 7, spread: 6,
		names: []string{"sun", "mon", "tue", "wed", "thu", "fri", "sat"},
	}
}

// parser parses the items of a field into a spec.
type parser struct {
	field
	spec *spec
	key  string
	item int // position in the list; two H in the same field differ

	set  uint64 // the plain values so far
	star bool
}

func (s *Schedule) parseFields(fields []token, o Options) *Error {
	second := token{text: "0"}
	switch {
	case len(fields) == 6 && isYear(fields[5].text):
		return tooMany(fields, Options{})
	case len(fields) == 6 && o.Seconds:
		second, fields = fields[0], fields[1:]
	case len(fields) > 5:
		return tooMany(fields, o)
	case len(fields) < 5:
		return tooFew(fields)
	}
	sp := &s.spec
	for _, c := range []struct {
		field field
		token token
		store func(set uint64, star bool)
	}{
		{fieldSecond(), second, func(set uint64, _ bool) { sp.sec = set }},
		{fieldMinute(), fields[0], func(set uint64, star bool) { sp.min = set; sp.mark(starMin, star) }},
		{fieldHour(), fields[1], func(set uint64, star bool) { sp.hour = uint32(set); sp.mark(starHour, star) }},
		{fieldDom(), fields[2], func(set uint64, star bool) { sp.dom = uint32(set); sp.mark(starDom, star) }},
		{fieldMonth(), fields[3], func(set uint64, _ bool) { sp.month = uint16(set) }},
		{fieldDow(), fields[4], func(set uint64, star bool) {
			sp.dow = uint8(set|set>>7) & everyDow // both 0 and 7 are Sunday
			sp.mark(starDow, star)
		}},
	} {
		p := parser{field: c.field, spec: sp, key: o.Key}
		if err := p.list(c.token); err != nil {
			return err
		}
		c.store(p.set, p.star)
	}
	sp.normalise()
	sp.precompute()
	if _, ok := sp.nextDay(0); !ok {
		return errNeverDue(fields)
	}
	return nil
}

func (s *spec) mark(which star, on bool) {
	if on {
		s.stars |= which
	}
}

// normalise removes redundant parts, so that equal schedules have equal specs.
func (s *spec) normalise() {
	if s.dom == everyDom {
		s.lastBefore, s.nearest, s.lastWeekday = 0, 0, false
	}
	for dow := range 7 {
		if s.dow>>dow&1 != 0 {
			s.nth &^= 0b11111 << (5 * dow)
			s.lastDow &^= 1 << dow
		}
	}
}

func errNeverDue(fields []token) *Error {
	first, last := fields[2], fields[4]
	hint := "there is no such day in these months, such as 30 February; L is the last day of any month"
	if strings.ContainsAny(first.text, "Ww") {
		hint = "there is no such day in these months, such as 31 April; LW is the last day from Monday to Friday of any month"
	}
	return &Error{
		Pos: first.pos, Len: last.pos + len(last.text) - first.pos,
		Msg:  "no date ever matches this day and month",
		Hint: hint,
	}
}

func tooFew(fields []token) *Error {
	last := fields[len(fields)-1]
	return &Error{
		Pos:  last.pos + len(last.text),
		Msg:  "an expression has 5 fields, this has " + strconv.Itoa(len(fields)),
		Hint: "minute hour day-of-month month day-of-week",
	}
}

func tooMany(fields []token, o Options) *Error {
	last := fields[len(fields)-1]
	err := &Error{Pos: fields[5].pos, Len: last.pos + len(last.text) - fields[5].pos}
	switch {
	case o.Seconds:
		err.Pos = fields[6].pos
		err.Len = last.pos + len(last.text) - err.Pos
		err.Msg = "an expression with seconds has 6 fields, this has " + strconv.Itoa(len(fields))
		err.Hint = "second minute hour day-of-month month day-of-week"
	case isYear(fields[5].text):
		err.Msg = "a sixth field for the year"
		err.Hint = "cron has no year field; use @at for a single run, or only_on with a calendar"
	case (&parser{field: fieldDow(), spec: &spec{}}).list(fields[5]) != nil:
		err.Msg = strconv.Quote(fields[5].text) + " after the five fields"
		err.Hint = "the user and the command are separate fields of the job"
	case len(fields) == 6:
		err.Msg = "6 fields where cron has 5"
		err.Hint = "cron reads the first one as the minute; if it is the second, set seconds: true"
		if fields[0].text == "0" {
			err.Hint += ", or leave the 0 out"
		}
	default:
		err.Msg = "an expression has 5 fields, this has " + strconv.Itoa(len(fields))
		err.Hint = "minute hour day-of-month month day-of-week, and nothing after them"
	}
	return err
}

// isYear reports whether a field begins with a year, as in 2027 or 2027-2030.
func isYear(text string) bool {
	year, ok := number(text[:min(len(text), 4)])
	return ok && year >= 1970 && strings.Trim(text, "0123456789,-/") == ""
}

// list parses a field, whose items are separated by commas.
func (p *parser) list(t token) *Error {
	p.star = t.text[0] == '*' || t.text[0] == '?'
	for start := 0; start <= len(t.text); p.item++ {
		end := start + strings.IndexByte(t.text[start:]+",", ',')
		item := t.sub(start, end)
		if item.text == "" {
			return &Error{Pos: item.pos, Msg: "an empty item in the list of the " + p.name, Hint: "remove the extra comma"}
		}
		if err := p.parseItem(item); err != nil {
			return err
		}
		start = end + 1
	}
	return nil
}

// parseItem parses an item.
func (p *parser) parseItem(t token) *Error {
	body, step, err := p.step(t)
	if err != nil {
		return err
	}
	stepped := len(body.text) < len(t.text)
	switch {
	case body.text == "*":
		p.fill(p.lo, p.hi, step)
		return nil
	case body.text == "?":
		return p.question(t, stepped)
	case body.text[0] == 'H' || body.text[0] == 'h':
		return p.hashed(body, step, stepped)
	}
	if done, err := p.special(t); done || err != nil {
		return err
	}
	if i := strings.IndexByte(body.text, '~'); i >= 0 {
		if stepped {
			return t.fail("use H/15 for a step with a random offset", "~ takes no step")
		}
		return p.random(body, i)
	}
	return p.span(t, body, step, stepped)
}

// step splits off the /n of an item. Without one, the step is 1.
func (p *parser) step(t token) (body token, step int, err *Error) {
	i := strings.IndexByte(t.text, '/')
	if i < 0 {
		return t, 1, nil
	}
	if i == 0 {
		return t, 0, t.fail("write */n for every n-th", "a step in the %s needs a range or * before the /", p.name)
	}
	n := t.sub(i+1, len(t.text))
	step, ok := number(n.text)
	if !ok || step < 1 {
		return t, 0, n.fail("a whole number from 1", "%q is not a step", n.text)
	}
	if step > p.count {
		hint := "write a single value, or use @every for an interval longer than the field"
		return t, 0, n.fail(hint, "a step of %d is more than the %d values of the %s", step, p.count, p.name)
	}
	return t.sub(0, i), step, nil
}

// question parses Quartz's ?, which means the same as *.
func (p *parser) question(t token, stepped bool) *Error {
	if !strings.HasPrefix(p.name, "day") {
		return t.fail("write *", "? is only allowed for the day of month and the day of week")
	}
	if stepped {
		return t.fail("write *", "? takes no step")
	}
	p.fill(p.lo, p.hi, 1)
	return nil
}

// span parses a value or a range.
func (p *parser) span(t, body token, step int, stepped bool) *Error {
	i := strings.IndexByte(body.text, '-')
	if i < 0 {
		v, err := p.value(body)
		if err != nil {
			return err
		}
		if stepped {
			from := body.text
			if v == p.lo+p.count { // both 0 and 7 are Sunday
				from = "0"
			}
			return t.fail("a step needs a range: write "+from+"-"+strconv.Itoa(p.lo+p.count-1)+"/"+strconv.Itoa(step), "cron has no step after a single value")
		}
		p.fill(v, v, 1)
		return nil
	}
	lo, err := p.value(body.sub(0, i))
	if err != nil {
		return err
	}
	hi, err := p.value(body.sub(i+1, len(body.text)))
	if err != nil {
		return err
	}
	if hi == 0 && lo > 0 && p.name == "day of week" {
		hi = 7 // fri-sun, as in cronie
	}
	if lo > hi {
		return body.fail(p.backwardRangeHint(lo, hi, step), "the range %s of the %s runs backwards", body.text, p.name)
	}
	p.fill(lo, hi, step)
	return nil
}

// backwardRangeHint returns a hint for a range that runs backwards: how to write it, if
// that is possible.
func (p *parser) backwardRangeHint(lo, hi, step int) string {
	if step > 1 {
		return "list the values"
	}
	if lo == 7 && p.name == "day of week" {
		return "Sunday is also 0; write 0-" + strconv.Itoa(hi)
	}
	write := func(a, b int) string {
		if a == b {
			return strconv.Itoa(a)
		}
		return strconv.Itoa(a) + "-" + strconv.Itoa(b)
	}
	return "cron's ranges cannot wrap around; write " + write(lo, p.lo+p.count-1) + "," + write(p.lo, hi)
}

func (p *parser) fill(lo, hi, step int) {
	for v := lo; v <= hi; v += step {
		p.set |= 1 << v
	}
}

// value parses a number or a name.
func (p *parser) value(t token) (int, *Error) {
	if t.text == "" {
		return 0, &Error{Pos: t.pos, Msg: "a value of the " + p.name + " is missing", Hint: p.expected()}
	}
	lower := strings.ToLower(t.text)
	for i, name := range p.names {
		if lower == name {
			return p.first + i, nil
		}
	}
	v, ok := number(t.text)
	if !ok {
		hint := p.expected()
		if word := nearest(lower, p.names); word != "" {
			hint = "did you mean " + word + "?"
		}
		for _, name := range p.names {
			if strings.HasPrefix(lower, name) && onlyLetters(lower) {
				hint = "write " + name
			}
		}
		if n, signed := number(strings.TrimPrefix(t.text, "+")); signed {
			hint = fmt.Sprintf("write %d, or */%d for a step", n, n)
		}
		article := "a"
		if p.name == "hour" {
			article = "an"
		}
		return 0, t.fail(hint, "%q is not %s %s", t.text, article, p.name)
	}
	if v < p.lo || v > p.hi {
		return 0, t.fail(p.expected(), "%s is out of range for the %s", t.text, p.name)
	}
	return v, nil
}

// onlyLetters reports whether a word consists of letters. It may then be the
// long form of a name, such as monday.
func onlyLetters(word string) bool { return strings.Trim(word, "abcdefghijklmnopqrstuvwxyz") == "" }

func (p *parser) expected() string {
	s := strconv.Itoa(p.lo) + " to " + strconv.Itoa(p.hi)
	if len(p.names) > 0 {
		s += ", or " + p.names[0] + " to " + p.names[len(p.names)-1]
	}
	return s
}

// number parses at most nine digits.
func number(s string) (int, bool) {
	if s == "" || len(s) > 9 {
		return 0, false
	}
	n := 0
	for i := range len(s) {
		if s[i] < '0' || s[i] > '9' {
			return 0, false
		}
		n = n*10 + int(s[i]-'0')
	}
	return n, true
}

// singleValue returns the value of a set that has exactly one.
func singleValue(set uint64) (int, bool) {
	return bits.TrailingZeros64(set), set != 0 && set&(set-1) == 0
}
