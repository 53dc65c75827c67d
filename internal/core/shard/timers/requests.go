package timers

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

// maxTimerWrites bounds the requests that a Step applies, and the timers that it removes.
const maxTimerWrites = 2000

// cursorEvery is how often the cursor is written if only other shards have had requests.
const cursorEvery = time.Minute

// Read takes further records of the timers topic, the positions after them, and up to when they are complete.
func (ts *Timers) Read(records []*timer.Record, positions map[int32]int64, asOf, now time.Time) {
	for _, r := range records {
		for _, ended := range ts.inbox.Add(r, now) {
			if j := ts.jobs[ended.Request.Job]; j != nil { // its timer may have waited for the transaction
				held := ts.tableOf(j).Get(ended.Request.Key)
				ts.tableOf(j).Reschedule(held.Key, held.Last().At)
			}
		}
	}
	for partition, next := range positions {
		ts.inbox.Read(partition, next)
	}
	ts.asOf = asOf
}

// SaveCursor has this Step write the cursor if it has moved.
func (ts *Timers) SaveCursor() { ts.cursorAt = time.Time{} }

func (ts *Timers) applyInbox(now time.Time) {
	handled := 0
	for ; !ts.inbox.Empty() && handled < maxTimerWrites && !ts.store.Full(); handled++ {
		ts.handle(ts.inbox.Pop(), false, now)
	}
	if !ts.inbox.Empty() {
		ts.wakeAt(now)
	}
	if handled > 0 || now.Sub(ts.cursorAt).Abs() >= cursorEvery {
		if c := ts.inbox.Cursor(); !maps.Equal(c, ts.cursor) {
			ts.store.Out.TimerCursor, ts.cursor, ts.cursorAt = c, c, now
		}
	}
}

// Request keeps a request from the commands topic for advanceTimers.
func (ts *Timers) Request(j *store.Job, r run.Request, now time.Time) {
	ts.Open(j)
	switch st := *j.State.Timers; {
	case r.Timer == nil || r.Timer.Job != j.Name || r.Timer.CheckForm() != nil:
		ts.store.RefuseRequest(r, run.ReasonInvalidRequest, now)
	case len(st.Commands) >= jobstate.MaxTimerCommands:
		ts.store.RefuseRequest(r, run.ReasonQueueFull, now)
	default:
		st.Commands = append(slices.Clone(st.Commands), *r.Timer)
		j.State.Timers = &st
		ts.applyCommands(j, now)
	}
}

func (ts *Timers) applyCommands(j *store.Job, now time.Time) {
	st := *j.State.Timers
	if ts.tables == nil || len(st.Commands) == 0 {
		return
	}
	for _, r := range st.Commands {
		ts.handle(&timer.Record{Request: r, Letter: run.DeadLetter{Key: []byte(j.Name)}}, true, now)
	}
	st = *j.State.Timers
	st.Commands, j.State.Timers = nil, &st
	ts.store.Write(j)
}

// handle applies a request, or writes its dead letter. Only a command may set a timer of any job.
func (ts *Timers) handle(r *timer.Record, command bool, now time.Time) {
	const longest = 300 // characters of a reason
	answer := timer.Answer{Result: timer.Invalid, Why: r.Letter.Reason}
	if answer.Why == "" {
		answer = ts.apply(r, command, now)
	}
	if answer.Why != "" {
		answer.Why = fmt.Sprintf("%.*s", longest, answer.Why)
		letter := r.Letter
		letter.At, letter.By, letter.Reason = now.UTC(), ts.store.Config.By, run.ReasonTimerRefused+": "+answer.Why
		ts.store.DeadLetter(store.Dead{Letter: letter})
	}
	answer.Reply = r.Request.Reply
	if answer.Reply != "" {
		ts.store.Out.TimerAnswers = append(ts.store.Out.TimerAnswers, answer)
	}
	ts.store.Out.TimerResults = append(ts.store.Out.TimerResults, answer.Result)
}

func (ts *Timers) apply(record *timer.Record, command bool, now time.Time) timer.Answer {
	r := &record.Request
	j := ts.store.Job(r.Job)
	if why := ts.whyNoTimer(j, r, command, now); why != "" {
		return timer.Answer{Result: timer.Invalid, Why: why}
	}
	ts.Open(j)
	ts.noteDefaults(j, now)
	table := ts.tableOf(j)
	t := table.Get(r.Key)
	if t.State() == "" && r.Type == run.TimerSet && j.State.Timers.JobDeleted {
		t = ts.tables.Recall(timer.Name{Job: j.Name, Key: r.Key})
	}
	if doubt := j.State.Timers.Doubt; record.Timestamp > 0 && record.Timestamp <= doubt.UnixMilli() {
		now = doubt // the request may have been applied after the backup, and its timer may have fired
	}
	before := t.Last()
	result, changed := t.ApplyFrom(ts.inbox.OriginOf(record), r, now)
	switch {
	case result == timer.Set && table.Pending() >= j.Def.Timers.Limit():
		return timer.Answer{Result: timer.Full, Why: fmt.Sprintf("%s has its maximum of %d pending timers; raise timers.max_pending", j.Name, j.Def.Timers.Limit())}
	case result == timer.Set && ts.tables.Full():
		return timer.Answer{Result: timer.Full, Why: fmt.Sprintf("the timers in the shard of %s take %d GiB; spread them over further jobs", j.Name, timer.MaxStoreBytes>>30)}
	case changed:
		ts.store.Out.Timers = append(ts.store.Out.Timers, table.Put(&t))
	}
	if result == timer.Replaced || result == timer.Cancelled {
		ts.skipRequeue(j, before, run.ReasonCancelled, now)
	}
	return timer.Answer{Result: result, State: t.State(), At: t.Last().At, Run: t.Last().Run, Paused: j.Def != nil && j.Paused(), Held: j.State.HoldNames()}
}

// whyNoTimer returns why a request is invalid, or "". j may be nil. A timer that exists can always be cancelled.
func (ts *Timers) whyNoTimer(j *store.Job, r *run.TimerRequest, command bool, now time.Time) string {
	switch {
	case j != nil && j.State.Timers != nil && r.Type == run.TimerCancel:
		return ""
	case ts.store.IsAside(r.Job), j != nil && j.Unreadable:
		return "the job " + r.Job + " is set aside or cannot be read; see belfry status"
	case j == nil || j.Def == nil:
		return fmt.Sprintf("there is no job %q", r.Job)
	case j.Def.Timers == nil && !command && r.Type == run.TimerSet:
		return "the job " + r.Job + " takes no timers; give it the field timers: {}"
	}
	if err := r.Check(j.Def.Params, now); err != nil {
		return err.Error()
	}
	return ""
}

// noteDefaults keeps the defaults that an edit has replaced, if timers may need them.
func (ts *Timers) noteDefaults(j *store.Job, now time.Time) {
	if j.Def == nil || j.State.Timers.Defaults.Current(j.Def.Params) {
		return
	}
	st := *j.State.Timers
	if !slices.ContainsFunc(ts.tables.Tables(j.Name), func(t *timer.Table) bool { return t.Pending() > 0 }) {
		st.Defaults = nil
	}
	st.Defaults, j.State.Timers = st.Defaults.Edited(j.Def.Params, now), &st
	ts.store.Write(j)
}
