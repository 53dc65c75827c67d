package jobfile

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// People write one value in many ways. The reader of files turns each into the
// one form that records have, so that the job and its version are the same, and
// older releases can read it. No function here changes a valid text.

// respell returns the usual form of a field's text, or the text if it has none.
func (r *reader) respell(f *job.Field, text string) string {
	switch f.Name {
	case "timezone":
		return cmp.Or(r.zone(text).Spelling, text)
	case "done_by":
		if at, ok := parseAny(strings.ToUpper(text), job.DoneByForm, "15:04:05", "3:04PM", "3:04 PM", "3PM", "3 PM"); ok && at.Second()+at.Nanosecond() == 0 {
			return at.Format(job.DoneByForm)
		}
	case "from":
		if kind, name, _ := strings.Cut(text, "/"); name != "" && slices.Contains([]string{"cronjob", "cronjobs", "cronjob.batch", "cj"}, strings.ToLower(kind)) {
			return job.FromCronJob + name
		}
	case "stop_signal":
		if name := "SIG" + strings.ToUpper(text); slices.Contains(f.Words(), name) {
			return name
		}
	case "weekly":
		return padHours(text)
	}
	for _, word := range f.Words() {
		if strings.EqualFold(word, strings.TrimSpace(text)) {
			return word
		}
	}
	return text
}

// parseAny parses text by the first layout that fits.
func parseAny(text string, layouts ...string) (time.Time, bool) {
	for _, layout := range layouts {
		if at, err := time.Parse(layout, strings.TrimSpace(text)); err == nil {
			return at, true
		}
	}
	return time.Time{}, false
}

// padHours writes 2:00 as 02:00.
func padHours(text string) string {
	var b strings.Builder
	for i := range len(text) {
		if strings.HasPrefix(text[i+1:], ":") && (i == 0 || text[i-1] == ' ' || text[i-1] == '.') {
			b.WriteByte('0')
		}
		b.WriteByte(text[i])
	}
	return b.String()
}

// respellDays writes the dates of a range as 2026-01-02 if they begin with the year.
func respellDays(text string) string {
	ends := strings.SplitN(text, "..", 2)
	for i, end := range ends {
		if at, ok := parseAny(end, "2006-1-2", "2006/1/2", "2006.1.2", "20060102"); ok {
			ends[i] = at.Format(time.DateOnly)
		}
	}
	return strings.Join(ends, "..")
}
