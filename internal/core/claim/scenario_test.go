package claim_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// TestScenarios plays testdata/scenarios/*.txt. Times count from the start of
// the scenario, and a run is named ID:fence. Each second a heartbeat is sent, and
// acknowledged at once until the command `silence`. With each heartbeat and each
// claim control is read to its end until `deaf`. With `prompt`, events are
// acknowledged at once, too. `frozen` lets time pass without telling the state.
// `paused` lets it pass for everybody else, while both clocks of the worker stand still.
// -rewrite writes the traces again.
func TestScenarios(t *testing.T) {
	datadriven.Walk(t, "testdata/scenarios", func(t *testing.T, path string) {
		p := &player{t: t, heartbeating: true}
		datadriven.RunTest(t, path, func(_ *testing.T, d *datadriven.TestData) string {
			p.trace.Reset()
			p.play(d)
			if p.trace.Len() == 0 {
				return "nothing\n"
			}
			return p.trace.String()
		})
	})
}

// player is a shell that prints the effects instead of carrying them out.
type player struct {
	t             *testing.T
	state         *claim.State
	mono          time.Duration
	jumped        time.Duration
	lastHeartbeat time.Duration
	heartbeating  bool
	deaf          bool
	prompt        bool
	open          map[run.Queue]claim.Claim
	numbers       map[int64]run.Key
	served        int
	lanes         int
	said          int64 // the number of the latest heartbeat that was printed
	// logs has the records of each lane, with those of so many schedulers. paused is how long the machine was paused.
	schedulers int
	paused     time.Duration
	logs       [member.LanesMost][]claim.LaneRecord
	trace      strings.Builder
}

func start() time.Time { return time.Date(2026, 11, 21, 10, 0, 0, 0, time.UTC) }

func (p *player) now() claim.Now {
	return claim.Now{Wall: start().Add(p.mono + p.jumped), Mono: p.mono}
}

func (p *player) play(d *datadriven.TestData) {
	switch d.Cmd {
	case "worker":
		c := claim.Config{
			Name: "w1", Cluster: "cluster-a", Slots: 1, RetrySlots: 1,
			Executors: map[job.Kind]run.Capabilities{
				job.KindExec:    {Detaches: true},
				job.KindMicroVM: {Reserves: func(r job.Resources) job.Resources { return job.Resources{Memory: r.Machine().Memory} }},
				"call":          {Call: true},
			},
		}
		d.MaybeScanArgs(p.t, "slots", &c.Slots)
		d.MaybeScanArgs(p.t, "retry-slots", &c.RetrySlots)
		d.MaybeScanArgs(p.t, "heavy-slots", &c.HeavySlots)
		d.MaybeScanArgs(p.t, "call-slots", &c.CallSlots)
		if d.HasArg("labels") {
			var text string
			d.ScanArgs(p.t, "labels", &text)
			c.Labels = parseLabels(text)
		}
		if d.HasArg("no-reserve") {
			c.Limits.Reserve = new(0)
		}
		d.MaybeScanArgs(p.t, "ahead", &c.Ahead)
		d.MaybeScanArgs(p.t, "lanes", &c.Lanes)
		p.schedulers = 1
		d.MaybeScanArgs(p.t, "schedulers", &p.schedulers)
		if d.HasArg("memory") {
			var text string
			d.ScanArgs(p.t, "memory", &text)
			c.Room.Memory = size(p.t, text)
		}
		p.state, p.prompt, p.open = claim.New(c), d.HasArg("prompt"), map[run.Queue]claim.Claim{}
		p.numbers, p.logs = map[int64]run.Key{}, [member.LanesMost][]claim.LaneRecord{}
		p.heartbeating, p.deaf, p.lastHeartbeat = true, false, p.mono
		p.lanes = max(c.Lanes, 1)
		p.heartbeat(p.mono)
	case "at":
		p.advanceTo(duration(p.t, d.CmdArgs[0].Key))
	case "jump":
		p.jumped += duration(p.t, d.CmdArgs[0].Key)
		p.step(claim.Tick{})
	case "silence":
		p.heartbeating = false
	case "frozen":
		p.mono = duration(p.t, d.CmdArgs[0].Key)
	case "paused":
		p.paused += duration(p.t, d.CmdArgs[0].Key)
	case "beat":
		sent := p.mono
		if d.HasArg("sent") {
			sent = p.scanDuration(d, "sent")
		}
		if d.HasArg("lane") {
			lane := 0
			d.ScanArgs(p.t, "lane", &lane)
			p.step(p.ack(lane, p.said, sent))
			break
		}
		p.heartbeating, p.lastHeartbeat = !d.HasArg("once"), sent
		p.heartbeat(sent)
	case "deaf":
		p.deaf = true
	case "heard":
		asked := p.mono
		if d.HasArg("asked") {
			asked = p.scanDuration(d, "asked")
		}
		p.deaf = d.HasArg("once")
		p.step(claim.ControlRead{Asked: asked})
	case "limit":
		fmt.Fprintf(&p.trace, "runs %d, retries %d\n",
			p.state.Limit(run.QueueRuns, p.now()), p.state.Limit(run.QueueRetries, p.now()))
	case "acknowledge":
		p.acknowledge(d)
	case "says":
		b := p.state.Heartbeat(p.now())
		if b.HeavySlots.Free > 0 {
			fmt.Fprintf(&p.trace, "heavy free %d; ", b.HeavySlots.Free)
		}
		if b.CallSlots.Free > 0 {
			fmt.Fprintf(&p.trace, "calls free %d; ", b.CallSlots.Free)
		}
		fmt.Fprintf(&p.trace, "free %d, retries %d; held %v; started %v\n",
			b.Slots.Free, b.RetrySlots.Free, p.named(b.Claims.Held), p.named(b.Claims.Started))
		p.said = b.Number
		if len(b.Claims.Announced) > 0 {
			fmt.Fprintf(&p.trace, "announced %v\n", p.named(b.Claims.Announced))
		}
		if !b.ClaimsRuns || !b.ClaimsRetries {
			fmt.Fprintf(&p.trace, "claims runs %t, retries %t\n", b.ClaimsRuns, b.ClaimsRetries)
		}
	case "done":
		fmt.Fprintln(&p.trace, p.state.Done())
	case "left":
		fmt.Fprintln(&p.trace, p.state.Left())
	default:
		p.playInput(d)
	}
}

func (p *player) playInput(d *datadriven.TestData) {
	switch d.Cmd {
	case "claim", "poll":
		p.claim(d)
	case "committed":
		c := p.scanClaim(d)
		p.hear()
		p.step(claim.Claimed{Queue: c.Queue, Number: c.Number})
	case "aborted":
		c := p.scanClaim(d)
		p.step(claim.Unclaimed{Queue: c.Queue, Number: c.Number})
	case "acked":
		p.step(claim.StartingAcked{Key: p.key(d)})
	case "failed":
		p.step(claim.StartingFailed{Key: p.key(d)})
	case "refused":
		p.step(claim.Refused{Key: p.key(d)})
	case "exit":
		o := run.Outcome{State: run.StateSucceeded}
		if d.HasArg("killed") {
			o = run.Outcome{State: run.StateCancelled, ExitCode: -1}
		}
		p.step(claim.Exited{Key: p.key(d), Outcome: o})
	case "settled":
		p.step(claim.Settled{Key: p.key(d)})
	case "recall", "cancel", "confirm":
		k := p.key(d)
		c := run.Control{Type: run.ControlType(d.Cmd), At: p.now().Wall, Run: k.ID, Fence: k.Fence}
		d.MaybeScanArgs(p.t, "reason", &c.Reason)
		d.MaybeScanArgs(p.t, "member", &c.Member)
		d.MaybeScanArgs(p.t, "life", &c.Incarnation)
		p.step(claim.Controlled{Control: c, Incarnation: 2})
	case "free":
		c := run.Control{Type: run.ControlType(d.Cmd), Cluster: "cluster-a"}
		if d.HasArg("dated") {
			c.At = start().Add(p.mono + p.paused)
		}
		if d.HasArg("held-back") {
			c.At = c.At.Add(-24 * time.Second)
		}
		d.MaybeScanArgs(p.t, "cluster", &c.Cluster)
		d.MaybeScanArgs(p.t, "slots", &c.FreeSlots)
		d.MaybeScanArgs(p.t, "retry-slots", &c.FreeRetrySlots)
		d.MaybeScanArgs(p.t, "heavy-slots", &c.FreeHeavySlots)
		d.MaybeScanArgs(p.t, "call-slots", &c.FreeCallSlots)
		p.step(claim.Controlled{Control: c, Contiguous: d.HasArg("contiguous")})
	case "drained":
		p.step(claim.Controlled{Control: run.Control{Type: run.ControlDrain}})
	case "undrained":
		p.step(claim.Controlled{Control: run.Control{Type: run.ControlUndrain}})
	case "pressure":
		var memory, io int
		d.MaybeScanArgs(p.t, "memory", &memory)
		d.MaybeScanArgs(p.t, "io", &io)
		p.step(claim.Pressure{Memory: float64(memory)})
	case "adopt":
		r := p.parseRun(d.Input)
		ev := p.state.Adopt(r, claim.Author{Name: "w1", Incarnation: 2}, p.now())
		p.numbers[ev.Claim] = r.Key()
		p.say("%s %s by life %d", ev.Type, ev.Key(), ev.Incarnation)
	case "drain":
		p.step(claim.Drain{})
	case "expire":
		p.step(claim.DrainExpired{})
	default:
		d.Fatalf(p.t, "unknown command %s", d.Cmd)
	}
}

// claim polls the runs that the input lists, and prints what is decided about
// each. Unless the command is a mere poll, it commits the claim.
func (p *player) claim(d *datadriven.TestData) {
	queue := run.QueueRuns
	if d.HasArg("retries") {
		queue = run.QueueRetries
	}
	var polled []claim.Polled
	for line := range strings.Lines(d.Input) {
		polled = append(polled, p.parsePolled(line))
	}
	if d.HasArg("n") {
		p.claimMany(d, polled[0])
		return
	}
	c := p.state.Decide(queue, polled, p.now())
	p.open[queue] = c
	for i, v := range c.Verdicts {
		words := map[run.EventType]string{run.EventClaimed: "claim", run.EventReturned: "return", run.EventDropped: "drop", "": "skip"}
		said := v.Reason
		if v.Number > 0 {
			p.numbers[v.Number] = polled[i].Run.Key()
		}
		if v.Confirm {
			said = "confirm?"
		}
		p.say("%s %s %s", words[v.Event], polled[i].Run.Key(), said)
	}
	if d.Cmd == "claim" {
		p.hear()
		p.step(claim.Claimed{Queue: queue, Number: c.Number})
	}
}

// named returns the runs whose claims have the numbers in rows.
func (p *player) named(numbers []run.Row) []string {
	var keys []string
	for _, r := range numbers {
		for n := r[0]; n <= r[1]; n++ {
			keys = append(keys, p.numbers[n].String())
		}
	}
	return keys
}

// claimMany claims n runs that resemble one, and prints how many.
func (p *player) claimMany(d *datadriven.TestData, like claim.Polled) {
	n, said := 0, map[run.EventType]int{}
	d.ScanArgs(p.t, "n", &n)
	var polled []claim.Polled
	for i := range n {
		again := like
		again.Run.ID += run.ID(strconv.Itoa(i))
		polled = append(polled, again)
	}
	c := p.state.Decide(run.QueueRuns, polled, p.now())
	for _, v := range c.Verdicts {
		said[v.Event]++
	}
	p.say("%v", said)
	p.hear()
	p.step(claim.Claimed{Queue: c.Queue, Number: c.Number})
}

// acknowledge lets n runs come and go whose `starting` was acknowledged after
// the given time.
func (p *player) acknowledge(d *datadriven.TestData) {
	n, together := 0, 1
	d.ScanArgs(p.t, "n", &n)
	d.MaybeScanArgs(p.t, "together", &together)
	took := p.scanDuration(d, "took")
	quiet := func(in claim.Input) { p.state.Step(in, p.now()) }
	for range n {
		polled := make([]claim.Polled, together)
		for i := range polled {
			p.served++
			polled[i].Run = p.parseRun(fmt.Sprintf("served%d:1 due=%s staged=%s", p.served, p.mono, p.mono))
		}
		c := p.state.Decide(run.QueueRuns, polled, p.now())
		quiet(claim.ControlRead{Asked: p.mono})
		quiet(claim.Claimed{Queue: c.Queue, Number: c.Number})
		p.mono += took
		p.lastHeartbeat = p.mono
		for lane := range p.lanes {
			quiet(p.ack(lane, 0, p.mono))
		}
		for _, r := range polled {
			quiet(claim.StartingAcked{Key: r.Run.Key()})
			quiet(claim.ControlRead{Asked: p.mono})
			quiet(claim.Exited{Key: r.Run.Key(), Outcome: run.Outcome{State: run.StateSucceeded}})
			quiet(claim.Settled{Key: r.Run.Key()})
		}
	}
}

// scanClaim returns the claim that has ended: the latest of the queue, or the
// one before.
func (p *player) scanClaim(d *datadriven.TestData) claim.Claim {
	c := p.open[run.QueueRuns]
	if d.HasArg("late") {
		c.Number--
	}
	return c
}

// hear reports that control was read to its end, as the shell does after each
// decision.
func (p *player) hear() {
	if !p.deaf {
		p.step(claim.ControlRead{Asked: p.mono})
	}
}

// heartbeat reports that a heartbeat was acknowledged, and that control was read to its
// end.
func (p *player) heartbeat(sent time.Duration) {
	var number int64
	if p.deaf { // a start may wait for it
		number = p.said
	}
	for lane := range p.lanes {
		p.step(p.ack(lane, number, sent))
	}
	if !p.deaf {
		p.step(claim.ControlRead{Asked: sent})
	}
}

// ack appends a heartbeat to a lane, after those that the schedulers have sent since the last one.
func (p *player) ack(lane int, number int64, sent time.Duration) claim.HeartbeatAcked {
	log, now := p.logs[lane], start().Add(p.mono+p.paused)
	if len(log) > 0 {
		for at := log[len(log)-1].At.Add(member.SchedulerEvery); at.Before(now); at = at.Add(member.SchedulerEvery) {
			for i := range p.schedulers {
				log = append(log, claim.LaneRecord{Offset: int64(len(log)), Member: fmt.Sprint("s", i), At: at})
			}
		}
	}
	offset := int64(len(log))
	p.logs[lane] = append(log, claim.LaneRecord{Offset: offset, Member: "w1", At: now})
	return claim.HeartbeatAcked{Lane: lane, Number: number, Offset: offset, Sent: sent}
}

func (p *player) readLane(e claim.ReadLane) {
	p.say("read lane %d", e.Lane)
	p.step(claim.LaneRead{ReadLane: e, Records: p.logs[e.Lane][e.From : e.To+1]})
}

// parsePolled reads a run and what the shell knows of its record: "written=3s"
// is its age by Kafka's clock, "doubted" says that it may have been claimed
// before.
func (p *player) parsePolled(line string) claim.Polled {
	var of claim.Polled
	var rest []string
	for f := range strings.FieldsSeq(line) {
		at, written := strings.CutPrefix(f, "written=")
		switch {
		case written:
			of.At = start().Add(duration(p.t, at))
		case f == "doubted":
			of.Doubted = true
		default:
			rest = append(rest, f)
		}
	}
	of.Run = p.parseRun(strings.Join(rest, " "))
	return of
}

// parseRun reads "a:1 due=5s staged=0s deadline=6s hops=1 shard=2 on_lost=retry".
func (p *player) parseRun(line string) run.Run {
	fields := strings.Fields(line)
	k := parseKey(p.t, fields[0])
	r := run.Run{
		ID: k.ID, Fence: k.Fence, Job: "job-" + string(k.ID), Attempt: 1, Cluster: "cluster-a",
		OnLost: job.LostFail, StagedAt: start(), NotBefore: start(),
	}
	for _, f := range fields[1:] {
		name, value, _ := strings.Cut(f, "=")
		switch name {
		case "due":
			r.NotBefore = start().Add(duration(p.t, value))
		case "staged":
			if r.StagedAt = (time.Time{}); value != "never" {
				r.StagedAt = start().Add(duration(p.t, value))
			}
		case "deadline":
			r.Deadline = start().Add(duration(p.t, value))
		case "hops":
			_, err := fmt.Sscan(value, &r.Hops)
			require.NoError(p.t, err)
		case "shard":
			_, err := fmt.Sscan(value, &r.Shard)
			require.NoError(p.t, err)
		case "isolation":
			r.Isolation = job.Isolation(value)
		case "memory":
			r.Resources.Memory = size(p.t, value)
		case "job":
			r.Job = value
		case "retry":
			r.Attempt = 2
		case "delay_costs_runs":
			r.DelayCostsRuns = true
		case "trigger":
			r.Trigger = run.Trigger(value)
		case "class":
			r.Class = job.Class(value)
		case "runs_on":
			r.RunsOn = parseLabels(value)
		case "exit":
			r.OnWorkerExit = job.WorkerExit(value)
		case "on_lost":
			r.OnLost = job.OnLost(value)
		default:
			require.Fail(p.t, "unknown field of a run", name)
		}
	}
	return r
}

// advanceTo lets time pass as the shell does: it wakes the state when asked to,
// and heartbeats each second.
func (p *player) advanceTo(t time.Duration) {
	for p.mono < t {
		next := t
		if in, ok := p.state.Wake(p.now()); ok {
			next = min(next, p.mono+in)
		}
		if p.heartbeating {
			next = min(next, p.lastHeartbeat+time.Second)
		}
		p.mono = max(next, p.mono)
		if p.heartbeating && p.mono == p.lastHeartbeat+time.Second {
			p.lastHeartbeat = p.mono
			p.heartbeat(p.mono)
			continue
		}
		p.step(claim.Tick{})
	}
}

func (p *player) step(in claim.Input) {
	for _, e := range p.state.Step(in, p.now()) {
		p.print(e)
	}
}

func (p *player) print(e claim.Effect) {
	switch e := e.(type) {
	case claim.SendStarting:
		p.say("starting %s", e.Run.Key())
		if p.prompt {
			p.step(claim.StartingAcked{Key: e.Run.Key()})
		}
	case claim.Exec:
		p.say("exec     %s", e.Run.Key())
	case claim.SendHeartbeat:
		p.said = p.state.Heartbeat(p.now()).Number
		p.say("beat %d", p.said)
	case claim.LookUpControl:
		p.hear()
	case claim.ReadLane:
		p.readLane(e)
	case claim.Kill:
		p.say("kill     %s (%s)", e.Key, e.Reason)
	case claim.Leave:
		p.say("leave    %s", e.Key)
	case claim.SendFinished:
		p.say("finished %s %s %s", e.Run.Key(), e.Outcome.State, e.Outcome.Reason)
		p.settle(e.Run.Key())
	case claim.SendReturned:
		p.say("returned %s (%s)", e.Run.Key(), e.Reason)
		p.settle(e.Run.Key())
	case claim.SendDropped:
		p.say("dropped  %s (%s)", e.Run.Key(), e.Reason)
		p.settle(e.Run.Key())
	}
}

func (p *player) settle(k run.Key) {
	if p.prompt {
		p.step(claim.Settled{Key: k})
	}
}

func (p *player) say(format string, args ...any) {
	line := fmt.Sprintf("%6.2fs %s", p.mono.Seconds(), fmt.Sprintf(format, args...))
	fmt.Fprintln(&p.trace, strings.TrimRight(line, " "))
}

func (p *player) key(d *datadriven.TestData) run.Key { return parseKey(p.t, d.CmdArgs[0].Key) }

func (p *player) scanDuration(d *datadriven.TestData, name string) time.Duration {
	var s string
	d.ScanArgs(p.t, name, &s)
	return duration(p.t, s)
}

// parseLabels reads "disk:ssd+zone:a".
func parseLabels(text string) map[string]string {
	labels := map[string]string{}
	for pair := range strings.SplitSeq(text, "+") {
		name, value, _ := strings.Cut(pair, ":")
		labels[name] = value
	}
	return labels
}

func parseKey(t *testing.T, s string) run.Key {
	var k run.Key
	id, fence, ok := strings.Cut(s, ":")
	require.True(t, ok, "a run is named ID:fence, not %s", s)
	k.ID = run.ID(id)
	_, err := fmt.Sscan(fence, &k.Fence)
	require.NoError(t, err)
	return k
}

func duration(t *testing.T, s string) time.Duration {
	d, err := time.ParseDuration(s)
	require.NoError(t, err)
	return d
}

func size(t *testing.T, text string) job.Size {
	s, err := job.ParseSize(text)
	require.NoError(t, err)
	return s
}
