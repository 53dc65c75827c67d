package read

import (
	"context"
	"iter"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
	"github.com/belfry-cron/belfry/internal/server/history/schema"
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
	HealthStalled   Health = "stalled"     // it is not doing its work, and has a command in the way or no other condition
	HealthRunning   Health = "running"     // a run is in progress
	HealthPaused    Health = "paused"
	HealthHeld      Health = "held"
	HealthAside     Health = "aside" // it is set aside and does not run
	HealthOK        Health = "ok"    // none of the others, except running
)

// JobSearch selects jobs by more than a jobs.Filter can. Zero fields match everything.
type JobSearch struct {
	Text    string   // a substring of the name, description or command; ignores case
	Folder  string   // the start of the name, which ends in a slash
	Names   []string // any of them
	Cluster string
	Labels  map[string]string // all must match
	Health  Health
	Hold    string // the name of a hold that the job has
	After   string // JobPage.Next of the previous page
	Limit   int    // at most 500; default: 100
	// CountOnce makes later pages repeat the Total of the first, if that is more than fewMatches. Counting
	// for each page would go through 500,000 jobs a thousand times.
	CountOnce bool
}

// JobRow is a job and its current state.
type JobRow struct {
	Job     topic.Job `json:"definition"`
	Version string    `json:"version"` // job.Job.Digest
	Paused  bool      `json:"paused,omitzero"`
	Aside   string    `json:"set_aside,omitempty"` // the reason

	// Pause is nil unless the job is paused. Wait is that of its earliest run whose phase is
	// waiting, or nil.
	Pause      *jobs.Pause          `json:"pause,omitempty"`
	Wait       *waits.Wait          `json:"wait,omitempty"`
	NamedHolds []jobstate.NamedHold `json:"held,omitempty" doc:"The holds that keep its commands from starting."`
	// Adjustments is as in jobs.JobStatus.
	Adjustments jobstate.Adjustments `json:"holds,omitzero"`

	LostCommands jobs.LostCommands `json:"lost_commands,omitempty" doc:"Commands that may still be running, although their runs have ended as lost. They can be cancelled."`

	// Strip contains the last 30 runs by due time, oldest first.
	Strip []model.StripRun `json:"strip"`

	LastSuccess time.Time `json:"last_success,omitzero"`
	LastEnd     time.Time `json:"last_end,omitzero"`
	// FailuresInRow is the number of failures since the last success, within
	// the strip.
	FailuresInRow int `json:"failures_in_row,omitzero" doc:"Only the last 30 runs are counted."`
	Running       int `json:"running,omitzero"` // runs that have started
	Queued        int `json:"queued,omitzero"`  // unfinished runs that have not started

	PendingTimers int `json:"pending_timers,omitzero"`

	// Blocked is as in jobs.JobStatus.
	Blocked *jobstate.Blocked `json:"blocked,omitzero"`
	// Late reports whether the job is late; see HealthLate.
	Late bool `json:"late,omitzero"`
	// NotInTime is as in jobs.JobState.
	NotInTime bool `json:"not_in_time,omitzero"`
	// Deadline and Stall are as in jobs.JobState.
	Deadline *jobstate.Deadline `json:"missed_deadline,omitzero"`
	Stall    *jobstate.Stall    `json:"stalled,omitzero"`
	// HasStall is also true if another condition hides the stall.
	HasStall bool `json:"-"`
	// Next is the next due time that no calendar or blackout excludes. It is zero
	// if the job is never due again, is paused or has an invalid definition.
	Next time.Time `json:"next,omitzero"`
	// CalendarEnded is as in jobs.JobStatus.
	CalendarEnded string `json:"calendar_ended,omitempty"`
	// Inherited is the schedule and zone of a job that has the due times of another, or nil.
	Inherited *job.Timing `json:"inherited,omitzero"`
	// Earlier is as in jobs.JobStatus.
	Earlier []past.Period `json:"earlier_schedules,omitempty"`
	// Omissions is as in jobs.JobStatus.
	Omissions jobs.Omissions `json:"-"`
}

// state returns the row without its runs.
func (r *JobRow) state() jobs.JobState {
	return jobs.JobState{
		JobStatus: jobs.JobStatus{
			Job: r.Job, Next: r.Next, Paused: r.Paused, Pause: r.Pause, Adjustments: r.Adjustments, NamedHolds: r.NamedHolds, Aside: r.Aside,
			Inherited: r.Inherited, Earlier: r.Earlier, Blocked: r.Blocked, Stall: r.Stall, LostCommands: r.LostCommands, CalendarEnded: r.CalendarEnded,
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
func (d *Reader) Jobs(ctx context.Context, f jobs.Filter) ([]jobs.JobStatus, error) {
	search, now := JobSearch{Cluster: f.Cluster}, d.o.Now()
	if !f.WithLinked {
		search.Names, search.Labels = f.Names, f.Among.Labels
	}
	return view(ctx, d, func(q *snapshot) []jobs.JobStatus {
		all := []jobs.JobStatus{}
		for r := range q.matching(&search, now).rows(math.MaxInt, now) {
			all = append(all, r.state().JobStatus)
		}
		return all
	})
}

// fewMatches is the number of matching jobs up to which sorting them is faster than
// going through all jobs in the order of their names.
const fewMatches = 1000

// SearchJobs returns the matching jobs in the order of their names. An invalid cursor
// causes a CursorError.
func (d *Reader) SearchJobs(ctx context.Context, f JobSearch, now time.Time) (JobPage, error) {
	return view(ctx, d, func(q *snapshot) JobPage { return q.searchJobs(&f, now) })
}

func (q *snapshot) searchJobs(f *JobSearch, now time.Time) (page JobPage) {
	after, counted, err := parseJobCursor(f.After)
	q.Check(err)
	jobs, limit := q.matching(f, now), limited(f.Limit)
	page.Total = int(counted)
	if counted == 0 {
		var ids string
		jobs.query("count(*), json_group_array(j.id)", "").First(&page.Total, &ids)
		if page.Total <= fewMatches {
			jobs.where.and("j.id IN (SELECT value FROM json_each(?))", ids)
		}
	}
	jobs.where.and("j.name > ?", after)
	page.Jobs = slices.AppendSeq([]JobRow{}, jobs.rows(limit+1, now))
	if len(page.Jobs) > limit {
		page.Jobs = page.Jobs[:limit]
		next := []any{page.Jobs[limit-1].Job.Job.Name}
		if f.CountOnce && page.Total > fewMatches {
			next = append(next, int64(page.Total))
		}
		page.Next = model.Cursor(next...)
	}
	q.addWaits(page.Jobs, now)
	return page
}

// parseJobCursor returns the last name of the previous page, and its Total or 0.
func parseJobCursor(text string) (after string, total int64, err error) {
	if text == "" || model.ParseCursor(text, &after) == nil {
		return after, 0, nil
	}
	err = model.ParseCursor(text, &after, &total)
	return after, total, err
}

// JobRow is like Job, with a summary of the job's runs.
func (d *Reader) JobRow(ctx context.Context, name string, now time.Time) (JobRow, error) {
	return view(ctx, d, func(q *snapshot) JobRow {
		rows := slices.Collect(q.matching(&JobSearch{Names: []string{name}}, now).rows(1, now))
		if len(rows) == 0 {
			q.Check(&jobs.NotFoundError{Job: name})
			return JobRow{}
		}
		q.addWaits(rows, now)
		return rows[0]
	})
}

// where returns the filter, except for Health, as conditions on jobs j.
func (f *JobSearch) where() *conditions {
	where := condition("j.digest IS NOT NULL")
	where.hasWords("j.search", f.Text)
	if f.Folder != "" {
		where.and("j.name >= ? AND j.name < ?", f.Folder, strings.TrimSuffix(f.Folder, "/")+"0") // 0 follows the slash
	}
	if len(f.Names) == 1 { // a name from a URL may not be valid in JSON
		where.and("j.name = ?", f.Names[0])
	} else if len(f.Names) > 1 {
		where.and("j.name IN (SELECT value FROM json_each(?))", model.JSONText(f.Names))
	}
	where.equal("j.cluster", f.Cluster)
	if f.Hold != "" {
		where.and("j.name IN (SELECT name FROM held, json_each(CAST(body AS TEXT)) WHERE value ->> 'name' = ?)", f.Hold)
	}
	for name, value := range f.Labels {
		where.and("j.id IN (SELECT job FROM labels WHERE name = ? AND value = ?)", name, value)
	}
	return where
}

// jobSet stands for some visible jobs j with their summaries s.
type jobSet struct {
	q      *snapshot
	stands summaries
	where  *conditions
}

// query selects columns of the jobs. rest follows the conditions, and args belong to it.
func (s *jobSet) query(columns, rest string, args ...any) schema.Query {
	text := "SELECT " + columns + " FROM jobs j JOIN " + s.stands.table + " s ON s.job = j.id WHERE " + s.where.String() + " " + rest
	return s.q.Query(text, slices.Concat(s.stands.args, s.where.args, args)...)
}

// matching returns the visible jobs that match f.
func (q *snapshot) matching(f *JobSearch, now time.Time) *jobSet {
	jobs := &jobSet{q, q.summariesOf(f.Names), f.where()}
	if f.Health == "" {
		return jobs
	}
	if f.Health == HealthRunning {
		jobs.where.and("s.running > 0")
		jobs.where.and("j.name NOT IN (SELECT value FROM json_each(?))", model.JSONText(jobs.awaitingHosts(now)))
		return jobs
	}
	names, operator := []string{}, "IN"
	if f.Health == HealthOK {
		operator = "NOT IN"
	}
	for name, h := range jobs.troubled(now) {
		if f.Health == HealthOK || f.Health.describes(h) {
			names = append(names, name)
		}
	}
	jobs.where.and("j.name "+operator+" (SELECT value FROM json_each(?))", model.JSONText(names))
	return jobs
}

// awaitingHosts returns the jobs with each that are not running. Their parent runs have started even while all hosts wait.
func (s *jobSet) awaitingHosts(now time.Time) []string {
	withEach := &jobSet{s.q, s.stands, condition(s.where.String(), slices.Clone(s.where.args)...)}
	withEach.where.and("(SELECT has_each FROM traits WHERE name = j.name)")
	rows := slices.Collect(withEach.rows(math.MaxInt, now))
	s.q.addWaits(rows, now)
	names := []string{}
	for i := range rows {
		if !rows[i].Health().Running {
			names = append(names, rows[i].Job.Job.Name)
		}
	}
	return names
}

// rows yields the first jobs in the order of their names, without their Wait.
func (s *jobSet) rows(limit int, now time.Time) iter.Seq[JobRow] {
	const columns = healthColumns + `, j.digest, j.aside, j.applied, coalesce((SELECT by FROM definitions WHERE job = j.id ORDER BY offset DESC LIMIT 1), ''),
		(SELECT body FROM contents WHERE digest = j.digest), s.strip, s.running, s.queued, coalesce(s.last_success, 0), coalesce(s.last_end, 0),
		(SELECT body FROM blocked WHERE name = j.name), (SELECT body FROM rosters WHERE name = j.name),
		(SELECT body FROM verdicts WHERE name = j.name), coalesce((SELECT pending FROM timers WHERE timers.job = j.name), 0),
		(SELECT body FROM held WHERE name = j.name), (SELECT body FROM pauses WHERE name = j.name),
		(SELECT body FROM earlier_schedules WHERE name = j.name)`
	q, builder := s.q, s.q.jobBuilder(now)
	return func(yield func(JobRow) bool) {
		var stored JobRow
		var facts healthFacts
		var applied, lastSuccess, lastEnd int64
		var body, strip, blocked, roster, verdict, held, pause, earlier []byte
		into := facts.columns(&stored.Version, &stored.Aside, &applied, &stored.Job.AppliedBy, &body, &strip,
			&stored.Running, &stored.Queued, &lastSuccess, &lastEnd, &blocked, &roster, &verdict, &stored.PendingTimers, &held, &pause, &earlier)
		for range s.query(columns, "ORDER BY j.name LIMIT ?", limit).Rows(into...) {
			r := stored
			r.Job = *q.DefinitionOf(body)
			r.Job.AppliedAt, r.Job.AppliedBy = model.Instant(applied), stored.Job.AppliedBy
			r.Strip = q.StripOf(strip)
			slices.Reverse(r.Strip)
			r.LastSuccess, r.LastEnd = instantOr0(lastSuccess), instantOr0(lastEnd)
			r.LostCommands = decoded[model.Roster](q, roster).Lost

			r.Paused, r.Adjustments = facts.paused, decoded[jobstate.Adjustments](q, facts.encodedAdjustments)
			h := facts.summary(r.Adjustments, now)
			r.FailuresInRow, r.Late, r.NotInTime = facts.failures, h.Late, h.NotInTime
			q.readBlocked(&r, blocked)
			q.readVerdict(&r, verdict)
			r.NamedHolds = decoded[[]jobstate.NamedHold](q, held)
			r.Earlier = decoded[[]past.Period](q, earlier)
			r.addStatus(builder, q.visiblePause(r.Job.Job.Name, pause))
			if !yield(r) {
				return
			}
		}
	}
}

// addStatus completes the row with its jobs.JobStatus.
func (r *JobRow) addStatus(builder *jobs.Builder, pause *jobstate.Pause) {
	s := builder.Status(r.Job, &jobstate.JobState{Paused: r.Paused, Aside: r.Aside, Adjustments: r.Adjustments, Pause: pause})
	r.Paused, r.Pause, r.Adjustments, r.Omissions = s.Paused, s.Pause, s.Adjustments, s.Omissions
	r.Next, r.Inherited, r.CalendarEnded = s.Next, s.Inherited, s.CalendarEnded
}

// jobBuilder returns a builder whose errors fail the snapshot.
func (q *snapshot) jobBuilder(now time.Time) *jobs.Builder {
	return jobs.Sources{
		Job:       func(name string) (*job.Job, error) { return q.currentDefinition(name), nil },
		LastPause: func(name string) (audit.Record, error) { return q.lastPause(name), nil },
		Adjustments: func(name string) (jobstate.Adjustments, error) {
			return bodiesByName[jobstate.Adjustments](q, "SELECT name, body FROM holds WHERE name = ?", name)[name], nil
		},
	}.Builder(now, new(error))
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
	return view(ctx, d, func(q *snapshot) []Definition {
		all := []Definition{}
		for _, a := range q.appliedTo(name) {
			if a.visible {
				all = append(all, q.definition(a))
			}
		}
		return all
	})
}

// applied is a definition that was applied. A hidden one looks like a removal.
type applied struct {
	at              int64
	by              string
	digest, version string // empty for a removal
	visible         bool
}

// appliedTo returns the definitions of a job, latest first.
func (q *snapshot) appliedTo(name string) (all []applied) {
	const query = "SELECT offset, applied, by, coalesce(digest, ''), coalesce(version, '') FROM definitions WHERE job = ? ORDER BY offset DESC"
	var a applied
	var offset int64
	for range q.Query(query, q.JobID(name)).Rows(&offset, &a.at, &a.by, &a.digest, &a.version) {
		visible, removed := q.visibility.revision(name, offset)
		if removed || !visible {
			a = applied{at: a.at}
		}
		a.visible = visible
		all = append(all, a)
	}
	return all
}

func (q *snapshot) definition(a applied) Definition {
	def := Definition{Version: a.digest, AppliedAt: model.Instant(a.at), AppliedBy: a.by, Removed: a.digest == ""}
	if !def.Removed {
		var body []byte
		q.Query("SELECT body FROM contents WHERE digest = ?", a.digest).First(&body)
		def.Job = topic.Job{V: topic.Version, AppliedAt: def.AppliedAt, AppliedBy: a.by, Job: q.DefinitionOf(body).Job}
	}
	return def
}

// Backfills returns the state of a job's backfills, starting with the latest
// changed, at most 100. For an unknown name it returns none, without an error.
func (d *Reader) Backfills(ctx context.Context, name string) ([]run.Progress, error) {
	return view(ctx, d, func(q *snapshot) []run.Progress {
		all := append([]run.Progress{}, q.backfills(name)[name]...)
		slices.Reverse(all)
		return all
	})
}

// backfills returns the visible backfills of a job or of all (""), by job, in the order of their last changes.
func (q *snapshot) backfills(only string) map[string][]run.Progress {
	all, where := map[string][]run.Progress{}, &conditions{}
	where.equal("j.name", only)
	query := "SELECT j.name, b.body FROM backfills b JOIN jobs j ON j.id = b.job WHERE " + where.String() + " ORDER BY b.at, b.id"
	var name string
	var body []byte
	for range q.Query(query, where.args...).Rows(&name, &body) {
		if p := decoded[run.Progress](q, body); q.visibility.At(name, p.At) {
			q.visibility.ConcealBackfill(&p)
			all[name] = append(all[name], p)
		}
	}
	return all
}

// FailuresCapped reports whether FailuresInRow may be too low, because the failures reach the end of the strip.
func (r *JobRow) FailuresCapped() bool {
	failed := 0
	for _, one := range r.Strip {
		result := jobstate.Summary{State: one.State}
		if result.Succeeded() {
			return false
		}
		if result.Failed() {
			failed++
		}
	}
	return len(r.Strip) == model.StripRuns && failed > 0 && failed == r.FailuresInRow
}
