package status

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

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

// Text says in sentences which jobs have the hold, who made it and why, and how
// many due times it has cost. clock writes a time.
func (g *HeldJobs) Text(now time.Time, clock func(time.Time) string) string {
	subject := run.JobList(g.Jobs)
	if g.Count > len(g.Jobs) {
		subject = phrase.Count(g.Count, "job")
	}
	text := subject + " " + phrase.IsOrAre(g.Count) + " " + strings.TrimSuffix(jobs.HoldText(&g.Hold, now, clock), ".") + "."
	if g.Lost > 0 {
		text += " The hold has cost " + phrase.Count(g.Lost, "due time") + "."
	}
	return text
}

// Command returns the command that ends the hold of all these jobs. It uses the pattern '*' if there are too many to name.
func (g *HeldJobs) Command() string {
	if g.Count > len(g.Jobs) {
		return jobs.ReleaseCommand("'*'", g.Hold.Name)
	}
	return jobs.ReleaseCommand(strings.Join(g.Jobs, " "), g.Hold.Name)
}

// HoldCounter groups held jobs by their holds. The result does not depend on their order. The zero value is ready.
type HoldCounter struct {
	// Jobs counts the held jobs, and Forgotten those of them with a forgotten hold.
	Jobs, Forgotten int
	byName          map[string]*HeldJobs
}

// Add counts a job under each of its holds, and notes whether one of them seems
// forgotten. It does nothing for a job without holds.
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

// Groups returns up to 20 holds with their jobs, for a status. Those that seem
// forgotten come first, and otherwise the oldest.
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
