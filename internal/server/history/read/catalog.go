package read

import (
	"context"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// CatalogJobs is how many jobs the pages take into their Catalog.
const CatalogJobs = 20_000

// Catalog has the definitions of the current jobs that a principal sees, by name. It never changes.
type Catalog struct {
	Jobs []CatalogJob
	Cut  bool // there are more jobs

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
	c := &Catalog{}
	err := d.view(ctx, func(q *snapshot) (err error) {
		if c.folded, err = q.foldedJobs(); err != nil {
			return err
		}
		const stopped = `SELECT coalesce(group_concat(id || aside), '') || (SELECT coalesce(group_concat(name || body), '') FROM holds)
			FROM jobs WHERE paused <> 0 OR aside <> ''`
		if _, err := q.first(stopped, nil, &c.stopped); err != nil {
			return err
		}
		if known != nil && known.folded == c.folded && known.stopped == c.stopped {
			c = known
			return nil
		}
		return c.read(q, known, most)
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
func (d *Reader) JobBriefs(ctx context.Context, f JobSearch, now time.Time, most int) (all []JobBrief, err error) {
	err = d.view(ctx, func(q *snapshot) error {
		stands, where, err := q.matching(&f, now)
		if err != nil {
			return err
		}
		troubled := map[string]health.Summary{}
		if err := q.eachTroubled(stands, *where, now, func(name string, h health.Summary) { troubled[name] = h }); err != nil {
			return err
		}
		return q.each("SELECT j.name, s.failures, coalesce(s.last_success, 0) FROM jobs j JOIN "+stands.table+" s ON s.job = j.id WHERE "+where.String()+" ORDER BY j.name LIMIT ?",
			slices.Concat(stands.args, where.args, []any{most}), func(scan func(...any) error) error {
				var b JobBrief
				var success int64
				err := scan(&b.Name, &b.FailuresInRow, &success)
				h := troubled[b.Name]
				b.Blocked, b.Late, b.NotInTime, b.Stalled, b.Paused, b.Aside = h.Blocked, h.Late, h.NotInTime, h.Stalled, h.Paused, h.Suspended
				b.LastSuccess = instantOr0(success)
				all = append(all, b)
				return err
			})
	})
	return all, err
}
