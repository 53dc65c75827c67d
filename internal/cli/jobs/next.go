package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
)

// NextCmd is "belfry next".
type NextCmd struct {
	cmdutil.BackendFlags
	cmdutil.OutputFlag
	What     string           `arg:"" optional:"" name:"what" predictor:"file" help:"A job file, a folder of job files, the name of a job, a pattern such as 'etl/*', or a schedule in quotes (default: all jobs)."`
	Count    int              `short:"n" default:"10" help:"Number of due times to show per job."`
	Job      []string         `placeholder:"NAME" help:"Only these jobs of the file."`
	Timezone string           `placeholder:"ZONE" help:"Show times in this time zone instead of each job's own."`
	Between  string           `placeholder:"FROM-TO" help:"List the jobs that are due in this period, such as 02:00-03:00 or \"tomorrow 02:00..03:00\"; in --timezone or the local zone."`
	From     cmdutil.TimeFlag `placeholder:"TIME" help:"Begin at this time instead of now (in UTC if it names no zone)."`
	To       cmdutil.TimeFlag `placeholder:"TIME" help:"List the jobs that are due before this time (in UTC if it names no zone)."`
	cmdutil.LabelFlag
	Calendar string `enum:"none,month,year" default:"none" help:"Draw the number of due times per hour of a month or per day of a year: ${enum}."`
	All      bool   `help:"Also show timers, retries, backfills and waiting runs, and leave out times that are skipped or paused. This is the default for tables on a terminal."`
	cmdutil.RecursiveFlag

	now  time.Time
	span plan.Window
	live liveState
}

func (NextCmd) Help() string {
	return "Shows each due time in the job's time zone and in UTC, the time since the previous one, and the effects of clock changes: " +
		"due times that are skipped, moved or repeated. With a file or a schedule, the command does not need Kafka.\n\n" +
		"With a job name, it also shows timers, retries, backfills and waiting runs. If the output is not a terminal, add --all for that.\n\n" +
		"For a period, the command shows one line for each job that is due in it, the earliest first. Without any argument, the period is the next hour.\n\n" +
		"Examples:\n\n    belfry next --between 02:00-03:00\n    belfry next \"0 9 * * mon-fri\" --timezone Europe/Berlin\n    belfry next jobs.yaml\n    belfry next backup -n 3 --timezone Europe/Berlin\n" +
		"    belfry next jobs.yaml --from 2026-03-29T00:00:00Z\n    belfry next jobs.yaml --job backup --calendar year"
}

// Validate is called by kong.
func (c *NextCmd) Validate() error {
	if c.Count < 1 || c.Count > 10_000 {
		return errors.New("-n must be from 1 to 10000")
	}
	switch {
	case c.Between != "" && c.From.Text+c.To.Text != "":
		return errors.New("use --between or --from and --to, not both")
	case c.Calendar != "none" && c.Between+c.To.Text != "":
		return errors.New("--calendar draws a whole month or year; choose it with --from")
	}
	c.Timezone = cmp.Or(tzdata.Spelling(c.Timezone), c.Timezone)
	return checkZone(c.Timezone)
}

// checkZone returns an error if the value of --timezone does not exist.
func checkZone(name string) error {
	if name == "" {
		return nil
	}
	if _, err := tzdata.Load(name); err != nil {
		return fmt.Errorf("--timezone: there is no time zone %q; use an IANA name such as Europe/Berlin", name)
	}
	return nil
}

// zoneOr returns the zone that --timezone names, or else the other one.
func zoneOr(name string, other *time.Location) (*time.Location, error) {
	if name == "" {
		return other, nil
	}
	return tzdata.Load(name)
}

// upcoming is the answer of next about one job.
type upcoming struct {
	Job      string `json:"job"`
	Schedule string `json:"schedule,omitempty"`
	Follows  string `json:"follows,omitempty"`
	Timezone string `json:"timezone,omitempty"`
	Paused   bool   `json:"paused,omitzero"`
	// HeldFor names the holds during which no run of the job starts.
	HeldFor []string  `json:"held_for,omitempty"`
	Due     []dueTime `json:"due"`
	// Pending are the job's first runs that Due does not include. Incomplete says what the whole answer leaves out.
	Pending    []jobs.PendingRun `json:"pending,omitempty"`
	Incomplete []string          `json:"incomplete,omitempty"`

	none      string // why there is no due time
	zone      *time.Location
	omissions jobs.Omissions // nil without --all
}

// dueTime is a due time of a job. Wall clock times are in the job's time zone.
type dueTime struct {
	At        time.Time     `json:"at"`
	UTC       time.Time     `json:"utc"`
	Gap       time.Duration `json:"gap_ms,omitzero"`
	Changes   []clockChange `json:"clock_changes,omitempty"`
	MovedFrom string        `json:"moved_from,omitempty"`
	Lost      string        `json:"lost,omitempty"`
	Repeat    int           `json:"repeat,omitzero"`
	Skipped   int           `json:"skipped,omitzero"`
	Why       string        `json:"why,omitempty"`
	// Omitted is the reason why a timed pause or a skip keeps this due time from running. --all leaves those out.
	Omitted string `json:"held,omitempty"`
	note    string
}

type clockChange struct {
	At     time.Time `json:"at"`
	Before string    `json:"before"`
	After  string    `json:"after"`
}

// Run shows due times.
func (c *NextCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	c.now = time.Now()
	if s.OutTTY && c.Output != "json" {
		c.All = true
	}
	w, err := c.window(c.now)
	if err != nil {
		return err
	}
	c.span = w
	if c.Calendar != "none" {
		c.span = plan.Window{} // the month or year depends on the jobs' time zone
	}
	definitions, known, err := c.selected(ctx, s)
	if err != nil {
		return err
	}
	compiler := job.NewCompiler().Among(job.GraphOf(known).Job)
	defer c.noteLive(s, definitions, compiler)
	if c.Calendar != "none" {
		return c.heat(s, definitions, compiler, w.From)
	}
	if !w.To.IsZero() {
		return c.period(s, definitions, compiler, w)
	}
	var pending map[string][]jobs.PendingRun
	if c.All || c.Output == "json" {
		pending = c.live.firstPending(c.Count)
	}
	all := make([]upcoming, 0, len(definitions))
	for i := range definitions {
		u, err := c.upcoming(&definitions[i], compiler)
		if err != nil {
			return err
		}
		u.Pending, u.Incomplete = pending[u.Job], c.live.gaps
		all = append(all, u)
	}
	if c.Output == "json" {
		return s.PrintJSON(all)
	}
	return s.Table(c.table(all), "no jobs")
}

func (c *NextCmd) table(all []upcoming) *render.Table {
	t := render.NewTable("JOB", "DUE", "OFFSET", "UTC", "IN", "GAP", "SCHEDULE…", "NOTE…")
	t.Minor("GAP", "SCHEDULE", "UTC", "IN")
	t.WideOnly("OFFSET")
	for i := range all {
		c.addRows(t, &all[i])
	}
	return t
}

// addRows adds the due times and the pending runs of a job, in the order of their times.
func (c *NextCmd) addRows(t *render.Table, u *upcoming) {
	rows, schedule := slices.Clone(u.Due), dueText(u.Schedule, u.Follows)
	for i := range rows {
		pause := pauseNote(u.omissions, rows[i].At)
		if u.Paused && len(u.omissions) == 0 {
			pause = "paused"
		} else if i == 0 {
			pause = pauseNote(u.omissions, c.span.From)
		}
		rows[i].note = joinNotes(pause, rows[i].note)
	}
	for _, p := range u.Pending {
		rows = append(rows, dueTime{At: p.At.In(u.zone), UTC: p.At, note: c.live.pendingNote(&p)})
	}
	slices.SortStableFunc(rows, func(a, b dueTime) int { return a.At.Compare(b.At) })
	for _, due := range rows {
		if due.At.IsZero() {
			t.Add(u.Job, soon, "-", "-", "-", "-", schedule, due.note)
			continue
		}
		gap := "-"
		if due.Gap > 0 {
			gap = roughly(due.Gap)
		}
		const layout = "Mon 2006-01-02 15:04:05"
		t.Add(u.Job, render.Wording{Piped: due.At.Format(layout), Shown: due.At.Format(layout + " MST")}, due.At.Format("-07:00"), due.UTC.Format(utcLayout(due)),
			roughly(due.At.Sub(c.span.From)), gap, schedule, due.note)
	}
	if len(rows) == 0 {
		t.Add(u.Job, "-", "-", "-", "-", "-", schedule, u.none)
	}
}

// joinNotes joins the notes that are not empty.
func joinNotes(notes ...string) string {
	return strings.Join(slices.DeleteFunc(notes, func(n string) bool { return n == "" }), "; ")
}

// utcLayout omits the weekday if the date is the same in UTC and in the job's
// zone.
func utcLayout(d dueTime) string {
	if d.At.Format(time.DateOnly) == d.UTC.Format(time.DateOnly) {
		return "15:04:05"
	}
	return "Mon 15:04:05"
}

// jobs returns the jobs of the file or, if there is no such file, the job with
// that name or a job with that schedule. known also has the jobs that they follow.
func (c *NextCmd) jobs(ctx context.Context, s *cmdutil.Session) (definitions, known []job.Job, err error) {
	if _, err := os.Stat(c.What); err == nil {
		set, err := ReadSet(ctx, s, c.Depth(), []string{c.What})
		if err != nil || len(c.Job) == 0 {
			return set.Jobs, set.Jobs, err
		}
		definitions, err = c.named(set.Jobs)
		return definitions, set.Jobs, err
	}
	if c.ofSeveral() {
		return c.installed(ctx, s)
	}
	if c.isSchedule() {
		j, err := c.scheduled(s)
		return []job.Job{j}, nil, err
	}
	if strings.ContainsAny(c.What, "/\\") && !c.mayBeJob() {
		return nil, nil, cmdutil.UsageError(fmt.Errorf("there is no file %s", c.What))
	}
	k, err := c.Open(ctx, s)
	if err != nil {
		return nil, nil, fmt.Errorf("there is no file %s, and looking for a job with that name failed: %w", c.What, err)
	}
	defer k.Close()
	for name := c.What; name != "" && len(known) <= job.MaxFollowers; {
		j, err := k.Reader.Job(ctx, name)
		if len(known) > 0 && errors.As(err, new(*jobs.NotFoundError)) {
			break
		} else if err != nil {
			return nil, nil, err
		}
		known, name = append(known, j.Job), j.Job.Follows()
	}
	c.readLive(ctx, k.Reader, known[:1], known)
	return known[:1], known, nil
}

func (c *NextCmd) isSchedule() bool {
	return strings.ContainsFunc(c.What, unicode.IsSpace) || strings.HasPrefix(c.What, "@")
}

// scheduled returns a job whose schedule is the argument, and says in words what it means.
// Six fields begin with the seconds.
func (c *NextCmd) scheduled(s *cmdutil.Session) (job.Job, error) {
	j := job.Default()
	j.Name, j.Cluster, j.Command, j.Schedule = "schedule", "none", []string{"true"}, schedule.Normalise(c.What)
	j.Seconds = schedule.HasSeconds(j.Schedule)
	if c.Timezone != "" {
		j.Timezone = c.Timezone
	}
	j = j.WithDefaults()
	means, _, problems := job.NewCompiler().Compile(&j)
	if len(problems) > 0 {
		return j, cmdutil.UsageError(errors.New(problems[0].String()))
	}
	s.Note("%s", means.Describe())
	return j, nil
}

// mayBeJob reports whether the argument can be a job's name, which may contain
// slashes, and not a path.
func (c *NextCmd) mayBeJob() bool {
	isFile := jobfile.IsFileName(c.What) && !strings.HasSuffix(c.What, ".json") // jobs are named after the files that they write
	return !isFile && !strings.ContainsAny(c.What[:1], "./\\") && !strings.HasSuffix(c.What, "/")
}

func (c *NextCmd) named(jobs []job.Job) ([]job.Job, error) {
	var out []job.Job
	for _, name := range c.Job {
		i := slices.IndexFunc(jobs, func(j job.Job) bool { return j.Name == name })
		if i < 0 {
			return nil, cmdutil.NotFound("there is no job %q in %s", name, c.What)
		}
		out = append(out, jobs[i])
	}
	return out, nil
}

func (c *NextCmd) upcoming(j *job.Job, compiler *job.Compiler) (upcoming, error) {
	origin := originOf(j, compiler)
	u := upcoming{Job: j.Name, Schedule: j.Schedule, Follows: j.Follows(), Timezone: origin.Timezone, Paused: j.Paused, HeldFor: c.live.holds[j.Name], Due: []dueTime{}}
	jobZone, _ := periods.ZoneOf(origin) // DueTimes reports an unknown zone
	zone, err := zoneOr(c.Timezone, cmp.Or(jobZone, time.UTC))
	if err != nil {
		return u, err
	}
	u.zone = zone
	omissions := jobs.OmissionsOf(compiler, j, c.live.omissions)
	if c.All {
		u.omissions = omissions
	}
	times, excluded, err := compiler.DueTimes(j)
	switch {
	case err != nil:
		return u, fmt.Errorf("reading the due times of job %s: %w", j.Name, err)
	case origin.Follows() != "":
		u.none = "the schedule is unknown, because its dependency was not found"
		return u, nil
	case times == nil:
		u.none = "runs only on request"
		return u, nil
	}
	u.none = "never due again"
	u.zone, err = zoneOr(c.Timezone, times.Location())
	if err != nil {
		return u, err
	}
	preview := plan.Preview{Next: times.Next, Reason: skipReason(excluded, u.omissions, c.now)}
	if preview.Wall, err = wallOf(*origin); err != nil {
		return u, err
	}
	from := c.span.From
	if !from.Before(c.now.Truncate(time.Second)) {
		from = u.omissions.ResumeAt(from) // a pause can skip more due times than a preview examines
	}
	for _, found := range preview.List(from.Add(-1), c.Count) {
		due := dueOf(found, u.zone)
		due.Omitted = omissions.Reason(found.At, c.now)
		u.Due = append(u.Due, due)
	}
	return u, nil
}

// originOf returns the job whose schedule and zone j has, which may be j.
func originOf(j *job.Job, compiler *job.Compiler) *job.Job {
	if chain := compiler.Followed(j); len(chain) > 0 {
		return chain[len(chain)-1]
	}
	return j
}

// wallOf returns the job's due times on a clock without time changes, or nil if
// the schedule does not depend on the clock.
func wallOf(j job.Job) (plan.Next, error) {
	j.Schedule = schedule.OnWallClock(j.Schedule)
	if j.Schedule == "" {
		return nil, nil
	}
	j.Timezone = "UTC"
	compiled, err := j.Compile()
	if err != nil {
		return nil, err
	}
	return compiled.Next, nil
}

func dueOf(u plan.Upcoming, zone *time.Location) dueTime {
	d := dueTime{At: u.At.In(zone), UTC: u.At.UTC(), Repeat: u.Repeat, Skipped: u.Skipped, Why: u.Why}
	if !u.Since.IsZero() {
		d.Gap = u.At.Sub(u.Since)
	}
	for _, change := range u.Changes {
		d.Changes = append(d.Changes, clockChange{At: change.At.UTC(), Before: wallClock(change.Before()), After: wallClock(change.After())})
	}
	if !u.MovedFrom.IsZero() {
		d.MovedFrom = wallClock(u.MovedFrom)
	}
	if !u.Lost.IsZero() {
		d.Lost = wallClock(u.Lost)
	}
	d.note = noteOf(u)
	return d
}

// wallClock formats a wall clock time, without an offset.
func wallClock(at time.Time) string { return at.UTC().Format("2006-01-02T15:04:05") }

// noteOf describes the peculiarities of a due time.
func noteOf(u plan.Upcoming) string {
	var notes []string
	reasons := strings.ReplaceAll(strings.Join(u.Reasons, ", "), run.ReasonSkipRequested, "on request")
	if u.Skipped == 1 {
		notes = append(notes, fmt.Sprintf("the run before this one will be skipped (%s)", reasons))
	} else if u.Skipped > 1 {
		notes = append(notes, fmt.Sprintf("the %d runs before this one will be skipped (%s)", u.Skipped, reasons))
	}
	for _, change := range u.Changes {
		notes = append(notes, changeNote(change, u.At))
	}
	if !u.MovedFrom.IsZero() {
		notes = append(notes, u.MovedFrom.Format("15:04")+" does not exist that day, so the job runs right after the change")
	}
	if !u.Lost.IsZero() {
		notes = append(notes, u.Lost.Format("15:04")+" does not exist that day")
	}
	clock := u.At.Format("15:04")
	switch {
	case u.Repeat == 0:
	case !u.Both:
		notes = append(notes, clock+" occurs twice, and the job runs once")
	case u.Repeat == 1:
		notes = append(notes, clock+" occurs twice, and this is the first of two runs")
	default:
		notes = append(notes, clock+" occurs twice, and this is the second of two runs")
	}
	return strings.Join(notes, "; ")
}

// changeNote describes a clock change. It omits the date if it is that of the
// due time.
func changeNote(change plan.Change, at time.Time) string {
	word := "back"
	if change.Forward() {
		word = "forward"
	}
	layout := "15:04"
	before := change.Before().Format(layout)
	if change.Before().Format(time.DateOnly) != at.Format(time.DateOnly) {
		before = change.Before().Format("2 Jan " + layout)
	}
	return "clock " + word + " " + before + " → " + change.After().Format(layout)
}

// roughly formats a duration with its two largest units.
func roughly(d time.Duration) string {
	days, d := d/(24*time.Hour), d%(24*time.Hour)
	switch {
	case days > 0:
		return fmt.Sprintf("%dd%dh", days, d/time.Hour)
	case d >= time.Hour:
		return fmt.Sprintf("%dh%02dm", d/time.Hour, d%time.Hour/time.Minute)
	case d >= time.Minute:
		return fmt.Sprintf("%dm%02ds", d/time.Minute, d%time.Minute/time.Second)
	}
	return fmt.Sprintf("%ds", d/time.Second)
}
