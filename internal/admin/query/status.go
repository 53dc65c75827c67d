package query

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// Status implements admin.Reader.
func (t *Topics) Status(ctx context.Context) (admin.Status, error) {
	counter := jobCounter{activeClusters: map[string]bool{}}
	ends, retrying := expiry.NewList(t.now()), retryingJobs{}
	sample, err := t.SampleJobs(ctx, func(j *admin.JobState) diagnosis.Job {
		counter.add(j)
		retrying.add(j)
		counter.held.Add(j.Job.Job.Name, j.NamedHolds, t.now())
		ends.AddJob(&j.Job.Job, j.AppliedAt)
		return status.FactsOf(j)
	})
	if err != nil {
		return admin.Status{}, err
	}
	v := status.Survey{Counts: counter.Counts, Facts: diagnosis.Facts{Now: t.now(), Graph: sample.Graph}, Locks: sample.Locks, RunningDeleted: sample.RunningDeleted}
	v.SetJobs(sample.Jobs)
	letters, err := t.DeadLetters(ctx, admin.DeadFilter{Since: v.Facts.Now.Add(-24 * time.Hour), Waiting: true, Page: admin.Page{Limit: 1}})
	if err != nil {
		return admin.Status{}, err
	}
	v.Counts.Aside += sample.Unlisted
	v.Counts.Running += sample.RunningDeleted
	v.Counts.Dead, v.Held = letters.Total, counter.held
	if v.Facts.Members, err = t.Members(ctx, admin.MemberFilter{Listen: true}); err != nil {
		return admin.Status{}, err
	}
	if v.Kafka, err = t.blockers(ctx); err != nil {
		return admin.Status{}, err
	}
	v.Facts.Delivery, _ = t.Delivery(ctx) // a group without a coordinator must not hide the jobs; doctor reports it
	v.Facts.Standby, _ = t.Standby(ctx)   // without it, the passive mark is still reported
	v.Counts.Unserved = counter.unserved(&v.Facts.Members)
	v.Ends, v.Access, v.Counts.Retrying = ends, t.AccessEnds(ctx), retrying.count
	v.Retries, _ = t.retriesOf(ctx, retrying.first) // without their errors, the jobs are still counted
	return status.Of(ctx, t, &v)
}

// jobCounter counts jobs by their conditions.
type jobCounter struct {
	admin.Counts
	held           admin.HoldCounter
	activeClusters map[string]bool // those with a job that is not paused
}

func (c *jobCounter) add(j *admin.JobState) {
	count := func(n *int, counts bool) {
		if counts {
			*n++
		}
	}
	h := j.Health()
	c.Jobs++
	c.Running += j.Running()
	count(&c.Failing, h.Failing)
	count(&c.Blocked, h.Blocked)
	count(&c.Late, h.Late)
	count(&c.Paused, h.Paused)
	count(&c.Aside, h.Suspended)
	count(&c.Unmet, h.NotInTime)
	count(&c.Stalled, h.Stalled)
	if !j.Paused {
		c.activeClusters[j.Job.Job.Cluster] = true
	}
}

// unserved returns the active clusters without a live worker, sorted.
func (c *jobCounter) unserved(roster *member.Roster) []string {
	left := maps.Clone(c.activeClusters)
	for i := range roster.Members {
		if m := &roster.Members[i]; m.Role == member.RoleWorker && m.Status == member.StatusLive {
			delete(left, m.Cluster)
		}
	}
	return slices.Sorted(maps.Keys(left))
}

// blockers returns what keeps Kafka from taking records, and hosts from connecting.
func (t *Topics) blockers(ctx context.Context) (problems []admin.Problem, err error) {
	brokers := topicadmin.NewAdmin(t.Client, t.Names)
	findings, err := brokers.Blockers(ctx)
	if err != nil {
		return nil, fmt.Errorf("checking whether Kafka accepts writes: %w", err)
	}
	for _, f := range slices.Concat(findings, brokers.CheckQueues(ctx, nil), t.CheckHosts(ctx), t.CheckServers(ctx)) {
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
