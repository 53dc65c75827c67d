package read

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// folded returns text for searches that ignore case.
func folded(s string) string { return strings.ToLower(s) }

// Health is the condition of a job, as a filter.
type Health string

// The values of Health. A job can have several, except for HealthOK, which
// excludes the others.
const (
	HealthFailing   Health = "failing"     // its last finished run failed
	HealthBlocked   Health = "blocked"     // needs block a run or have lost it a due time
	HealthLate      Health = "late"        // see health.Unstarted
	HealthNotInTime Health = "not_in_time" // it has missed expect_success_within or done_by
	HealthStalled   Health = "stalled"     // it is not doing its work, and has no other condition
	HealthRunning   Health = "running"     // a run is in progress
	HealthPaused    Health = "paused"
	HealthAside     Health = "aside" // it is set aside and does not run
	HealthOK        Health = "ok"    // none of the others, except running
)

// JobSearch selects jobs by more than an admin.JobFilter can. Zero fields match everything.
type JobSearch struct {
	Text    string   // a substring of the name, description or command; ignores case
	Folder  string   // the start of the name, which ends in a slash
	Names   []string // any of them
	Cluster string
	Labels  map[string]string // all must match
	Health  Health
	After   string // JobPage.Next of the previous page
	Limit   int    // at most 500; default: 100
}

// JobRow is a job and its current state.
type JobRow struct {
	Job     topic.Job `json:"definition"`
	Version string    `json:"version"` // job.Job.Digest
	Paused  bool      `json:"paused,omitzero"`
	Aside   string    `json:"set_aside,omitempty"` // the reason

	// Pause is nil unless the job is paused. Wait is that of its earliest run whose phase is
	// waiting, or nil.
	Pause *admin.Pause `json:"pause,omitempty"`
	Wait  *admin.Wait  `json:"wait,omitempty"`
	// Holds is as in admin.JobStatus.
	Holds jobstate.Holds `json:"holds,omitzero"`

	LostCommands admin.LostCommands `json:"lost_commands,omitempty" doc:"Commands that may still be running, although their runs have ended as lost. They can be cancelled."`

	// Strip contains the last 30 runs by due time, oldest first.
	Strip []model.StripRun `json:"strip"`

	LastSuccess time.Time `json:"last_success,omitzero"`
	LastEnd     time.Time `json:"last_end,omitzero"`
	// FailuresInRow is the number of failures since the last success, within
	// the strip.
	FailuresInRow int `json:"failures_in_row,omitzero"`
	Running       int `json:"running,omitzero"` // runs that have started
	Queued        int `json:"queued,omitzero"`  // unfinished runs that have not started

	PendingTimers int `json:"pending_timers,omitzero"`

	// Blocked is as in admin.JobStatus.
	Blocked *jobstate.Blocked `json:"blocked,omitzero"`
	// Late reports whether the job is late; see HealthLate.
	Late bool `json:"late,omitzero"`
	// NotInTime is as in admin.JobState.
	NotInTime bool `json:"not_in_time,omitzero"`
	// Deadline and Stall are as in admin.JobState.
	Deadline *jobstate.Deadline `json:"missed_deadline,omitzero"`
	Stall    *jobstate.Stall    `json:"stalled,omitzero"`
	// HasStall is also true if another condition hides the stall.
	HasStall bool `json:"-"`
	// Next is the next due time that no calendar or blackout excludes. It is zero
	// if the job is never due again, is paused or has an invalid definition.
	Next time.Time `json:"next,omitzero"`
	// Inherited is the schedule and zone of a job that has the due times of another, or nil.
	Inherited *job.Timing `json:"inherited,omitzero"`
	// Held is as in admin.JobStatus.
	Held admin.Holds `json:"-"`
}

// state returns the row without its runs.
func (r *JobRow) state() admin.JobState {
	return admin.JobState{
		JobStatus: admin.JobStatus{
			Job: r.Job, Next: r.Next, Paused: r.Paused, Pause: r.Pause, Holds: r.Holds, Aside: r.Aside,
			Inherited: r.Inherited, Blocked: r.Blocked, Stall: r.Stall, LostCommands: r.LostCommands,
		},
		Wait: r.Wait, Failed: new(r.FailuresInRow > 0), Late: r.Late, NotInTime: r.NotInTime, Deadline: r.Deadline,
	}
}

// Health returns the conditions of the job.
func (r *JobRow) Health() health.Summary {
	h := new(r.state()).Health()
	h.Running = r.Running > 0
	return h
}

// JobPage is a page of jobs in the order of their names. Next is empty on the
// last page. Total is the number of matching jobs.
type JobPage struct {
	Jobs  []JobRow `json:"jobs"`
	Next  string   `json:"next,omitempty"`
	Total int      `json:"total"`
}

// Job implements admin.Reader.
func (d *Reader) Job(ctx context.Context, name string) (topic.Job, error) {
	row, err := d.JobRow(ctx, name, d.o.Now())
	return row.Job, err
}

// Jobs implements admin.Reader.
func (d *Reader) Jobs(ctx context.Context, f admin.JobFilter) ([]admin.JobStatus, error) {
	all, now := []admin.JobStatus{}, d.o.Now()
	err := d.view(ctx, func(q *snapshot) error {
		stands, err := q.summariesOf("")
		if err != nil {
			return err
		}
		search := JobSearch{Cluster: f.Cluster}
		if !f.WithLinked {
			search.Names = f.Names
		}
		rows, err := q.jobs(stands, search.where(), math.MaxInt, now)
		for _, r := range rows {
			all = append(all, r.state().JobStatus)
		}
		return err
	})
	return all, err
}

// fewMatches is the number of matching jobs up to which sorting them is faster than
// going through all jobs in the order of their names.
const fewMatches = 1000

// SearchJobs returns the matching jobs in the order of their names. An invalid cursor
// causes a CursorError.
func (d *Reader) SearchJobs(ctx context.Context, f JobSearch, now time.Time) (JobPage, error) {
	page := JobPage{Jobs: []JobRow{}}
	after := ""
	if f.After != "" {
		if err := model.ParseCursor(f.After, &after); err != nil {
			return page, err
		}
	}
	err := d.view(ctx, func(q *snapshot) error {
		stands, where, err := q.matching(&f, now)
		if err != nil {
			return err
		}
		var ids string
		if _, err := q.first("SELECT count(*), json_group_array(j.id) FROM jobs j JOIN "+stands.table+" s ON s.job = j.id WHERE "+where.String(),
			slices.Concat(stands.args, where.args), &page.Total, &ids); err != nil {
			return err
		}
		if page.Total <= fewMatches {
			where.and("j.id IN (SELECT value FROM json_each(?))", ids)
		}
		where.and("j.name > ?", after)
		limit := limited(f.Limit)
		rows, err := q.jobs(stands, where, limit+1, now)
		if len(rows) > limit {
			rows = rows[:limit]
			page.Next = model.Cursor(rows[limit-1].Job.Job.Name)
		}
		page.Jobs = append(page.Jobs, rows...)
		return cmp.Or(err, q.addWaits(page.Jobs, now))
	})
	return page, err
}

// JobRow is like Job, with a summary of the job's runs.
func (d *Reader) JobRow(ctx context.Context, name string, now time.Time) (JobRow, error) {
	var row JobRow
	err := d.view(ctx, func(q *snapshot) error {
		where := &conditions{}
		where.and("j.name = ?", name)
		where.and("j.digest IS NOT NULL")
		stands, err := q.summariesOf(name)
		if err != nil {
			return err
		}
		rows, err := q.jobs(stands, where, 1, now)
		switch {
		case err != nil:
			return err
		case len(rows) == 0:
			return &admin.NoJobError{Job: name}
		}
		err = q.addWaits(rows, now)
		row = rows[0]
		return err
	})
	return row, err
}

// where returns the filter, except for Health, as conditions on jobs j.
func (f *JobSearch) where() *conditions {
	where := &conditions{}
	where.and("j.digest IS NOT NULL")
	if f.Text != "" {
		where.and("instr(j.search, ?) > 0", folded(f.Text))
	}
	if f.Folder != "" {
		where.and("j.name >= ? AND j.name < ?", f.Folder, strings.TrimSuffix(f.Folder, "/")+"0") // 0 follows the slash
	}
	if len(f.Names) > 0 {
		where.and("j.name IN (SELECT value FROM json_each(?))", model.JSONText(f.Names))
	}
	where.equal("j.cluster", f.Cluster)
	for name, value := range f.Labels {
		where.and("j.id IN (SELECT job FROM labels WHERE name = ? AND value = ?)", name, value)
	}
	return where
}

// matching returns the summaries of the visible jobs, and the conditions under which one matches f.
func (q *snapshot) matching(f *JobSearch, now time.Time) (summaries, *conditions, error) {
	where := f.where()
	stands, err := q.summariesOf("")
	if err != nil || f.Health == "" {
		return stands, where, err
	}
	if f.Health == HealthRunning {
		where.and(isRunning, model.StateColumn(run.StateStarted))
		return stands, where, nil
	}
	names, operator := []string{}, "IN"
	if f.Health == HealthOK {
		operator = "NOT IN"
	}
	err = q.eachTroubled(stands, *where, now, func(name string, h health.Summary) {
		if f.Health == HealthOK || f.Health.describes(h) {
			names = append(names, name)
		}
	})
	where.and("j.name "+operator+" (SELECT value FROM json_each(?))", model.JSONText(names))
	return stands, where, err
}

// isRunning is the condition that a job has a run in progress. Its argument is the state started.
// With each, a parent has started even while all its hosts wait, so a run must have a worker. As in addWaits,
// that only applies to such jobs: a run of another lacks a worker if a start was reported for an earlier attempt.
const isRunning = `s.running > 0 AND (j.id IN (SELECT job FROM runs WHERE state = ? AND state <> 5 AND worker <> '')
	OR NOT EXISTS (SELECT 1 FROM traits WHERE name = j.name AND has_each))`

// jobs reads the jobs that match the conditions, in the order of their names.
func (q *snapshot) jobs(stands summaries, where *conditions, limit int, now time.Time) ([]JobRow, error) {
	var rows []JobRow
	var fields job.FieldTable
	err := q.each(`SELECT `+healthColumns+`, j.digest, j.aside, j.applied, coalesce((SELECT by FROM definitions WHERE job = j.id ORDER BY offset DESC LIMIT 1), ''),
		c.body, s.strip, s.running, s.queued, coalesce(s.last_success, 0), coalesce(s.last_end, 0),
		(SELECT body FROM blocked WHERE name = j.name), (SELECT body FROM rosters WHERE name = j.name),
		(SELECT body FROM verdicts WHERE name = j.name), coalesce((SELECT pending FROM timers WHERE timers.job = j.name), 0)
		FROM jobs j JOIN `+stands.table+` s ON s.job = j.id JOIN contents c ON c.digest = j.digest
		WHERE `+where.String()+" ORDER BY j.name LIMIT ?", slices.Concat(stands.args, where.args, []any{limit}),
		func(scan func(...any) error) error {
			var r JobRow
			var facts healthFacts
			var applied, lastSuccess, lastEnd int64
			var body, strip, blocked, roster, verdict []byte
			if err := scan(facts.columns(&r.Version, &r.Aside, &applied, &r.Job.AppliedBy, &body, &strip,
				&r.Running, &r.Queued, &lastSuccess, &lastEnd, &blocked, &roster, &verdict, &r.PendingTimers)...); err != nil {
				return err
			}
			h, err := facts.summary(now)
			if err != nil {
				return err
			}
			r.FailuresInRow, r.Late, r.NotInTime = facts.failures, h.Late, h.NotInTime
			def, err := topic.DecodeJobWith(&fields, body)
			if err != nil {
				return err
			}
			if r.Strip, err = model.UnpackStrip(strip); err != nil {
				return err
			}
			if r.Holds, err = decodeHolds(facts.encodedHolds); err != nil {
				return err
			}
			if r.LostCommands, err = decodeLostCommands(roster); err != nil {
				return err
			}
			slices.Reverse(r.Strip)
			def.AppliedAt, def.AppliedBy = model.Instant(applied), r.Job.AppliedBy
			r.Job, r.Paused = *def, facts.paused
			r.LastSuccess, r.LastEnd = instantOr0(lastSuccess), instantOr0(lastEnd)
			err = cmp.Or(q.readBlocked(&r, blocked), q.readVerdict(&r, verdict))
			rows = append(rows, r)
			return err
		})
	if err != nil {
		return nil, err
	}
	return rows, q.addStatuses(rows, now)
}

// addStatuses completes the rows with their admin.JobStatus.
func (q *snapshot) addStatuses(rows []JobRow, now time.Time) (failed error) {
	builder := admin.JobSources{Job: q.currentDefinition, Holds: q.currentHolds, LastPause: q.lastPause}.Builder(now, &failed)
	for i := range rows {
		r := &rows[i]
		s := builder.Status(r.Job, &jobstate.JobState{Paused: r.Paused, Aside: r.Aside, Holds: r.Holds})
		r.Paused, r.Pause, r.Holds, r.Held = s.Paused, s.Pause, s.Holds, s.Held
		r.Next, r.Inherited = s.Next, s.Inherited
	}
	return failed
}

func (q *snapshot) currentHolds(name string) (jobstate.Holds, error) {
	var body []byte
	if _, err := q.first("SELECT body FROM holds WHERE name = ?", []any{name}, &body); err != nil {
		return jobstate.Holds{}, err
	}
	return decodeHolds(body)
}

// instantOr0 returns a time, or the zero time for 0.
func instantOr0(micros int64) time.Time {
	if micros == 0 {
		return time.Time{}
	}
	return model.Instant(micros)
}

// Definition is a version of a job's definition, or its removal.
type Definition struct {
	Version   string    `json:"version,omitempty"` // empty for a removal
	Job       topic.Job `json:"definition,omitzero"`
	AppliedAt time.Time `json:"applied_at"`
	AppliedBy string    `json:"applied_by,omitempty"`
	Removed   bool      `json:"removed,omitzero"`
}

// Definitions returns the definitions applied under a name, newest first, at
// most 200. For an unknown name it returns none, without an error.
func (d *Reader) Definitions(ctx context.Context, name string) ([]Definition, error) {
	all := []Definition{}
	err := d.view(ctx, func(q *snapshot) error {
		return q.each(`SELECT d.digest, d.applied, d.by, c.body, d.offset FROM definitions d LEFT JOIN contents c ON c.digest = d.digest
			WHERE d.job = (SELECT id FROM jobs WHERE name = ?) ORDER BY d.offset DESC`, []any{name}, func(scan func(...any) error) error {
			var offset int64
			def, err := scanDefinition(func(into ...any) error { return scan(append(into, &offset)...) })
			visible, removed := q.visibility.revision(name, offset)
			if removed {
				def = Definition{AppliedAt: def.AppliedAt, Removed: true}
			}
			if visible {
				all = append(all, def)
			}
			return err
		})
	})
	return all, err
}

func scanDefinition(scan func(...any) error) (Definition, error) {
	var def Definition
	var digest sql.NullString
	var applied int64
	var body []byte
	if err := scan(&digest, &applied, &def.AppliedBy, &body); err != nil {
		return def, err
	}
	def.Version, def.Removed, def.AppliedAt = digest.String, !digest.Valid, model.Instant(applied)
	if def.Removed {
		return def, nil
	}
	j, err := model.DefinitionOf(body)
	def.Job = topic.Job{V: topic.Version, AppliedAt: def.AppliedAt, AppliedBy: def.AppliedBy, Job: j}
	return def, err
}

// Backfills returns the state of a job's backfills, starting with the latest
// changed, at most 100. For an unknown name it returns none, without an error.
func (d *Reader) Backfills(ctx context.Context, name string) ([]run.Progress, error) {
	all := []run.Progress{}
	err := d.view(ctx, func(q *snapshot) error {
		return q.each("SELECT body FROM backfills WHERE job = (SELECT id FROM jobs WHERE name = ?) ORDER BY at DESC, id DESC", []any{name},
			func(scan func(...any) error) error {
				var body []byte
				if err := scan(&body); err != nil {
					return err
				}
				var p run.Progress
				if err := json.Unmarshal(body, &p); err != nil {
					return fmt.Errorf("reading a backfill: %w", err)
				}
				if q.visibility.At(name, p.At) {
					q.visibility.ConcealBackfill(&p)
					all = append(all, p)
				}
				return nil
			})
	})
	return all, err
}
