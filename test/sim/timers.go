package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// WithTimers returns a world like WithMessages in which an application sets, replaces and cancels timers,
// with and without transactions.
func WithTimers(seed uint64) Config {
	c := Small(seed)
	c.Timers, c.Jobs, c.Messages, c.Clocks = true, 2, 1, min(c.Clocks, time.Second)
	return c
}

// beginTimers applies the jobs with timers, which users only pause, and starts the application.
func (p *users) beginTimers() {
	w, orders := p.w, 40
	if w.cfg.Admission {
		orders = 15
	}
	for _, j := range []job.Job{
		{Name: "expire", Action: job.Action{Kafka: &job.Message{Topic: "expired"}}},
		{Name: "remind", Schedule: pick(w, "", "* * * * *"), Action: job.Action{Command: []string{"true"}}, Overlap: pick(w, job.OverlapAllow, job.OverlapSkip, job.OverlapReplace)},
	} {
		if w.cfg.Admission {
			j.Action = job.Action{Command: []string{"true"}}
		}
		j.Cluster, j.Timers, j.Params = w.clusters()[0], &job.Timers{}, job.Params{check.TimerParam: {}}
		if j.Kafka == nil && w.cfg.Seed%3 == 0 {
			j.Timers.Rate = "2/s"
		}
		if j = j.WithDefaults(); w.cfg.Admission {
			p.combine(&j)
		}
		p.jobs[j.Name] = j
		p.apply(j.Name)
		for i := range orders {
			w.after(4*time.Second+w.upTo(w.cfg.Span-time.Minute), func() { p.useTimer(j.Name, fmt.Sprint("order ", i)) })
		}
		if w.chance(0.3) {
			w.after(w.upTo(w.cfg.Span), func() { p.request(run.Request{Type: run.RequestPause, Job: j.Name}) })
			for wait := time.Minute; wait <= 3*time.Minute; wait += 30 * time.Second { // Kafka may still be away
				resume := func() { p.request(run.Request{Type: run.RequestResume, Job: j.Name}) }
				w.after(w.cfg.Span+wait, func() {
					if resume(); wait == 3*time.Minute && w.away > w.now {
						w.after(w.away-w.now+time.Second, resume)
					}
				})
			}
		}
	}
}

// useTimer sets a timer. Then it may replace it, cancel it or repeat the request, often just before its time.
func (p *users) useTimer(name, key string) {
	w := p.w
	due := w.now + w.upTo(30*time.Second) - 3*time.Second
	set := func(at time.Duration) run.TimerRequest {
		return run.TimerRequest{Job: name, Type: run.TimerSet, Key: key, At: w.real(at), Params: map[string]string{check.TimerParam: fmt.Sprint(w.serial())}}
	}
	first := set(due)
	p.sendTimer(first, func() {
		next := pick(w, first, first, set(due+w.upTo(20*time.Second)), run.TimerRequest{Job: name, Type: run.TimerCancel, Key: key})
		if w.chance(0.8) {
			w.at(due+pick(w, -time.Minute, -time.Second, -100*time.Millisecond, 5*time.Second), func() { p.sendTimer(next, func() {}) })
		}
	})
}

// sendTimer writes a request, and calls done when the application knows its outcome.
func (p *users) sendTimer(r run.TimerRequest, done func()) {
	w, log := p.w, p.w.partition("timers", 0)
	sent := &check.TimerRequest{TimerRequest: r}
	w.timers = append(w.timers, sent)
	acknowledged := func() {
		sent.Committed = w.real(w.now)
		w.trace("users", r.Job, "", "%s %s for %s", r.Type, r.Key, clock(r.At))
		done()
	}
	if w.coin() {
		log.append(nil, false, acknowledged, record{value: r})
		return
	}
	txn, end := w.transactional(fmt.Sprint("application.", w.serial()), 2*time.Minute), w.rng.IntN(10)
	epoch := txn.epoch // a timeout raises it
	txn.write(nil, epoch, []batchOf{{log, []record{{value: r}}}}, func(err error) {
		if err != nil || end == 0 {
			return // it is left open
		}
		txn.end(epoch, end > 2, func(err error) {
			if err == nil && end > 2 {
				acknowledged()
			}
		})
	})
}

// loadTimers gives the core the shard's timers, and then follows the requests.
func (t *term) loadTimers(recs []record, _ int64) {
	fault, loaded := t.w.mutant.Timers, shard.NoTimers()
	for _, r := range recs {
		value, _ := r.value.([]byte)
		var err error
		if r.key != timer.CursorKey && !fault.LoseTimers {
			err = topic.RestoreTimerState(&loaded, r.key, value)
		} else if r.key == timer.CursorKey {
			var progress topic.TimerProgress
			progress, err = topic.DecodeTimerProgress(value)
			loaded.Cursor = progress.Cursor
		}
		if err != nil {
			t.w.err = err
		}
	}
	from := loaded.Cursor[0].From
	if fault.SkipRequests {
		from = t.w.partition("timers", 0).high
	}
	t.state.Intake.Take([]shard.Input{loaded}, shard.Offsets{})
	t.scheduleStep()
	t.pollTimers(from)
}

// pollTimers fetches the requests from an offset on, again and again.
func (t *term) pollTimers(from int64) {
	log, asked := t.w.partition("timers", 0), t.s.wall()
	t.s.request(log, func(answer func(func())) {
		in := shard.TimersRead{Next: map[int32]int64{0: log.high}, AsOf: asked}
		if t.w.mutant.Timers.ShortFetch {
			in.Next[0] = min(log.high, from+1)
		}
		for i := from; i < in.Next[0]; i++ {
			if r := t.timerRecord(&log.recs[i]); r != nil {
				in.Records = append(in.Records, r)
			}
		}
		answer(func() {
			if t.closed {
				return
			}
			due := t.state.Core.TimersDue()
			timerIsDue := !due.IsZero() && !in.AsOf.Before(due)
			if len(in.Records) > 0 || timerIsDue {
				t.state.Intake.Take([]shard.Input{in}, shard.Offsets{})
				t.scheduleStep()
			}
			t.s.after(t.w.upTo(time.Second), func() { t.pollTimers(in.Next[0]) })
		})
	})
}

// timerRecord returns a marker or a request of the shard, or else nil.
func (t *term) timerRecord(r *record) *timer.Record {
	fault, out := t.w.mutant.Timers, &timer.Record{Offset: r.offset}
	if r.txn != nil && !fault.IgnoreTransactions {
		_, _ = fmt.Sscanf(r.txn.id.name, "application.%d", &out.Producer) // sendTimer has made the name
		out.Kind = timer.Transactional
	}
	if r.marker {
		if out.Kind = timer.Abort; r.txn.state == txnCommitted {
			out.Kind = timer.Commit
		}
		return out
	}
	out.Request = r.value.(run.TimerRequest)
	if out.Request.At = out.Request.At.Add(-fault.Early); fault.RepeatIsNew {
		out.Request.At = out.Request.At.Add(time.Duration(r.offset) * time.Millisecond)
	}
	if topic.Partition(out.Request.Job, t.w.cfg.Shards) != t.shard {
		return nil
	}
	return out
}

// addTimers passes the records for timer-state to add.
func (t *term) addTimers(f shard.Effects, add func(*partition, record)) {
	if t.w.mutant.Timers.ForgetFired && slices.Contains(f.TimerResults, timer.Fired) {
		f.Timers = nil
	}
	topic.EncodeTimers(&f, func(key string, value []byte, _ error) {
		add(t.w.partition("timer-state", t.shard), record{key: key, value: value})
	})
}

// TimerFault is a planted fault of timers. Breaks is the rule that must find it.
type TimerFault struct {
	Breaks check.Rule

	LoseTimers, SkipRequests, ForgetFired, RepeatIsNew, IgnoreTransactions, ShortFetch bool
	Early                                                                              time.Duration
}

// timerMutants returns the planted faults that the simulator must find in the worlds of WithTimers.
func timerMutants() []Mutant {
	return []Mutant{
		{Name: "lose-timers", What: "a take-over loads no timers", Timers: TimerFault{Breaks: check.RuleTimerLost, LoseTimers: true}},
		{Name: "skip-requests", What: "a take-over reads the requests from their end", Timers: TimerFault{Breaks: check.RuleTimerLost, SkipRequests: true}},
		{Name: "forget-fired", What: "a firing is not in the transaction of its run", Timers: TimerFault{Breaks: check.RuleTimerTwice, ForgetFired: true}},
		{Name: "repeat-is-new", What: "a repeated request counts as a new one", Timers: TimerFault{Breaks: check.RuleTimerTwice, RepeatIsNew: true}},
		{Name: "ignore-transactions", What: "requests count before they are committed", Timers: TimerFault{Breaks: check.RuleTimerGone, IgnoreTransactions: true}},
		{Name: "fire-unread", What: "a timer fires before the requests are read to their end", Timers: TimerFault{Breaks: check.RuleTimerGone, ShortFetch: true}},
		{Name: "fire-early", What: "timers fire a second early", Timers: TimerFault{Breaks: check.RuleEarly, Early: time.Second}},
	}
}
