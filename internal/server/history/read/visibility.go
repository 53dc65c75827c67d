package read

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"math"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// Visibility decides what a principal with a scope can see: whatever happened while the
// scope covered the job's definition. A deleted job's last definition counts until the name
// is used again. Every query applies the Visibility of the principal in its context;
// handlers apply it to what they read from Kafka.
//
// A Visibility never changes. Nil is that of a principal without a scope, and hides nothing.
type Visibility struct {
	scope access.Scope
	// folded is the sum of the offsets of the jobs topic when the definitions were read.
	folded int64
	// partitions is the number of those offsets, and lowest the lowest. Every later definition has at least that offset.
	partitions, lowest int64
	// loadedAt is when the definitions of all jobs were last read.
	loadedAt time.Time
	// jobs contains the jobs of which the scope covers or has covered a definition.
	jobs map[string]*timeline
	// ever and current return JSON objects for SQL, from the names of all of these jobs, or
	// of those that are visible today, to timeline.clear.
	ever, current func() string
}

// timeline says when a scope covered a job.
type timeline struct {
	revisions []revision // oldest first
	// clear is the due time, in microseconds, from which all runs are visible. Only
	// earlier ones have to be checked.
	clear int64
}

// revision is a definition of a job, or its removal.
type revision struct {
	at      int64
	offset  int64  // -1 if only the audit log has it
	version string // job.Job.Version, if known
	covered bool   // of a removal: the definition that it removed
	removed bool
}

// aftermath bounds how long after a definition was replaced its staged runs can be due,
// and its notices can be delivered.
const aftermath = 24 * time.Hour

func newTimeline(revisions []revision) *timeline {
	t := &timeline{revisions: revisions, clear: revisions[0].at}
	for i := range revisions {
		r := &revisions[i]
		if r.removed && i > 0 {
			r.covered = revisions[i-1].covered
		}
		if i > 0 && !revisions[i-1].covered {
			t.clear = r.at + aftermath.Microseconds()
		}
	}
	if !t.latest().covered {
		t.clear = math.MaxInt64
	}
	return t
}

func (t *timeline) latest() revision { return t.revisions[len(t.revisions)-1] }

// coveredAt reports whether the scope covered the job at a time. Nothing is covered before
// the first known definition, because the name may have belonged to another job.
func (t *timeline) coveredAt(at time.Time) bool {
	for _, r := range slices.Backward(t.revisions) {
		if r.at <= model.Micros(at) {
			return r.covered
		}
	}
	return false
}

// coversVersion reports whether the scope covers a definition with the run's version. If none
// is known, the time of the run decides, except for a replay, which can use any old one.
func (t *timeline) coversVersion(r *ledger.Run) bool {
	known := false
	for _, d := range t.revisions {
		if d.version != "" && d.version == r.Version {
			if d.covered {
				return true
			}
			known = true
		}
	}
	return !known && r.Trigger != run.TriggerReplay
}

// Job reports whether the job exists and the scope covers its current definition. Without a
// scope it is true for every name.
func (v *Visibility) Job(name string) bool {
	if v == nil {
		return true
	}
	t := v.jobs[name]
	return t != nil && t.latest().covered && !t.latest().removed
}

// Past reports whether the scope has ever covered a job of that name. Its runs of that time stay visible after a deletion.
func (v *Visibility) Past(name string) bool { return v == nil || v.jobs[name] != nil }

// At reports whether what happened to a job at a time is visible.
func (v *Visibility) At(name string, at time.Time) bool {
	return v == nil || v.jobs[name] != nil && v.jobs[name].coveredAt(at)
}

// Run reports whether a run is visible: the scope must cover the definition that it ran by,
// and the job whenever an attempt started. Its due time says little, because a backfill
// runs old ones, and so does the time of staging, because labels can change afterwards.
func (v *Visibility) Run(r *ledger.Run) bool {
	if v == nil {
		return true
	}
	t := v.jobs[r.Job]
	switch {
	case t == nil || !v.cluster(r.Cluster):
		return false
	case model.Micros(r.Due) >= t.clear:
		return true
	case !t.coversVersion(r):
		return false
	}
	started := false
	for i := range r.Attempts {
		if at := r.Attempts[i].StartedAt; !at.IsZero() {
			if !t.coveredAt(at) {
				return false
			}
			started = true
		}
	}
	if r.Ended() {
		return started || t.coveredAt(r.EndedAt)
	}
	return started && r.State == run.StateStarted || t.latest().covered // for the attempt to come
}

// Skip reports whether due times that were skipped together are visible.
func (v *Visibility) Skip(s *ledger.Skip) bool { return v.At(s.Job, s.At) }

// cluster reports whether the scope allows a cluster. Runs that were never dispatched have none.
func (v *Visibility) cluster(name string) bool {
	return v == nil || name == "" || v.scope.CoversCluster(name)
}

// seesAllDueAt reports whether the due time alone makes a run of a job visible.
func (v *Visibility) seesAllDueAt(name string, due int64) bool {
	if v == nil {
		return true
	}
	return v.jobs[name] != nil && due >= v.jobs[name].clear
}

// scopeFields are the fields of a definition that scopes are about. Decoding all would take five times as long.
type scopeFields struct {
	Cluster string            `json:"cluster"`
	Labels  map[string]string `json:"labels"`
}

// scopeFieldsOf decodes a body of the table contents.
func (q *snapshot) scopeFieldsOf(body []byte) scopeFields {
	type record struct {
		Job scopeFields `json:"job"`
	}
	return decoded[record](q, body).Job
}

// revision returns the revision at an offset of the jobs topic as the principal sees it. A
// change that takes a job out of the scope looks like its removal. Without a scope, removed
// is always false.
func (v *Visibility) revision(name string, offset int64) (visible, removed bool) {
	if v == nil || v.jobs[name] == nil {
		return v == nil, false
	}
	t := v.jobs[name]
	i := slices.IndexFunc(t.revisions, func(r revision) bool { return r.offset == offset })
	switch {
	case i < 0:
		return false, false
	case t.revisions[i].covered:
		return true, t.revisions[i].removed
	}
	left := i > 0 && t.revisions[i-1].covered && !t.revisions[i-1].removed
	return left, left
}

// side reports whether the scope covers the definition on one side of an audit record, and
// whether that contains one. Long definitions are left out.
func (v *Visibility) side(value jsontext.Value) (covered, known bool) {
	var j scopeFields
	known = json.Unmarshal(value, &j) == nil && j.Cluster != ""
	return known && v.scope.Covers(j.Cluster, j.Labels), known
}

func changesDefinition(r *audit.Record) bool {
	return r.Action == audit.JobPut || r.Action == audit.JobDelete
}

// Visibility returns the Visibility of the principal in the context. It is the same pointer
// until a job changes.
func (d *Reader) Visibility(ctx context.Context) (*Visibility, error) {
	return view(ctx, d, func(q *snapshot) *Visibility { return q.visibility })
}

// audited returns the revisions before the first definition that the file has. After
// compaction, a rebuilt file only gets the latest one, but the audit log outlasts the runs.
func (v *Visibility) audited(q *snapshot, name string, first int64) (all []revision) {
	const query = "SELECT at, body FROM entries INDEXED BY entries_job WHERE kind = ? AND job = ? AND at <= ? ORDER BY at, id"
	var at int64
	var body []byte
	for range q.Query(query, string(model.KindAudit), name, first).Rows(&at, &body) {
		r, _ := topic.DecodeAudit(body) // an unreadable one has no action
		if !changesDefinition(&r) {
			continue
		}
		if len(all) == 0 && len(r.Before) > 0 {
			covered, _ := v.side(r.Before)
			all = append(all, revision{offset: -1, covered: covered})
		}
		if at < first {
			covered, _ := v.side(r.After)
			all = append(all, revision{at: at, offset: -1, covered: covered, removed: r.Action == audit.JobDelete})
		}
	}
	return all
}
