package read

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

const (
	// maxScopes is the maximum number of scopes whose Visibility is cached.
	maxScopes = 64
	// reloadAfter is how long a Visibility is only updated for the jobs that change. The next change then
	// reads all jobs, and so finds the audit records that have arrived late, and what was pruned.
	reloadAfter = 10 * time.Minute
)

// visibilityCache keeps the Visibility of each scope, because computing it decodes all definitions.
// That takes seconds for an application with a job for each customer, which also changes them often.
type visibilityCache struct {
	mu      sync.Mutex
	byScope map[string]*Visibility
	// rewound says that offsets of the jobs topic were used again, so they no longer tell which jobs have changed.
	rewound atomic.Bool
}

// get returns the Visibility of a scope in a snapshot. It must not be used if the snapshot has failed.
func (c *visibilityCache) get(q *snapshot, scope access.Scope) *Visibility {
	if scope.Whole() {
		return nil
	}
	v := &Visibility{scope: scope}
	q.Query("SELECT coalesce(sum(next), 0), count(*), coalesce(min(next), 0) FROM offsets WHERE topic = ?", q.d.o.Names.Jobs()).
		First(&v.folded, &v.partitions, &v.lowest)
	v.scope.Chosen = nil
	key, chosen := fmt.Sprintf("%q", scope), access.Scope{Labels: scope.Chosen}
	c.mu.Lock()
	defer c.mu.Unlock()
	cached := c.byScope[key]
	if cached != nil && cached.folded == v.folded {
		return cached
	}
	if c.canUpdate(cached, v) {
		v.update(q, chosen, cached)
	} else {
		v.jobs, v.loadedAt = map[string]*timeline{}, time.Now()
		v.load(q, chosen, "")
	}
	if q.Failed() {
		return v
	}
	v.ever = sync.OnceValue(func() string { return v.clearTimes(v.Past) })
	v.current = sync.OnceValue(func() string { return v.clearTimes(v.Job) })
	if c.byScope == nil || len(c.byScope) >= maxScopes {
		c.byScope = map[string]*Visibility{}
	}
	c.byScope[key] = v
	return v
}

// canUpdate reports whether v can take the unchanged jobs from cached, which may be nil.
func (c *visibilityCache) canUpdate(cached, v *Visibility) bool {
	return cached != nil && cached.partitions == v.partitions && time.Since(cached.loadedAt) < reloadAfter && !c.rewound.Load()
}

// update takes the timelines from cached, and reads those that may differ. cached may be from a later snapshot than q.
func (v *Visibility) update(q *snapshot, chosen access.Scope, cached *Visibility) {
	since := min(cached.lowest, v.lowest)
	v.jobs, v.loadedAt = maps.Clone(cached.jobs), cached.loadedAt
	var ahead []string
	for name, t := range cached.jobs {
		if t.latest().offset >= since {
			delete(v.jobs, name)
			ahead = append(ahead, name)
		}
	}
	v.load(q, chosen, `WHERE d.job IN (SELECT job FROM definitions WHERE offset >= ?
		UNION SELECT id FROM jobs WHERE name IN (SELECT value FROM json_each(?)))`, since, model.JSONText(ahead))
}

// load reads the timelines of the jobs that a condition selects. It keeps those whose last definition is in chosen.
func (v *Visibility) load(q *snapshot, chosen access.Scope, where string, args ...any) {
	all, isChosen := map[string][]revision{}, map[string]bool{}
	query := `SELECT j.name, d.offset, d.applied, coalesce(d.version, ''), c.body FROM definitions d JOIN jobs j ON j.id = d.job
		LEFT JOIN contents c ON c.digest = d.digest ` + where + " ORDER BY d.job, d.offset"
	var name, version string
	var offset, at int64
	var body []byte
	for range q.Query(query, args...).Rows(&name, &offset, &at, &version, &body) {
		r := revision{at: at, offset: offset, version: version, removed: body == nil}
		if !r.removed {
			j := q.scopeFieldsOf(body)
			r.covered, isChosen[name] = v.scope.Covers(j.Cluster, j.Labels), chosen.Covers(j.Cluster, j.Labels)
		}
		all[name] = append(all[name], r)
	}
	for name, revisions := range all {
		everCovered := slices.ContainsFunc(revisions, func(r revision) bool { return r.covered })
		if !everCovered || !isChosen[name] {
			delete(v.jobs, name)
			continue
		}
		v.jobs[name] = newTimeline(append(v.audited(q, name, revisions[0].at), revisions...))
	}
}

// clearTimes returns a JSON object from the names of the wanted jobs to timeline.clear.
func (v *Visibility) clearTimes(wanted func(name string) bool) string {
	times := map[string]int64{}
	for name, t := range v.jobs {
		if wanted(name) {
			times[name] = t.clear
		}
	}
	return model.JSONText(times)
}
