package cli

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/plan"
)

// age is how far back a command looks: a duration, or a time in the local zone.
type age struct {
	text string
	span time.Duration
	at   time.Time // if there is no span
}

// UnmarshalText implements encoding.TextUnmarshaler. A time without a day is its latest occurrence.
func (a *age) UnmarshalText(text []byte) error {
	*a = age{text: string(text)}
	if d, ok := parseSpan(a.text); ok {
		a.span = d
		return nil
	}
	now := time.Now()
	b, err := admin.ParseBound(a.text, time.Local, now)
	if err == nil && b.First.After(now) && admin.IsClock(a.text) {
		b, err = admin.ParseBound(a.text, time.Local, now.AddDate(0, 0, -1))
	}
	switch {
	case errors.Is(err, admin.ErrUnknownZone):
		return err
	case err != nil || b.First.After(now):
		return errors.New("must be a duration such as 90m, 12h or 7d, or a time in the past such as yesterday, 03:00 or 2026-03-29")
	}
	a.at = b.First
	return nil
}

// before returns the time that a stands for, if a duration is counted back from now.
func (a age) before(now time.Time) time.Time {
	if a.at.IsZero() {
		return now.Add(-a.span)
	}
	return a.at
}

// phrase returns the end of a sentence, such as "in the last 24h".
func (a age) phrase() string {
	if a.at.IsZero() {
		return "in the last " + a.text
	}
	return "since " + render.When(a.at)
}

// retention is a flag whose value is a duration, which may be in days.
type retention time.Duration

// UnmarshalText implements encoding.TextUnmarshaler.
func (r *retention) UnmarshalText(text []byte) error {
	d, ok := parseSpan(string(text))
	if !ok {
		return errors.New("must be a duration such as 90m, 12h or 7d")
	}
	*r = retention(d)
	return nil
}

// parseSpan parses a positive duration, which may be in days.
func parseSpan(text string) (time.Duration, bool) {
	const most = 3660 // days
	if days, ok := strings.CutSuffix(text, "d"); ok {
		n, err := strconv.Atoi(days)
		return time.Duration(n) * 24 * time.Hour, err == nil && n > 0 && n <= most
	}
	d, err := time.ParseDuration(text)
	return d, err == nil && d > 0
}

// timeFlag is a flag whose value is a time. It keeps the text, because its zone may depend on other flags.
type timeFlag struct{ text string }

// UnmarshalText implements encoding.TextUnmarshaler.
func (f *timeFlag) UnmarshalText(text []byte) error {
	f.text = string(text)
	if _, err := admin.ParseBound(f.text, time.UTC, time.Now()); !errors.Is(err, admin.ErrUnknownZone) {
		return err
	}
	return nil
}

// in returns the time, read in zone unless it names its own. It is zero if the flag is not set.
func (f timeFlag) in(zone *time.Location, now time.Time) (admin.Bound, error) {
	if f.text == "" {
		return admin.Bound{}, nil
	}
	b, err := admin.ParseBound(f.text, zone, now)
	if err != nil {
		return b, usageError(err)
	}
	return b, nil
}

// orNow returns the first instant of the time, or now if the flag is not set.
func (f timeFlag) orNow(zone *time.Location) (time.Time, error) {
	now := time.Now()
	if f.text == "" {
		return now, nil
	}
	b, err := f.in(zone, now)
	return b.First, err
}

// windowOf returns the period from from up to to, of which either may be missing. An end without a
// day is its first occurrence after the start, as in 23:00 to 01:00.
func windowOf(from, to timeFlag, zone *time.Location, now time.Time) (plan.Window, error) {
	start, err := from.in(zone, now)
	if err != nil {
		return plan.Window{}, err
	}
	end, err := to.in(zone, now)
	if err == nil && from.text != "" && admin.IsClock(to.text) {
		end, err = to.in(zone, start.First)
		// Different times are one instant if the clock skips the hour between them.
		if end.Before.Before(start.First) || end.Before.Equal(start.First) && strings.HasSuffix(from.text, to.text) {
			end, err = to.in(zone, start.First.In(zone).AddDate(0, 0, 1))
		}
	}
	w := plan.Window{From: start.First, To: end.Before}
	if err == nil && to.text != "" && w.To.Before(w.From) {
		err = usageError(fmt.Errorf("the period %s ends before it begins", admin.NewPeriod(w.From, w.To, zone)))
	}
	return w, err
}
