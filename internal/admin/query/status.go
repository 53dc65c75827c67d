package query

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// Status implements admin.Reader.
func (t *Topics) Status(ctx context.Context) (admin.Status, error) {
	states, err := t.JobStates(ctx, admin.JobFilter{})
	if err != nil {
		return admin.Status{}, err
	}
	v := status.Survey{Facts: diagnosis.Facts{Now: t.now()}, Locks: states.Locks, RunningDeleted: states.RunningDeleted}
	v.SetJobs(states.Jobs)
	letters, err := t.DeadLetters(ctx, admin.DeadFilter{Since: v.Facts.Now.Add(-24 * time.Hour), Waiting: true, Page: admin.Page{Limit: 1}})
	if err != nil {
		return admin.Status{}, err
	}
	v.Counts = admin.Counts{Jobs: len(states.Jobs), Aside: states.Unlisted, Running: states.RunningDeleted, Dead: letters.Total}
	if v.Facts.Members, err = t.Members(ctx, admin.MemberFilter{}); err != nil {
		return admin.Status{}, err
	}
	if v.Kafka, err = t.blockers(ctx); err != nil {
		return admin.Status{}, err
	}
	v.Facts.Delivery, _ = t.Delivery(ctx) // a group without a coordinator must not hide the jobs; doctor reports it
	v.Facts.Standby, _ = t.Standby(ctx)   // without it, the passive mark is still reported
	countJobs(&v, states.Jobs)
	return status.Of(ctx, t, &v)
}

// countJobs adds all jobs to the counts and the graph of v.
func countJobs(v *status.Survey, jobs []admin.JobState) {
	served := map[string]bool{}
	for i := range v.Facts.Members.Members {
		if m := &v.Facts.Members.Members[i]; m.Role == member.RoleWorker && m.Status == member.StatusLive {
			served[m.Cluster] = true
		}
	}
	c, definitions, words := &v.Counts, make([]*job.Job, len(jobs)), map[string]int{}
	for i := range jobs {
		j := &jobs[i]
		for _, word := range j.Health().Words() {
			words[word]++
		}
		definitions[i] = &j.Job.Job
		c.Running += j.Running()
		cluster := j.Job.Job.Cluster
		if !j.Paused && !served[cluster] && !slices.Contains(c.Unserved, cluster) {
			c.Unserved = append(c.Unserved, cluster)
		}
	}
	c.Failing, c.Blocked, c.Late, c.Paused, c.Aside = words["failing"], words["blocked"], words["late"], words["paused"], c.Aside+words["suspended"]
	c.Unmet, c.Stalled = words["not in time"], words["stalled"]
	slices.Sort(c.Unserved)
	v.Facts.Graph = job.NewGraph(slices.Values(definitions))
}

// blockers returns what keeps Kafka from taking records, and hosts from connecting.
func (t *Topics) blockers(ctx context.Context) (problems []admin.Problem, err error) {
	brokers := topicadmin.NewAdmin(t.Client, t.Names)
	findings, err := brokers.Blockers(ctx)
	if err != nil {
		return nil, fmt.Errorf("checking whether Kafka accepts writes: %w", err)
	}
	for _, f := range slices.Concat(findings, brokers.CheckQueues(ctx, nil), t.CheckHosts(ctx), t.CheckHooks(ctx)) {
		if f.Problem != "" {
			problems = append(problems, admin.Problem(f))
		}
	}
	return problems, nil
}

// KafkaProblems returns a function that tells a server what keeps Kafka from taking records.
func (t *Topics) KafkaProblems(log *slog.Logger) func(context.Context) []admin.Problem {
	return cached(statusReuse, func(ctx context.Context) []admin.Problem {
		problems, err := t.blockers(ctx)
		if err != nil {
			log.Warn("cannot check Kafka for the status page", "error", err)
			return []admin.Problem{{
				Check:   diagnosis.ReachableCheck,
				Problem: "Kafka does not answer this server, so what it shows about runs, schedulers and workers may be out of date",
				Remedy:  "check the brokers, for example with belfry doctor on the server's host",
			}}
		}
		return problems
	})
}

// statusReuse is how long a server reuses what Kafka has said for a status.
const statusReuse = 5 * time.Second

// cached returns a function that waits two seconds for the answer of ask, and reuses that for a time.
func cached[T any](reuse time.Duration, ask func(context.Context) T) func(context.Context) T {
	busy := make(chan struct{}, 1) // virtual time does not advance while a goroutine waits for a mutex
	var at time.Time
	var answer T
	return func(ctx context.Context) T {
		busy <- struct{}{}
		defer func() { <-busy }()
		if time.Since(at) >= reuse {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second) // other readers share the answer
			defer cancel()
			answer, at = ask(ctx), time.Now()
		}
		return answer
	}
}
