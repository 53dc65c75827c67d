package sim

import (
	"cmp"
	"math"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// The waiting times of a real worker (package worker).
const (
	reportRetry  = time.Second
	produceWait  = 1500 * time.Millisecond
	sessionRetry = 500 * time.Millisecond
)

// worker contains the state of a worker, its claimers, and its commands.
type worker struct {
	*node
	cluster        string
	labels         map[string]string
	slots          int
	retrySlots     int
	heavySlots     int
	st             *claim.State
	incarnation    int64
	born           time.Duration // when its monotonic clock was zero
	rate           float64       // of that clock; zero means 1
	pauses         []run.Range   // when its monotonic clock stood still
	wallLag        time.Duration // how long its wall clock has stood still
	corrections    []correction
	eventsLost     time.Duration // until then, its events are lost
	acksLost       time.Duration // until then, its events are written but not acknowledged
	inTouch        time.Duration // when it started, or its last silence ended
	seq            int64
	lastHeartbeat  time.Duration // when the latest acknowledged heartbeat was sent
	inFlight       []bool
	control        *reader
	hearing        claim.ControlProgress
	heard          time.Duration // the time up to which it has read all control messages
	deaf           time.Duration // until then, it gets no control messages
	missed         []missed      // control messages from that time, in order
	mute           time.Duration // until then, its heartbeats are lost
	claimers       []*claimer
	running        map[run.Key]*process
	left           map[run.Key]*process // commands that go on without a worker
	wakeAt         time.Duration
	draining       bool
	began, drained bool       // it has begun to send heartbeats; its claimers have left because of a drain
	said           run.Claims // in its latest heartbeat
	awaitingStep   []func()
	incarnations   []member.Announcement // all that it has had on this machine
	previous       []member.Announcement
	sending        []bool // which transactional IDs for messages are in use
}

// missed contains control messages that a deaf worker has not read yet.
type missed struct {
	records []record
	next    int64
}

// process is a started command.
type process struct {
	r       run.Run
	started time.Duration
	over    bool
	killed  bool
	bootID  int          // the process of the worker that it belongs to
	end     *run.Outcome // how it ended while no worker attended it
}

func (k *worker) start() {
	k.bootID++
	k.alive, k.frozen = true, 0
	k.incarnation = k.w.real(k.w.now).UnixNano()
	k.incarnations = append(k.incarnations, member.Announcement{Incarnation: k.incarnation})
	k.born, k.inTouch, k.seq, k.draining, k.wakeAt = k.w.now, k.w.now, 0, false, 0
	k.lastHeartbeat, k.inFlight = 0, make([]bool, k.w.cfg.Lanes)
	k.hearing, k.heard, k.deaf, k.missed, k.mute = claim.ControlProgress{}, 0, 0, nil, 0
	k.st = claim.New(claim.Config{
		Name: k.name, Cluster: k.cluster, Slots: k.slots, RetrySlots: k.retrySlots, HeavySlots: k.heavySlots, Lanes: k.w.cfg.Lanes,
		Executors: k.executors(), CallSlots: k.callSlots(), Labels: k.labels, Limits: cmp.Or(k.w.cfg.Overload, &Overload{}).limits(),
	})
	k.sending = make([]bool, k.callSlots())
	k.began, k.drained, k.awaitingStep = false, false, nil
	k.running = map[run.Key]*process{}
	k.w.trace(k.name, "", "", "starts, boot %d", k.bootID)
	control := k.w.control(k.cluster)
	k.after(k.w.upTo(300*time.Millisecond), func() {
		at := control.stable()
		control.between(0, at, true, func(r *record) {
			if c := r.value.(run.Control); c.Type != run.ControlFree {
				k.step(claim.Controlled{Control: c})
			}
		})
		k.previous = k.readPrevious()
		k.handleControl(k.hearing.Read(at))
		k.control = control.follow(&reader{n: k.node, next: at, committed: true, deliver: k.takeControl})
		k.adopt(k.run)
	})
}

// readPrevious returns what the earlier incarnations have announced, as far as the lanes can be read.
func (k *worker) readPrevious() []member.Announcement {
	found := member.NewFinder([]string{k.name})
	for i := range k.w.cfg.Lanes {
		if lane := k.w.partition("members", int32(i)); k.reaches(lane) {
			lane.between(0, lane.high, false, func(r *record) { found.Observe(lane.id, r.value.(member.Heartbeat)) })
		}
	}
	if former := found.Workers()[k.name]; former != nil {
		return former.Announcements()
	}
	return nil
}

// run begins to send heartbeats and to claim.
func (k *worker) run() {
	k.claimers = []*claimer{{k: k, queue: run.QueueRuns}, {k: k, queue: run.QueueRetries}}
	k.tick(k.takes(member.WorkerEvery), func() bool { k.heartbeat(); return k.alive })
	k.tick(claim.ControlEvery, func() bool {
		if k.st.NeedsControlEnd(k.now()) {
			k.lookUpControl()
		}
		return k.alive
	})
	k.began = true
	k.followDrain()
	for _, c := range k.claimers {
		c.begin()
	}
}

// takeControl handles records of the control topic. A deaf worker gets them
// later.
func (k *worker) takeControl(recs []record, next int64) {
	k.missed = append(k.missed, missed{recs, next})
	if len(k.missed) == 1 {
		k.catchUp()
	}
}

// catchUp handles the missed control messages when the worker is not deaf any
// more.
func (k *worker) catchUp() {
	if k.deaf > k.w.now {
		k.after(k.deaf-k.w.now, k.catchUp)
		return
	}
	for _, m := range k.missed {
		for i := range m.records {
			k.step(claim.Controlled{Control: m.records[i].value.(run.Control), Incarnation: k.incarnation})
		}
		k.handleControl(k.hearing.Read(m.next))
		k.step(claim.ControlFetched{})
	}
	k.missed = nil
}

// lookUpControl looks up the end of the control topic.
func (k *worker) lookUpControl() {
	asked := k.mono()
	if k.w.mutant.ControlUnread {
		k.handleControl(asked, true)
	}
	control := k.w.control(k.cluster)
	k.request(control, func(answer func(func())) {
		end := control.high
		answer(func() { k.handleControl(k.hearing.Ended(asked, end)) })
	})
}

// skipCheck ends the checks of the announced runs, although control was not read.
func (k *worker) skipCheck() {
	asked := k.mono()
	k.after(0, func() { k.step(claim.ControlRead{Asked: asked}) })
}

func (k *worker) readLane(e claim.ReadLane) {
	lane := k.w.partition("members", int32(e.Lane))
	k.request(lane, func(answer func(func())) {
		read := claim.LaneRead{ReadLane: e}
		lane.between(e.From, e.To+1, false, func(r *record) {
			read.Records = append(read.Records, claim.LaneRecord{Offset: r.offset, Member: r.key, At: k.w.mutant.timestamp(r.at)})
		})
		answer(func() { k.step(read) })
	})
}

func (k *worker) handleControl(asked time.Duration, news bool) {
	if news {
		k.heard = max(k.heard, asked)
		k.step(claim.ControlRead{Asked: asked})
	}
}

func (k *worker) author() claim.Author {
	return claim.Author{Name: k.name, Incarnation: k.incarnation}
}

func (k *worker) now() claim.Now { return claim.Now{Wall: k.wall().Add(-k.wallLag), Mono: k.mono()} }

func (k *worker) mono() time.Duration {
	if k.rate == 0 {
		return k.w.now - k.born
	}
	return time.Duration(float64(k.w.now-k.born) * k.rate)
}

// takes returns how long it takes until the monotonic clock has moved by d.
func (k *worker) takes(d time.Duration) time.Duration {
	if k.rate == 0 {
		return d
	}
	return time.Duration(float64(d)/k.rate) + time.Microsecond
}

// crash kills the process. Its commands may continue.
func (k *worker) crash() {
	k.alive = false
	if k.control != nil {
		k.control.close()
	}
	for _, c := range k.claimers {
		c.close()
	}
	for _, p := range k.running {
		switch {
		case keeps(p):
			k.leave(p)
		case k.w.cfg.Survivors == 0:
			p.over = true
		}
	}
	allEnded := k.w.cfg.Survivors == 0 && len(k.left) == 0 && k.mute <= k.w.now
	if allEnded || k.w.mutant.BuryAlive {
		k.sendLastHeartbeatByKeeper()
	}
}

// sendLastHeartbeatByKeeper has the keeper send the worker's last heartbeat, which does not reach every lane.
func (k *worker) sendLastHeartbeatByKeeper() {
	var claims run.Claims
	if !k.w.mutant.BuryAnnounced {
		claims.Announced = k.said.Announced
	}
	b := k.describe()
	b.Leaving, b.Died, b.Seq, b.Claims = true, true, math.MaxInt64, claims
	for i := range k.w.cfg.Lanes {
		if k.w.chance(0.7) {
			k.w.after(k.w.upTo(time.Second), func() {
				k.w.produce(k.node, k.w.partition("members", int32(i)), record{key: b.ID, value: b}, func(error) {})
			})
		}
	}
}

// drain returns the runs that the worker has not started. The worker leaves
// when the others have ended.
func (k *worker) drain() {
	k.draining = true
	for _, c := range k.claimers {
		c.stop()
	}
	k.step(claim.Drain{})
	k.after(20*time.Second, func() { k.step(claim.DrainExpired{}) })
}

func (k *worker) sendLastHeartbeat() {
	b := k.describe()
	b.Leaving = true
	for i := range k.inFlight {
		if !k.st.Left() {
			k.w.produce(k.node, k.w.partition("members", int32(i)), record{key: b.ID, value: b}, func(error) {})
		}
	}
	k.alive = false
	k.w.trace(k.name, "", "", "leaves")
	if k.control != nil {
		k.control.close()
	}
}

func (k *worker) heartbeat() {
	if k.claimers == nil || k.mute > k.w.now {
		return
	}
	b, sent := k.describe(), k.mono()
	if k.w.mutant.HeartbeatUnacked {
		k.acked(0, b.Seq, b.Seq, sent)
	}
	for i := range k.inFlight {
		if k.inFlight[i] {
			continue
		}
		k.inFlight[i] = true
		k.w.produceAt(k.node, k.w.partition("members", int32(i)), record{key: b.ID, value: b}, func(offset int64, err error) {
			k.inFlight[i] = false
			if err == nil && !k.w.mutant.HeartbeatUnacked {
				k.acked(i, b.Seq, offset, sent)
			}
		})
	}
}

func (k *worker) acked(lane int, number, offset int64, sent time.Duration) {
	if k.mono()-k.lastHeartbeat > claim.HeartbeatStale {
		k.inTouch = k.w.now
	}
	k.lastHeartbeat = max(k.lastHeartbeat, sent)
	k.step(claim.HeartbeatAcked{Lane: lane, Number: number, Offset: offset, Sent: sent})
}

func (k *worker) describe() member.Heartbeat {
	for _, c := range k.claimers {
		c.checkLimit()
	}
	said := k.w.mutant.Load.heartbeat(k, k.st.Heartbeat(k.now()))
	k.seq, k.said = said.Number, said.Claims
	if said.NeedsCPUUse {
		k.measureCPUs()
	}
	b := member.Heartbeat{
		Lanes: k.w.cfg.Lanes, ID: k.name, Role: member.RoleWorker, Incarnation: k.incarnation, Seq: k.seq, Cluster: k.cluster,
		Claims: k.w.mutant.claims(said.Claims), Unlisted: said.Runs, Reads: job.NewestVersion,
		Runs: said.Slots, Retries: said.RetrySlots, Heavy: said.HeavySlots, Labels: k.labels,
		Drained: said.Drained, Stopping: said.Stopping, Previous: k.previous,
		EndedFrom: k.incarnations[0].Incarnation,
	}
	if k.callSlots() > 0 {
		b.Offer([]job.Kind{job.KindExec, job.KindKafka})
		b.CallExecutors, b.Calls = []job.Kind{job.KindKafka}, said.CallSlots
	}
	for _, c := range k.claimers {
		if able := c.queue == run.QueueRuns && said.ClaimsRuns || c.queue == run.QueueRetries && said.ClaimsRetries; !able {
			continue
		}
		if c.queue == run.QueueRuns {
			b.Runs.Partitions = c.partitions()
		} else {
			b.Retries.Partitions = c.partitions()
		}
	}
	return b
}

func (k *worker) step(in claim.Input) {
	for _, in := range k.w.mutant.claimInput(in) {
		for _, e := range k.st.Step(in, k.now()) {
			k.perform(e)
		}
	}
	if k.draining && k.st.Done() && k.alive {
		k.sendLastHeartbeat()
		return
	}
	waiting := k.awaitingStep
	k.awaitingStep = nil
	for _, do := range waiting {
		k.after(0, do)
	}
	k.followDrain()
	for _, c := range k.claimers {
		c.wake()
	}
	k.arm()
}

// arm wakes the state when it asks for it.
func (k *worker) arm() {
	in, ok := k.st.Wake(k.now())
	in = k.takes(in)
	at := k.w.now + in
	if !ok || k.wakeAt > k.w.now && k.wakeAt <= at {
		return
	}
	k.wakeAt = at
	k.after(in, func() {
		if k.wakeAt == at {
			k.wakeAt = 0
			k.step(claim.Tick{})
		}
	})
}

func (k *worker) perform(e claim.Effect) {
	switch e := e.(type) {
	case claim.SendStarting:
		if k.w.mutant.StartUnacked {
			k.after(0, func() { k.step(claim.StartingAcked{Key: e.Run.Key()}) })
		}
		ev, _, _ := k.author().Report(e, k.wall())
		k.report(ev, e.Run.Shard, func(err error) {
			if err != nil {
				k.step(claim.StartingFailed{Key: e.Run.Key()})
				return
			}
			k.step(claim.StartingAcked{Key: e.Run.Key()})
		})
	case claim.Exec:
		decided := k.mono()
		p := &process{r: e.Run, bootID: k.bootID}
		k.running[e.Run.Key()] = p
		k.w.aboutToStart(k.node)
		k.after(k.w.upTo(time.Millisecond), func() { k.execute(p, decided, e.Cleared) })
	case claim.SendHeartbeat:
		k.after(0, k.heartbeat)
	case claim.LookUpControl:
		if k.w.mutant.NoCheck {
			k.skipCheck()
			break
		}
		k.lookUpControl()
	case claim.ReadLane:
		k.readLane(e)
	case claim.Kill:
		if p := k.running[e.Key]; p != nil {
			p.killed = true
			k.after(k.w.upTo(50*time.Millisecond), func() { k.ended(p, run.Outcome{State: run.StateCancelled, ExitCode: -1}) })
		}
	case claim.Leave:
		if p := k.running[e.Key]; p != nil { // else it is not taken over yet
			if keeps(p) {
				k.leave(p)
			} else {
				p.over = true // it has not been started
			}
			delete(k.running, e.Key)
		}
	case claim.SendFinished, claim.SendReturned, claim.SendDropped:
		ev, r, _ := k.author().Report(e, k.wall())
		k.reportFinal(ev, r)
	}
}

// report writes an event. After an error, the event may still have been
// written.
func (k *worker) report(ev run.Event, shard int32, done func(error)) {
	k.w.trace(k.name, ev.Job, ev.Run, "sends %s attempt %d fence %d %s", ev.Type, ev.Attempt, ev.Fence, ev.Reason)
	if k.eventsLost > k.w.now {
		k.after(produceWait, func() { done(errUnknown) })
		return
	}
	answered := done
	if k.acksLost > k.w.now {
		answered = func(error) { k.after(produceWait, func() { done(errUnknown) }) }
	}
	k.w.produce(k.node, k.w.partition("events", shard), record{key: ev.Job, value: ev}, answered)
}

// reportFinal writes the last event about a run until it is in the log.
func (k *worker) reportFinal(ev run.Event, r run.Run) {
	k.report(ev, r.Shard, func(err error) {
		if err != nil {
			k.after(reportRetry, func() { k.reportFinal(ev, r) })
			return
		}
		k.step(claim.Settled{Key: r.Key()})
	})
}

// execute checks the heartbeats once more and starts the command.
func (k *worker) execute(p *process, decided time.Duration, cleared bool) {
	if p.over {
		return
	}
	now := k.mono()
	if refused := !claim.MayStart(now, decided, k.lastHeartbeat, k.heard, cleared); refused && !k.w.mutant.NoLastLook {
		k.w.trace(k.name, p.r.Job, p.r.ID, "refuses to start fence %d", p.r.Fence)
		delete(k.running, p.r.Key())
		k.step(claim.Refused{Key: p.r.Key()})
		return
	}
	if p.r.Kind().Transactional() {
		k.sendMessage(p)
		return
	}
	p.started = k.w.now
	k.w.trace(k.name, p.r.Job, p.r.ID, "STARTS attempt %d fence %d", p.r.Attempt, p.r.Fence)
	k.line(check.WordStart, &p.r, 0)
	length, exit := k.w.behaviour(&p.r)
	if limit := p.r.Timeout; limit > 0 && length > limit && !k.w.mutant.NoTimeout {
		k.w.after(limit, func() { k.exit(p, run.Outcome{State: run.StateTimedOut, ExitCode: -1, Signal: "SIGTERM"}) })
		return
	}
	k.w.after(length, func() {
		if p.over {
			return
		}
		k.line(check.WordEnd, &p.r, exit)
		outcome := run.Outcome{State: run.StateSucceeded, ExitCode: exit, Outputs: outputsOf(&p.r)}
		if exit != 0 {
			outcome.State, outcome.Outputs = run.StateFailed, nil
		}
		k.exit(p, outcome)
	})
}

// exit ends the command. Its worker learns of it if it is still running. If the command has
// outlived its worker, the next one does.
func (k *worker) exit(p *process, outcome run.Outcome) {
	if p.over {
		return
	}
	p.over = true
	outcome.StartedAt, outcome.EndedAt = k.w.real(p.started), k.w.real(k.w.now)
	if keeps(p) {
		p.end = &outcome
	}
	if k.left[p.r.Key()] != p && k.bootID == p.bootID {
		k.after(0, func() { k.reportExit(p, outcome) })
	}
}

// ended is like exit, for a command that its worker has ended.
func (k *worker) ended(p *process, outcome run.Outcome) {
	if p.started == 0 {
		return // not started yet, so the last check decides
	}
	k.exit(p, outcome)
}

func (k *worker) reportExit(p *process, outcome run.Outcome) {
	delete(k.running, p.r.Key())
	k.w.trace(k.name, p.r.Job, p.r.ID, "fence %d ended: %s", p.r.Fence, outcome.State)
	k.step(claim.Exited{Key: p.r.Key(), Outcome: outcome})
}

func (k *worker) line(word string, r *run.Run, exit int) {
	k.w.lines = append(k.w.lines, check.Line{
		Word: word, Job: r.Job, Run: r.ID, Attempt: r.Attempt, Fence: r.Fence,
		Host: k.name, At: k.w.real(k.w.now), Exit: exit, Drift: k.driftSince(r.StagedAt), Paused: k.justPausedFor(),
	})
}
