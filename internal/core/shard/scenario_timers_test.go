package shard_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// timerTopics has the topics timers and timer-state of a scenario.
type timerTopics struct {
	requests []timer.Record
	written  []timerRecord
	cursor   timer.Cursor
	// next is how far the shard has read the requests.
	next int64
}

// defineTimers reads "timers=2 rate=50/s".
func (p *player) defineTimers(j *job.Job) {
	if p.d.HasArg("timers") {
		j.Timers = &job.Timers{MaxPending: p.number("timers"), Rate: p.arg("rate", "")}
	}
}

// playTimers plays "timer JOB key=K [at=] [id=] [txn=N] [count=N] [command]", which is a cancel without at, "commit txn=N",
// "abort txn=N", "load" and "poll". With `unread`, the shard does not see the record before the next poll.
func (p *player) playTimers() {
	t, r := &p.timers, timer.Record{Producer: int64(p.number("txn"))}
	switch p.d.Cmd {
	case "load":
		loaded := shard.NoTimers()
		loaded.Cursor = t.cursor
		for _, w := range t.written {
			require.NoError(p.t, topic.RestoreTimerState(&loaded, w.key, w.value))
		}
		t.next = t.cursor[0].From
		p.step(loaded)
	case "commit", "abort":
		r.Kind = map[string]timer.Kind{"commit": timer.Commit, "abort": timer.Abort}[p.d.Cmd]
		t.requests = append(t.requests, r)
	case "timer":
		key := p.arg("key", "")
		r.Request = run.TimerRequest{Job: p.subject(), Type: run.TimerCancel, Key: key, ID: p.arg("id", ""), Params: p.givenParams(), Reply: key}
		if p.d.HasArg("at") {
			r.Request.Type, r.Request.At = run.TimerSet, p.clock(p.arg("at", ""))
		}
		if p.d.HasArg("command") {
			p.step(shard.Requested{Request: run.Request{Type: run.RequestTimer, ID: p.d.Pos, Job: r.Request.Job, Timer: &r.Request}})
			return
		}
		if r.Producer > 0 {
			r.Kind = timer.Transactional
		}
		for i := range max(p.number("count"), 1) {
			r.Request.Key = cmp.Or(key, fmt.Sprint(i))
			t.requests = append(t.requests, r)
		}
	}
	if !p.d.HasArg("unread") {
		p.pollTimers()
	}
}

func (p *player) pollTimers() {
	t, in := &p.timers, shard.TimersRead{AsOf: p.now}
	for ; int(t.next) < len(t.requests); t.next++ {
		t.requests[t.next].Offset = t.next
		in.Records = append(in.Records, new(t.requests[t.next]))
	}
	in.Next = map[int32]int64{0: t.next}
	p.step(in)
}

// takeTimers keeps what a Step writes about timers, prints its answers, and names their runs, as in expire!k.
func (p *player) takeTimers(f *shard.Effects) {
	p.timers.written = append(p.timers.written, timerRecords(p.t, f)...)
	if f.TimerCursor != nil {
		p.timers.cursor = f.TimerCursor
	}
	for _, ev := range f.Events {
		if ev.TimerKey != "" {
			p.names[ev.Run] = ev.Job + "!" + ev.TimerKey
		}
	}
	for _, a := range f.TimerAnswers {
		p.say("answer    %s: %s", a.Reply, strings.TrimSpace(string(a.Result)+" "+p.name(a.Run)))
	}
	if n := len(slices.DeleteFunc(slices.Clone(f.Timers), func(w timer.Write) bool { return w.Value != nil })); n > 0 {
		p.say("removed   %d timers", n)
	}
}

// timerRecord is a record of the topic timer-state.
type timerRecord struct {
	key   string
	value []byte
}

func timerRecords(t require.TestingT, f *shard.Effects) (all []timerRecord) {
	topic.EncodeTimers(f, func(key string, value []byte, err error) {
		require.NoError(t, err)
		all = append(all, timerRecord{key, value})
	})
	return all
}
