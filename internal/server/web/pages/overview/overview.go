package overview

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/charts"
	"github.com/belfry-cron/belfry/internal/server/web/forecast"
	"github.com/belfry-cron/belfry/internal/server/web/listing"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/summary"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// overviewBody is what the first page shows.
type overviewBody struct {
	Tone          view.Tone
	Sentence      string
	Overview      history.Overview
	Problems      []problemLine // other than those of single jobs
	MoreProblems  []problemLine // they are folded
	MoreCount     int           // one of those lines may stand for many problems
	NotStarted    int           // runs that are due
	Retrying      int           // jobs
	Locks         []states.Lock
	Fires         charts.Columns
	Hour          charts.Columns
	Total         int  // due in the next hour
	Cut           bool // there are more
	Soon          []soonRow
	Due           int // the number of jobs that are due in the next hour
	Labels        []listing.Choice
	MoreLabels    int
	Failing       []problemJob
	Blocked       []problemJob
	Late          []problemJob
	Unmet         []problemJob // jobs that do not succeed in time
	Running       []runLine
	Slots         []slotRow
	IdleSlots     []slotRow // of the clusters without jobs
	Recovered     []recoveredJob
	MoreRecovered int
	RecoveredCut  bool // only the latest dead letters were examined, so the counts may be too low
	Unresolved    bool // there are dead letters whose jobs have not recovered
	Pending       forecast.PendingList
}

// ListsJobs reports whether the page has a list of jobs that need attention.
func (b overviewBody) ListsJobs() bool {
	return len(b.Failing)+len(b.Blocked)+len(b.Late)+len(b.Unmet) > 0
}

// soonRow is a job that is due soon.
type soonRow struct {
	Name  string
	Due   view.Moment // for the first time
	Times int
	More  bool // not all were counted
	Kind  jobs.PendingKind
}

// addForecast adds the next hour and the labels. It lists the jobs that are due least often, or a
// job that runs every few seconds would hide one that runs once a day.
func (b *overviewBody) addForecast(ahead *forecast.Forecast, pending *forecast.Pending, c view.Clock) {
	groups := slices.Concat(pending.Groups, ahead.Groups)
	b.Pending = pending.List(overviewRows)
	b.Hour, b.Cut = charts.Hour(groups, nil, c.Now, c)
	b.Cut = b.Cut || ahead.Cut || pending.Cut
	due := forecast.DueIn(groups, plan.Window{From: c.Now, To: c.Now.Add(time.Hour)})
	slices.SortStableFunc(due, func(x, y forecast.Due) int { return cmp.Or(x.Count-y.Count, x.First.Compare(y.First)) })
	b.Due = forecast.CountJobs(due)
	for _, d := range due {
		b.Total += d.Count * len(d.Jobs)
		for i := 0; d.Count > 0 && i < len(d.Jobs) && len(b.Soon) < overviewRows; i++ {
			b.Soon = append(b.Soon, soonRow{Name: d.Jobs[i].Name, Due: c.Moment(d.First), Times: d.Count, More: d.More, Kind: d.Kind})
		}
	}
	slices.SortStableFunc(b.Soon, func(x, y soonRow) int { return x.Due.At.Compare(y.Due.At) })
	for _, l := range ahead.CommonLabels(overviewLabels) {
		b.Labels = append(b.Labels, listing.Choice{Word: l.Label, Href: view.Address("/jobs", url.Values{"label": {l.Label}})})
	}
	b.MoreLabels = len(ahead.Labels) - len(b.Labels)
}

// problemJob is a job that needs attention.
type problemJob struct {
	Name                string
	Muted, Paused, Held bool
	Since               view.Moment
	Why                 string
	Runs                string              // the address of the runs in question
	Last                *summary.DeadLetter // the last run of a failing job that was given up
	Strip               charts.Strip
}

// slotRow shows the slots of a cluster.
type slotRow struct {
	history.Slots
	Meter charts.Meter
}

// overviewRows is the number of rows in each list of the overview, and overviewLabels that of its labels.
const overviewRows, overviewLabels = 8, 40

// Overview shows the first page.
func (s Pages) Overview(ctx context.Context, _ *http.Request, rd site.Reader) (site.Frame, error) {
	now, members := rd.Clock.Now, s.MembersDigest(ctx)
	o, err := s.History.Overview(ctx, now)
	if err != nil {
		return site.Frame{}, fmt.Errorf("reading the overview: %w", err)
	}
	b := overviewBody{Overview: o, Fires: charts.LastHour(o.Fires, rd.Clock)}
	if err := s.addStatus(ctx, rd, &b); err != nil {
		return site.Frame{}, err
	}
	if err := s.addDeadLetters(ctx, rd, &b); err != nil {
		return site.Frame{}, err
	}
	if err := s.addRunning(ctx, rd, &b); err != nil {
		return site.Frame{}, err
	}
	if b.NotStarted, err = s.History.CountUnstarted(ctx, "", now); err != nil {
		return site.Frame{}, err
	}
	ahead, err := s.Forecasts.Current(ctx)
	if err != nil {
		return site.Frame{}, err
	}
	pending, err := s.Forecasts.Pending(ctx, ahead, &forecast.PendingQuery{Window: plan.Window{From: now, To: now.Add(time.Hour)}}, rd.Clock)
	if err != nil {
		return site.Frame{}, err
	}
	b.addForecast(ahead, &pending, rd.Clock)
	b.addSlots(ahead, rd)
	return site.Frame{Page: "overview", Title: "Overview", Nav: "/", Live: "all=1&members=" + members, Poll: site.PollForLateness, Body: b}, nil
}

func (b *overviewBody) addSlots(ahead *forecast.Forecast, rd site.Reader) {
	for _, slots := range b.Overview.Slots {
		if !rd.CoversCluster(slots.Cluster) {
			continue
		}
		open := slots.Total - slots.Closed
		used := max(open-slots.Free, 0)
		row := slotRow{slots, charts.MeterOf(used, open, fmt.Sprintf("%d of %s of %s busy", used, view.Counted(open, "slot"), slots.Cluster))}
		if ahead.HasJobsIn(slots.Cluster) {
			b.Slots = append(b.Slots, row)
		} else {
			b.IdleSlots = append(b.IdleSlots, row)
		}
	}
}

// addStatus adds what `belfry status` says.
func (s Pages) addStatus(ctx context.Context, rd site.Reader, b *overviewBody) error {
	summary, err := s.History.StatusOf(ctx, &b.Overview, rd.Clock.Now)
	if err != nil {
		return err
	}
	level, sentence := summary.Headline()
	b.Tone = map[status.Level]view.Tone{status.LevelEmpty: view.Neutral, status.LevelOK: view.Good, status.LevelWarning: view.Late, status.LevelError: view.Bad}[level]
	b.Sentence, b.Locks, b.Retrying = sentence, summary.Locks, summary.Counts.Retrying
	b.Problems, b.MoreProblems = foldProblems(s.problemLines(&summary, rd))
	b.MoreCount = countProblems(b.MoreProblems)
	var errs [4]error
	b.Failing, errs[0] = s.problemJobs(ctx, rd, summary.Jobs, status.ConditionFailing)
	b.Blocked, errs[1] = s.problemJobs(ctx, rd, summary.Jobs, status.ConditionBlocked)
	b.Late, errs[2] = s.problemJobs(ctx, rd, summary.Jobs, status.ConditionLate)
	b.Unmet, errs[3] = s.problemJobs(ctx, rd, summary.Jobs, status.ConditionUnmet)
	return cmp.Or(errs[:]...)
}

// problemJobs returns the rows for the jobs of a status that are in a condition.
func (s Pages) problemJobs(ctx context.Context, rd site.Reader, troubles []status.JobTrouble, c status.Condition) (rows []problemJob, err error) {
	for _, trouble := range troubles {
		if trouble.Condition != c {
			continue
		}
		j, err := s.History.JobRow(ctx, trouble.Job, rd.Clock.Now)
		if err != nil && !errors.As(err, new(*jobs.NotFoundError)) {
			return nil, fmt.Errorf("reading job %s: %w", trouble.Job, err)
		}
		t := problemJob{Name: trouble.Job, Muted: j.Adjustments.Muted(), Why: trouble.Why, Strip: charts.StripOf(j.Strip, rd.Clock), Runs: view.RunQuery{Job: trouble.Job, State: "unstarted"}.Address()}
		t.Paused, t.Held = j.Paused, len(j.NamedHolds) > 0
		if trouble.Run != "" {
			t.Runs = "/runs/" + string(trouble.Run)
		}
		if err := s.addCause(ctx, rd, &t, &j, c); err != nil {
			return nil, err
		}
		rows = append(rows, t)
	}
	return rows, nil
}

// addCause says more than the status does about a failing job, and writes a deadline in the reader's zone.
func (s Pages) addCause(ctx context.Context, rd site.Reader, t *problemJob, j *history.JobRow, c status.Condition) (err error) {
	if c == status.ConditionUnmet {
		t.Why, err = summary.WhyNotInTime(ctx, s.Env, rd, t.Name, j.Deadline)
	}
	if c == status.ConditionBlocked && j.Blocked != nil && j.Blocked.Run != "" {
		return s.addDependency(ctx, t, j.Blocked.Run)
	}
	if c != status.ConditionFailing {
		return err
	}
	t.Since, t.Why = rd.Clock.Moment(j.LastSuccess), failingWhy(j)
	letters, err := s.Reader.DeadLetters(ctx, dead.Filter{Job: t.Name, OnlyRuns: true, WithoutDeletedJobs: true, Page: paging.Page{Limit: 1}})
	if err != nil {
		return fmt.Errorf("reading why %s fails: %w", t.Name, err)
	}
	if len(letters.Letters) > 0 {
		t.Last = new(summary.DeadLetterOf(&letters.Letters[0], rd.Clock))
	}
	return nil
}

// addDependency names the job that a blocked or skipped run has waited for, if the reader may see it.
func (s Pages) addDependency(ctx context.Context, t *problemJob, id run.ID) error {
	r, err := s.RunIfKept(ctx, id)
	upstream, _ := ledger.NeedIn(r.Reason)
	for _, need := range r.Needs {
		if need.Verdict != run.VerdictMet {
			upstream = cmp.Or(upstream, need.Job)
		}
	}
	if upstream != "" {
		t.Why += ": " + upstream
	}
	if r.SkippedForPause() {
		t.Why += ", because of a pause"
	}
	return err
}

func failingWhy(j *history.JobRow) string {
	n := j.FailuresInRow
	switch {
	case j.FailuresCapped():
		return fmt.Sprintf("%d+ failures in a row", n)
	case n > 1:
		return fmt.Sprintf("%d failures in a row", n)
	}
	return "the last run failed"
}

// runLine is a run in a short list.
type runLine struct {
	ID      run.ID
	Job     string
	Worker  string
	Started view.Moment
}

// addRunning adds the latest runs that have started and not ended.
func (s Pages) addRunning(ctx context.Context, rd site.Reader, b *overviewBody) error {
	page, err := s.SearchRuns(ctx, history.RunSearch{States: []run.State{run.StateStarted}, Limit: overviewRows})
	if err != nil {
		return err
	}
	// Runs have started and ended since they were counted, and the tile must agree with the list.
	b.Overview.Running = max(b.Overview.Running, len(page.Runs))
	if page.Next == "" {
		b.Overview.Running = len(page.Runs)
	}
	for i := range page.Runs {
		r := &page.Runs[i]
		if r.Wait != nil { // for its hosts, or unknown
			continue
		}
		b.Running = append(b.Running, runLine{ID: r.ID, Job: r.Job, Worker: cmp.Or(r.Worker, runs.HostsText(r.Hosts)), Started: rd.Clock.Moment(r.StartedAt)})
	}
	return nil
}
