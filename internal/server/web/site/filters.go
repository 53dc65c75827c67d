package site

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// ParsePeriod reads the fields from and to of a filter, each of which may be empty. The period
// includes its end, so before is just after that.
func ParsePeriod(from, to string, c view.Clock) (first, before time.Time, err error) {
	start, err := ParseBound(from, c)
	if err != nil {
		return first, before, BadField("from", err.Error())
	}
	end, err := ParseBound(to, c)
	if err != nil {
		return first, before, BadField("to", err.Error())
	}
	if to == "" {
		return start.First, before, nil
	}
	if end.Last.Before(start.First) {
		return first, before, BadField("to", `The period must end after it begins. If it spans midnight, add a day, as in "yesterday 22:00".`)
	}
	return start.First, end.Last.Add(time.Millisecond), nil
}

// JobName reads the field job of a filter. It returns the name of a job that the reader knows, or
// else the text as words that a name must contain.
func (s *Env) JobName(ctx context.Context, text string) (name, part string, err error) {
	text = strings.TrimSpace(text)
	if text == "" {
		return "", "", nil
	}
	known, err := s.History.Definitions(ctx, text)
	if err != nil {
		return "", "", fmt.Errorf("reading the definitions of %.60s: %w", text, err)
	}
	if len(known) == 0 {
		return "", text, nil
	}
	return text, "", nil
}
