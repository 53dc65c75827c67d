package claim

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Heartbeat is the part of a worker's heartbeat that is about its runs.
type Heartbeat struct {
	// Number counts the heartbeats in the worker's incarnation.
	Number int64
	// Slots and the three beside it describe the slots of each queue, without partitions. A slot
	// is free if it stays so for the next second. That leaves out those that held runs will take
	// when they come due, unless as many slots come free meanwhile.
	Slots, RetrySlots, HeavySlots, CallSlots member.Slots
	// UnderPressure says that commands are held back because the host is short of memory.
	UnderPressure bool
	// Drained and Stopping are as in member.Heartbeat.
	Drained, Stopping bool
	// ClaimsRuns and ClaimsRetries report whether the worker is able to claim
	// from the partitions it owns.
	ClaimsRuns    bool
	ClaimsRetries bool
	// Claims lists the runs that the worker holds, by the numbers of their claims, until the
	// last event of each is in the log. Runs is their number.
	Claims run.Claims
	Runs   int
	// Ahead is the time until the last of the held runs is due.
	Ahead time.Duration
	// NeedsCPUUse is not sent. It asks the shell for the input CPUUse, because slots may be stuck.
	NeedsCPUUse bool
}

// Heartbeat returns what the next heartbeat says about the worker's runs and slots. The shell calls it once
// for each heartbeat, just before it sends that. It changes the state: the heartbeat gets the next number, and
// the starts that it announces wait for its acknowledgement.
func (s *State) Heartbeat(now Now) Heartbeat {
	b := Heartbeat{Runs: s.runs.count, UnderPressure: s.pools.UnderPressure(), Drained: s.drained, Stopping: s.draining}
	b.Number, b.Claims = s.starts.NextHeartbeat(s.pools.Announced, now)
	for _, q := range s.pools.All() {
		q.Prune(now)
		b.Ahead = max(b.Ahead, q.Ahead(now))
	}
	report := func(name run.Queue) member.Slots { return s.pools.Report(s.pools.Named(name), s.takesRuns(), now) }
	b.Slots, b.RetrySlots = report(run.QueueRuns), report(run.QueueRetries)
	b.HeavySlots, b.CallSlots = report(QueueHeavy), report(QueueCalls)
	b.ClaimsRuns, b.ClaimsRetries = s.claimers.runs.works(now), s.claimers.retries.works(now)
	b.NeedsCPUUse = s.pools.NeedsCPUUse(now)
	return b
}

// Overdue returns how many runs are late although slots are idle, and the longest that one of them has waited
// here. The shell asks with each heartbeat, for /readyz and a metric.
func (s *State) Overdue(now Now) (n int, longest time.Duration) { return s.pools.Overdue(now) }

// UnderPressure reports whether the host is so short of memory that commands are held back. The shell asks
// before and after a Pressure input, to log a change.
func (s *State) UnderPressure() bool { return s.pools.UnderPressure() }
