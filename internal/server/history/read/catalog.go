package read

import (
	"context"
	"maps"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
)

// CatalogJobs is how many jobs the pages take into their Catalog.
const CatalogJobs = 20_000

// Catalog has the definitions of the current jobs that a principal sees, by name. It never changes.
type Catalog struct {
	Jobs []CatalogJob
	Cut  bool // there are more jobs

	folded  int64  // the Progress of the jobs topic
	stopped string // the IDs of the jobs that are paused or set aside, and all holds
}

// CatalogJob is a job in a Catalog.
type CatalogJob struct {
	Job     *job.Job
	Stopped bool // it is paused or set aside
	// Omission is its pause and skip. A job that is set aside counts as paused.
	Omission jobs.Omission
	Holds    []jobstate.NamedHold
	digest   string
}

// Catalog returns the first most jobs. known is nil or an earlier result for the same scope. It
// is returned itself if no job has changed. Otherwise only new definitions are decoded, which is
// what takes most of the time.
func (d *Reader) Catalog(ctx context.Context, known *Catalog, most int) (*Catalog, error) {
	const stopped = `SELECT coalesce(group_concat(id || aside), '') || (SELECT coalesce(group_concat(name || body), '') FROM holds)
		|| (SELECT coalesce(group_concat(name || body), '') FROM held)
		FROM jobs WHERE paused <> 0 OR aside <> ''`
	return view(ctx, d, func(q *snapshot) *Catalog {
		c := &Catalog{folded: q.Progress(d.o.Names.Jobs())}
		q.Query(stopped).First(&c.stopped)
		if known != nil && known.folded == c.folded && known.stopped == c.stopped {
			return known
		}
		c.read(q, known, most)
		return c
	})
}

func (c *Catalog) read(q *snapshot, known *Catalog, most int) {
	byDigest := map[string]*job.Job{}
	if known != nil {
		for _, j := range known.Jobs {
			byDigest[j.digest] = j.Job
		}
	}
	const query = `SELECT name, digest, paused <> 0, aside <> '', (SELECT body FROM holds WHERE holds.name = jobs.name),
		(SELECT body FROM held WHERE held.name = jobs.name)
		FROM jobs WHERE digest IS NOT NULL ORDER BY name`
	var name, digest string
	var paused, aside bool
	var holds, held []byte
	for range q.Query(query).Rows(&name, &digest, &paused, &aside, &holds, &held) {
		if !q.visibility.Job(name) {
			continue
		}
		if len(c.Jobs) == most {
			c.Cut = true
			return
		}
		def := byDigest[digest]
		if def == nil {
			def = q.currentDefinition(name)
		}
		if def == nil {
			continue
		}
		hold := jobs.OmissionOf(def, paused, decoded[jobstate.Adjustments](q, holds))
		hold.Indefinite = hold.Indefinite || aside
		c.Jobs = append(c.Jobs, CatalogJob{Job: def, Stopped: paused || aside, Omission: hold, Holds: decoded[[]jobstate.NamedHold](q, held), digest: digest})
	}
}

// JobBrief is the part of a JobRow by which lists sort and group jobs.
type JobBrief struct {
	Name                                                   string
	FailuresInRow                                          int
	Blocked, Late, NotInTime, Stalled, Paused, Held, Aside bool
	LastSuccess                                            time.Time
}

// JobBriefs returns the first most matching jobs by name. It ignores f.After and f.Limit.
func (d *Reader) JobBriefs(ctx context.Context, f JobSearch, now time.Time, most int) ([]JobBrief, error) {
	return view(ctx, d, func(q *snapshot) (all []JobBrief) {
		jobs := q.matching(&f, now)
		troubled := maps.Collect(jobs.troubled(now))
		var b JobBrief
		var success int64
		for range jobs.query("j.name, s.failures, coalesce(s.last_success, 0)", "ORDER BY j.name LIMIT ?", most).Rows(&b.Name, &b.FailuresInRow, &success) {
			h := troubled[b.Name]
			b.Blocked, b.Late, b.NotInTime, b.Stalled, b.Paused, b.Aside = h.Blocked, h.Late, h.NotInTime, h.Stalled, h.Paused, h.Suspended
			b.Held, b.LastSuccess = h.Held, instantOr0(success)
			all = append(all, b)
		}
		return all
	})
}
