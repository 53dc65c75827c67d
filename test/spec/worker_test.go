package spec_test

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
)

const theRun run.ID = "the-run"

func due() time.Time { return time.Date(2026, 11, 21, 3, 0, 0, 0, time.UTC) }

// workerInput is something that happens to a worker.
type workerInput struct {
	what string
	// fence is the dispatch that is polled or acknowledged, or the highest that control recalls.
	fence int64
	// silence is how many heartbeats of a scheduler the lane has since the worker's last one.
	silence int
}

// workerOutput is what a worker has done, and what it waits for. Each field has a fence, or zero.
type workerOutput struct {
	claims, announces, returns int64
	started                    int64
	// number is that of the latest claim, and heartbeatAtClaim the number of the heartbeat before it.
	number, heartbeatAtClaim int64
	heartbeat                heartbeat
}

// heartbeat is a worker's latest heartbeat. announced is a claim number, or zero.
type heartbeat struct{ seq, announced int64 }

// worker is a real claim.State on a machine that may be paused at any time. Its clock only moves with its inputs.
type worker struct {
	rules rules
	state *claim.State
	mono  time.Duration
	asked time.Duration
	open  claim.Claim
	lane  []claim.LaneRecord
	out   workerOutput
}

func newWorker(r rules) func(workerInput) workerOutput {
	w := &worker{rules: r, state: claim.New(claim.Config{Name: "w", Slots: 1})}
	w.take(workerInput{what: "heartbeat"})
	w.take(workerInput{what: "look up"})
	w.take(workerInput{what: "read control"})
	return w.take
}

func (w *worker) now() claim.Now { return claim.Now{Wall: due().Add(w.mono), Mono: w.mono} }

func (w *worker) take(in workerInput) workerOutput {
	w.mono++
	w.out.started = 0
	key := run.Key{ID: theRun, Fence: in.fence}
	switch in.what {
	case "poll":
		polled := claim.Polled{Run: run.Run{ID: theRun, Fence: in.fence, Attempt: 1, NotBefore: due()}}
		w.open = w.state.Decide(run.QueueRuns, []claim.Polled{polled}, w.now())
		if v := w.open.Verdicts[0]; v.Event == run.EventClaimed {
			w.out.claims, w.out.number, w.out.heartbeatAtClaim = in.fence, v.Number, w.out.heartbeat.seq
		}
	case "claim":
		w.out.claims = 0
		w.step(claim.Claimed{Queue: w.open.Queue, Number: w.open.Number})
	case "look up":
		w.asked = w.mono
	case "read control":
		if in.fence > 0 {
			w.step(claim.Controlled{Control: run.Control{Type: run.ControlRecall, Run: theRun, Fence: in.fence, At: due()}})
		}
		w.step(claim.ControlRead{Asked: w.asked})
	case "announce":
		w.out.announces = 0
		w.step(claim.StartingAcked{Key: key})
	case "return":
		w.out.returns = 0
		w.step(claim.Settled{Key: key})
	case "time out":
		w.mono += claim.StartAhead
		w.step(claim.Tick{})
	case "heartbeat":
		w.sendHeartbeat(in.silence)
	}
	return w.out
}

func (w *worker) sendHeartbeat(silence int) {
	b := w.state.Heartbeat(w.now())
	w.out.heartbeat = heartbeat{seq: b.Number}
	if b.Claims.Announces(w.out.number) {
		w.out.heartbeat.announced = w.out.number
	}
	appendRecord := func(name string, at time.Time) {
		w.lane = append(w.lane, claim.LaneRecord{Offset: int64(len(w.lane)), Member: name, At: at})
	}
	for i := 0; i < silence && !w.rules.noGaps; i++ {
		appendRecord("scheduler", schedulerHeartbeat(i).At)
	}
	appendRecord("w", w.now().Wall)
	w.step(claim.HeartbeatAcked{Number: b.Number, Offset: int64(len(w.lane) - 1), Sent: w.mono})
}

func (w *worker) step(in claim.Input) {
	for _, e := range w.state.Step(in, w.now()) {
		switch e := e.(type) {
		case claim.SendStarting:
			w.out.announces = e.Run.Fence
		case claim.SendReturned:
			w.out.returns = e.Run.Fence
		case claim.SendDropped:
			w.out.returns = e.Run.Fence
		case claim.Exec:
			w.out.started = e.Run.Fence
		case claim.ReadLane:
			w.step(claim.LaneRead{ReadLane: e, Records: w.lane[e.From : e.To+1]})
		case claim.LookUpControl:
			if w.rules.noCheck {
				w.step(claim.ControlRead{Asked: w.mono})
			}
		}
	}
}
