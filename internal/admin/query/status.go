package query

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// noticesFor is how far back Status looks for notices about jobs that do not succeed in time.
const noticesFor = 7 * 24 * time.Hour

// JobStatus implements admin.Inspector.
func (t *Topics) JobStatus(ctx context.Context, name string) (admin.JobStatus, error) {
	j, err := t.Job(ctx, name)
	if err != nil {
		return admin.JobStatus{}, err
	}
	states, err := t.States(ctx, name)
	if err != nil {
		return admin.JobStatus{}, err
	}
	st, now := states.Jobs[name], t.now()
	compiler := job.NewCompiler().Among(admin.ReadSituation(ctx, t, now, &err).Job)
	one := []admin.JobState{{JobStatus: admin.NewJobStatus(compiler, j, st.Paused, st.Aside, now)}}
	err = cmp.Or(err, t.addPauses(ctx, one))
	return one[0].JobStatus, err
}

// Status implements admin.Inspector.
func (t *Topics) Status(ctx context.Context) (admin.Status, error) {
	states, err := t.JobStates(ctx, admin.JobFilter{})
	if err != nil {
		return admin.Status{}, err
	}
	s := admin.Status{Problems: []admin.Problem{}, Jobs: []admin.JobTrouble{}}
	s.Counts.Jobs, s.Counts.Aside = len(states.Jobs), states.Unlisted
	letters, err := t.DeadLetters(ctx, admin.DeadFilter{Since: t.now().Add(-24 * time.Hour)})
	if err != nil {
		return admin.Status{}, err
	}
	for i := range letters.Letters {
		if letters.Letters[i].Open() {
			s.Counts.Dead = min(s.Counts.Dead+1, admin.MaxTotal)
		}
	}
	for i := range states.Jobs {
		count(&s, &states.Jobs[i], letters.Letters)
	}
	if err := errors.Join(t.addUnmet(ctx, &s, states.Jobs), t.addProblems(ctx, &s, states.Jobs)); err != nil {
		return admin.Status{}, err
	}
	s.Level, s.Sentence = s.Counts.Summary(slices.ContainsFunc(s.Problems, func(p admin.Problem) bool { return diagnosis.Blocks(kafka.Finding(p)) }))
	return s, nil
}

// count adds a job to s. letters are the recent ones, newest first.
func count(s *admin.Status, j *admin.JobState, letters []admin.DeadLetter) {
	c, name := &s.Counts, j.Job.Job.Name
	if j.Paused {
		c.Paused++
	}
	if j.Aside != "" {
		c.Aside++
	}
	c.Running += j.Running()
	if j.Failing() {
		if c.Failing++; c.Failing <= admin.MaxTroubled {
			trouble := admin.JobTrouble{Job: name, Condition: admin.ConditionFailing, Why: "its last run failed"}
			if i := slices.IndexFunc(letters, func(l admin.DeadLetter) bool { return l.Job == name && l.Run != nil }); i >= 0 {
				trouble.Run, trouble.Why = letters[i].Run.ID, admin.FailureText(run.Why("", letters[i].Outcome.WithoutOutput()), letters[i].Outcome.Cause())
			}
			s.Jobs = append(s.Jobs, trouble)
		}
	}
	if j.Late {
		if c.Late++; c.Late <= admin.MaxTroubled {
			s.Jobs = append(s.Jobs, admin.JobTrouble{Job: name, Condition: admin.ConditionLate, Why: cmp.Or(j.Wait.String(), "no scheduler has decided a due time")})
		}
	}
}

// addUnmet adds the jobs whose latest notices say that they do not succeed in time.
func (t *Topics) addUnmet(ctx context.Context, s *admin.Status, jobs []admin.JobState) error {
	page, err := t.Notices(ctx, admin.EntryFilter{Since: t.now().Add(-noticesFor), Page: admin.Page{Limit: admin.RecentNotices}})
	if err != nil {
		return err
	}
	seen := map[string]bool{}
	for _, n := range slices.Backward(admin.JoinNotices(page.Entries)) {
		i, exists := slices.BinarySearchFunc(jobs, n.Job, func(j admin.JobState, name string) int { return cmp.Compare(j.Job.Job.Name, name) })
		if exists && !seen[n.Job] && !jobs[i].Paused && admin.Unmet(n.When, n.At, jobs[i].LastSuccess) && len(seen) < admin.MaxTroubled {
			seen[n.Job] = true
			s.Jobs = append(s.Jobs, admin.JobTrouble{Job: n.Job, Condition: admin.ConditionUnmet, Why: n.Text})
		}
	}
	s.Counts.Unmet = len(seen)
	return nil
}

// addProblems adds the clusters without a worker, and the findings of package diagnosis.
func (t *Topics) addProblems(ctx context.Context, s *admin.Status, jobs []admin.JobState) (err error) {
	facts := diagnosis.Facts{Now: t.now()}
	if facts.Members, err = t.Members(ctx, admin.MemberFilter{}); err != nil {
		return err
	}
	if facts.Kafka, err = kafka.NewAdmin(t.Client, t.Names).Blockers(ctx); err != nil {
		return fmt.Errorf("asking whether Kafka takes records: %w", err)
	}
	served := map[string]bool{}
	for i := range facts.Members.Members {
		if m := &facts.Members.Members[i]; m.Role == member.RoleWorker && m.Status == member.StatusLive {
			served[m.Cluster] = true
		}
	}
	definitions := make([]*job.Job, len(jobs))
	for i := range jobs {
		j := &jobs[i]
		one := diagnosis.JobOf(&j.Job.Job, j.Paused)
		one.Running = j.Running()
		one.Aside, one.Late = j.Aside, j.Late && slices.ContainsFunc(j.Active, func(a shard.Active) bool { return a.State != run.StateStarted })
		facts.Jobs, definitions[i] = append(facts.Jobs, one), &j.Job.Job
		if !j.Paused && !served[one.Cluster] && !slices.Contains(s.Counts.Unserved, one.Cluster) {
			s.Counts.Unserved = append(s.Counts.Unserved, one.Cluster)
		}
	}
	slices.Sort(s.Counts.Unserved)
	facts.Graph = job.NewGraph(slices.Values(definitions))
	for _, f := range diagnosis.Check(&facts) {
		if f.Problem != "" {
			s.Problems = append(s.Problems, admin.Problem(f))
		}
	}
	return nil
}
