package read

import (
	"cmp"
	"context"
	"database/sql"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/reports"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// Report adds up the daily totals. Callers check the request with its Periods first.
func (d *Reader) Report(ctx context.Context, request reports.Request, now time.Time) (report reports.Report, err error) {
	request.By = cmp.Or(request.By, reports.ByJob)
	report.By = request.By
	report.Period, report.Previous, err = request.Periods(now)
	if err != nil {
		return report, err
	}
	err = d.view(ctx, func(q *snapshot) { newReporter(q, &request, &report, now).run() })
	return report, err
}

// reporter computes a report.
type reporter struct {
	*snapshot
	request  *reports.Request
	report   *reports.Report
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

func newReporter(q *snapshot, request *reports.Request, report *reports.Report, now time.Time) *reporter {
	first := model.DayOf(report.Period.From)
	return &reporter{
		snapshot: q, request: request, report: report, now: now, label: request.Label(), firstDay: first,
		jobs: map[string]*reportedJob{}, groups: map[string]*reportedGroup{},
		days: make([]model.Figures, min(model.DayOf(report.Period.To), model.DayOf(now)+1)-first),
		gaps: gapList{from: report.Previous.From, to: report.Period.To},
	}
}

func (r *reporter) run() {
	r.readLabels()
	if r.TotalsAreStale(r.d.o.Names) {
		r.gaps.add("", r.gaps.from, r.now, model.GapRecounting)
	}
	oldest := reports.OldestDay(r.now)
	r.gaps.add("", r.gaps.from, oldest.Add(-time.Millisecond), model.GapTooOld)
	from, to := max(model.DayOf(r.gaps.from), model.DayOf(oldest)), r.firstDay+int64(len(r.days))
	for day := from; day < to; day++ {
		r.addDay(day)
	}
	r.subtractStaged(model.StartOfDay(to))
	r.addDeadlines(model.StartOfDay(from), model.StartOfDay(to))
	r.finish()
	r.storedGaps(&r.gaps, func(name string, last time.Time, _ string) bool {
		return name == "" || r.selects(r.job([]byte(name)), model.DayOf(last))
	})
	r.report.Incomplete = r.gaps.all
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
func (r *reporter) readLabels() {
	if r.label == "" && len(r.request.Jobs.Labels) == 0 {
		return
	}
	const query = `SELECT j.name, d.applied, c.body FROM definitions d JOIN jobs j ON j.id = d.job JOIN contents c ON c.digest = d.digest ORDER BY d.job, d.offset`
	var applied int64
	var name, body sql.RawBytes
	for range r.Query(query).Rows(&name, &applied, &body) {
		if r.visibility.At(string(name), model.Instant(applied)) {
			j := r.job(name)
			j.labels = append(j.labels, labelsAt{model.Floor(applied, model.OneDay), r.scopeFieldsOf(body).Labels})
		}
	}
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
	return jobs.Selector{Labels: r.request.Jobs.Labels}.Match(&job.Job{Labels: j.labelsOn(day)})
}

// addDay adds the rows of a day.
func (r *reporter) addDay(day int64) {
	var name, cluster, body sql.RawBytes // two months of 20,000 jobs are over a million rows
	for range r.Query("SELECT job, cluster, body FROM totals WHERE day = ?", day).Rows(&name, &cluster, &body) {
		j := r.job(name)
		if !r.selects(j, day) {
			continue
		}
		switch r.visibility.day(j.name, day) {
		case hiddenDay:
		case mixedDay, backfilledDay:
			r.addVisibleRuns(j, day)
		case visibleDay:
			if r.visibility.cluster(string(cluster)) {
				r.addBody(j, day, cluster, body)
			}
		}
	}
}

// addVisibleRuns counts a day from the runs of a job, because its totals may include hidden ones.
func (r *reporter) addVisibleRuns(j *reportedJob, day int64) {
	if j.recounted == day { // it has a row for each cluster
		return
	}
	j.recounted = day
	from, to := model.StartOfDay(day), model.StartOfDay(day+1)
	rows := r.RunRows("runs_job", "r.job = ? AND r.due >= ? AND r.due < ?", r.JobID(j.name), model.Micros(from), model.Micros(to))
	for k, t := range r.visibleTotals(rows, day) {
		r.addBody(j, day, []byte(k.Cluster), t.Pack())
	}
	if r.visibility.day(j.name, day) != backfilledDay { // otherwise a gap would reveal the runs of the hidden job
		r.prunedGap(&r.gaps, j.name, from, to.Add(-time.Millisecond))
	}
}

// visibleTotals returns what the visible ones among rows add to a day.
func (r *reporter) visibleTotals(rows iter.Seq[model.Row], day int64) model.DailyTotals {
	totals := model.DailyTotals{}
	for row := range rows {
		if r.rowVisible(row) {
			r.CountRow(totals, row)
		}
	}
	totals.KeepDays(day, day)
	return totals
}

func (r *reporter) addBody(j *reportedJob, day int64, cluster, body []byte) {
	f, histograms, err := model.UnpackFigures(body)
	r.Check(err)
	g := model.Entry(r.groups, r.groupOf(j, day, cluster))
	if day < r.firstDay {
		g.previous.Add(&f)
		return
	}
	g.Figures.Add(&f)
	j.figures.Add(&f)
	r.days[day-r.firstDay].Add(&f)
	r.Check(g.AddHistograms(histograms))
}

func (r *reporter) groupOf(j *reportedJob, day int64, cluster []byte) string {
	switch r.request.By {
	case reports.ByJob:
		return j.name
	case reports.ByCluster:
		return string(cluster)
	default:
		return j.labelsOn(day)[r.label]
	}
}

// subtractStaged takes the runs out again that are due between now and to. Schedulers decide a few seconds ahead.
func (r *reporter) subtractStaged(to time.Time) {
	today := model.DayOf(r.now)
	staged := r.RunRows("runs_due", "r.due > ? AND r.due < ?", model.Micros(r.now), model.Micros(to))
	for k, t := range r.visibleTotals(staged, today) {
		j := r.job([]byte(k.Job))
		if !r.selects(j, today) {
			continue
		}
		var less model.Totals
		for i, n := range t.Figures {
			less.Figures[i] = -n
		}
		r.addBody(j, today, []byte(k.Cluster), less.Pack())
	}
}

// addDeadlines adds the missed deadlines of a time range, each on the day on which it has passed.
func (r *reporter) addDeadlines(from, to time.Time) {
	var missed model.Totals
	missed.Figures[model.MissedDeadlines] = 1
	body := missed.Pack()
	const query = "SELECT job, cluster, due, until FROM deadlines WHERE until >= ? AND until < ?"
	var name, cluster []byte
	var due, until int64
	for range r.Query(query, model.Micros(from), min(model.Micros(to), model.Micros(r.now))).Rows(&name, &cluster, &due, &until) {
		j, day := r.job(name), model.Floor(until, model.OneDay)
		if r.selects(j, day) && r.visibility.At(j.name, model.Instant(until)) && !r.wasMet(j.name, due, until) {
			r.addBody(j, day, cluster, body)
		}
	}
}

// wasMet reports whether a run has met a deadline after all. A notice not_done is sent early if a run seems to be too late.
func (r *reporter) wasMet(name string, due, until int64) bool {
	for row := range r.RunRows("runs_job", "r.job = ? AND r.due = ? AND r.begun = 1", r.JobID(name), due) {
		c := model.ColumnsOf(r.RunOf(row))
		if success := model.SuccessOf(&c); success != 0 && success <= until {
			return true
		}
	}
	return false
}

// finish writes the sums into the report.
func (r *reporter) finish() {
	var all reportedGroup
	r.report.Groups = make([]reports.Group, 0, len(r.groups))
	for _, name := range slices.Sorted(maps.Keys(r.groups)) {
		g := r.groups[name]
		all.Add(&g.Totals)
		all.previous.Add(&g.previous)
		if !g.IsZero() {
			r.report.Groups = append(r.report.Groups, g.named(name))
		}
	}
	r.report.Total = all.named("")

	jobs := make([]reports.Job, 0, len(r.jobs))
	for _, j := range r.jobs {
		jobs = append(jobs, reports.Job{Job: j.name, DueCounts: j.figures.DueCounts()})
	}
	r.report.WorstJobs = reports.WorstJobs(jobs)

	for i := range r.days {
		r.report.Days = append(r.report.Days, reports.Day{Date: dateOf(model.StartOfDay(r.firstDay + int64(i))), DueCounts: r.days[i].DueCounts()})
	}
}

func (g *reportedGroup) named(name string) reports.Group {
	f := &g.Figures
	out := reports.Group{
		Name: name, DueCounts: f.DueCounts(), Previous: g.previous.DueCounts(),
		LatenessP50: g.Latenesses.Quantile(0.5), LatenessP95: g.Latenesses.Quantile(0.95),
		DurationP50: g.Durations.Quantile(0.5), DurationP95: g.Durations.Quantile(0.95),
		Manual: reports.RunCounts{Runs: f[model.ManualRuns], Succeeded: f[model.ManualSucceeded], Failed: f[model.ManualFailed]},
		Timers: reports.RunCounts{Runs: f[model.TimerRuns], Succeeded: f[model.TimerSucceeded], Failed: f[model.TimerFailed]},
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
