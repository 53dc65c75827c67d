package admin

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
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

// These warn of the deletion of a job. They do not count as findings, because people often pause a job before they delete it.
const (
	DeletesPause = "the job is paused, and its deletion ends the pause. It will run if it is applied again"
	DeletesHold  = "the job is held, and its deletion ends the hold. It will run if it is applied again"
)

// AddsUnheld begins the warning about a job that is added beside held ones. It is no finding either, because the job file is right.
const AddsUnheld = "the job is new, so unlike similar jobs it is not held for"

// MaxHeldListed bounds the holds in a Status, and the jobs that each of them names.
const MaxHeldListed = 20

// HeldJobs are the jobs that have a hold of one name.
type HeldJobs struct {
	Hold      jobstate.NamedHold `json:"hold" doc:"The hold of the job that has had it longest, with the latest end of all."`
	Count     int                `json:"count"`
	Jobs      []string           `json:"jobs" doc:"The first of them."`
	Lost      int                `json:"lost,omitzero" doc:"The due times that all of them have lost."`
	Forgotten bool               `json:"forgotten,omitzero" doc:"The hold has no end, and has lasted for an hour or cost a due time."`
}

// Text describes g in sentences.
func (g *HeldJobs) Text(now time.Time, clock func(time.Time) string) string {
	subject := run.JobList(g.Jobs)
	if g.Count > len(g.Jobs) {
		subject = counted(g.Count, "job")
	}
	text := subject + " " + isOrAre(g.Count) + " " + strings.TrimSuffix(HoldText(&g.Hold, now, clock), ".") + "."
	if g.Lost > 0 {
		text += " The hold has cost " + counted(g.Lost, "due time") + "."
	}
	return text
}

// Command returns the command that ends the hold of all these jobs.
func (g *HeldJobs) Command() string {
	if g.Count > len(g.Jobs) {
		return ReleaseCommand("'*'", g.Hold.Name)
	}
	return ReleaseCommand(strings.Join(g.Jobs, " "), g.Hold.Name)
}

// HoldCounter groups held jobs by their holds. The result does not depend on their order. The zero value is ready.
type HoldCounter struct {
	// Jobs counts the held jobs, and Forgotten those of them with a forgotten hold.
	Jobs, Forgotten int
	byName          map[string]*HeldJobs
}

// Add counts the holds of a job, if it has any.
func (c *HoldCounter) Add(name string, holds []jobstate.NamedHold, now time.Time) {
	if len(holds) == 0 {
		return
	}
	if c.byName == nil {
		c.byName = map[string]*HeldJobs{}
	}
	c.Jobs++
	if slices.ContainsFunc(holds, func(h jobstate.NamedHold) bool { return health.Forgotten(&h, now) }) {
		c.Forgotten++
	}
	for _, h := range holds {
		shown := jobstate.NamedHold{Name: h.Name, By: h.By, Reason: h.Reason, Since: h.Since, Until: h.Until}
		g := cmp.Or(c.byName[h.Name], &HeldJobs{Hold: shown})
		c.byName[h.Name] = g
		lastEnd := g.Hold.Until
		if h.Outlasts(lastEnd) {
			lastEnd = h.Until
		}
		if h.Since.Before(g.Hold.Since) {
			g.Hold = shown
		}
		g.Hold.Until = lastEnd
		g.Count, g.Lost = g.Count+1, g.Lost+h.Lost
		at, _ := slices.BinarySearch(g.Jobs, name)
		g.Jobs = slices.Insert(g.Jobs, at, name)[:min(g.Count, MaxHeldListed)]
		g.Forgotten = g.Forgotten || health.Forgotten(&h, now)
	}
}

// Groups returns the oldest holds, the forgotten ones first.
func (c *HoldCounter) Groups() (groups []HeldJobs) {
	byAge := slices.SortedFunc(maps.Values(c.byName), func(a, b *HeldJobs) int {
		return cmp.Or(a.Hold.Since.Compare(b.Hold.Since), cmp.Compare(a.Hold.Name, b.Hold.Name))
	})
	for _, forgotten := range []bool{true, false} {
		for _, g := range byAge {
			if g.Forgotten == forgotten && len(groups) < MaxHeldListed {
				groups = append(groups, *g)
			}
		}
	}
	return groups
}

// SkippedDueTimes are those that a pause or a hold has cost a job.
type SkippedDueTimes struct {
	Count int       `json:"count"`
	More  bool      `json:"more,omitzero" doc:"There are too many to count them all."`
	From  time.Time `json:"from"`
	To    time.Time `json:"to"`
}

// Text says how many they are, and how to run them. cause is "pause" or "hold".
func (d SkippedDueTimes) Text(name, cause string) string {
	count := counted(d.Count, "due time")
	if d.More {
		count = "more than " + count
	}
	return fmt.Sprintf(`%s skipped %s during the %s. To catch up, run "belfry backfill %[1]s --from %[4]s --to %[5]s --only-missed"`,
		name, count, cause, d.From.UTC().Format(time.RFC3339), d.To.UTC().Format(time.RFC3339))
}

// CheckHoldName returns an *InvalidError unless a name can stand in a printed command without quotes.
func CheckHoldName(name string) error {
	forbidden := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_./:@+", r)
	}
	problem := job.Problem{Field: "hold", Hint: "use letters, digits and - _ . / : @ +, as in deploy-4711"}
	switch {
	case name == "":
		problem.Message = "needs a name"
	case len(name) > run.MaxHoldName:
		problem.Message, problem.Hint = fmt.Sprintf("has %d bytes", len(name)), fmt.Sprintf("at most %d", run.MaxHoldName)
	case name[0] == '-', strings.ContainsFunc(name, forbidden):
		problem.Message = fmt.Sprintf("%q is not a valid name", name)
	default:
		return nil
	}
	return &InvalidError{Problems: job.Problems{problem}}
}
