package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/test/sim/check"
)

const (
	// messageWait is how long a worker waits for a step of a message's transaction.
	messageWait = 12 * time.Second
	// messageTimeout is when the coordinator aborts that transaction: so late that nothing
	// can rely on it.
	messageTimeout = 45 * time.Second
	// messageFault is the chance that a worker is frozen or killed before a step of it.
	messageFault = 0.004
)

// randomMessageJob returns a job that sends a message every few seconds.
func (p *users) randomMessageJob(name string) job.Job {
	j := p.randomJob(name)
	j.Action = job.Action{Kafka: &job.Message{Topic: "ticks"}}
	j.Schedule, j.Seconds, j.OnLost = "*/5 * * * * *", true, ""
	j.Overlap = pick(p.w, job.OverlapAllow, job.OverlapAllow, job.OverlapSkip, job.OverlapReplace)
	return j.WithDefaults()
}

// callSlots returns the number of the worker's call slots. Each has a transactional ID.
func (k *worker) callSlots() int { return 4 * k.w.cfg.Messages }

func (k *worker) executors() map[job.Kind]run.Capabilities {
	return map[job.Kind]run.Capabilities{job.KindExec: {Detaches: true}, job.KindKafka: {Call: true, EndsWithWorker: true}}
}

// messages returns one of the transactional IDs with which a worker sends messages.
func (w *world) messages(worker string, i int) *transactional {
	return w.transactional(fmt.Sprintf("worker.%s.messages.%d", worker, i), messageTimeout)
}

// delivery is an attempt to send a message, in a transaction of its own. It takes the steps of
// package message.
type delivery struct {
	k     *worker
	p     *process
	id    int
	txn   *transactional
	epoch int
}

func (k *worker) sendMessage(p *process) {
	d := &delivery{k: k, p: p, id: slices.Index(k.sending, false)}
	k.w.trace(k.name, p.r.Job, p.r.ID, "SENDS attempt %d fence %d", p.r.Attempt, p.r.Fence)
	if d.id < 0 || k.w.mutant.AskFirst && d.mayCommit() == claim.Abort {
		d.report()
		return
	}
	if long := k.w.pauseSender; long > 0 {
		k.w.pauseSender = 0
		k.pause(long)
	}
	k.sending[d.id], d.txn = true, k.w.messages(k.name, d.id)
	d.step(func(answer func(error)) {
		d.txn.init(func(epoch int) {
			d.epoch = epoch
			answer(nil)
		})
	}, d.unlessFailed(d.writeMessage))
}

// step sends a request to the coordinator, and calls next once: with the answer, or with an error
// if none comes in time. The worker may be frozen or killed first.
func (d *delivery) step(serve func(answer func(error)), next func(error)) {
	k, w := d.k, d.k.w
	if w.cfg.FaultEvery > 0 && w.now < w.cfg.Span-10*time.Second && w.chance(messageFault) {
		if long := w.upTo(75 * time.Second); w.chance(0.7) {
			w.freeze(k.node, long)
		} else {
			w.stopNode(k.node, "crash", long)
		}
	}
	answered := false
	once := func(err error) {
		if !answered {
			answered = true
			next(err)
		}
	}
	k.after(0, func() {
		k.after(messageWait, func() { once(errUnknown) })
		lost := w.loses(k.node)
		if lost && w.coin() {
			return
		}
		k.request(d.txn.at, func(answer func(func())) {
			serve(func(err error) {
				if !lost {
					answer(func() { once(err) })
				}
			})
		})
	})
}

// unlessFailed returns a function that aborts after an error, and otherwise calls next.
func (d *delivery) unlessFailed(next func()) func(error) {
	return func(err error) {
		if err != nil {
			d.abort()
			d.report()
			return
		}
		next()
	}
}

func (d *delivery) write(p *partition, value any, next func()) {
	batches := []batchOf{{p, []record{{key: d.p.r.Job, value: value}}}}
	d.step(func(answer func(error)) { d.txn.write(d.k.node, d.epoch, batches, answer) }, d.unlessFailed(next))
}

func (d *delivery) writeMessage() {
	r := &d.p.r
	d.write(d.k.w.partition("ticks", 0), check.Message{Job: r.Job, Run: r.ID, Attempt: r.Attempt, Fence: r.Fence}, d.writeFinished)
}

func (d *delivery) writeFinished() {
	if d.k.w.mutant.FinishedApart {
		d.commit()
		return
	}
	ev, _, _ := d.k.author().Report(claim.SendFinished{Run: d.p.r, Outcome: run.Outcome{State: run.StateSucceeded}}, d.k.wall())
	d.write(d.k.w.partition("events", d.p.r.Shard), ev, func() {
		d.k.step(claim.Written{Key: d.p.r.Key()})
		d.commit()
	})
}

func (d *delivery) mayCommit() claim.Permission { return d.k.st.MayCommit(d.p.r.Key(), d.k.now()) }

func (d *delivery) commit() {
	k, r, m := d.k, &d.p.r, &d.k.w.mutant
	permission := d.mayCommit()
	if m.CommitUnasked || m.AskFirst {
		permission = claim.Commit
	}
	switch permission {
	case claim.Abort:
		d.abort()
		d.report()
		return
	case claim.AskAgain:
		k.awaitingStep = append(k.awaitingStep, d.commit)
		return
	case claim.Commit:
	}
	d.step(func(answer func(error)) { d.txn.end(d.epoch, true, answer) }, func(err error) {
		k.w.trace(k.name, r.Job, r.ID, "has sent the commit of fence %d: %v", r.Fence, err)
		if err != nil {
			d.abort()
		} else {
			k.sending[d.id] = false
		}
		if m.FinishedApart && err == nil {
			k.reportExit(d.p, run.Outcome{State: run.StateSucceeded})
			return
		}
		delete(k.running, r.Key())
		k.step(claim.Committed{Key: r.Key()})
	})
}

// abort initialises the transactional ID again, and then frees it.
func (d *delivery) abort() {
	d.k.request(d.txn.at, func(answer func(func())) {
		d.txn.init(func(int) { answer(func() { d.k.sending[d.id] = false }) })
	})
}

// report ends an attempt whose commit was not sent.
func (d *delivery) report() {
	o := run.Outcome{State: run.StateLost, ExitCode: run.NoExitCode, Reason: run.ReasonNotSent, RetryAfter: time.Second}
	switch {
	case d.p.killed:
		o = run.Outcome{State: run.StateCancelled, ExitCode: run.NoExitCode}
	case d.k.w.mutant.GiveUpMessage:
		o.State = run.StateFailed
	}
	d.k.reportExit(d.p, o)
}
