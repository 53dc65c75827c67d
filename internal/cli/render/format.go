package render

import (
	"time"

	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// zonedLayout is the layout of a whole time for people.
const zonedLayout = "2006-01-02 15:04:05 MST"

// When formats an instant for a sentence, in the local zone.
func When(at time.Time) string { return WhenIn(at, time.Local) }

// WhenIn formats an instant for a sentence: to the second, with its zone.
func WhenIn(at time.Time, zone *time.Location) string {
	if at.IsZero() {
		return "-"
	}
	return at.In(zone).Format(zonedLayout)
}

// Span formats a duration for people, with about three digits.
func Span(d time.Duration) string {
	switch abs := d.Abs(); {
	case abs < time.Second:
		return d.Round(time.Millisecond).String()
	case abs < time.Minute:
		return d.Round(10 * time.Millisecond).String()
	}
	return d.Round(time.Second).String()
}

// ShortLength is the number of characters of a run ID that lists show. They are usually
// unique.
const ShortLength = runs.ShortID

// Short returns the first characters of a run ID.
func Short(id run.ID) string {
	text := []rune(OneLine(string(id)))
	return string(text[:min(len(text), ShortLength)])
}

// Exit formats how an attempt ended, or "-" if it did not run.
func Exit(o *run.Outcome) string { return OrDash(OneLine(o.Exit())) }

// OrDash returns text, or "-" if it is empty.
func OrDash(text string) string {
	if text == "" {
		return "-"
	}
	return text
}

// WhyCell explains a run in a table. The cause comes first if the rest only repeats the
// exit code.
func WhyCell(reason string, o *run.Outcome) string {
	if cause := o.Cause(); cause != "" && o.State == run.StateFailed && o.Reason == "" && o.Status == "" {
		return cause + " (last output; " + run.Why(reason, o.WithoutOutput()) + ")"
	}
	return OrDash(run.Why(reason, o))
}
