package importer

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
)

// The components of a calendar event.
const (
	years = iota
	months
	days
	weekdays // from Monday, which is 1
	hours
	minutes
	seconds
	components
)

// bounds returns the lowest and the highest value of a component.
func bounds(component int) (lo, hi int) {
	return [components]int{1970, 1, 1, 1, 0, 0, 0}[component], [components]int{2199, 12, 31, 7, 23, 59, 59}[component]
}

// event is a calendar event of systemd.time(7): the instants that match all components.
type event struct {
	values  [components][]int // each in ascending order
	fromEnd bool              // whether day 1 is the last of its month
	zone    string
}

// whole reports whether a component matches every value.
func (e *event) whole(component int) bool {
	lo, hi := bounds(component)
	return len(e.values[component]) == hi-lo+1
}

// sequence returns the numbers from lo to hi.
func sequence(lo, hi, step int) []int {
	var all []int
	for v := lo; v <= hi; v += step {
		all = append(all, v)
	}
	return all
}

func union(a, b []int) []int {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

func without(a, b []int) []int {
	return slices.DeleteFunc(slices.Clone(a), func(v int) bool { return slices.Contains(b, v) })
}

// spellOut replaces a word such as daily by what it stands for.
func spellOut(text string) string {
	switch strings.ToLower(text) {
	case "minutely":
		return "*:*"
	case "hourly":
		return "*:0"
	case "daily":
		return "0:0"
	case "weekly":
		return "Mon"
	case "monthly":
		return "*-1"
	case "quarterly":
		return "1/3-1"
	case "semiannually", "semi-annually", "biannually", "bi-annually":
		return "1,7-1"
	case "yearly", "annually", "anually":
		return "1-1"
	}
	return text
}

// parseEvent parses the value of OnCalendar=. Its zone is the host's unless it names one.
func parseEvent(text, zone string) (event, error) {
	const longest = 2000
	e, words := event{zone: zone}, strings.Fields(text)
	if len(words) == 0 || len(text) > longest {
		return e, errors.New("it is empty or too long")
	}
	if last := words[len(words)-1]; len(words) > 1 && isLetter(last[0]) {
		if e.zone, words = last, words[:len(words)-1]; strings.EqualFold(last, "UTC") {
			e.zone = "UTC"
		}
		if _, err := tzdata.Load(e.zone); err != nil {
			return e, fmt.Errorf("%s is not an IANA time zone", last)
		}
	}
	text = spellOut(strings.Join(words, " "))
	if unix, err := strconv.ParseInt(text[1:], 10, 64); err == nil && text[0] == '@' {
		text, e.zone = time.Unix(unix, 0).UTC().Format(time.DateTime), "UTC"
	}
	m := regexp.MustCompile(`^(?:([A-Za-z]\S*) )?(?:(?:([^-~: ]+)-)?([^-~: ]+)([-~])([^-~: ]+) )?(?:([^: ]+):([^: ]+)(?::([^: ]+))? )?$`).FindStringSubmatch(text + " ")
	if m == nil {
		return e, errors.New("it does not have the form WEEKDAYS YEAR-MONTH-DAY HOUR:MINUTE:SECOND ZONE")
	}
	e.fromEnd = m[4] == "~" && m[5] != "*"
	for c, list := range [components]string{m[2], m[3], m[5], strings.TrimSuffix(m[1], ","), m[6], m[7], m[8]} {
		if err := e.parse(c, list); err != nil {
			return e, err
		}
	}
	return e, nil
}

func isLetter(c byte) bool { return c|0x20 >= 'a' && c|0x20 <= 'z' }

// parse sets a component from a list, which may be missing.
func (e *event) parse(c int, list string) error {
	switch lo, hi := bounds(c); {
	case list == "" && c >= hours:
		e.values[c] = []int{0}
	case list == "" || list == "*":
		e.values[c] = sequence(lo, hi, 1)
	default:
		for item := range strings.SplitSeq(list, ",") {
			values := e.item(c, item)
			if values == nil {
				return fmt.Errorf("%q is not a value, a range or a repetition of whole numbers within their bounds", item)
			}
			e.values[c] = union(e.values[c], values)
		}
	}
	return nil
}

// item returns the values of FIRST[..LAST][/STEP], or nil if it is invalid.
func (e *event) item(c int, text string) []int {
	lo, hi := bounds(c)
	if c == weekdays {
		text = strings.Replace(text, "-", "..", 1)
	}
	span, repeat, repeats := strings.Cut(text, "/")
	from, to, ranges := strings.Cut(span, "..")
	first, step := componentValue(c, from), 1
	if repeats {
		step = natural(repeat)
	}
	backwards := c == days && e.fromEnd
	if backwards {
		hi = 28
	}
	last := first
	switch {
	case step < 1 || first < lo || first > hi || repeats && c == weekdays:
		return nil
	case ranges:
		if last = componentValue(c, to); last > first {
			last -= (last - first) % step
		}
	case repeats && backwards: // towards the end of the month
		first = (first-1)%step + 1
	case repeats:
		last = hi
	}
	if last > hi || repeats && !ranges && first+step > last {
		return nil
	}
	return sequence(first, last, step)
}

// componentValue parses one value. It returns -1 if there is none, and drops fractions of a second.
func componentValue(c int, text string) int {
	if c == weekdays {
		for d := 1; d <= 7; d++ {
			if name := time.Weekday(d % 7).String(); strings.EqualFold(text, name) || strings.EqualFold(text, name[:3]) {
				return d
			}
		}
		return -1
	}
	if whole, fraction, _ := strings.Cut(text, "."); c == seconds && natural(fraction) >= 0 {
		text = whole
	}
	v := natural(text)
	if c == years && v >= 0 && v < 100 {
		return 1970 + (v+30)%100
	}
	return v
}

// natural returns the number that a text of digits stands for, or -1.
func natural(text string) int {
	v, err := strconv.ParseUint(text, 10, 30)
	if err != nil {
		return -1
	}
	return int(v)
}
