package query

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// upstreamWait limits the time for reading the states of the jobs that a job follows.
const upstreamWait = 5 * time.Second

// JobStatus implements admin.Inspector.
func (t *Topics) JobStatus(ctx context.Context, name string) (admin.JobState, error) {
	j, err := t.Job(ctx, name)
	if err != nil {
		return admin.JobState{}, err
	}
	states, err := t.States(ctx, name)
	if err != nil {
		return admin.JobState{}, err
	}
	st, now := states.Jobs[name], t.now()
	compiler := job.NewCompiler().Among(admin.ReadSituation(ctx, t, now, &err).Job)
	one := []admin.JobState{{JobStatus: admin.NewJobStatus(compiler, j, st.Paused, st.Aside, now)}}
	upstreamDeadline := time.Now().Add(upstreamWait)
	one[0].ApplyHolds(compiler, st.Holds, func(upstream string) jobstate.Holds {
		// The other job's shard may be offline, which must not keep this one from being shown or changed.
		ctx, cancel := context.WithDeadline(ctx, upstreamDeadline)
		defer cancel()
		theirs, unread := t.States(ctx, upstream)
		if unread != nil {
			one[0].UnreadUpstream = append(one[0].UnreadUpstream, upstream)
		}
		return theirs.Jobs[upstream].Holds
	}, now)
	one[0].Judge(compiler, &st, now)
	one[0].Wait = admin.WaitOfTimers(st.Timers.WhyDueWait()) // those of runs take the states of all jobs
	err = cmp.Or(err, t.addPauses(ctx, one))
	return one[0], err
}

// Status implements admin.Reader.
func (t *Topics) Status(ctx context.Context) (admin.Status, error) {
	states, err := t.JobStates(ctx, admin.JobFilter{})
	if err != nil {
		return admin.Status{}, err
	}
	v := status.Survey{Jobs: states.Jobs}
	v.Facts.Now, v.Locks = t.now(), states.Locks
	letters, err := t.DeadLetters(ctx, admin.DeadFilter{Since: v.Facts.Now.Add(-24 * time.Hour), Waiting: true, Page: admin.Page{Limit: 1}})
	if err != nil {
		return admin.Status{}, err
	}
	v.Counts = admin.Counts{Jobs: len(states.Jobs), Aside: states.Unlisted, Dead: letters.Total}
	if v.Facts.Members, err = t.Members(ctx, admin.MemberFilter{}); err != nil {
		return admin.Status{}, err
	}
	if v.Kafka, err = t.blockers(ctx); err != nil {
		return admin.Status{}, err
	}
	v.Facts.Delivery, _ = t.Delivery(ctx) // a group without a coordinator must not hide the jobs; doctor reports it
	v.Facts.Standby, _ = t.Standby(ctx)   // without it, the passive mark is still reported
	survey(&v)
	return status.Of(ctx, t, &v)
}

// survey adds the jobs of v to its counts and its facts.
func survey(v *status.Survey) {
	served := map[string]bool{}
	for i := range v.Facts.Members.Members {
		if m := &v.Facts.Members.Members[i]; m.Role == member.RoleWorker && m.Status == member.StatusLive {
			served[m.Cluster] = true
		}
	}
	c, definitions, words := &v.Counts, make([]*job.Job, len(v.Jobs)), map[string]int{}
	for i := range v.Jobs {
		j := &v.Jobs[i]
		for _, word := range j.Health().Words() {
			words[word]++
		}
		one := diagnosis.JobOf(&j.Job.Job, j.Paused)
		one.Hosts, one.Starved, one.Unknown = j.Hosts, j.Starved, diagnosis.UnknownRuns(j.Active)
		one.SetAttempts(j.Active)
		one.Aside, one.Late = j.Aside, j.Late && j.Wait.ForWorker()
		v.Facts.Jobs, definitions[i], c.Running = append(v.Facts.Jobs, one), &j.Job.Job, c.Running+j.Running()
		if !j.Paused && !served[one.Cluster] && !slices.Contains(c.Unserved, one.Cluster) {
			c.Unserved = append(c.Unserved, one.Cluster)
		}
	}
	c.Failing, c.Blocked, c.Late, c.Paused, c.Aside = words["failing"], words["blocked"], words["late"], words["paused"], c.Aside+words["suspended"]
	c.Unmet = words["not in time"]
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
