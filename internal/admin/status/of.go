package status

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/notices"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/advice"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// Reader is what Of asks for the details of the jobs that need attention.
type Reader interface {
	runs.Reader
	dead.Reader
	notices.Reader
}

// Of turns a survey of the jobs into their status: the level, the headline, the problems with their remedies, and the
// first jobs that need attention. It asks the reader for details of those, such as why one fails.
func Of(ctx context.Context, from Reader, v *Survey) (Status, error) {
	s := Status{Counts: v.Counts, Problems: []Problem{}, Jobs: []JobTrouble{}}
	for _, c := range []Condition{ConditionFailing, ConditionBlocked, ConditionLate, ConditionUnmet} {
		for i, n := 0, 0; i < len(v.jobs) && n < jobs.MaxTroubled; i++ {
			if !v.jobs[i].Health().Is(string(c)) {
				continue
			}
			t, err := troubleOf(ctx, from, &v.jobs[i], c, v.Facts.Now)
			if err != nil {
				return Status{}, err
			}
			s.Jobs, n = append(s.Jobs, t), n+1
		}
	}
	s.Locks, s.Counts.HostsDown, s.Counts.Partial = v.Locks, v.Facts.HostsDown(), v.Facts.Partial()
	s.Drained = v.Facts.Drains()
	s.Counts.Unserved = slices.DeleteFunc(slices.Clone(s.Counts.Unserved), v.Facts.HasDrained)
	// Without Kafka no heartbeats arrive, and healthy members would be reported as missing.
	kafkaUnreachable := slices.ContainsFunc(v.Kafka, func(p Problem) bool { return p.Check == diagnosis.ReachableCheck })
	if kafkaUnreachable {
		v.Facts.MembersUnknown = true
		s.Counts.Unserved = nil
		blameKafkaIfLate(s.Jobs)
	}
	var aboutAccess []Problem
	for _, p := range v.Kafka {
		if p.Check == topicadmin.QueuesCheck && v.Facts.Limited { // the topic's name has that of a cluster
			p.Problem = "a partition of a run queue is unavailable in Kafka, so some runs cannot start"
		}
		switch {
		case !slices.Contains([]string{diagnosis.HostsCheck, diagnosis.HooksCheck, diagnosis.PartsCheck}, p.Check):
			v.Facts.Kafka = append(v.Facts.Kafka, topicadmin.Finding(p))
		case !v.Facts.Limited:
			aboutAccess = append(aboutAccess, p)
			if p.Check == diagnosis.HostsCheck && !topicadmin.Finding(p).IsUnchecked() {
				s.Counts.Hosts++
			}
		}
	}
	v.Facts.RunsOmitted = v.attempts() < v.Counts.Running-v.RunningDeleted
	stopped := false
	for _, f := range diagnosis.Check(&v.Facts) {
		if f.Problem != "" {
			s.Problems, stopped = append(s.Problems, Problem(f)), stopped || diagnosis.Blocks(f)
			if f.Check == diagnosis.NoticesCheck {
				s.Counts.Undelivered++
			}
		}
	}
	s.Actions = v.Facts.Actions
	for _, p := range aboutAccess {
		if p.Check == diagnosis.HostsCheck { // the list of hosts can renew, replace and remove them
			s.Actions.Add(advice.Advice{Text: p.Remedy, Actions: []advice.Action{advice.ListHosts{}}})
		}
	}
	afterKafka := min(len(v.Facts.Kafka), len(s.Problems))
	s.Problems = slices.Insert(s.Problems, afterKafka, aboutAccess...)
	countWarnings(&s)
	addNotes(v, &s)
	s.Level, s.Sentence = s.Counts.Summary(stopped)
	if v.Facts.StandbyReady() == "" {
		addStalled(v, &s)
	}
	s.Problems = append(s.Problems, lostCommands(v.jobs)...)
	addDoubleStarts(ctx, from, v.Facts.Members.LateStarts, &s)
	addClocks(&v.Facts.Members, &s)
	addLoss(&v.Facts.Members, &s)
	if ready := v.Facts.StandbyReady(); ready != "" && !stopped {
		s.Level, s.Sentence = LevelOK, ready
		s.Jobs, s.Counts, s.RetryError = s.Jobs[:0], Counts{}, nil // what a move has left here is out of date
		s.Held = nil
	}
	return s, nil
}

// troubleOf returns the line of a status that says why j is failing, blocked, late or past a deadline, as
// c asks. It reads the job's last dead letter or notice if the cause is there.
func troubleOf(ctx context.Context, from Reader, j *jobs.JobState, c Condition, now time.Time) (JobTrouble, error) {
	t := JobTrouble{Job: j.Job.Job.Name, Condition: c}
	switch c {
	case ConditionBlocked:
		t.Run, t.Why = j.Blocked.Run, jobs.BlockedText(j.Blocked)
	case ConditionLate:
		t.Why = WhyLate(j)
	case ConditionFailing:
		page, err := lastFailure(ctx, from, j)
		if err != nil {
			return t, fmt.Errorf("reading why %s fails: %w", t.Job, err)
		}
		t.Why = runs.FailureText(nil)
		if len(page.Letters) > 0 && page.Letters[0].Run != nil {
			l := &page.Letters[0]
			t.Run, t.Why = l.Run.ID, runs.FailureText(l.Outcome)
			if run.BareReason(l.Reason) == run.ReasonHostsFailed {
				t.Why = run.Why(l.Reason, l.Outcome)
			}
			if l.Outcome == nil && l.Reason != "" { // it never started
				t.Why = run.Words(l.Reason)
			}
		}
	case ConditionUnmet:
		var err error
		t.Why, err = notices.WhyNotInTime(ctx, from, t.Job, j.Deadline, now, run.NoticeWords)
		return t, err
	}
	return t, nil
}

// WhyLate says why a late job has not started: what its run waits for, or that
// no scheduler has handled its due time or timer.
func WhyLate(j *jobs.JobState) string {
	switch {
	case j.Wait != nil:
		return j.Wait.Text
	case j.Next.IsZero():
		return "a timer is due and has not fired"
	case j.Job.Job.Timers != nil:
		return "a run or a timer is due, but no scheduler has handled it"
	}
	return "a run is due, but no scheduler has created it"
}

// blameKafkaIfLate replaces the causes of late jobs while Kafka does not answer. No heartbeats
// arrive then, so they would wrongly name a missing scheduler or worker.
func blameKafkaIfLate(jobs []JobTrouble) {
	for i := range jobs {
		if jobs[i].Condition == ConditionLate {
			jobs[i].Why = "no start is recorded, and Kafka does not answer"
		}
	}
}

// countWarnings counts the problems of a status that get a sentence in its headline: optional parts
// that are down, jobs that take too much of a worker, and a lack of memory.
func countWarnings(s *Status) {
	hooksAreDown := false
	for _, p := range s.Problems {
		switch p.Check {
		case diagnosis.PartsCheck, diagnosis.ExecutorsCheck:
			s.Counts.PartsDown++
		case diagnosis.HooksCheck:
			hooksAreDown = hooksAreDown || !topicadmin.Finding(p).IsUnchecked()
		case diagnosis.SharesCheck:
			s.Counts.AtShare++
		case diagnosis.DaemonsCheck:
			s.Counts.WithDaemons++
		case diagnosis.MemoryCheck:
			s.Counts.ShortOfMemory = true
		}
	}
	if hooksAreDown { // several faults are one part
		s.Counts.PartsDown++
	}
}

// addNotes adds to a status what expires soon, which jobs are held, which members are too old, and the most common error
// of retries. Of these, only a forgotten hold changes the level.
func addNotes(v *Survey, s *Status) {
	if v.Ends != nil {
		s.Expiring = ExpiringOf(v.Ends, &v.Facts, v.Access)
		s.Counts.Ended = v.Ends.JobsEnded()
	}
	s.Held, s.Counts.Held, s.Counts.Forgotten = v.Held.Groups(), v.Held.Jobs, v.Held.Forgotten
	s.TooOld = v.Facts.TooOld()
	s.RetryError = runs.CommonRetryError(v.Retries, v.Facts.Now)
}

// lastFailure returns a page with the latest dead letter of a failing job. A run of a deleted job of the same name may have
// failed later. Leaving those out costs a read of the job's state, so that is only done if the job does not know the letter.
func lastFailure(ctx context.Context, from Reader, j *jobs.JobState) (dead.Page, error) {
	f := dead.Filter{Job: j.Job.Job.Name, OnlyRuns: true, WithoutMarks: true, Page: paging.Page{Limit: 1}}
	page, err := from.DeadLetters(ctx, f)
	if err != nil || len(page.Letters) == 0 {
		return page, err
	}
	if slices.ContainsFunc(j.FailuresInRow, func(r jobstate.Summary) bool { return r.ID == page.Letters[0].Subject() }) {
		return page, nil
	}
	f.WithoutDeletedJobs = true
	return from.DeadLetters(ctx, f)
}
