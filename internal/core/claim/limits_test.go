package claim_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/claim/slots"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// crowd is a worker whose events Kafka acknowledges at once. It measures its CPUs whenever a heartbeat asks for it.
type crowd struct {
	*player
	running map[string][]run.Key // by job, the oldest first
	claimed int
	// computing has the jobs whose commands each use one of the worker's cpus.
	computing map[string]bool
	cpus      float64
	// parents has the jobs whose commands wait for other runs.
	parents []string
	// stuckAfter is that of all runs. fit is how many more commands the memory holds, if it is limited.
	stuckAfter time.Duration
	fit        *int
}

// defaults are the limits of a worker whose flags are not set.
func defaults() claim.Limits {
	return claim.Limits{Soft: []run.Queue{run.QueueRuns, run.QueueRetries, claim.QueueHeavy, claim.QueueCalls}}
}

// newCrowd returns a worker with eight slots, two of each other kind, four CPUs and 4 GiB.
func newCrowd(t *testing.T, limits claim.Limits) *crowd {
	t.Helper()
	p := &player{t: t, lanes: 1, state: claim.New(claim.Config{
		Name: "web1", Slots: 8, RetrySlots: 2, HeavySlots: 2, CallSlots: 2, Limits: limits, Room: claim.Capacity{CPU: 4, Memory: 4 << 30},
		Executors: map[job.Kind]run.Capabilities{job.KindExec: {}, job.KindHTTP: {Call: true}},
	})}
	c := &crowd{player: p, running: map[string][]run.Key{}, computing: map[string]bool{}, cpus: 4, stuckAfter: run.LeastStuckAfter}
	c.pass(0)
	return c
}

func (c *crowd) report() claim.Heartbeat { return c.state.Heartbeat(c.now()) }

func (c *crowd) total() (n int) {
	for _, keys := range c.running {
		n += len(keys)
	}
	return n
}

// measure reports the last second.
func (c *crowd) measure() {
	use := claim.CPUUse{From: c.mono - time.Second, Available: c.cpus}
	for name := range c.computing {
		use.Computing += len(c.running[name])
	}
	for _, name := range c.parents {
		use.Parents += len(c.running[name])
	}
	use.Used = float64(use.Computing)
	if c.fit != nil {
		use.FreeMemory, use.Largest = job.Size(*c.fit)<<20, 1<<20
	}
	c.do(use)
}

func (c *crowd) do(in claim.Input) {
	for _, e := range c.state.Step(in, c.now()) {
		switch e := e.(type) {
		case claim.SendStarting:
			c.do(claim.StartingAcked{Key: e.Run.Key()})
			c.do(claim.ControlRead{Asked: c.mono + 1})
		case claim.Exec:
			c.running[e.Run.Job] = append(c.running[e.Run.Job], e.Run.Key())
		case claim.SendFinished:
			c.do(claim.Settled{Key: e.Run.Key()})
		}
	}
}

func (c *crowd) pass(seconds int) {
	for i := 0; i <= seconds; i++ {
		c.mono += time.Duration(min(i, 1)) * time.Second
		c.do(claim.HeartbeatAcked{Sent: c.mono})
		c.do(claim.ControlRead{Asked: c.mono})
		if i > 0 && c.report().NeedsCPUUse {
			c.measure()
		}
	}
}

// queue claims n due runs like r.
func (c *crowd) queue(n int, r run.Run) { c.claim(slices.Repeat([]run.Run{r}, n)) }

// burst claims a run of each of n jobs, which are due together.
func (c *crowd) burst(n int, prefix string) {
	var runs []run.Run
	for i := range n {
		runs = append(runs, run.Run{Job: fmt.Sprint(prefix, i)})
	}
	c.claim(runs)
}

func (c *crowd) claim(runs []run.Run) {
	var polled []claim.Polled
	for _, r := range runs {
		c.claimed++
		r.StuckAfter = c.stuckAfter
		r.ID, r.Fence, r.NotBefore, r.StagedAt = run.ID(fmt.Sprint(c.claimed)), 1, c.now().Wall, c.now().Wall
		polled = append(polled, claim.Polled{Run: r})
	}
	from := run.QueueRuns
	if runs[0].Attempt > 1 {
		from = run.QueueRetries
	}
	decided := c.state.Decide(from, polled, c.now())
	c.hear()
	c.do(claim.Claimed{Queue: decided.Queue, Number: decided.Number})
	c.pass(1)
}

// end ends the run of a job that has the given place among its running ones.
func (c *crowd) end(name string, place int) {
	key := c.running[name][place]
	c.running[name] = append(c.running[name][:place:place], c.running[name][place+1:]...)
	c.do(claim.Exited{Key: key, Outcome: run.Outcome{State: run.StateSucceeded}})
	c.pass(0)
}

// named returns r as a run of another job.
func named(r run.Run, name string) run.Run {
	r.Job = name
	return r
}

func TestHungJobsStopNobody(t *testing.T) {
	for name, kind := range map[string]struct {
		like  run.Run
		slots int
	}{
		"commands":  {run.Run{}, 8},
		"timers":    {run.Run{Action: job.Action{Timers: &job.Timers{}}, Values: run.Values{TimerKey: "k"}}, 8},
		"backfills": {run.Run{Trigger: run.TriggerBackfill}, 8},
		"retries":   {run.Run{Attempt: 2}, 2},
		"heavy":     {run.Run{Action: job.Action{Class: job.ClassHeavy}}, 2},
		"calls":     {run.Run{Action: job.Action{HTTP: &job.HTTP{}}}, 2},
		"cpu":       {run.Run{Action: job.Action{Resources: job.Resources{CPU: 1}}}, 4},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCrowd(t, defaults())
			c.queue(20, named(kind.like, "hangs"))
			require.Len(t, c.running["hangs"], kind.slots, "no slot stays idle")
			c.queue(20, named(kind.like, "hangs-too"))
			c.queue(20, named(kind.like, "healthy"))
			c.pass(6)
			require.Equal(t, kind.slots, c.total(), "the slots are not stuck yet")
			c.pass(2)
			for range 10 {
				require.Len(t, c.running["healthy"], 1, "it does not wait again after each run")
				c.end("healthy", 0)
			}
			c.pass(30)
			require.Len(t, c.running["hangs"], kind.slots)
			require.Len(t, c.running["hangs-too"], 1)
		})
	}
}

func TestJobsDoNotShareTheOneSlotThatIsNotHung(t *testing.T) {
	c := newCrowd(t, defaults())
	c.queue(7, run.Run{Job: "hangs"})
	c.pass(20)
	for i := range 4 {
		c.queue(1, run.Run{Job: fmt.Sprint("healthy-", i)})
	}
	require.Equal(t, 7+4, c.total())
}

func TestJobsThatComputeTakeTurnsWhileOneIsNotMeasuredYet(t *testing.T) {
	c := newCrowd(t, defaults())
	c.cpus, c.computing["computes"], c.stuckAfter = 64, true, time.Hour
	c.queue(7, run.Run{Job: "computes"})
	c.pass(20)
	for i := range 4 {
		c.queue(1, run.Run{Job: fmt.Sprint("next-", i)})
	}
	require.Equal(t, 8, c.total())
}

func TestSpareSlotsAreLimitedForAllPoolsTogether(t *testing.T) {
	c := newCrowd(t, defaults())
	for i := range 100 {
		c.queue(1, run.Run{Job: fmt.Sprint("hangs-", i), Attempt: 1 + i%2})
	}
	c.pass(120)
	require.Equal(t, 8+2+slots.MaxSpare, c.total())
	require.Zero(t, c.report().Slots.Spare)
}

func TestJobsThatComputeTakeTurns(t *testing.T) {
	for _, cpus := range []float64{2, 64} {
		c := newCrowd(t, defaults())
		c.cpus = cpus
		for i := range 20 {
			name := fmt.Sprint("computes-", i)
			c.computing[name] = true
			c.queue(1, run.Run{Job: name})
		}
		c.pass(60)
		require.Equal(t, 8, c.total(), "on %v CPUs", cpus)
		require.Empty(t, c.report().Slots.Stuck)
	}
}

func TestJobsThatComputeTakeTurnsInSpareSlots(t *testing.T) {
	c := newCrowd(t, defaults())
	c.queue(8, run.Run{Job: "hangs"})
	var polled []claim.Polled
	for i := range 20 {
		name := fmt.Sprint("computes-", i)
		c.computing[name] = true
		polled = append(polled, claim.Polled{Run: run.Run{ID: run.ID(name), Job: name, Fence: 1, NotBefore: c.now().Wall}})
	}
	decided := c.state.Decide(run.QueueRuns, polled, c.now())
	c.do(claim.Claimed{Queue: decided.Queue, Number: decided.Number})
	c.pass(60)
	require.Equal(t, 8+8, c.total())
}

func TestHealthyJobsThatWaitTakeTurns(t *testing.T) {
	for _, stuckAfter := range []time.Duration{0, 5 * time.Minute} {
		c := newCrowd(t, defaults())
		c.stuckAfter = stuckAfter
		c.burst(80, "report-")
		c.pass(100)
		require.Equal(t, 8, c.total())
		for i := range 20 {
			c.queue(1, run.Run{Job: fmt.Sprint("later-", i)})
		}
		c.pass(100)
		require.Equal(t, 8+1, c.total())
		require.Empty(t, c.report().Slots.Stuck)
	}
}

func TestABurstWaitsItsTurnBehindItsStuckRuns(t *testing.T) {
	c := newCrowd(t, defaults())
	c.burst(80, "report-")
	c.pass(30)
	require.Equal(t, 8, c.total())
	c.queue(1, run.Run{Job: "other"})
	require.Len(t, c.running["other"], 1)
	c.end("other", 0)
	c.pass(int(slots.BurstWaits.Seconds()) - 35)
	require.Equal(t, 8, c.total())
	c.pass(5)
	require.Equal(t, 8+8, c.total())
}

func TestFirstRunsAreStuckAfterTenMinutes(t *testing.T) {
	c := newCrowd(t, defaults())
	c.stuckAfter = 0
	c.queue(8, run.Run{Job: "hangs"})
	c.burst(20, "other-")
	c.pass(590)
	require.Equal(t, 8+1, c.total())
	c.pass(10)
	require.Equal(t, 8+8, c.total())
}

func TestChildrenOfWaitingParentsGetTheFurtherSlot(t *testing.T) {
	c := newCrowd(t, defaults())
	c.stuckAfter = 0
	c.burst(12, "parent-")
	c.queue(1, run.Run{Job: "child"})
	c.pass(10)
	require.Len(t, c.running["child"], 1)
	require.Equal(t, 8+1, c.total())
}

// request claims a requested run of each of n jobs.
func (c *crowd) request(n int, prefix string) {
	for i := range n {
		c.queue(1, run.Run{Job: fmt.Sprint(prefix, i), Trigger: run.TriggerManual})
	}
	c.pass(3)
}

func TestParentsLendTheirSlotsToRequestedRuns(t *testing.T) {
	for name, test := range map[string]struct {
		parents, lent int
		limits        claim.Limits
		fit           *int
	}{
		"one for each parent": {parents: 3, lent: 3, limits: defaults()},
		"no parents":          {limits: defaults()},
		"a hard limit":        {parents: 3, limits: claim.Limits{}},
		"no memory":           {parents: 3, limits: defaults(), fit: new(0)},
	} {
		c := newCrowd(t, test.limits)
		c.stuckAfter, c.fit, c.parents = 0, test.fit, slices.Repeat([]string{"job-0"}, test.parents)
		c.burst(8, "job-")
		c.request(4, "child-")
		c.queue(1, run.Run{Job: "scheduled"})
		require.Equal(t, 8+test.lent, c.total(), name)
		require.Empty(t, c.running["scheduled"], name)
	}
}

func TestParentsMayLendTheirSlotsToOneJob(t *testing.T) {
	c := newCrowd(t, defaults())
	c.stuckAfter, c.parents = 0, []string{"job-0", "job-1"}
	c.burst(8, "job-")
	c.queue(3, run.Run{Job: "child", Trigger: run.TriggerManual})
	c.pass(3)
	require.Len(t, c.running["child"], 2)
}

func TestAChildThatIsAParentLendsItsSlotAgain(t *testing.T) {
	c := newCrowd(t, defaults())
	c.stuckAfter, c.parents = 0, []string{"job-0", "child-0"}
	c.burst(8, "job-")
	c.request(1, "child-")
	c.request(1, "grandchild-")
	require.Len(t, c.running["grandchild-0"], 1)

	c.pass(10)
	c.queue(1, run.Run{Job: "scheduled"})
	require.Len(t, c.running["scheduled"], 1, "children leave the further slot to others")
	require.Equal(t, 8+2+1, c.total())
}

func TestAParentThatHasEndedLendsNothing(t *testing.T) {
	c := newCrowd(t, defaults())
	c.stuckAfter, c.parents = 0, []string{"job-0"}
	c.burst(8, "job-")
	c.request(4, "child-")
	c.end("job-0", 0)
	c.end("child-0", 0)
	c.end("job-1", 0)
	require.Equal(t, 8, c.total())
}

func TestAFrequentJobDoesNotKeepTheFurtherSlot(t *testing.T) {
	for seconds, next := range map[int]string{5: "waits", 0: "frequent"} {
		c := newCrowd(t, defaults())
		c.stuckAfter = 0
		c.burst(8, "hangs-")
		c.pass(3)
		c.queue(1, run.Run{Job: "waits"})
		c.queue(2, run.Run{Job: "frequent"})
		for len(c.running["frequent"]) == 0 && c.mono < time.Minute {
			c.pass(1)
		}
		c.pass(seconds)
		c.end("frequent", 0)
		require.Len(t, c.running[next], 1, "after a turn of %d s", seconds)
		require.Equal(t, 8+1, c.total())
	}
}

func TestAChildKeepsTheFurtherSlotFromFurtherParents(t *testing.T) {
	c := newCrowd(t, defaults())
	c.stuckAfter = 0
	c.burst(12, "parent-")
	c.queue(2, run.Run{Job: "child"})
	c.pass(15)
	c.end("child", 0)
	require.Len(t, c.running["child"], 1)
}

func TestOnlyShortJobsGoOnBesideAFirstRunInTheFurtherSlot(t *testing.T) {
	for _, test := range []struct {
		holder, next time.Duration // until their runs are stuck; 0 for a first run
		goesOn       bool
	}{
		{0, run.LeastStuckAfter, true},
		{0, time.Minute, true},
		{0, 2 * time.Minute, false},
		{0, 0, false},
		{5 * time.Minute, run.LeastStuckAfter, false},
	} {
		c := newCrowd(t, defaults())
		c.stuckAfter = 0
		c.burst(8, "hangs-")
		c.stuckAfter = test.holder
		c.queue(1, run.Run{Job: "holder"})
		c.pass(25)

		c.stuckAfter = test.next
		c.queue(1, run.Run{Job: "another"})
		c.queue(1, run.Run{Job: "next"})
		c.pass(30)
		require.Equal(t, 8+1, c.total(), "the holder may be a healthy first run")
		c.pass(15)
		require.Equal(t, test.goesOn, len(c.running["next"]) == 1, test)
		require.Empty(t, c.running["another"], test)
	}
}

func TestTheNextDueTimeOfABurstLeavesTheFurtherSlotToShortJobs(t *testing.T) {
	for quickRuns, starts := range map[int]int{0: 1, 1: 0} {
		c := newCrowd(t, defaults())
		c.stuckAfter = 0
		c.burst(9, "hangs-")
		c.pass(20)
		for range quickRuns {
			c.queue(1, run.Run{Job: "quick"})
			c.end("quick", 0)
		}
		c.queue(1, run.Run{Job: "hangs-8"})
		require.Len(t, c.running["hangs-8"], starts, "after %d quick runs", quickRuns)
	}
}

func TestAJobIsShortByItsNewestRun(t *testing.T) {
	c := newCrowd(t, defaults())
	c.stuckAfter = 0
	c.burst(8, "hangs-")
	c.queue(1, run.Run{Job: "holder"})
	c.pass(25)
	c.queue(1, run.Run{Job: "quick"})
	c.pass(60)
	require.Empty(t, c.running["quick"])
	c.stuckAfter = run.LeastStuckAfter
	c.queue(1, run.Run{Job: "quick"})
	require.Len(t, c.running["quick"], 1)
}

func TestSpareSlotsNeedFreeMemory(t *testing.T) {
	c := newCrowd(t, defaults())
	c.fit = new(0)
	c.queue(8, run.Run{Job: "hangs"})
	c.burst(20, "other-")
	c.pass(30)
	require.Equal(t, 8, c.total())
	c.fit = new(3)
	c.pass(5)
	require.Equal(t, 8+3, c.total())
}

func TestMemoryHasNoSpare(t *testing.T) {
	c := newCrowd(t, defaults())
	large := run.Run{Action: job.Action{Resources: job.Resources{CPU: 2, Memory: 2 << 30}}}
	c.queue(2, named(large, "hangs"))
	c.queue(1, named(large, "waits"))
	c.pass(30)
	require.Empty(t, c.running["waits"])
	require.Equal(t, "hangs", c.report().Slots.Stuck[0].Job)
}

func TestHeavyRunsOfSeveralJobsGetNoSpareSlot(t *testing.T) {
	c := newCrowd(t, defaults())
	for _, name := range []string{"a", "b", "c"} {
		c.queue(1, run.Run{Job: name, Action: job.Action{Class: job.ClassHeavy}})
	}
	c.pass(30)
	require.Empty(t, c.running["c"])
}

func TestAHardLimitHasItsReserveInside(t *testing.T) {
	c, free := newCrowd(t, claim.Limits{}), 8
	for i, name := range []string{"hangs", "hangs-too", "backup", "waits"} {
		want := []int{6, 1, 1, 0}[i]
		c.queue(10, run.Run{Job: name})
		c.pass(30)
		require.Len(t, c.running[name], want, "starts of %s", name)
		free -= want
		require.Equal(t, free, c.report().Slots.Free, "after %s", name)
	}
}

func TestNoJobGetsTheLastSlotOfAHardLimit(t *testing.T) {
	c := newCrowd(t, claim.Limits{})
	c.queue(400, run.Run{Job: "short"})
	c.queue(5, run.Run{Job: "short", Trigger: run.TriggerBackfill})
	for range 300 { // so many in a second turn the lookahead on
		c.end("short", 0)
		require.Len(t, c.running["short"], 7)
	}
	c.pass(3)
	c.queue(1, run.Run{Job: "other"})
	require.Len(t, c.running["other"], 1)
}

func TestShortRunsKeepNoJobFromItsShareOfAHardLimit(t *testing.T) {
	c := newCrowd(t, claim.Limits{})
	c.queue(100, run.Run{Job: "short"})
	c.end("short", 0)
	c.queue(10, run.Run{Job: "long"})
	for range 8 {
		c.end("short", 0)
	}
	require.InDelta(t, len(c.running["short"]), len(c.running["long"]), 1)
	require.Equal(t, 7, c.total())
}

func TestAJobThatHasReachedItsShareIsListedAndNotOverdue(t *testing.T) {
	c := newCrowd(t, claim.Limits{})
	c.queue(10, run.Run{Job: "hangs"})
	require.Equal(t, []member.LimitedJob{{Job: "hangs", Running: 6}}, c.report().Slots.Limited)
	c.pass(10)
	require.Equal(t, []member.LimitedJob{{Job: "hangs", Running: 6, Overdue: 4}}, c.report().Slots.Limited)
	overdue, _ := c.state.Overdue(c.now())
	require.Zero(t, overdue, "the worker is not at fault")
}

func TestTheReserveCanBeChanged(t *testing.T) {
	for _, limits := range []claim.Limits{{}, defaults()} {
		for percent, want := range map[int]int{0: 8, 1: 7, 50: 4, 100: 1} {
			limits.Reserve = &percent
			c := newCrowd(t, limits)
			c.queue(10, run.Run{Job: "hangs"})
			require.Len(t, c.running["hangs"], want, "with %d %%", percent)
		}
	}
}

func TestStuckRunsAreNamedOnceAnotherJobNeedsTheirSlots(t *testing.T) {
	c := newCrowd(t, defaults())
	c.queue(20, run.Run{Job: "hangs"})
	c.pass(40)
	require.Empty(t, c.report().Slots.Stuck, "it may only be slow")
	require.Equal(t, 8, c.report().Slots.Spare)

	c.queue(1, run.Run{Job: "healthy"})
	c.end("healthy", 0)
	require.Equal(t, []member.StuckJob{{Job: "hangs", Runs: 8, Oldest: "1", Age: 42_000}}, c.report().Slots.Stuck)

	c.end("hangs", 0)
	require.Empty(t, c.report().Slots.Stuck)
}

func TestASlowJobWithAQueueIsNotNamed(t *testing.T) {
	c := newCrowd(t, defaults())
	c.stuckAfter = 100 * time.Second
	c.queue(100, run.Run{Job: "slow"})
	c.pass(45)
	for range 3 {
		for range 8 {
			c.end("slow", 0)
		}
		c.queue(1, run.Run{Job: "other"})
		c.pass(45)
		c.end("other", 0)
		require.Empty(t, c.report().Slots.Stuck, "its runs take as long as before")
	}
	c.pass(60)
	require.Len(t, c.report().Slots.Stuck, 1)
}
