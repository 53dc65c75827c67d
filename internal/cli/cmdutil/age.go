package cmdutil

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/plan"
)

// Age is how far back a command looks: a duration, or a time in the local zone.
type Age struct {
	text string
	span time.Duration
	at   time.Time // if there is no span
}

// UnmarshalText implements encoding.TextUnmarshaler. A time without a day is its latest occurrence.
func (a *Age) UnmarshalText(text []byte) error {
	*a = Age{text: string(text)}
	if d, ok := periods.ParseSpan(a.text); ok {
		a.span = d
		return nil
	}
	now := time.Now()
	b, err := periods.ParseBound(a.text, time.Local, now)
	if err == nil && b.First.After(now) && periods.IsClock(a.text) {
		b, err = periods.ParseBound(a.text, time.Local, now.AddDate(0, 0, -1))
	}
	switch {
	case errors.Is(err, periods.ErrUnknownZone):
		return err
	case err != nil || b.First.After(now):
		return errors.New("must be a duration such as 90m, 12h or 7d, or a time in the past such as yesterday, 03:00 or 2026-03-29")
	}
	a.at = b.First
	if a.at.IsZero() { // it would count as no time, and select nothing
		a.at = a.at.Add(time.Second)
	}
	return nil
}

// Before returns the time that a stands for, if a duration is counted back from now.
func (a Age) Before(now time.Time) time.Time {
	if a.at.IsZero() {
		return now.Add(-a.span)
	}
	return a.at
}

// Phrase returns the end of a sentence, such as "in the last 24h".
func (a Age) Phrase() string {
	if a.at.IsZero() {
		return "in the last " + a.text
	}
	return "since " + render.When(a.at)
}

// Retention is a flag whose value is a duration, which may be in days.
type Retention time.Duration

// UnmarshalText implements encoding.TextUnmarshaler.
func (r *Retention) UnmarshalText(text []byte) error {
	d, ok := periods.ParseSpan(string(text))
	if !ok {
		return errors.New("must be a duration such as 90m, 12h or 7d")
	}
	*r = Retention(d)
	return nil
}

// TimeFlag is a flag whose value is a time. It keeps the text, because its zone may depend on other flags.
type TimeFlag struct{ Text string }

// UnmarshalText implements encoding.TextUnmarshaler.
func (f *TimeFlag) UnmarshalText(text []byte) error {
	f.Text = string(text)
	if _, err := periods.ParseNext(f.Text, time.UTC, time.Now()); !errors.Is(err, periods.ErrUnknownZone) {
		return err
	}
	return nil
}

// in returns the time, read in zone unless it names its own. It is zero if the flag is not set.
func (f TimeFlag) in(zone *time.Location, now time.Time) (periods.Bound, error) {
	if f.Text == "" {
		return periods.Bound{}, nil
	}
	b, err := periods.ParseBound(f.Text, zone, now)
	if err != nil {
		return b, UsageError(err)
	}
	return b, nil
}

// OrNow returns the first instant of the time, or now if the flag is not set.
func (f TimeFlag) OrNow(zone *time.Location) (time.Time, error) {
	now := time.Now()
	if f.Text == "" {
		return now, nil
	}
	b, err := f.in(zone, now)
	return b.First, err
}

// WindowOf returns the period from from up to to, of which either may be missing. An end without a
// day is its first occurrence after the start, as in 23:00 to 01:00.
func WindowOf(from, to TimeFlag, zone *time.Location, now time.Time) (plan.Window, error) {
	start, err := from.in(zone, now)
	if err != nil {
		return plan.Window{}, err
	}
	end, err := to.in(zone, now)
	if err == nil && from.Text != "" && periods.IsClock(to.Text) {
		end, err = to.in(zone, start.First)
		// Different times are one instant if the clock skips the hour between them.
		if end.Before.Before(start.First) || end.Before.Equal(start.First) && strings.HasSuffix(from.Text, to.Text) {
			end, err = to.in(zone, start.First.In(zone).AddDate(0, 0, 1))
		}
	}
	w := plan.Window{From: start.First, To: end.Before}
	if err == nil && to.Text != "" && w.To.Before(w.From) {
		err = UsageError(fmt.Errorf("the period %s ends before it begins", periods.New(w.From, w.To, zone)))
	}
	return w, err
}

// Later returns the time of a timer, or zero if the flag is not set.
func (f TimeFlag) Later(now time.Time) (time.Time, error) {
	if f.Text == "" {
		return time.Time{}, nil
	}
	at, err := periods.ParseNext(f.Text, time.Local, now)
	if err != nil {
		return at, UsageError(err)
	}
	return at, nil
}

// Lifetime parses 12h, 90d or never, which gives 0.
func Lifetime(text string) (time.Duration, error) {
	if text == "never" {
		return 0, nil
	}
	if d, ok := periods.ParseSpan(text); ok {
		return d, nil
	}
	return 0, errors.New("--expires must be a duration such as 12h or 90d, or never")
}

// ClockIn returns a function that writes instants in a zone.
func ClockIn(zone *time.Location) func(time.Time) string {
	return func(at time.Time) string { return render.WhenIn(at, zone) }
}
