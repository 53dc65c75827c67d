package egress

import (
	"strconv"
	"time"
)

// RetryAfter returns the wait that the value of a Retry-After header asks for, as seconds
// or as a date, but at most limit. It returns 0 if the value is neither. date is the
// answer's Date header. If it is valid it replaces now, because the two clocks may differ.
func RetryAfter(value, date string, now time.Time, limit time.Duration) time.Duration {
	if seconds, err := strconv.ParseUint(value, 10, 63); err == nil {
		return time.Duration(min(seconds, uint64(limit/time.Second))) * time.Second
	}
	at, ok := parseDate(value)
	if !ok {
		return 0
	}
	if sent, ok := parseDate(date); ok {
		now = sent
	}
	return min(max(at.Sub(now), 0), limit)
}

// parseDate reads the three formats of RFC 9110, section 5.6.7.
func parseDate(text string) (time.Time, bool) {
	for _, layout := range []string{time.RFC1123, time.RFC850, time.ANSIC} {
		if at, err := time.ParseInLocation(layout, text, time.UTC); err == nil {
			return at, true
		}
	}
	return time.Time{}, false
}
