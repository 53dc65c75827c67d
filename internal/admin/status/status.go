package status

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// Survey is what a reader knows about the jobs that the caller may see.
type Survey struct {
	// Facts lacks Kafka.
	Counts admin.Counts
	Facts  diagnosis.Facts
	// Kafka is what keeps Kafka from taking records, and hosts from connecting.
	Kafka []admin.Problem
	Locks []admin.Lock
	// Jobs has at least the first admin.MaxTroubled jobs of each condition, by name.
	Jobs []admin.JobState
}

// Of returns the status.
func Of(ctx context.Context, from admin.Reader, v *Survey) (admin.Status, error) {
	s := admin.Status{Counts: v.Counts, Problems: []admin.Problem{}, Jobs: []admin.JobTrouble{}}
	for _, c := range []admin.Condition{admin.ConditionFailing, admin.ConditionBlocked, admin.ConditionLate, admin.ConditionUnmet} {
		for i, n := 0, 0; i < len(v.Jobs) && n < admin.MaxTroubled; i++ {
			if !v.Jobs[i].Health().Is(string(c)) {
				continue
			}
			t, err := troubleOf(ctx, from, &v.Jobs[i], c)
			if err != nil {
				return admin.Status{}, err
			}
			s.Jobs, n = append(s.Jobs, t), n+1
		}
	}
	s.Locks, s.Counts.HostsDown, s.Counts.Partial = v.Locks, v.Facts.HostsDown(), v.Facts.Partial()
	s.Drained = v.Facts.Drains()
	s.Counts.Unserved = slices.DeleteFunc(slices.Clone(s.Counts.Unserved), v.Facts.HasDrained)
	stopped := false
	for _, p := range v.Kafka {
		switch {
		case p.Check == topicadmin.PassiveCheck && v.Facts.ExplainsMark():
		case p.Check != diagnosis.HostsCheck && p.Check != diagnosis.HooksCheck:
			s.Problems, stopped = append(s.Problems, p), true
		case !v.Facts.Limited:
			s.Problems = append(s.Problems, p)
			if p.Check == diagnosis.HostsCheck && !topicadmin.Finding(p).IsUnchecked() {
				s.Counts.Hosts++
			}
		}
	}
	for _, f := range diagnosis.Check(&v.Facts) {
		if f.Problem != "" {
			s.Problems, stopped = append(s.Problems, admin.Problem(f)), stopped || diagnosis.Blocks(f)
			if f.Check == diagnosis.NoticesCheck {
				s.Counts.Undelivered++
			}
		}
	}
	s.Level, s.Sentence = s.Counts.Summary(stopped)
	if ready := v.Facts.StandbyReady(); ready != "" && !stopped {
		s.Level, s.Sentence = admin.LevelOK, ready
		s.Jobs, s.Counts = s.Jobs[:0], admin.Counts{} // what a move has left here is out of date
	}
	return s, nil
}

// troubleOf says why j is in a condition.
func troubleOf(ctx context.Context, from admin.Reader, j *admin.JobState, c admin.Condition) (admin.JobTrouble, error) {
	t := admin.JobTrouble{Job: j.Job.Job.Name, Condition: c}
	switch c {
	case admin.ConditionBlocked:
		t.Run, t.Why = j.Blocked.Run, admin.BlockedText(j.Blocked)
	case admin.ConditionLate:
		if t.Why = "a run is due, but no scheduler has created it"; j.Next.IsZero() {
			t.Why = "a timer is due and has not fired"
		} else if j.Job.Job.Timers != nil {
			t.Why = "a timer has not fired, or " + t.Why
		}
		t.Why = cmp.Or(j.Wait.String(), t.Why)
	case admin.ConditionFailing:
		page, err := from.DeadLetters(ctx, admin.DeadFilter{Job: t.Job, OnlyRuns: true, Page: admin.Page{Limit: 1}})
		if err != nil {
			return t, fmt.Errorf("reading why %s fails: %w", t.Job, err)
		}
		if t.Why = admin.FailureText("", ""); len(page.Letters) > 0 && page.Letters[0].Run != nil {
			l := &page.Letters[0]
			t.Run, t.Why = l.Run.ID, admin.FailureText(run.Why("", l.Outcome.WithoutOutput()), l.Outcome.Cause())
			if run.BareReason(l.Reason) == run.ReasonHostsFailed {
				t.Why = run.Why(l.Reason, l.Outcome)
			}
			if l.Outcome == nil && l.Reason != "" { // it never started
				t.Why = run.Words(l.Reason)
			}
		}
	case admin.ConditionUnmet:
		var err error
		t.Why, err = admin.WhyNotInTime(ctx, from, t.Job, run.NoticeWords)
		return t, err
	}
	return t, nil
}
