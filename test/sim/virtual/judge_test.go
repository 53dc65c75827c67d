//go:build synctests

package virtual

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/test/harness/site"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// unfinished describes what must still happen after the faults, which ended at until.
func (t *trial) unfinished(until time.Time) (all []string) {
	for _, request := range t.users.pending() {
		all = append(all, "the server never acknowledged "+request)
	}
	runs := t.runsByOrder()
	for _, o := range t.users.sent() {
		wanted := !o.accepted.IsZero() && o.cancelled.IsZero()
		if wanted && len(runs[o.id]) == 0 {
			all = append(all, fmt.Sprintf("%s of %s was acknowledged at %s, and never started", o.id, o.job, clock(o.accepted)))
		}
	}
	for name, j := range t.jobs {
		caughtUp := slices.ContainsFunc(t.startsOf(name), func(s start) bool { return s.due.After(until) })
		if j.Schedule != "" && j.Kafka == nil && !caughtUp {
			all = append(all, name+" has not run since the faults ended")
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if n := t.ledger.Open(until); n > 0 {
		all = append(all, fmt.Sprintf("%d runs have not ended", n))
	}
	for _, ev := range t.dead {
		wanted := ev.Job == failingJob && !ev.At.After(until) && !t.deletedWithNotices(ev.At)
		if wanted && !t.users.notified(string(ev.Run)) {
			all = append(all, fmt.Sprintf("run %s failed at %s, and no notice arrived", ev.Run, clock(ev.At)))
		}
	}
	return all
}

// deletedWithNotices reports whether a notice of that time may have been in its topic, undelivered, when
// that was deleted.
//
// docs/reference/kafka.md: "notices, audit, output.*, dead, dead.* | Their records".
func (t *trial) deletedWithNotices(at time.Time) bool {
	deleted := t.recreated[t.names.Notices()]
	return !at.After(deleted) && deleted.Sub(at) < 2*time.Second
}

// runsByOrder returns the runs whose commands have started for each order.
func (t *trial) runsByOrder() map[string][]run.ID {
	t.mu.Lock()
	defer t.mu.Unlock()
	runs := map[string][]run.ID{}
	for _, s := range t.starts {
		if !slices.Contains(runs[s.order], s.run) {
			runs[s.order] = append(runs[s.order], s.run)
		}
	}
	return runs
}

// judge holds the commands' journal against the topics and the users' orders. All processes have stopped.
func (t *trial) judge(from, until time.Time) {
	e, err := site.Collect(t.read, t.names, []string{cluster})
	require.NoError(t.t, err)
	e.From, e.Until, e.Lines = from.UTC().Round(0), until.UTC().Round(0), t.lines
	e.Messages, e.Notices, e.Timers = t.messages(), t.notices(), t.timers()
	e.Requests = withoutRepetitions(e.Requests)
	e.Faults = []check.Fault{{Name: "wrong answers", From: e.From, Until: e.Collected, Landed: true}}
	e.Limits = check.Limits{MinStarts: 20, MinNeeds: 1, Skew: 50 * time.Millisecond, Kill: time.Second}
	r, err := check.Judge(e)
	require.NoError(t.t, err)
	for _, v := range r.Violations {
		t.failf("%s", v)
	}
	for _, why := range r.Why {
		t.failf("%s", why)
	}
	if min(r.Messages, r.Permits, r.Timers, len(t.users.notices)) == 0 {
		t.failf("a part of the load is missing: %d messages, %d permits, %d timers, %d notices", r.Messages, r.Permits, r.Timers, len(t.users.notices))
	}
	t.t.Logf("%s: %d due times, %d starts, %d timers, %d messages", until.Sub(from).Round(time.Second), r.Dues, r.Starts, r.Timers, r.Messages)

	t.judgeOrders()
	t.judgeHistory()
	t.judgeKinds()
	for _, ev := range e.Events {
		if ev.Reason == run.ReasonNoQueue {
			t.failf("run %s of %s ended at %s as %s, although its queue exists", ev.Run, ev.Job, clock(ev.At), ev.Reason)
		}
	}
}

// withoutRepetitions keeps the first request of each ID. Users repeat a request whose answer was an
// error, although it may have been written, and the shard then rightly ignores the second.
//
// docs/internals/protocol.md: "A repeated id has no effect for 24 hours".
func withoutRepetitions(requests []check.Request) []check.Request {
	seen := map[string]bool{}
	return slices.DeleteFunc(requests, func(r check.Request) bool {
		repeated := seen[r.ID]
		seen[r.ID] = true
		return repeated
	})
}

// judgeOrders requires that no order starts two runs, and that a timer that was cancelled in time starts none.
func (t *trial) judgeOrders() {
	runs := t.runsByOrder()
	for _, o := range t.users.sent() {
		if len(runs[o.id]) > 1 {
			t.failf("%s of %s started the runs %s", o.id, o.job, runs[o.id])
		}
		if !o.cancelled.IsZero() && o.cancelled.Before(o.at) && len(runs[o.id]) > 0 {
			t.failf("%s was cancelled at %s, and fired at %s all the same", o.id, clock(o.cancelled), clock(o.at))
		}
	}
}

// judgeHistory requires that the server has kept its history. A new one lacks what Kafka has deleted.
func (t *trial) judgeHistory() {
	aside, err := filepath.Glob(filepath.Join(t.data, "history.db.*"))
	require.NoError(t.t, err)
	if len(aside) > 0 {
		t.failf("the server has set its history aside as %s", filepath.Base(aside[0]))
	}
}

// judgeKinds requires that the table has every kind of request that was sent.
func (t *trial) judgeKinds() {
	for key := range t.relay.sent.Range {
		listed := slices.ContainsFunc(table(), func(k kind) bool { return k.key == key && len(k.rows(t.version)) > 0 })
		if !listed {
			t.failf("Belfry sends %s to Kafka %s. Add it to the table", key.(kmsg.Key).Name(), t.version)
		}
	}
}

// messages returns the messages that a read_committed consumer sees.
func (t *trial) messages() (all []check.Message) {
	require.NoError(t.t, t.read(messageTopic, func(r *kgo.Record) error {
		headers := map[string]string{}
		for _, h := range r.Headers {
			headers[h.Key] = string(h.Value)
		}
		attempt, _ := strconv.Atoi(headers["Belfry-Attempt"])
		fence, err := strconv.ParseInt(headers["Belfry-Fence"], 10, 64)
		all = append(all, check.Message{Job: headers["Belfry-Job"], Run: run.ID(headers["Belfry-Run-Id"]), Attempt: attempt, Fence: fence})
		return err
	}))
	return all
}

// notices returns the notices that shards have written, or none if their topic has lost some.
func (t *trial) notices() (all []run.Notice) {
	if _, emptied := t.recreated[t.names.Notices()]; emptied {
		return nil
	}
	require.NoError(t.t, t.read(t.names.Notices(), func(r *kgo.Record) error {
		n, err := topic.DecodeNotice(r.Value)
		if n.Target == "" && n.Job != "" { // not the result of a delivery
			all = append(all, n)
		}
		return err
	}))
	return all
}

// timers returns the acknowledged requests for timers.
func (t *trial) timers() (all []check.TimerRequest) {
	for _, o := range t.users.sent() {
		if o.job != timerJob || o.accepted.IsZero() {
			continue
		}
		set := run.TimerRequest{Job: o.job, Type: run.TimerSet, Key: o.id, At: o.at, Params: map[string]string{check.TimerParam: o.id}}
		all = append(all, check.TimerRequest{TimerRequest: set, Committed: o.accepted})
		if !o.cancelled.IsZero() {
			all = append(all, check.TimerRequest{TimerRequest: run.TimerRequest{Job: o.job, Type: run.TimerCancel, Key: o.id}, Committed: o.cancelled})
		}
	}
	return all
}
