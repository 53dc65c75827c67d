package actions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/listing"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// target is a job, one of its runs, or a worker, as it was before the action.
type target struct {
	job, worker string
	status      jobs.JobStatus // zero if the reader sees no such job
	find        runs.Ref
	run         ledger.Run  // zero if only its dead letter was read
	letter      dead.Letter // if the action settles or repeats it
	then        *job.Job    // the definition that a run ran by, if it is known
}

// Name returns the job's name, with the short ID of the run if there is one.
func (t *target) Name() string {
	if t.find.ID == "" && t.letter.ID != "" {
		return strings.TrimSpace(t.job + " " + cmp.Or(t.letter.TimerKey(), t.letter.ID))
	}
	if t.find.ID == "" {
		return cmp.Or(t.job, t.worker)
	}
	return t.job + " " + view.ShortID(t.find.ID)
}

// label names the target as lists do, which show the due time of a run and not its ID.
func (t *target) label(c view.Clock) string {
	if t.find.ID == "" {
		return t.Name()
	}
	text := fmt.Sprintf("%s, due %s", t.job, c.Short(t.find.Due))
	if key := cmp.Or(t.run.TimerKey, t.letter.TimerKey()); key != "" {
		text += ", timer " + key
	}
	return fmt.Sprintf("%s (%s)", text, view.ShortID(t.find.ID))
}

// value returns what names the target in a form.
func (t *target) value() string { return cmp.Or(string(t.find.ID), t.letter.ID, t.job, t.worker) }

// readState adds what the action needs to know about the present state of its targets.
func (s Pages) readState(ctx context.Context, a *Action, targets []target) (err error) {
	if a.Noun == "job" {
		return s.readJobs(ctx, targets)
	}
	needsLetter := a.repeats || a.settles != nil
	for i := 0; needsLetter && i < len(targets) && err == nil; i++ {
		if t := &targets[i]; t.letter.ID == "" {
			t.letter, err = dead.LetterWithRepeat(ctx, s.Reader, t.find)
		}
	}
	return err
}

func (s Pages) readJobs(ctx context.Context, targets []target) error {
	var names []string
	for i := range targets {
		names = append(names, strings.ToValidUTF8(targets[i].job, ""))
	}
	statuses, err := s.Reader.Jobs(ctx, jobs.Filter{Names: names})
	if err != nil {
		return fmt.Errorf("reading the jobs: %w", err)
	}
	byName := map[string]jobs.JobStatus{}
	for i := range statuses {
		byName[statuses[i].Job.Job.Name] = statuses[i]
	}
	for i := range targets {
		targets[i].status = byName[targets[i].job]
	}
	return nil
}

// targets returns the jobs, workers or runs that a form names.
func (s Pages) targets(ctx context.Context, rd site.Reader, noun string, v url.Values, most int) (targets []target, err error) {
	switch {
	case noun == "job":
		return s.jobTargets(ctx, rd, v)
	case noun == "worker":
		for _, name := range v["worker"] {
			targets = append(targets, target{worker: name})
		}
		return targets, nil
	case v.Get("letters") != "":
		return s.deadTargets(ctx, v)
	}
	return s.runTargets(ctx, v["run"], most)
}

// jobTargets returns the jobs that were selected, or all jobs that match the filter.
func (s Pages) jobTargets(ctx context.Context, rd site.Reader, v url.Values) ([]target, error) {
	var targets []target
	if v.Get("all") == "" {
		for _, name := range v["job"] {
			targets = append(targets, target{job: name})
		}
		return targets, nil
	}
	filter, err := listing.JobQueryOf(v).Search()
	if err != nil {
		return nil, err
	}
	filter.After, filter.Limit = "", 500
	if v.Get("action") == "release" {
		filter.Hold = v.Get("hold")
	}
	for {
		page, err := s.SearchJobs(ctx, rd, filter)
		if err != nil {
			return nil, err
		}
		for i := range page.Jobs {
			targets = append(targets, target{job: page.Jobs[i].Job.Job.Name})
		}
		if page.Next == "" || len(targets) > forms.MaxTargets {
			return targets, nil
		}
		filter.After = page.Next
	}
}

// runTargets returns the runs with these IDs.
func (s Pages) runTargets(ctx context.Context, ids []string, most int) ([]target, error) {
	targets := make([]target, 0, len(ids))
	if len(ids) > most {
		return nil, site.BadRequest(fmt.Sprintf("%d are selected, but at most %d can be changed at once.", len(ids), most))
	}
	for _, id := range ids {
		one, err := s.runTarget(ctx, id)
		if err != nil {
			return nil, err
		}
		targets = append(targets, one)
	}
	return targets, nil
}

func (s Pages) runTarget(ctx context.Context, id string) (target, error) {
	if _, isLetter := topic.ParsePosition(id); isLetter {
		return s.letterTarget(ctx, dead.Filter{IDs: []string{id}}, &runs.NotFoundError{Prefix: id})
	}
	d, err := s.RunDetail(ctx, id)
	if errors.As(err, new(*runs.NotFoundError)) {
		return s.letterTarget(ctx, dead.Filter{Run: run.ID(id), OnlyRuns: true}, err)
	}
	if err != nil {
		return target{}, err
	}
	one := target{job: d.Row.Job, find: runs.RefOf(&d.Run), run: d.Run}
	if d.Definition != nil {
		one.then = &d.Definition.Job.Job
	}
	return one, nil
}

// letterTarget returns the run of a dead letter, or the error missing if there is
// none. Letters are kept longer than the runs of a job that has many.
func (s Pages) letterTarget(ctx context.Context, f dead.Filter, missing error) (target, error) {
	f.Limit = 1
	page, err := s.Reader.DeadLetters(ctx, f)
	if err != nil {
		return target{}, fmt.Errorf("reading a dead letter: %w", err)
	}
	if len(page.Letters) == 0 {
		return target{}, missing
	}
	return targetOf(&page.Letters[0]), nil
}

func targetOf(l *dead.Letter) target {
	t := target{job: l.Job, letter: *l}
	if l.Run != nil {
		t.find = l.Ref()
	}
	return t
}

// deadTargets returns the latest maxLetters open dead letters that match the filter.
func (s Pages) deadTargets(ctx context.Context, v url.Values) ([]target, error) {
	ctx, err := site.WithLabel(ctx, v)
	if err != nil {
		return nil, err
	}
	filter := listing.DeadFilterOf(v)
	filter.Job, filter.JobPart, err = s.JobName(ctx, filter.Job)
	if err != nil {
		return nil, err
	}
	filter.Waiting, filter.After, filter.Limit = true, "", maxLetters
	page, err := s.Reader.DeadLetters(ctx, filter)
	if err != nil {
		return nil, fmt.Errorf("reading the dead letters: %w", err)
	}
	targets := make([]target, len(page.Letters))
	for i := range targets {
		targets[i] = targetOf(&page.Letters[i])
	}
	return targets, nil
}
