package schedule

import (
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Normalise returns an expression that people typed or pasted in the form that
// Parse accepts: with ordinary blanks for no-break spaces, and "@every 5m" for
// "@every 5 min". It does not change a valid expression. Parse itself must stay
// strict, because schedulers of older releases read the same records.
func Normalise(expr string) string {
	entries := Split(expr)
	for i := range entries {
		entries[i] = normaliseOne(entries[i])
	}
	return Join(entries)
}

func normaliseOne(expr string) string {
	if strings.ContainsFunc(expr, isPastedBlank) {
		expr = strings.TrimSpace(strings.Map(func(r rune) rune {
			switch {
			case !isPastedBlank(r):
				return r
			case unicode.IsSpace(r):
				return ' '
			}
			return -1
		}, expr))
	}
	if interval, found := strings.CutPrefix(expr, "@every "); found {
		if _, err := time.ParseDuration(strings.TrimSpace(interval)); err != nil {
			if d, ok := SpeltDuration(interval); ok && d >= time.Second && d%time.Second == 0 {
				return formatEvery(d)
			}
		}
	}
	return normaliseAt(expr)
}

// isPastedBlank reports whether r is a blank of typography, or has no width.
func isPastedBlank(r rune) bool {
	return r >= utf8.RuneSelf && (unicode.IsSpace(r) || unicode.Is(unicode.Cf, r))
}

// errPastedBlank returns an error about the first such character, or nil.
func errPastedBlank(expr string) *Error {
	at := strings.IndexFunc(expr, isPastedBlank)
	if at < 0 {
		return nil
	}
	r, size := utf8.DecodeRuneInString(expr[at:])
	return &Error{Pos: at, Len: size, Msg: fmt.Sprintf("a no-break space or an invisible character, U+%04X", r), Hint: "separate the fields by ordinary spaces"}
}

// SpeltDuration parses numbers with units from the longest to the shortest, as
// people write them: "5 min", "1h 30m", "2 Days". It refuses a capital M, which
// may be months.
func SpeltDuration(text string) (total time.Duration, ok bool) {
	last := maxInterval
	for rest := strings.TrimSpace(text); rest != ""; {
		unitAt := strings.TrimLeft(rest, "0123456789.")
		hours, err := time.ParseDuration(rest[:len(rest)-len(unitAt)] + "h")
		unitAt = strings.TrimSpace(unitAt)
		rest = strings.TrimLeftFunc(unitAt, unicode.IsLetter)
		word := unitAt[:len(unitAt)-len(rest)]
		unit := unitOf(strings.ToLower(word))
		if err != nil || unit == 0 || unit >= last || word == "M" || hours.Hours() > float64(maxInterval/unit) {
			return 0, false
		}
		if unit < time.Hour {
			total += hours / (time.Hour / unit)
		} else {
			total += time.Duration(int64(hours) * int64(unit/time.Hour))
		}
		if total > maxInterval {
			return 0, false
		}
		last, rest = unit, strings.TrimSpace(strings.TrimPrefix(rest, ","))
	}
	return total, last != maxInterval
}

// unitOf returns the duration of a unit, in any of its usual spellings.
func unitOf(word string) time.Duration {
	if len(word) > 2 { // ms is not a minute
		word = strings.TrimSuffix(word, "s")
	}
	switch word {
	case "ms", "msec", "millisecond":
		return time.Millisecond
	case "s", "sec", "second":
		return time.Second
	case "m", "min", "minute":
		return time.Minute
	case "h", "hr", "hour":
		return time.Hour
	case "d", "day":
		return 24 * time.Hour
	case "w", "week":
		return 7 * 24 * time.Hour
	}
	return 0
}
