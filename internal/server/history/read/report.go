package read

import (
	"cmp"
	"context"
	"database/sql"
	"maps"
	"slices"
	"time"

	"github.com/go-json-experiment/json"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// Report adds up the daily totals. Callers check the request with its Periods first.
func (d *Reader) Report(ctx context.Context, request admin.ReportRequest, now time.Time) (report admin.Report, err error) {
	request.By = cmp.Or(request.By, admin.ByJob)
	report.By = request.By
	report.Period, report.Previous, err = request.Periods(now)
	if err != nil {
		return report, err
	}
	err = d.view(ctx, func(q *snapshot) error {
		return newReporter(q, &request, &report, now).run()
	})
	return report, err
}

// reporter computes a report.
type reporter struct {
	*snapshot
	request  *admin.ReportRequest
	report   *admin.Report
	now      time.Time
	label    string // to group by, or ""
	firstDay int64  // of the period

	jobs   map[string]*reportedJob
	groups map[string]*reportedGroup
	days   []model.Figures // of the period, up to today
	gaps   gapList
}

type reportedJob struct {
	name    string
	wanted  bool          // by its name
	labels  []labelsAt    // oldest first; only read if the request needs them
	figures model.Figures // of the period
	// recounted is the last day that was counted from the runs.
	recounted int64
}

// labelsAt are the labels that a job has had from a day on.
type labelsAt struct {
	day    int64
	labels map[string]string
}

type reportedGroup struct {
	model.Totals
	previous model.Figures
}

func newReporter(q *snapshot, request *admin.ReportRequest, report *admin.Report, now time.Time) *reporter {
	first := model.DayOf(report.Period.From)
	return &reporter{
		snapshot: q, request: request, report: report, now: now, label: request.Label(), firstDay: first,
		jobs: map[string]*reportedJob{}, groups: map[string]*reportedGroup{},
		days: make([]model.Figures, min(model.DayOf(report.Period.To), model.DayOf(now)+1)-first),
		gaps: gapList{from: report.Previous.From, to: report.Period.To},
	}
}

func (r *reporter) run() error {
	if err := r.readLabels(); err != nil {
		return err
	}
	var stale bool
	if _, err := r.first(model.TotalsAreStale, []any{r.d.o.Names.Events()}, &stale); err != nil {
		return err
	}
	if stale {
		r.gaps.add("", r.gaps.from, r.now, model.GapRecounting)
	}
	oldest := admin.OldestReportDay(r.now)
	r.gaps.add("", r.gaps.from, oldest.Add(-time.Millisecond), model.GapTooOld)
	from, to := max(model.DayOf(r.gaps.from), model.DayOf(oldest)), r.firstDay+int64(len(r.days))
	for day := from; day < to; day++ {
		if err := r.addDay(day); err != nil {
			return err
		}
	}
	if err := r.subtractStaged(model.StartOfDay(to)); err != nil {
		return err
	}
	if err := r.addDeadlines(model.StartOfDay(from), model.StartOfDay(to)); err != nil {
		return err
	}
	r.finish()
	err := r.storedGaps(&r.gaps, func(name string, last time.Time, _ string) bool {
		return name == "" || r.selects(r.job([]byte(name)), model.DayOf(last))
	})
	r.report.Incomplete = r.gaps.all
	return err
}

func (r *reporter) job(name []byte) *reportedJob {
	j := r.jobs[string(name)]
	if j == nil {
		j = &reportedJob{name: string(name)}
		j.wanted = r.request.Jobs.MatchesName(j.name)
		r.jobs[j.name] = j
	}
	return j
}

// readLabels reads the labels of all definitions, if the request needs them.
func (r *reporter) readLabels() error {
	if r.label == "" && len(r.request.Jobs.Labels) == 0 {
		return nil
	}
	const query = `SELECT j.name, d.applied, c.body FROM definitions d JOIN jobs j ON j.id = d.job JOIN contents c ON c.digest = d.digest ORDER BY d.job, d.offset`
	return r.each(query, nil, func(scan func(...any) error) error {
		var name string
		var applied int64
		var body sql.RawBytes
		if err := scan(&name, &applied, &body); err != nil || !r.visibility.At(name, model.Instant(applied)) {
			return err
		}
		var record struct { // the whole definition would take five times as long
			Job struct {
				Labels map[string]string `json:"labels"`
			} `json:"job"`
		}
		if err := json.Unmarshal(body, &record); err != nil {
			return err
		}
		j := r.job([]byte(name))
		j.labels = append(j.labels, labelsAt{model.Floor(applied, model.OneDay), record.Job.Labels})
		return nil
	})
}

// labelsOn returns the labels at the end of a day. Before the first known definition, these are its labels.
func (j *reportedJob) labelsOn(day int64) map[string]string {
	for i, l := range slices.Backward(j.labels) {
		if l.day <= day || i == 0 {
			return l.labels
		}
	}
	return nil
}

// selects reports whether the request asks for a job as it was on a day.
func (r *reporter) selects(j *reportedJob, day int64) bool {
	if !j.wanted || len(r.request.Jobs.Labels) == 0 {
		return j.wanted
	}
	return admin.Selector{Labels: r.request.Jobs.Labels}.Match(&job.Job{Labels: j.labelsOn(day)})
}

// addDay adds the rows of a day.
func (r *reporter) addDay(day int64) error {
	// Two months of 20,000 jobs are over a million rows, so they share their variables.
	var name, cluster, body sql.RawBytes
	columns := []any{&name, &cluster, &body}
	return r.each("SELECT job, cluster, body FROM totals WHERE day = ?", []any{day}, func(scan func(...any) error) error {
		if err := scan(columns...); err != nil {
			return err
		}
		return r.addRow(r.job(name), day, cluster, body)
	})
}

func (r *reporter) addRow(j *reportedJob, day int64, cluster, body []byte) error {
	if !r.selects(j, day) {
		return nil
	}
	switch r.visibility.day(j.name, day) {
	case hiddenDay:
		return nil
	case mixedDay, backfilledDay:
		return r.addVisibleRuns(j, day)
	case visibleDay:
	}
	if !r.clusterVisible(cluster) {
		return nil
	}
	return r.addBody(j, day, cluster, body)
}

// addVisibleRuns counts a day from the runs of a job, because its totals may include hidden ones.
func (r *reporter) addVisibleRuns(j *reportedJob, day int64) error {
	if j.recounted == day { // it has a row for each cluster
		return nil
	}
	j.recounted = day
	from, to, visible := model.StartOfDay(day), model.StartOfDay(day+1), model.DailyTotals{}
	err := r.each(model.CountedRow+"WHERE r.job = (SELECT id FROM jobs WHERE name = ?) AND r.due >= ? AND r.due < ?", []any{j.name, model.Micros(from), model.Micros(to)},
		func(scan func(...any) error) error {
			return r.d.packer.CountRow(visible, r.visibility.Skip, r.visibility.Run, scan)
		})
	if err != nil {
		return err
	}
	visible.KeepDays(day, day)
	for k, t := range visible {
		if !r.visibility.cluster(k.Cluster) {
			continue
		}
		if err := r.addBody(j, day, []byte(k.Cluster), t.Pack()); err != nil {
			return err
		}
	}
	if r.visibility.day(j.name, day) == backfilledDay { // a gap would reveal the runs of the hidden job
		return nil
	}
	return r.prunedGap(&r.gaps, j.name, from, to.Add(-time.Millisecond))
}

func (r *reporter) addBody(j *reportedJob, day int64, cluster, body []byte) error {
	f, histograms, err := model.UnpackFigures(body)
	if err != nil {
		return err
	}
	g := r.groupOf(j, day, cluster)
	if day < r.firstDay {
		g.previous.Add(&f)
		return nil
	}
	g.Figures.Add(&f)
	j.figures.Add(&f)
	r.days[day-r.firstDay].Add(&f)
	return g.AddHistograms(histograms)
}

func (r *reporter) groupOf(j *reportedJob, day int64, cluster []byte) *reportedGroup {
	var name string
	switch r.request.By {
	case admin.ByJob:
		name = j.name
	case admin.ByCluster:
		name = string(cluster)
	default:
		name = j.labelsOn(day)[r.label]
	}
	g := r.groups[name]
	if g == nil {
		g = &reportedGroup{}
		r.groups[name] = g
	}
	return g
}

// subtractStaged takes the runs out again that are due between now and to. Schedulers decide a few seconds ahead.
func (r *reporter) subtractStaged(to time.Time) error {
	staged := model.DailyTotals{}
	err := r.each(model.CountedRow+"WHERE r.due > ? AND r.due < ?", []any{model.Micros(r.now), model.Micros(to)},
		func(scan func(...any) error) error {
			return r.d.packer.CountRow(staged, r.visibility.Skip, r.visibility.Run, scan)
		})
	if err != nil {
		return err
	}
	today := model.DayOf(r.now)
	staged.KeepDays(today, today)
	for k, t := range staged {
		j := r.job([]byte(k.Job))
		if !r.selects(j, today) || !r.clusterVisible([]byte(k.Cluster)) {
			continue
		}
		var less model.Totals
		for i, n := range t.Figures {
			less.Figures[i] = -n
		}
		if err := r.addBody(j, today, []byte(k.Cluster), less.Pack()); err != nil {
			return err
		}
	}
	return nil
}

func (r *reporter) clusterVisible(name []byte) bool {
	return r.visibility == nil || r.visibility.cluster(string(name))
}

// addDeadlines adds the missed deadlines of a time range, each on the day on which it has passed.
func (r *reporter) addDeadlines(from, to time.Time) error {
	var missed model.Totals
	missed.Figures[model.MissedDeadlines] = 1
	body := missed.Pack()
	return r.each("SELECT job, cluster, until FROM deadlines d WHERE until >= ? AND until < ? AND NOT "+wasMet,
		[]any{model.Micros(from), min(model.Micros(to), model.Micros(r.now))}, func(scan func(...any) error) error {
			var name, cluster []byte
			var until int64
			if err := scan(&name, &cluster, &until); err != nil {
				return err
			}
			j, day := r.job(name), model.Floor(until, model.OneDay)
			if !r.selects(j, day) || !r.visibility.At(j.name, model.Instant(until)) {
				return nil
			}
			return r.addBody(j, day, cluster, body)
		})
}

// finish writes the sums into the report.
func (r *reporter) finish() {
	var all reportedGroup
	r.report.Groups = make([]admin.ReportGroup, 0, len(r.groups))
	for _, name := range slices.Sorted(maps.Keys(r.groups)) {
		g := r.groups[name]
		all.Add(&g.Totals)
		all.previous.Add(&g.previous)
		if !g.IsZero() {
			r.report.Groups = append(r.report.Groups, g.named(name))
		}
	}
	r.report.Total = all.named("")

	jobs := make([]admin.ReportJob, 0, len(r.jobs))
	for _, j := range r.jobs {
		jobs = append(jobs, admin.ReportJob{Job: j.name, DueCounts: j.figures.DueCounts()})
	}
	r.report.WorstJobs = admin.WorstJobs(jobs)

	for i := range r.days {
		r.report.Days = append(r.report.Days, admin.ReportDay{Date: dateOf(model.StartOfDay(r.firstDay + int64(i))), DueCounts: r.days[i].DueCounts()})
	}
}

func (g *reportedGroup) named(name string) admin.ReportGroup {
	f := &g.Figures
	out := admin.ReportGroup{
		Name: name, DueCounts: f.DueCounts(), Previous: g.previous.DueCounts(),
		LatenessP50: g.Latenesses.Quantile(0.5), LatenessP95: g.Latenesses.Quantile(0.95),
		DurationP50: g.Durations.Quantile(0.5), DurationP95: g.Durations.Quantile(0.95),
		Manual: admin.RunCounts{Runs: f[model.ManualRuns], Succeeded: f[model.ManualSucceeded], Failed: f[model.ManualFailed]},
		Timers: admin.RunCounts{Runs: f[model.TimerRuns], Succeeded: f[model.TimerSucceeded], Failed: f[model.TimerFailed]},
	}
	out.SetSums()
	return out
}

// dayVisibility says how much of what a job did on a day is visible.
type dayVisibility int

const (
	hiddenDay dayVisibility = iota
	// backfilledDay means that the job was hidden, but a later, visible definition may have backfilled the day.
	backfilledDay
	mixedDay
	visibleDay
)

// day returns how much of a job's day is visible. The day before counts too, because the job
// may still have runs of the definition that it had then.
func (v *Visibility) day(name string, day int64) dayVisibility {
	if v == nil {
		return visibleDay
	}
	t := v.jobs[name]
	if t == nil {
		return hiddenDay
	}
	from, to := model.Micros(model.StartOfDay(day).Add(-aftermath)), model.Micros(model.StartOfDay(day+1))
	if to <= t.revisions[0].at { // only a backfill can be visible
		return mixedDay
	}
	var covered, uncovered, coveredLater bool
	for _, r := range slices.Backward(t.revisions) {
		if r.at >= to {
			coveredLater = coveredLater || r.covered
			continue
		}
		covered, uncovered = covered || r.covered, uncovered || !r.covered
		if r.at <= from {
			break
		}
	}
	switch {
	case !covered && coveredLater:
		return backfilledDay
	case !covered:
		return hiddenDay
	case uncovered:
		return mixedDay
	}
	return visibleDay
}

// wasMet is the condition that a run has met a deadline d after all. A notice
// not_done is sent early if a run seems to be too late.
const wasMet = `EXISTS (SELECT 1 FROM jobs j CROSS JOIN runs r INDEXED BY runs_job ON r.job = j.id
	WHERE j.name = d.job AND r.due = d.due AND r.state = 5 AND r.begun = 1 AND r.ended <= d.until)`
