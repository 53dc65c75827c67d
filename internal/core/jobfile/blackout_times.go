package jobfile

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/time/localtime"
)

const timeForm = "a date and time such as 2026-12-24 18:00 or 2026-12-24T18:00:00+01:00"

// instant reads the from or to of a blackout. A text without an offset is kept for
// resolveLocalTimes, because the job's timezone may come later in the file.
func (r *reader) instant(d *draft, field string, n *node, into *time.Time) {
	if !r.scalar(d, field, n, timeForm) {
		return
	}
	at, hasOffset := schedule.SpeltInstant(n.Text)
	switch {
	case !hasOffset && d.localTimes == nil:
		d.localTimes = map[string]string{field: n.Text}
	case !hasOffset:
		d.localTimes[field] = n.Text
	case !isStorable(at):
		r.fail(d, r.source.at(n), field, notATime(n.Text), "")
	default:
		*into = at.UTC()
	}
}

func isStorable(at time.Time) bool { return at.Nanosecond() == 0 && at.Unix() > 0 }

func notATime(text string) string { return "expected " + timeForm + ", found " + job.Quote(text) }

// resolveJobTimes turns the local times in the job's blackouts into instants.
func (d *draft) resolveJobTimes(c *job.Checker) []job.Problem {
	if len(d.localTimes) == 0 {
		return nil
	}
	d.job.Blackouts = slices.Clone(d.job.Blackouts) // jobs in other zones share the list of the defaults
	return d.resolveLocalTimes(d.job.Blackouts, cmp.Or(d.job.Timezone, job.DefaultZone), c)
}

// resolveLocalTimes turns the local times of blackouts into instants, which is all that records hold.
// jobZone is empty for the blackouts of clusters.
func (d *draft) resolveLocalTimes(blackouts []job.Blackout, jobZone string, c *job.Checker) (problems []job.Problem) {
	for i := range blackouts {
		path := job.IndexPath("blackouts", i)
		findings := d.resolveBlackout(&blackouts[i], path, jobZone, c)
		if len(findings) > 0 {
			problems = append(problems, d.problems(findings)...)
			d.broke(path) // do not report missing parts as well
		}
	}
	return problems
}

func (d *draft) resolveBlackout(b *job.Blackout, path, jobZone string, c *job.Checker) (findings []job.Finding) {
	zoneName := cmp.Or(b.Timezone, jobZone)
	zone := c.Zone(cmp.Or(zoneName, job.DefaultZone))
	resolved := 0
	for field, into := range map[string]*time.Time{path + ".from": &b.From, path + ".to": &b.To} {
		text, isLocal := d.localTimes[field]
		if !isLocal {
			continue
		}
		at, ok := localtime.Parse(text, zone.Location())
		switch {
		case !ok || !isStorable(at):
			findings = append(findings, job.Finding{Field: field, Message: notATime(text)})
		case zoneName == "" && !localtime.NamesZone(text):
			// The jobs of a cluster can be in several zones, but a maintenance window is one period.
			findings = append(findings, job.Finding{
				Field: field, Message: "is a local time, but the blackout is for whole clusters and has no time zone",
				Hint: "add one to the blackout, as in timezone: Europe/Berlin",
			})
		}
		*into = at.UTC()
		resolved++
	}
	if resolved == 0 || len(findings) > 0 {
		return findings
	}
	if b.Timezone != "" && zone.Message != "" {
		return []job.Finding{{Field: path + ".timezone", Message: zone.Message, Hint: zone.Hint}}
	}
	clockChange, _ := b.To.In(zone.Location()).ZoneBounds()
	if b.From.Equal(b.To) && b.To.Equal(clockChange) {
		return []job.Finding{{
			Field: path + ".to", Message: "the blackout is empty, because clocks in " + zoneName + " skip this period",
			Hint: "runs of that period are due at " + clockChange.Format("15:04") + ", so end the blackout after that",
		}}
	}
	b.Timezone = ""
	return nil
}
