package schedule

import (
	"strings"
	"time"
)

// SpeltInstant reads a time with an offset, UTC or GMT, as common libraries and programs print it.
// It refuses other abbreviations of zones, because they are not unique.
func SpeltInstant(text string) (time.Time, bool) {
	text = strings.ToUpper(strings.TrimSpace(text))
	text, _, _ = strings.Cut(text, " M=") // Go's monotonic clock
	if i := strings.IndexAny(text, "[("); i > 0 && strings.ContainsAny(text[len(text)-1:], "])") {
		text = strings.TrimSpace(text[:i]) // Java and JavaScript name the zone after the offset
	}
	layouts := []string{
		"2006-1-2 15:04:05 -0700 MST",      // Go
		"Mon Jan 2 2006 15:04:05 GMT-0700", // JavaScript
		"Mon Jan 2 15:04:05 UTC 2006",      // date -u
		"Mon Jan 2 15:04:05 2006 -0700",    // git
	}
	for _, local := range []string{"2006-1-2T15:04:05", "2006-1-2 15:04:05", "2006-1-2T15:04", "2006-1-2 15:04", "20060102T150405", "Mon, 2 Jan 2006 15:04:05"} {
		for _, zone := range []string{"Z07:00", "Z0700", "Z07", "UTC", "GMT"} {
			layouts = append(layouts, local+zone, local+" "+zone)
		}
	}
	for _, layout := range layouts {
		if at, err := time.Parse(layout, text); err == nil {
			return at, true
		}
	}
	return time.Time{}, false
}

// normaliseAt writes the instant of an @at as RFC 3339. It rounds up to a second, so that the job is never early.
func normaliseAt(expr string) string {
	text, found := strings.CutPrefix(expr, "@at ")
	if !found {
		return expr
	}
	if at, err := time.Parse(time.RFC3339, strings.TrimSpace(text)); err == nil && at.Nanosecond() == 0 {
		return expr
	}
	if at, ok := SpeltInstant(text); ok {
		return "@at " + at.Add(time.Second-1).Format(time.RFC3339)
	}
	return expr
}

// Once returns the only due time of an @at. It returns false for other schedules, and if s is nil.
func (s *Schedule) Once() (time.Time, bool) {
	if s == nil || s.kind != kindAt {
		return time.Time{}, false
	}
	return time.Unix(s.at, 0).UTC(), true
}
