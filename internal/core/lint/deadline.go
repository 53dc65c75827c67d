package lint

import (
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/past"
)

// maxGapSteps limits the search for a gap. It covers a year if expect_success_within is ten minutes or more.
const maxGapSteps = 110_000

// gap is the time between two due times in a row.
type gap struct{ from, to time.Time }

func (g gap) length() time.Duration { return g.to.Sub(g.from) }

// gapSearch identifies the result of longestGap, which many jobs share.
type gapSearch struct {
	facts      *facts
	exclusions string
	limit      time.Duration
}

// successDeadline finds an expect_success_within that passes between two due times.
func (c *checker) successDeadline(s *subject) {
	if s.ExpectSuccessWithin == 0 || s.Timers != nil { // timers may fill the gaps
		return
	}
	key := gapSearch{s.facts, fmt.Sprint(s.except.Own(), s.Follows()), s.ExpectSuccessWithin}
	longest, known := c.gaps[key]
	if !known {
		longest = c.longestGap(s)
		c.gaps[key] = longest
	}
	if longest.length() <= s.ExpectSuccessWithin {
		return
	}
	stamp := func(t time.Time) string { return t.In(s.zone).Format("Mon 2006-01-02 ") + clockOf(t.In(s.zone)) }
	c.found(s, ShortDeadline, "expect_success_within",
		fmt.Sprintf("the job will be overdue even if every run succeeds, because it is not due between %s and %s", stamp(longest.from), stamp(longest.to)),
		fmt.Sprintf("allow more than %s, or use done_by, which counts from each due time", job.FormatDuration(longest.length())))
}

// longestGap returns the longest gap of the coming year that exceeds the job's limit, or zero.
func (c *checker) longestGap(s *subject) (longest gap) {
	times := past.DueTimes{Schedule: s.schedule, Except: s.except}
	search := func(from time.Time, span time.Duration) {
		due := times.Next(from)
		end := due.Add(span)
		for n := 0; n < maxGapSteps && !due.IsZero() && due.Before(end); n++ {
			// A job may be due each second, so this passes over due times that are too close to have such a gap between them.
			enough := max(s.ExpectSuccessWithin, longest.length())
			next := times.Next(due.Add(enough / 2))
			if next.Sub(due) > enough {
				if g := (gap{times.Previous(next), next}); !g.from.IsZero() && g.length() > enough {
					longest = g
				}
			}
			due = next
		}
	}
	if s.except != nil || s.period() == year {
		search(c.now, year)
		return longest
	}
	// The schedule repeats until a clock changes.
	search(c.now, s.period())
	for _, change := range changesOf(s.zone, c.now) {
		search(change.Add(-s.period()-time.Hour), 2*s.period()+time.Hour)
	}
	return longest
}
