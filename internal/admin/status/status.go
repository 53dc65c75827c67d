package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// noticesFor is how far back Of looks for notices about jobs that do not succeed in time.
const noticesFor = 7 * 24 * time.Hour

// Survey is what a reader knows about the jobs that the caller may see.
type Survey struct {
	// Counts lacks Unmet, and Facts lacks Kafka.
	Counts admin.Counts
	Facts  diagnosis.Facts
	// Kafka is what keeps Kafka from taking records, and hosts from connecting.
	Kafka []admin.Problem
	Locks []admin.Lock
	// Jobs has at least the first admin.MaxTroubled jobs of each condition, by name.
	Jobs []admin.JobState
	// Job returns any job, or an *admin.NoJobError.
	Job func(name string) (admin.JobState, error)
}

// Of returns the status.
func Of(ctx context.Context, from admin.Reader, v *Survey) (admin.Status, error) {
	s := admin.Status{Counts: v.Counts, Problems: []admin.Problem{}, Jobs: []admin.JobTrouble{}}
	for _, c := range []admin.Condition{admin.ConditionFailing, admin.ConditionBlocked, admin.ConditionLate} {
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
	unmet, err := v.unmet(ctx, from)
	if err != nil {
		return admin.Status{}, err
	}
	s.Jobs, s.Counts.Unmet = append(s.Jobs, unmet...), len(unmet)
	s.Locks, s.Counts.HostsDown, s.Counts.Partial = v.Locks, v.Facts.HostsDown(), v.Facts.Partial()
	stopped := false
	for _, p := range v.Kafka {
		if p.Check != diagnosis.HostsCheck {
			s.Problems, stopped = append(s.Problems, p), true
		} else if !v.Facts.Limited {
			s.Problems = append(s.Problems, p)
			if !kafka.Finding(p).IsUnchecked() {
				s.Counts.Hosts++
			}
		}
	}
	for _, f := range diagnosis.Check(&v.Facts) {
		if f.Problem != "" {
			s.Problems, stopped = append(s.Problems, admin.Problem(f)), stopped || diagnosis.Blocks(f)
		}
	}
	s.Level, s.Sentence = s.Counts.Summary(stopped)
	return s, nil
}

// troubleOf says why j is in a condition.
func troubleOf(ctx context.Context, from admin.Reader, j *admin.JobState, c admin.Condition) (admin.JobTrouble, error) {
	t := admin.JobTrouble{Job: j.Job.Job.Name, Condition: c}
	switch c {
	case admin.ConditionBlocked:
		t.Run, t.Why = j.Blocked.Run, admin.BlockedText(j.Blocked)
	case admin.ConditionLate:
		if t.Why = "no scheduler has decided a due time"; j.Next.IsZero() {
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
	}
	return t, nil
}

// unmet returns the jobs whose latest notices say that they do not succeed in time.
func (v *Survey) unmet(ctx context.Context, from admin.Reader) (all []admin.JobTrouble, err error) {
	page, err := from.Notices(ctx, admin.EntryFilter{Since: v.Facts.Now.Add(-noticesFor), Page: admin.Page{Limit: admin.RecentNotices}})
	if err != nil {
		return nil, fmt.Errorf("reading the notices: %w", err)
	}
	seen := map[string]bool{}
	for _, n := range slices.Backward(admin.JoinNotices(page.Entries)) {
		if seen[n.Job] || !admin.Unmet(n.When, n.At, time.Time{}) || len(all) == admin.MaxTroubled {
			continue
		}
		seen[n.Job] = true
		switch j, err := v.Job(n.Job); {
		case errors.As(err, new(*admin.NoJobError)):
		case err != nil:
			return nil, err
		case !j.Paused && admin.Unmet(n.When, n.At, j.LastSuccess):
			all = append(all, admin.JobTrouble{Job: n.Job, Condition: admin.ConditionUnmet, Why: n.Text})
		}
	}
	return all, nil
}
