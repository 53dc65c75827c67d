package sim

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// World returns the world of a seed with the fault planted.
func (m Mutant) World(seed uint64) Config {
	c := m.worlds()(seed)
	c.Mutant = m
	return c
}

func (m *Mutant) worlds() func(seed uint64) Config {
	switch {
	case m.In != nil:
		return m.In
	case m.Trap != nil:
		return busy
	case m.Hosts.Breaks != "":
		return WithHosts
	case m.Timers.Breaks != "":
		return WithTimers
	case m.Admission.Breaks != "":
		return WithAdmission
	case m.Holds.Breaks != "":
		return WithHolds
	case m.Load.Breaks != "":
		return WithoutKeptSlots
	}
	return Small
}

// Breaks returns the rule by which the judge must find the fault, or "" if any will do.
func (m Mutant) Breaks() check.Rule {
	return cmp.Or(m.Hosts.Breaks, m.Timers.Breaks, m.Admission.Breaks, m.Holds.Breaks, m.Load.Breaks)
}

// calm returns c without random faults and changes, which would excuse much of what a planted fault does.
func calm(c Config) Config {
	c.FaultEvery, c.ChangeEvery, c.Clocks = 0, 0, 0
	c.Span, c.Settle = 2*time.Minute, 2*time.Minute
	return c
}

// busy returns a calm world with many jobs on two workers.
func busy(seed uint64) Config {
	c := calm(WithMessages(seed))
	c.Workers, c.Clusters, c.Partitions, c.Lanes, c.Jobs, c.Slots, c.Survivors = 2, 1, 4, 3, 24, 16, 1
	c.Lead = []time.Duration{5 * time.Second, 30 * time.Second}[seed%2]
	return c
}

// withStagedRuns returns a busy world with one shard, whose workers claim their runs long before they are due.
func withStagedRuns(seed uint64) Config {
	c := busy(seed)
	c.Shards, c.Lead = 1, 30*time.Second
	return c
}

// withFrequentRuns returns a world in which a few jobs are due each second, and are dispatched only then.
func withFrequentRuns(seed uint64) Config {
	c := busy(seed)
	c.Jobs, c.Messages, c.Shards, c.Lead = 2, 2, 3, 0
	c.adjust = func(p *users, j *job.Job) {
		j.Schedule, j.Seconds, j.Overlap = "* * * * * *", true, job.OverlapAllow
		p.lengths[j.Name] = time.Second
	}
	return c
}

// withRollouts returns a world in which each job runs on one host after the other. The first job stops at a failure.
func withRollouts(seed uint64) Config {
	c := busy(seed)
	c.Hosts, c.Workers, c.Jobs, c.Messages, c.Shards, c.Survivors = true, 3, 4, 0, 1, 0
	c.adjust = func(p *users, j *job.Job) {
		j.Schedule, j.Seconds, j.Overlap = "*/20 * * * * *", true, job.OverlapAllow
		j.Each, j.MaxParallel, j.StopOnFailure = job.EachWorker, 1, j.Name == p.names[0]
		j.Lock, j.LockPermits, j.Retries, j.Timeout = "", 0, 0, 10*time.Second
		p.lengths[j.Name] = 4 * time.Second
	}
	return c
}

// withLongRuns returns a world in which each job has more runs at a time than its max_parallel, or the heavy slots, allow.
func withLongRuns(seed uint64) Config {
	c := busy(seed)
	c.Jobs, c.Messages = 3, 0
	c.adjust = func(p *users, j *job.Job) {
		j.Schedule, j.Seconds = "*/5 * * * * *", true
		j.Overlap, j.Timeout = job.OverlapAllow, 0
		p.lengths[j.Name] = 30 * time.Second
		if j.Name != heavyJob {
			j.MaxParallel = 2
		}
	}
	return c
}

// withFullJobs is like withLongRuns, but the jobs reach their max_unfinished.
func withFullJobs(seed uint64) Config {
	c := withLongRuns(seed)
	lengthen := c.adjust
	c.adjust = func(p *users, j *job.Job) {
		lengthen(p, j)
		j.MaxUnfinished = 3
	}
	return c
}

// withLockQueue returns a world in which several jobs always wait for one lock.
func withLockQueue(seed uint64) Config {
	c := busy(seed)
	c.Jobs, c.Messages, c.Survivors, c.Span = 5, 0, 0, 4*time.Minute
	c.adjust = func(p *users, j *job.Job) {
		j.Schedule, j.Seconds, j.Overlap = "*/5 * * * * *", true, job.OverlapSkip
		j.Lock, j.LockPermits, j.StartDeadline, j.Timeout = "one", 1, 0, 0
		p.lengths[j.Name] = 12 * time.Second
	}
	return c
}

// withBlockedWorker returns an overload in which long runs fill one worker, and the other has free slots at first.
func withBlockedWorker(seed uint64) Config {
	c := WithoutKeptSlots(seed)
	c.Workers, c.Slots = 2, 3
	c.Overload.Blocked, c.Overload.Joins, c.Overload.Commit = true, false, 0
	return c
}

// withTwoFullWorkers returns an overload in which both workers have a backlog, and Kafka is quick.
func withTwoFullWorkers(seed uint64) Config {
	c := withBlockedWorker(seed)
	c.Overload.Blocked, c.Overload.Outage = false, 0
	return c
}

// withLateWorker returns an overload whose second worker joins after the last due time of the greedy jobs.
// It cannot overtake their backlog, so only its free slots make that move.
func withLateWorker(seed uint64) Config {
	c := withTwoFullWorkers(seed)
	c.Overload.Joins, c.Overload.JoinDelay = true, overloadEnds-joinAt
	return c
}

// withSlowClaims returns an overload of one worker, each of whose claims takes longer than a run.
func withSlowClaims(seed uint64) Config {
	c := WithoutKeptSlots(seed)
	c.Workers, c.Slots = 1, 4
	c.Overload.Blocked, c.Overload.Joins, c.Overload.Commit = false, false, 3*time.Second
	return c
}

// withPipelines returns a world in which three frequent jobs have outputs. Each other job needs two of them,
// and waits long enough for the judge to call it stuck.
func withPipelines(seed uint64) Config {
	const sources = 3
	c := busy(seed)
	c.Jobs, c.Messages, c.Shards, c.Settle = 7, 0, 2, 5*time.Minute
	c.adjust = func(p *users, j *job.Job) {
		j.Overlap, j.Seconds, j.Jitter = job.OverlapAllow, true, 0
		p.lengths[j.Name] = time.Second
		i := slices.Index(p.names, j.Name)
		if i < sources {
			j.Schedule, j.Outputs = "*/10 * * * * *", []string{output}
			return
		}
		j.Schedule, j.NeedsTimeout = "8,28,48 * * * * *", 4*time.Minute
		j.Needs = []job.Need{{Job: p.names[i%sources]}, {Job: p.names[(i+1)%sources], Match: job.MatchAll}}
	}
	return c
}

// withCutOffHolder returns those worlds of WithHosts in which the holder of a lock is cut off.
func withCutOffHolder(seed uint64) Config { return WithHosts(20*seed + 1) }

// withSilentHost is like withCutOffHolder, but the holder runs on each host.
func withSilentHost(seed uint64) Config { return WithHosts(20*seed + silentHostSeed) }
