package status

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/hosts"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/notices"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/topics"
	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// Read returns the status of all jobs from Kafka. It counts every job but keeps only a sample, and reads the dead
// letters, the members and Kafka's own problems. from is asked for details, as in Of.
func Read(ctx context.Context, t *scan.Topics, from Reader) (Status, error) {
	counter := jobCounter{activeClusters: map[string]bool{}}
	ends, retrying := expiry.NewList(t.CurrentTime()), retryingJobs{}
	sample, err := jobs.ReadSample(ctx, t, func(j *jobs.JobState) diagnosis.Job {
		counter.add(j)
		retrying.add(j)
		counter.held.Add(j.Job.Job.Name, j.NamedHolds, t.CurrentTime())
		ends.AddJob(&j.Job.Job, j.AppliedAt)
		return FactsOf(j)
	})
	if err != nil {
		return Status{}, err
	}
	v := Survey{Counts: counter.counts, Facts: diagnosis.Facts{Now: t.CurrentTime(), Graph: sample.Graph}, Locks: sample.Locks, RunningDeleted: sample.RunningDeleted}
	v.SetJobs(sample.Jobs)
	failures := dead.NeedingAttention(v.Facts.Now)
	failures.Limit = 1
	letters, err := dead.Read(ctx, t, failures)
	if err != nil {
		return Status{}, err
	}
	v.Counts.Aside += sample.Unlisted
	v.Counts.Running += sample.RunningDeleted
	v.Counts.Dead, v.Held = letters.Total, counter.held
	if v.Facts.Members, err = members.Read(ctx, t, members.Filter{Listen: true}); err != nil {
		return Status{}, err
	}
	if v.Kafka, err = blockers(ctx, t); err != nil {
		return Status{}, err
	}
	v.Facts.Delivery, _ = notices.Delivery(ctx, t)  // a group without a coordinator must not hide the jobs; doctor reports it
	v.Facts.Standby, _ = topics.ReadStandby(ctx, t) // without it, the passive mark is still reported
	v.Counts.Unserved = counter.unserved(&v.Facts.Members)
	v.Ends, v.Access, v.Counts.Retrying = ends, ReadAccessEnds(ctx, t), retrying.count
	v.Retries, _ = retriesOf(ctx, t, retrying.first) // without their errors, the jobs are still counted
	return Of(ctx, from, &v)
}

// jobCounter counts jobs by their conditions.
type jobCounter struct {
	counts         Counts
	held           HoldCounter
	activeClusters map[string]bool // those with a job that is not paused
}

// add counts a job under each condition that it is in, such as failing or paused, and notes its cluster unless it is paused.
func (c *jobCounter) add(j *jobs.JobState) {
	count := func(n *int, counts bool) {
		if counts {
			*n++
		}
	}
	h := j.Health()
	c.counts.Jobs++
	c.counts.Running += j.Running()
	count(&c.counts.Failing, h.Failing)
	count(&c.counts.Blocked, h.Blocked)
	count(&c.counts.Late, h.Late)
	count(&c.counts.Paused, h.Paused)
	count(&c.counts.Aside, h.Suspended)
	count(&c.counts.Unmet, h.NotInTime)
	count(&c.counts.Stalled, h.Stalled)
	if !j.Paused {
		c.activeClusters[j.Job.Job.Cluster] = true
	}
}

// unserved returns the sorted clusters that have a job which is not paused, but no live worker.
func (c *jobCounter) unserved(roster *member.Roster) []string {
	left := maps.Clone(c.activeClusters)
	for i := range roster.Members {
		if m := &roster.Members[i]; m.Role == member.RoleWorker && m.Status == member.StatusLive {
			delete(left, m.Cluster)
		}
	}
	return slices.Sorted(maps.Keys(left))
}

// blockers returns the problems that are not about single jobs: Kafka refuses writes or has an unavailable
// queue, a joined host cannot connect, or a server reports a broken webhook or part.
func blockers(ctx context.Context, t *scan.Topics) (problems []Problem, err error) {
	brokers := topicadmin.NewAdmin(t.Client, t.Names)
	findings, err := brokers.Blockers(ctx)
	if err != nil {
		return nil, fmt.Errorf("checking whether Kafka accepts writes: %w", err)
	}
	for _, f := range slices.Concat(findings, brokers.CheckQueues(ctx, nil), hosts.Check(ctx, t), CheckServers(ctx, t)) {
		if f.Problem != "" {
			problems = append(problems, Problem(f))
		}
	}
	return problems, nil
}

// KafkaProblems returns a function with which a server gets the problems of Kafka, hosts and servers for each status,
// without asking more than once in five seconds. If Kafka does not answer, that is the one problem.
func KafkaProblems(t *scan.Topics, log *slog.Logger) func(context.Context) []Problem {
	return scan.Cached(scan.StatusReuse, func(ctx context.Context) []Problem {
		problems, err := blockers(ctx, t)
		if err != nil {
			log.Warn("cannot check Kafka for the status page", "error", err)
			return []Problem{{
				Check:   diagnosis.ReachableCheck,
				Problem: "Kafka does not answer this server, so what it shows about runs, schedulers and workers may be out of date",
				Remedy:  "check the brokers, for example with belfry doctor on the server's host",
			}}
		}
		return problems
	})
}
