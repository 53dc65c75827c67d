package spec_test

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/belfry-cron/belfry/internal/core/member"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/dispatch"
)

// A second start needs 12 events at most, whichever rule is left out.
var depth = flag.Int("depth", 12, "how many events TestAllOrders puts in all orders") //nolint:gochecknoglobals // a flag of the test

// rules leaves one rule out, to show that the search would find its violation.
type rules struct{ noCheck, noGaps, noOwnerGaps, staleLanes, missingIsUnstarted bool }

// TestAllOrders runs one run, two workers and two owners through all orders of events. Workers can be paused between
// any two events, control may never answer, and heartbeats may expire.
func TestAllOrders(t *testing.T) {
	found := search(rules{}, *depth)
	require.Empty(t, found.violation)
	require.Equal(t, map[string]bool{
		"a start after reading control": true, "a start without control": true, "a start of the second dispatch": true,
		"a withdrawal": true, "a loss": true, "a loss by the second owner": true,
	}, found.reached)
	t.Logf("figure: %d states within %d events", found.states, *depth)
}

func TestEachRuleIsNeeded(t *testing.T) {
	for name, without := range map[string]rules{
		"a worker reads control after its announcement": {noCheck: true},
		"or else finds no gap in a lane":                {noGaps: true},
		"an owner needs a gap in each lane":             {noOwnerGaps: true},
		"an owner reads the lanes after its recall":     {staleLanes: true},
		"missing heartbeats count as a start":           {missingIsUnstarted: true},
	} {
		t.Run(name, func(t *testing.T) {
			found := search(without, *depth)
			require.NotEmpty(t, found.violation)
			t.Log(found.violation)
		})
	}
}

const (
	lastFence = 2
	// These bound how often each process does what it could do for ever.
	maxLookUps, maxHeartbeats, maxSnapshots = 2, 1, 2
)

// world is Kafka and the processes. It is a value, so that equal worlds are searched once.
type world struct {
	fence, polled int64
	dispatches    [lastFence + 1]dispatched
	lanes         lanes
	// startedFence is the dispatch that has started, or zero.
	startedFence int64
	workers      [2]workerProcess
	// owner is the latest owner. An earlier one is fenced, so it only matters while it has not noticed.
	owner      ownerProcess
	handedOver bool
}

// dispatched is what events, control and the state say of a dispatch. number is that of its claim, or zero.
type dispatched struct {
	holder                      int
	number, heartbeat           int64
	started, returned, recalled bool
}

type workerProcess struct {
	*node[workerInput, workerOutput]
	lookUps, heartbeats int
	timedOut            bool
	// looking says that it has looked up the end of control, at which recalled was the highest recalled fence.
	looking  bool
	recalled int64
}

type ownerProcess struct {
	*node[ownerInput, ownerOutput]
	snapshots int
	// read says that it has read the lanes for its next snapshot. decided says that a verdict waits for its commit.
	read, beforeRecall, decided bool
	lanes                       lanes
}

// result is the result of a search. violation has the events that led to it.
type result struct {
	violation string
	reached   map[string]bool
	states    int
}

// arrival is the first way to a world.
type arrival struct {
	event  string
	before *arrival
}

func (a *arrival) String() string {
	var events []string
	for ; a != nil; a = a.before {
		events = append(events, a.event)
	}
	slices.Reverse(events)
	return strings.Join(events, ", ")
}

// searcher searches breadth first.
type searcher struct {
	result
	firstOwner *node[ownerInput, ownerOutput]
	seen       map[world]*arrival
	from       *arrival
	next       []world
}

func search(r rules, depth int) result {
	s := searcher{
		result:     result{reached: map[string]bool{}},
		firstOwner: &node[ownerInput, ownerOutput]{create: func() func(ownerInput) ownerOutput { return newOwner(r) }},
		seen:       map[world]*arrival{},
	}
	idle := workerProcess{node: &node[workerInput, workerOutput]{create: func() func(workerInput) workerOutput { return newWorker(r) }}}
	first := heartbeat{seq: 1}
	s.next = []world{{
		fence: 1, workers: [2]workerProcess{idle, idle}, owner: ownerProcess{node: s.firstOwner},
		lanes: lanes{heartbeats: [2]heartbeat{first, first}},
	}}
	for i := 0; i < depth && s.violation == ""; i++ {
		worlds := s.next
		s.next = nil
		for _, w := range worlds {
			s.from = s.seen[w]
			s.workerEvents(w, 0)
			s.workerEvents(w, 1)
			s.ownerEvents(w)
		}
	}
	s.states = len(s.seen)
	return s.result
}

// visit takes the world after an event.
func (s *searcher) visit(w world, event string) {
	if s.seen[w] != nil {
		return
	}
	s.seen[w] = &arrival{event, s.from}
	// Any worker could start the later dispatch too.
	if w.startedFence != 0 && w.startedFence < w.fence && s.violation == "" {
		s.violation = s.seen[w].String()
	}
	s.next = append(s.next, w)
}

// workerEvents visits the worlds after each thing that can happen to a worker. Only a worker with a run matters.
func (s *searcher) workerEvents(now world, i int) {
	p := now.workers[i]
	event := func(in workerInput, change func(*world, *workerProcess)) {
		w := now
		change(&w, &w.workers[i])
		w.workers[i].node = p.next(in)
		s.afterWorker(&w, i, in)
		s.visit(w, fmt.Sprintf("w%d: %s", i, in.what))
	}
	// The workers are alike, so the first one polls first.
	mayPoll := now.polled < now.fence && p.out.claims == 0 && int64(i) <= now.polled
	if mayPoll {
		event(workerInput{what: "poll", fence: now.polled + 1}, func(w *world, p *workerProcess) {
			w.polled++
			p.lookUps = 0
		})
	}
	if p.out.number == 0 || now.startedFence != 0 {
		return
	}
	if f := p.out.claims; f > 0 {
		event(workerInput{what: "claim"}, func(w *world, p *workerProcess) {
			d := &w.dispatches[f]
			d.holder, d.number, d.heartbeat = i, p.out.number, p.out.heartbeatAtClaim
		})
	}
	if f := p.out.announces; f > 0 {
		event(workerInput{what: "announce", fence: f}, func(w *world, _ *workerProcess) { w.dispatches[f].started = true })
	}
	if f := p.out.returns; f > 0 {
		event(workerInput{what: "return", fence: f}, func(w *world, _ *workerProcess) { w.dispatches[f].returned = true })
	}
	if !p.looking && p.lookUps < maxLookUps {
		event(workerInput{what: "look up"}, func(w *world, p *workerProcess) {
			p.looking, p.recalled = true, w.highestRecalled()
			p.lookUps++
		})
	}
	if p.looking {
		event(workerInput{what: "read control", fence: p.recalled}, func(_ *world, p *workerProcess) { p.looking, p.recalled = false, 0 })
	}
	if !p.timedOut {
		event(workerInput{what: "time out"}, func(_ *world, p *workerProcess) { p.timedOut = true })
	}
	if p.heartbeats < maxHeartbeats {
		event(workerInput{what: "heartbeat", silence: now.lanes.silence[i]}, func(w *world, p *workerProcess) {
			w.lanes.silence[i] = 0
			p.heartbeats++
		})
	}
}

// afterWorker applies what a worker has done with an input.
func (s *searcher) afterWorker(w *world, i int, in workerInput) {
	out := w.workers[i].out
	if in.what == "heartbeat" {
		w.lanes.heartbeats[i] = out.heartbeat
	}
	if out.started == 0 {
		return
	}
	w.startedFence = out.started
	switch {
	case out.started > 1:
		s.reached["a start of the second dispatch"] = true
	case in.what == "read control":
		s.reached["a start after reading control"] = true
	default:
		s.reached["a start without control"] = true
	}
}

func (w *world) highestRecalled() (fence int64) {
	for f, d := range w.dispatches {
		if d.recalled {
			fence = int64(f)
		}
	}
	return fence
}

// ownerEvents visits the worlds after each thing that can happen to the shard.
func (s *searcher) ownerEvents(now world) {
	if now.fence == lastFence {
		return
	}
	event := func(name string, change func(*world, *ownerProcess)) {
		w := now
		change(&w, &w.owner)
		s.visit(w, name)
	}
	o, d := now.owner, now.dispatches[now.fence]
	if !now.handedOver {
		event("failover", func(w *world, o *ownerProcess) { w.handedOver, *o = true, ownerProcess{node: s.firstOwner} })
	}
	if now.handedOver && !now.lanes.expired && d.number > 0 {
		event("heartbeats expire", func(w *world, _ *ownerProcess) {
			w.lanes = lanes{expired: true, silence: [2]int{member.WorkerSilent, member.WorkerSilent}}
		})
	}
	if !o.read && o.snapshots < maxSnapshots {
		for _, arrived := range []int{member.FewestInGap - 1, member.FewestInGap} {
			event(fmt.Sprintf("read the lanes, one with %d heartbeats", arrived), func(w *world, o *ownerProcess) {
				for i, before := range w.lanes.silence {
					w.lanes.silence[i] = max(before, arrived)
				}
				o.read, o.lanes, o.beforeRecall = true, w.lanes, !d.recalled
				o.snapshots++
			})
		}
	}
	switch {
	case o.decided:
		event("commit", s.commit)
	case d.returned:
		event("dispatch the returned run", func(w *world, _ *ownerProcess) { w.fence++ })
	case !d.recalled:
		event("recall", func(w *world, _ *ownerProcess) { w.dispatches[w.fence].recalled = true })
	case o.read && !d.started:
		event("read the events and judge", func(w *world, o *ownerProcess) {
			o.node = o.next(ownerInput{lanes: o.lanes, lanesBeforeRecall: o.beforeRecall, fence: w.fence, dispatch: d})
			o.read, o.lanes, o.beforeRecall = false, lanes{}, false
			o.decided = o.out != ownerOutput{}
		})
	}
}

// commit carries out the owner's verdict.
func (s *searcher) commit(w *world, o *ownerProcess) {
	o.decided = false
	switch {
	case o.out.started:
		w.dispatches[w.fence].started = true
	case o.out.do == dispatch.Withdraw:
		s.reached["a withdrawal"] = true
		w.fence++
	case o.out.do == dispatch.Lose && w.handedOver:
		s.reached["a loss by the second owner"] = true
		w.fence++
	case o.out.do == dispatch.Lose:
		s.reached["a loss"] = true
		w.fence++
	}
}
