package web

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// overviewBody is what the first page shows.
type overviewBody struct {
	Tone       tone
	Sentence   string
	Overview   history.Overview
	Problems   []problemRow // what keeps jobs from running or changing
	Drained    []advice
	Locks      []admin.Lock
	Fires      columns
	Hour       columns
	Total      int  // due in the next hour
	Cut        bool // there are more
	Soon       []soonRow
	Due        int // the number of jobs that are due in the next hour
	Labels     []choice
	MoreLabels int
	Failing    []problemJob
	Blocked    []problemJob
	Late       []problemJob
	Unmet      []problemJob // jobs that do not succeed in time
	Running    []runLine
	Slots      []slotRow
	Pending    pendingList
}

// soonRow is a job that is due soon.
type soonRow struct {
	Name  string
	Due   moment // for the first time
	Times int
	Kind  admin.PendingKind
}

// addForecast adds the next hour and the labels. It lists the jobs that are due least often, or a
// job that runs every few seconds would hide one that runs once a day.
func (b *overviewBody) addForecast(ahead *forecast, pending *pendingWork, c clock) {
	groups := slices.Concat(pending.groups, ahead.groups)
	b.Pending = pending.list(overviewRows)
	b.Hour, b.Cut = hourChart(groups, c.now, c)
	b.Cut = b.Cut || ahead.Cut || pending.cut
	due := dueIn(groups, plan.Window{From: c.now, To: c.now.Add(time.Hour)})
	slices.SortStableFunc(due, func(x, y dueJobs) int { return cmp.Or(x.Count-y.Count, x.First.Compare(y.First)) })
	b.Due = countJobs(due)
	for _, d := range due {
		b.Total += d.Count * len(d.jobs)
		for i := 0; d.Count > 0 && i < len(d.jobs) && len(b.Soon) < overviewRows; i++ {
			b.Soon = append(b.Soon, soonRow{Name: d.jobs[i].Name, Due: c.moment(d.First), Times: d.Count, Kind: d.kind})
		}
	}
	slices.SortStableFunc(b.Soon, func(x, y soonRow) int { return x.Due.At.Compare(y.Due.At) })
	for _, l := range ahead.commonLabels(overviewLabels) {
		b.Labels = append(b.Labels, choice{Word: l.Label, Href: address("/jobs", url.Values{"label": {l.Label}})})
	}
	b.MoreLabels = len(ahead.labels) - len(b.Labels)
}

// problemJob is a job that needs attention.
type problemJob struct {
	Name  string
	Since moment
	Why   string
	Runs  string   // the address of the runs in question
	Last  *deadRow // the last run of a failing job that was given up
	Strip strip
}

// slotRow shows the slots of a cluster.
type slotRow struct {
	history.Slots
	Meter meter
}

// overviewRows is the number of rows in each list of the overview, and overviewLabels that of its labels.
const overviewRows, overviewLabels = 8, 40

func (s *Site) overview(ctx context.Context, _ *http.Request, rd reader) (frame, error) {
	now, members := rd.clock.now, s.membersDigest(ctx)
	o, err := s.o.History.Overview(ctx, now)
	if err != nil {
		return frame{}, fmt.Errorf("reading the overview: %w", err)
	}
	b := overviewBody{Overview: o, Fires: firesChart(o.Fires, rd.clock)}
	if err := s.addStatus(ctx, rd, &b); err != nil {
		return frame{}, err
	}
	if b.Running, err = s.running(ctx, rd); err != nil {
		return frame{}, err
	}
	ahead, err := s.forecast(ctx)
	if err != nil {
		return frame{}, err
	}
	pending, err := s.pendingWork(ctx, ahead, &pendingQuery{window: plan.Window{From: now, To: now.Add(time.Hour)}}, rd.clock)
	if err != nil {
		return frame{}, err
	}
	b.addForecast(ahead, &pending, rd.clock)
	for _, slots := range o.Slots {
		if rd.coversCluster(slots.Cluster) {
			open := slots.Total - slots.Closed
			used := max(open-slots.Free, 0)
			b.Slots = append(b.Slots, slotRow{slots, meterOf(used, open, fmt.Sprintf("%d of %s of %s busy", used, counted(open, "slot"), slots.Cluster))})
		}
	}
	return frame{Page: "overview", Title: "Overview", Nav: "/", Live: "all=1&members=" + members, Body: b}, nil
}

// addStatus adds what `belfry status` says.
func (s *Site) addStatus(ctx context.Context, rd reader, b *overviewBody) error {
	status, err := s.o.History.StatusOf(ctx, &b.Overview, rd.clock.now)
	if err != nil {
		return err
	}
	b.Tone = map[admin.Level]tone{admin.LevelEmpty: none, admin.LevelOK: good, admin.LevelWarning: late, admin.LevelError: bad}[status.Level]
	b.Sentence, b.Problems, b.Locks = status.Sentence, s.problemRows(status.Problems, rd, "/"), status.Locks
	b.Drained = s.drainNotes(status.Drained, rd, "/")
	var errs [4]error
	b.Failing, errs[0] = s.problemJobs(ctx, rd, status.Jobs, admin.ConditionFailing)
	b.Blocked, errs[1] = s.problemJobs(ctx, rd, status.Jobs, admin.ConditionBlocked)
	b.Late, errs[2] = s.problemJobs(ctx, rd, status.Jobs, admin.ConditionLate)
	b.Unmet, errs[3] = s.unmet(ctx, rd, status.Jobs)
	return cmp.Or(errs[:]...)
}

// problemJobs returns the rows for the jobs of a status that are in a condition.
func (s *Site) problemJobs(ctx context.Context, rd reader, troubles []admin.JobTrouble, c admin.Condition) (rows []problemJob, err error) {
	for _, trouble := range troubles {
		if trouble.Condition != c {
			continue
		}
		j, err := s.o.History.JobRow(ctx, trouble.Job, rd.clock.now)
		if err != nil && !errors.As(err, new(*admin.NoJobError)) {
			return nil, fmt.Errorf("reading job %s: %w", trouble.Job, err)
		}
		t := problemJob{Name: trouble.Job, Why: trouble.Why, Strip: stripOf(j.Strip, rd.clock), Runs: runQuery{Job: trouble.Job, State: "unstarted"}.address()}
		if trouble.Run != "" {
			t.Runs = "/runs/" + string(trouble.Run)
		}
		if c == admin.ConditionFailing {
			t.Since, t.Why = rd.clock.moment(j.LastSuccess), failingWhy(&j)
			letters, err := s.o.Reader.DeadLetters(ctx, admin.DeadFilter{Job: t.Name, OnlyRuns: true, Page: admin.Page{Limit: 1}})
			if err != nil {
				return nil, fmt.Errorf("reading why %s fails: %w", t.Name, err)
			}
			if len(letters.Letters) > 0 {
				t.Last = new(deadRowOf(&letters.Letters[0], rd.clock))
			}
		}
		rows = append(rows, t)
	}
	return rows, nil
}

func failingWhy(j *history.JobRow) string {
	n := j.FailuresInRow
	switch {
	case n >= stripRuns:
		return fmt.Sprintf("the last %d runs failed", n)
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
	Started moment
}

// running returns the latest runs that have started and not ended.
func (s *Site) running(ctx context.Context, rd reader) ([]runLine, error) {
	page, err := s.runPage(ctx, history.RunSearch{States: []run.State{run.StateStarted}, Limit: overviewRows})
	if err != nil {
		return nil, err
	}
	var lines []runLine
	for i := range page.Runs {
		r := &page.Runs[i]
		if r.Wait != nil { // for its hosts, or unknown
			continue
		}
		lines = append(lines, runLine{ID: r.ID, Job: r.Job, Worker: cmp.Or(r.Worker, admin.HostsText(r.Hosts)), Started: rd.clock.moment(r.StartedAt)})
	}
	return lines, nil
}

// capital returns a text that begins with a capital.
func capital(text string) string {
	if text == "" {
		return ""
	}
	return strings.ToUpper(text[:1]) + text[1:]
}
