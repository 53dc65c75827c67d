package shard

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

// Timers are not part of their job's state. The shell loads them after the shard has begun to decide, so
// that only timers wait for that. This file applies the requests, and timer_fire.go fires what is due.

const (
	// maxTimerWrites bounds the requests that a Step applies, and the timers that it removes.
	maxTimerWrites = 2000
	// summaryEvery is how often a job's state is written only because its timers have changed. With
	// fewer than fewTimers and no runs, it is written at once: a person may be looking at the count.
	summaryEvery, fewTimers = time.Second, 1000
	// cursorEvery is how often the cursor is written if only other shards have had requests.
	cursorEvery = time.Minute
)

// TimersLoaded gives a shard what its partition of timer-state has.
type TimersLoaded struct {
	Store  *timer.Store
	Parked jobstate.ParkedByJob
	Cursor timer.Cursor
}

// NoTimers returns the TimersLoaded of an empty partition.
func NoTimers() TimersLoaded {
	return TimersLoaded{Store: &timer.Store{}, Parked: jobstate.ParkedByJob{}}
}

// TimersRead has further records of the timers topic: the shard's own requests, and the markers. Next is how
// far each partition is read. With them, the shard has all that was in the log at AsOf, by its own clock.
type TimersRead struct {
	Records []*timer.Record
	Next    map[int32]int64
	AsOf    time.Time
}

func (TimersLoaded) input() {}
func (TimersRead) input()   {}

// timers is what a shard knows about timers. store is nil until they are loaded.
type timers struct {
	store  *timer.Store
	parked jobstate.ParkedByJob
	inbox  *timer.Inbox
	asOf   time.Time
	// jobs has the jobs with a TimerState.
	jobs map[string]*shardJob
	// next has the earliest start that timers.rate allows, by job. queued has the jobs whose due timers wait for a place.
	next   map[string]time.Time
	queued map[string]bool
	// waits says why the due timers of a job have not fired in this Step. excused says until when they were
	// last held back for a reason that makes nobody late.
	waits   map[string]run.Reason
	excused map[string]time.Time
	// cursor was written at cursorAt, and the last summaries at summaryAt.
	cursor              timer.Cursor
	cursorAt, summaryAt time.Time
	// wake is when there is more to do without an input. wanted is the result of TimersDue.
	wake, wanted time.Time
}

func newTimers() timers {
	return timers{
		jobs:    map[string]*shardJob{},
		next:    map[string]time.Time{},
		queued:  map[string]bool{},
		waits:   map[string]run.Reason{},
		excused: map[string]time.Time{},
	}
}

// HasTimers reports whether a job of the shard has timers, or may get some.
func (s *Shard) HasTimers() bool { return len(s.timers.jobs) > 0 }

// TimersBusy reports whether the shard has yet to apply requests. The shell gives it no more until it has.
func (s *Shard) TimersBusy() bool { return s.timers.store != nil && !s.timers.inbox.Empty() }

// TimersDue returns the next AsOf with which a timer could fire, or zero.
func (s *Shard) TimersDue() time.Time { return s.timers.wanted }

// openTimers gives j a TimerState if it has none.
func (s *Shard) openTimers(j *shardJob) {
	if j.st.Timers == nil {
		j.st.Timers, s.timers.jobs[j.name] = &jobstate.TimerState{}, j
		s.write(j)
	}
}

func (s *Shard) tableOf(j *shardJob) *timer.Table {
	return s.timers.store.Current(j.name, j.st.Timers.Epoch)
}

// noteDefaults keeps the defaults that an edit has replaced, if timers may need them.
func (s *Shard) noteDefaults(j *shardJob, now time.Time) {
	if j.def == nil || j.st.Timers.Defaults.Current(j.def.Params) {
		return
	}
	st := *j.st.Timers
	if !slices.ContainsFunc(s.timers.store.Tables(j.name), func(t *timer.Table) bool { return t.Pending() > 0 }) {
		st.Defaults = nil
	}
	st.Defaults, j.st.Timers = st.Defaults.Edited(j.def.Params, now), &st
	s.write(j)
}

func (s *Shard) loadTimers(in TimersLoaded, now time.Time) {
	t := &s.timers
	t.store, t.parked, t.inbox = in.Store, in.Parked, timer.NewInbox(in.Cursor)
	t.asOf, t.cursor, t.cursorAt = time.Time{}, nil, time.Time{}
	for _, name := range slices.Sorted(maps.Keys(in.Parked)) {
		s.openTimers(s.jobOrNew(name, now))
	}
	for _, name := range slices.Sorted(maps.Keys(t.jobs)) {
		s.parkRetries(t.jobs[name]) // an older release may have filled the state
	}
	for _, name := range in.Store.Jobs() {
		if len(in.Store.Tables(name)) > 0 {
			s.openTimers(s.jobOrNew(name, now))
		}
	}
}

func (s *Shard) readTimers(in TimersRead, now time.Time) {
	t := &s.timers
	for _, r := range in.Records {
		for _, ended := range t.inbox.Add(r, now) {
			if j := t.jobs[ended.Request.Job]; j != nil { // its timer may have waited for the transaction
				held := s.tableOf(j).Get(ended.Request.Key)
				s.tableOf(j).Reschedule(held.Key, held.Last().At)
			}
		}
	}
	for partition, next := range in.Next {
		t.inbox.Read(partition, next)
	}
	t.asOf = in.AsOf
}

// requestTimer keeps a request from the commands topic for advanceTimers.
func (s *Shard) requestTimer(j *shardJob, r run.Request, now time.Time) {
	s.openTimers(j)
	switch st := *j.st.Timers; {
	case r.Timer == nil || r.Timer.Job != j.name || r.Timer.CheckForm() != nil:
		s.refuseRequest(r, run.ReasonInvalidRequest, now)
	case len(st.Commands) >= jobstate.MaxTimerCommands:
		s.refuseRequest(r, run.ReasonQueueFull, now)
	default:
		st.Commands = append(slices.Clone(st.Commands), *r.Timer)
		j.st.Timers = &st
		s.applyCommands(j, now)
	}
}

func (s *Shard) applyCommands(j *shardJob, now time.Time) {
	st := *j.st.Timers
	if s.timers.store == nil || len(st.Commands) == 0 {
		return
	}
	for _, r := range st.Commands {
		s.handleTimer(&timer.Record{Request: r, Letter: run.DeadLetter{Key: []byte(j.name)}}, true, now)
	}
	st = *j.st.Timers
	st.Commands, j.st.Timers = nil, &st
	s.write(j)
}

// advanceTimers comes after the due times of a Step, and uses the room that they have left.
func (s *Shard) advanceTimers(now time.Time) {
	t := &s.timers
	if t.store == nil || !s.loaded {
		return
	}
	t.wake, t.wanted = time.Time{}, time.Time{}
	clear(t.queued)
	clear(t.waits)
	maps.DeleteFunc(t.next, func(_ string, at time.Time) bool { return at.Before(now) })
	handled := 0
	for ; !t.inbox.Empty() && handled < maxTimerWrites && s.out.Records() < maxEffects; handled++ {
		s.handleTimer(t.inbox.Pop(), false, now)
	}
	if !t.inbox.Empty() {
		t.wakeAt(now)
	}
	if handled > 0 || now.Sub(t.cursorAt).Abs() >= cursorEvery {
		if c := t.inbox.Cursor(); !maps.Equal(c, t.cursor) {
			s.out.TimerCursor, t.cursor, t.cursorAt = c, c, now
		}
	}
	// The job whose timers have waited longest comes first.
	jobs := slices.SortedFunc(maps.Values(t.jobs), func(a, b *shardJob) int {
		return cmp.Or(a.st.Timers.Next.Compare(b.st.Timers.Next), cmp.Compare(a.name, b.name))
	})
	summarise := now.Sub(t.summaryAt).Abs() >= summaryEvery
	for _, j := range jobs {
		if s.decides(j) {
			s.noteDefaults(j, now)
			s.applyCommands(j, now)
			s.fireTimers(j, now)
		}
		if s.aside[j.name] == "" {
			s.unparkRetries(j, now)
			s.removeTimers(j, now)
			s.forgetResults(j, now)
			s.summariseTimers(j, summarise, now)
		}
		if !j.touched && s.waitingTimer(j) != nil { // checkTouched has the others
			s.checkHealth(j, now)
		}
	}
}

// wakeAt asks for a Step just after a time, so that the shell gathers other inputs before it.
func (t *timers) wakeAt(at time.Time) {
	t.wake = instant.Sooner(t.wake, at.Add(time.Millisecond))
}

// handleTimer applies a request, or writes its dead letter. Only a command may set a timer of any job.
func (s *Shard) handleTimer(r *timer.Record, command bool, now time.Time) {
	const longest = 300 // characters of a reason
	answer := timer.Answer{Result: timer.Invalid, Why: r.Letter.Reason}
	if answer.Why == "" {
		answer = s.applyTimer(r, command, now)
	}
	if answer.Why != "" {
		answer.Why = fmt.Sprintf("%.*s", longest, answer.Why)
		letter := r.Letter
		letter.At, letter.By, letter.Reason = now.UTC(), s.cfg.By, run.ReasonTimerRefused+": "+answer.Why
		s.out.Dead = append(s.out.Dead, Dead{Letter: letter})
	}
	answer.Reply = r.Request.Reply
	if answer.Reply != "" {
		s.out.TimerAnswers = append(s.out.TimerAnswers, answer)
	}
	s.out.TimerResults = append(s.out.TimerResults, answer.Result)
}

func (s *Shard) applyTimer(record *timer.Record, command bool, now time.Time) timer.Answer {
	r := &record.Request
	j := s.job(r.Job)
	if why := s.whyNoTimer(j, r, command, now); why != "" {
		return timer.Answer{Result: timer.Invalid, Why: why}
	}
	s.openTimers(j)
	s.noteDefaults(j, now)
	table := s.tableOf(j)
	t := table.Get(r.Key)
	if t.State() == "" && r.Type == run.TimerSet && j.st.Timers.JobDeleted {
		t = s.timers.store.Recall(timer.Name{Job: j.name, Key: r.Key})
	}
	if doubt := j.st.Timers.Doubt; record.Timestamp > 0 && record.Timestamp <= doubt.UnixMilli() {
		now = doubt // the request may have been applied after the backup, and its timer may have fired
	}
	before := t.Last()
	result, changed := t.ApplyFrom(s.timers.inbox.OriginOf(record), r, now)
	switch {
	case result == timer.Set && table.Pending() >= j.def.Timers.Limit():
		return timer.Answer{Result: timer.Full, Why: fmt.Sprintf("%s has its maximum of %d pending timers; raise timers.max_pending", j.name, j.def.Timers.Limit())}
	case result == timer.Set && s.timers.store.Full():
		return timer.Answer{Result: timer.Full, Why: fmt.Sprintf("the timers in the shard of %s take %d GiB; spread them over further jobs", j.name, timer.MaxStoreBytes>>30)}
	case changed:
		s.out.Timers = append(s.out.Timers, table.Put(&t))
	}
	if result == timer.Replaced || result == timer.Cancelled {
		s.skipRequeue(j, before, run.ReasonCancelled, now)
	}
	return timer.Answer{Result: result, State: t.State(), At: t.Last().At, Run: t.Last().Run, Paused: j.def != nil && j.paused()}
}

// whyNoTimer returns why a request is invalid, or "". j may be nil. A timer that exists can always be cancelled.
func (s *Shard) whyNoTimer(j *shardJob, r *run.TimerRequest, command bool, now time.Time) string {
	switch {
	case j != nil && j.st.Timers != nil && r.Type == run.TimerCancel:
		return ""
	case s.aside[r.Job] != "", j != nil && j.unreadable:
		return "the job " + r.Job + " is set aside or cannot be read; see belfry status"
	case j == nil || j.def == nil:
		return fmt.Sprintf("there is no job %q", r.Job)
	case j.def.Timers == nil && !command && r.Type == run.TimerSet:
		return "the job " + r.Job + " takes no timers; give it the field timers: {}"
	}
	if err := r.Check(j.def.Params, now); err != nil {
		return err.Error()
	}
	return ""
}

// removeTimers removes the timers that were pending when j was deleted, and those that ended long ago.
// The others outlast a deletion, or a webhook that is repeated after "delete" and "apply" would run twice.
func (s *Shard) removeTimers(j *shardJob, now time.Time) {
	keep, current := job.DefaultMaxPending, s.tableOf(j)
	if j.def != nil {
		keep = max(keep, j.def.Timers.Limit())
	}
	// All epochs share the limit, and the latest comes first.
	for _, table := range slices.Backward(s.timers.store.Tables(j.name)) {
		room := min(maxTimerWrites, maxEffects-s.out.Records())
		var writes []timer.Write
		if table != current {
			room /= 2 // each may take a dead letter too
			writes = s.clearTimers(j, table, room, now)
			if !j.st.Timers.JobDeleted { // they have moved to another Kafka
				keep = 0
			}
		}
		writes = append(writes, table.Expire(keep, room-len(writes), now)...)
		keep = max(keep-table.Ended(), 0)
		s.out.Timers = append(s.out.Timers, writes...)
		if len(writes) >= room {
			s.timers.wakeAt(now)
		}
	}
}

// forgetResults drops the results of a deleted job whose state only stays for its timers. A job that
// gets the same name hours later would otherwise start as failing.
func (s *Shard) forgetResults(j *shardJob, now time.Time) {
	deleted := j.def == nil && !j.unreadable
	unused := len(j.st.Active) == 0 && j.st.Links == nil
	if deleted && unused && len(j.st.Recent) > 0 && !now.Before(j.forgetAt()) {
		j.st.Recent = nil
		s.write(j)
	}
}

// clearTimers withdraws up to most pending timers of an earlier epoch, and leaves a record of them.
func (s *Shard) clearTimers(j *shardJob, table *timer.Table, most int, now time.Time) []timer.Write {
	writes, pending := table.Clear(most)
	for _, t := range pending {
		s.skipRequeue(j, t.Last(), run.ReasonDeleted, now)
		if j.st.Timers.JobDeleted && !t.Last().Requeues() {
			values := j.st.Timers.Defaults.Fill(t.Params, t.Last().Time, nil)
			s.out.Dead = append(s.out.Dead, Dead{Letter: t.Letter(j.name, s.cfg.By, values, now)})
		}
	}
	return writes
}

// keepDeletedTimer writes a dead letter for a timer that has fired, but whose run the deletion of its job
// has ended before its attempt. Like a pending timer, it can then be given to a renamed job.
func (s *Shard) keepDeletedTimer(j *shardJob, own *jobstate.Override, due, now time.Time) {
	if own.Timer() == "" {
		return
	}
	set := run.TimerRequest{Job: j.name, Type: run.TimerSet, Key: own.TimerKey, At: due.UTC(), Params: own.Params}
	s.out.Dead = append(s.out.Dead, Dead{Letter: timer.DeletedLetter(set, s.cfg.By, now)})
}
