package read

import (
	"context"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// CatalogJobs is how many jobs the status and the pages take into their Catalog.
const CatalogJobs = 20_000

// Catalog has the definitions of the current jobs that a principal sees, by name. It never changes.
type Catalog struct {
	Jobs []CatalogJob
	Cut  bool // there are more jobs

	most    int
	folded  int64  // see snapshot.foldedJobs
	stopped string // the IDs of the jobs that are paused or set aside, and all holds
}

// CatalogJob is a job in a Catalog.
type CatalogJob struct {
	Job     *job.Job
	Stopped bool // it is paused or set aside
	// Hold is its pause and skip. A job that is set aside counts as paused.
	Hold   admin.Hold
	digest string
}

// Catalog returns the first most jobs. known is nil or an earlier result for the same scope. It
// is returned itself if no job has changed. Otherwise only new definitions are decoded, which is
// what takes most of the time.
func (d *Reader) Catalog(ctx context.Context, known *Catalog, most int) (*Catalog, error) {
	c := &Catalog{most: most}
	err := d.view(ctx, func(q *snapshot) (err error) {
		if c.folded, err = q.foldedJobs(); err != nil {
			return err
		}
		const stopped = `SELECT coalesce(group_concat(id || aside), '') || (SELECT coalesce(group_concat(name || body), '') FROM holds)
			FROM jobs WHERE paused <> 0 OR aside <> ''`
		if _, err := q.first(stopped, nil, &c.stopped); err != nil {
			return err
		}
		if last := q.file.catalog.Load(); q.visibility == nil && last != nil && last.most == most {
			known = last // the status and the pages share it
		}
		if known != nil && known.folded == c.folded && known.stopped == c.stopped {
			c = known
			return nil
		}
		if err = c.read(q, known, most); err == nil && q.visibility == nil {
			q.file.catalog.Store(c)
		}
		return err
	})
	return c, err
}

func (c *Catalog) read(q *snapshot, known *Catalog, most int) error {
	decoded := map[string]*job.Job{}
	if known != nil {
		for _, j := range known.Jobs {
			decoded[j.digest] = j.Job
		}
	}
	const query = `SELECT name, digest, paused <> 0, aside <> '', (SELECT body FROM holds WHERE holds.name = jobs.name)
		FROM jobs WHERE digest IS NOT NULL ORDER BY name`
	return q.each(query, nil, func(scan func(...any) error) error {
		var name string
		var j CatalogJob
		var paused, aside bool
		var encodedHolds []byte
		if err := scan(&name, &j.digest, &paused, &aside, &encodedHolds); err != nil || !q.visibility.Job(name) {
			return err
		}
		if c.Cut = len(c.Jobs) == most; c.Cut {
			return errEnough
		}
		if j.Job = decoded[j.digest]; j.Job == nil {
			var body []byte
			if _, err := q.first("SELECT body FROM contents WHERE digest = ?", []any{j.digest}, &body); err != nil {
				return err
			}
			def, err := model.DefinitionOf(body)
			if err != nil {
				return err
			}
			j.Job = &def
		}
		holds, err := decodeHolds(encodedHolds)
		j.Stopped, j.Hold = paused || aside, admin.HoldOf(j.Job, paused, holds)
		j.Hold.Indefinite = j.Hold.Indefinite || aside
		c.Jobs = append(c.Jobs, j)
		return err
	})
}

// JobBrief is the part of a JobRow by which lists sort and group jobs.
type JobBrief struct {
	Name                                             string
	FailuresInRow                                    int
	Blocked, Late, NotInTime, Stalled, Paused, Aside bool
	LastSuccess                                      time.Time
}

// JobBriefs returns the first most matching jobs by name. It ignores f.After and f.Limit.
func (d *Reader) JobBriefs(ctx context.Context, f JobSearch, now time.Time, most int) ([]JobBrief, error) {
	var all []JobBrief
	where, late := f.where(now), model.Micros(now.Add(-LateAfter))
	err := d.view(ctx, func(q *snapshot) error {
		stands, err := q.summariesOf("")
		if err != nil {
			return err
		}
		// Most of the time goes into reading columns, so seven share one.
		return q.each(`SELECT j.name, s.failures * 64 + `+isStalled+` * 32 + `+isNotInTime+` * 16 + `+isBlocked+` * 8 + `+isLate+` * 4 + (j.paused <> 0) * 2 + (j.aside <> ''), coalesce(s.last_success, 0)
			FROM jobs j JOIN `+stands.table+` s ON s.job = j.id WHERE `+where.String()+" ORDER BY j.name LIMIT ?",
			slices.Concat([]any{late, late, late, late}, stands.args, where.args, []any{most}), func(scan func(...any) error) error {
				var b JobBrief
				var health, success int64
				err := scan(&b.Name, &health, &success)
				b.FailuresInRow, b.Late, b.Paused, b.Aside = int(health/64), health&4 != 0, health&2 != 0, health&1 != 0
				b.NotInTime, b.Blocked, b.LastSuccess = health&16 != 0, health&8 != 0, instantOr0(success)
				b.Stalled = health&32 != 0
				all = append(all, b)
				return err
			})
	})
	return all, err
}
