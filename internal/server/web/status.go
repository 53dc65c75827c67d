package web

import (
	"context"
	"net/http"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
)

// Status returns what the overview shows to the principal of ctx, with times in UTC. The API
// answers `belfry status` with it, so that the command and the page cannot disagree.
func (s *Site) Status(ctx context.Context) (admin.Status, error) {
	r := new(http.Request).WithContext(ctx)
	f, err := s.overview(ctx, r, s.readerOf(r))
	if err != nil {
		return admin.Status{}, err
	}
	b := f.Body.(overviewBody)
	status := admin.Status{Counts: b.counts(), Problems: []admin.Problem{}, Jobs: []admin.JobTrouble{}}
	status.Level, status.Sentence = status.Counts.Summary(slices.ContainsFunc(b.Problems, diagnosis.Blocks))
	for _, p := range b.Problems {
		status.Problems = append(status.Problems, admin.Problem(p))
	}
	add := func(c admin.Condition, jobs []problemJob) {
		for _, j := range jobs {
			trouble := admin.JobTrouble{Job: j.Name, Condition: c, Why: j.Why}
			if j.Last != nil {
				trouble.Run, trouble.Why = j.Last.Run, admin.FailureText(j.Last.Why, j.Last.Cause)
			}
			status.Jobs = append(status.Jobs, trouble)
		}
	}
	add(admin.ConditionFailing, b.Failing)
	add(admin.ConditionLate, b.Late)
	add(admin.ConditionUnmet, b.Unmet)
	return status, nil
}

// counts returns the figures for the sentence.
func (b *overviewBody) counts() admin.Counts {
	o := &b.Overview
	c := admin.Counts{
		Jobs: o.Jobs, Failing: o.Failing, Late: o.Late, Unmet: len(b.Unmet), Paused: o.Paused, Aside: o.Aside, Running: o.Running, Dead: o.Dead,
	}
	for _, s := range b.Slots {
		if s.Workers == 0 {
			c.Unserved = append(c.Unserved, s.Cluster)
		}
	}
	return c
}

// summary returns the sentence and its colour.
func (b *overviewBody) summary() (tone, string) {
	counts := b.counts()
	level, sentence := counts.Summary(slices.ContainsFunc(b.Problems, diagnosis.Blocks))
	return map[admin.Level]tone{admin.LevelEmpty: none, admin.LevelOK: good, admin.LevelWarning: late, admin.LevelError: bad}[level], sentence
}
