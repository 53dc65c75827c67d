package claim

import (
	"cmp"
	"slices"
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
}

// Heartbeat returns what the next heartbeat says about the worker's runs and slots. The shell calls it once
// for each heartbeat, just before it sends that. It changes the state: the heartbeat gets the next number, and
// the starts that it announces wait for its acknowledgement.
func (s *State) Heartbeat(now Now) Heartbeat {
	s.heartbeats++
	s.noticeStall(now)
	b := Heartbeat{Number: s.heartbeats, Claims: s.claims(), Runs: s.n, UnderPressure: s.underPressure, Drained: s.drained, Stopping: s.draining}
	for _, q := range s.queues() {
		q.prune(now)
		b.Ahead = max(b.Ahead, q.ahead(now))
	}
	b.Slots, b.RetrySlots = s.reportSlots(&s.runs, now), s.reportSlots(&s.retries, now)
	b.HeavySlots, b.CallSlots = s.reportSlots(&s.heavy, now), s.reportSlots(&s.calls, now)
	b.ClaimsRuns, b.ClaimsRetries = s.runs.claims(now), s.retries.claims(now)
	return b
}

// reportSlots returns the total and free slots of q for a heartbeat. If runs have to wait, it adds how fast
// slots come free. A worker that is draining, or lacks CPU or memory, reports none as free. The number is
// remembered, so that setClusterFree can subtract it from the cluster's total.
func (s *State) reportSlots(q *queue, now Now) member.Slots {
	limited, withheld := q.limitedJobs(now)
	slots := member.Slots{Total: q.slots, Limited: limited}
	if q.lacksRoom() {
		slots.Unused = max(0, q.slots-q.slotUse().taken)
	} else if s.takesRuns() {
		slots.Free = q.freeSoon(withheld, now)
	}
	someWait := slots.Free == 0 || withheld > 0
	if someWait && q.slots > 0 {
		slots.LastStart, slots.Turnover = q.turnover.ages(q.slots, now)
	}
	q.reported = append(q.reported, report{at: now.Mono, free: slots.Free})
	return slots
}

// claims returns the claim numbers that a heartbeat lists: the runs that are started, those that are only
// held, and the starts that this heartbeat announces. If there are more ranges than maxRows, the started runs
// come first, and the rest are only counted.
func (s *State) claims() run.Claims {
	var started []int64
	var announced []*held
	for number, h := range s.listing.announced {
		started = append(started, number)
		if h.listed > 0 && !h.inLog || s.wantsHeartbeat(h) {
			announced = append(announced, h)
		}
	}
	c := run.Claims{Last: s.given}
	c.Started, c.Unlisted = list(run.Rows(started), maxRows, c.Unlisted)
	c.Held, c.Unlisted = list(s.listing.unannounced, maxRows-len(c.Started), c.Unlisted)
	c.Announced = s.announce(announced)
	return c
}

// announce returns the claim numbers of the runs whose starts the current heartbeat announces, and notes in
// each run which heartbeat did so first. Every heartbeat repeats earlier announcements until the `starting`
// event is in the log. New ones beyond maxAnnounced are marked as overflowed, and wait.
func (s *State) announce(runs []*held) []run.Row {
	slices.SortFunc(runs, func(a, b *held) int { return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.number, b.number)) })
	numbers := make([]int64, 0, len(runs))
	for _, h := range runs {
		h.overflowed = h.listed == 0 && len(numbers) >= maxAnnounced
		if h.overflowed {
			continue
		}
		numbers = append(numbers, h.number)
		if h.listed == 0 {
			h.listed = s.heartbeats
		}
	}
	return run.Rows(numbers)
}

// rank is 0 for a run that an earlier heartbeat has announced, and otherwise 1. announce puts the former
// first, because they must be repeated.
func rank(h *held) int64 { return 1 - min(h.listed, 1) }

// list returns a copy of the first ranges of claim numbers, as many as still fit into a heartbeat (most). It
// also returns unlisted, increased by the number of claims that it left out.
func list(rows []run.Row, most int, unlisted int) ([]run.Row, int) {
	most = min(most, len(rows))
	return append([]run.Row(nil), rows[:most]...), unlisted + run.Count(rows[most:])
}

// ahead returns the time until the last waiting run of q is due, or 0. It is computed with each heartbeat, for
// a metric.
func (q *queue) ahead(now Now) time.Duration {
	last := time.Duration(0)
	if h := q.far.latest(); h != nil {
		last = max(last, h.at-now.Mono)
	}
	for _, h := range q.near {
		if h.stage == waiting || h.stage == claiming {
			last = max(last, h.due(now))
		}
	}
	return last
}

// freeSoon returns how many slots of q a heartbeat reports as free: those that are unused now, and that no
// held run is expected to take within a second. withheld is the number of waiting runs that get no slot
// because of the reserve, and so do not count.
func (q *queue) freeSoon(withheld int, now Now) int {
	wanted := max(q.dueWithin(StartAhead, now), q.dueWithin(time.Second, now)-q.turnover.lastSecond(now))
	wanted -= withheld
	return max(0, q.slots-q.slotUse().taken-wanted)
}
