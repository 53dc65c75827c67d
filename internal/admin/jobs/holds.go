package jobs

import (
	"fmt"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/text/terminal"
)

// HoldText describes a hold, as in "held for deploy-4711 by ann, 5m ago: the schema changes". clock writes a time.
func HoldText(h *jobstate.NamedHold, now time.Time, clock func(time.Time) string) string {
	text := "held for " + h.Name
	if h.By != "" {
		text += " by " + h.By
	}
	text += ", " + max(now.Sub(h.Since), 0).Round(time.Second).String() + " ago"
	if !h.Until.IsZero() {
		text += ", until " + clock(h.Until)
	}
	if h.Reason != "" {
		text += ": " + h.Reason
	}
	return strings.Join(strings.Fields(terminal.Plain(text)), " ")
}

// ReleaseCommand returns the command that ends the hold of a job, or of those that a pattern matches.
func ReleaseCommand(jobs, hold string) string { return "belfry resume " + jobs + " --hold " + hold }

// SkippedDueTimes are those that a pause or a hold has cost a job.
type SkippedDueTimes struct {
	Count int       `json:"count"`
	More  bool      `json:"more,omitzero" doc:"There are too many to count them all."`
	From  time.Time `json:"from"`
	To    time.Time `json:"to"`
}

// Text says how many due times the named job has skipped, with the backfill
// command that runs them. cause is "pause" or "hold".
func (d SkippedDueTimes) Text(name, cause string) string {
	count := phrase.Count(d.Count, "due time")
	if d.More {
		count = "more than " + count
	}
	return fmt.Sprintf(`%s skipped %s during the %s. To catch up, run "belfry backfill %[1]s --from %[4]s --to %[5]s --only-missed"`,
		name, count, cause, d.From.UTC().Format(time.RFC3339), d.To.UTC().Format(time.RFC3339))
}
