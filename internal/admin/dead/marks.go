package dead

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// mark finds out which letters about runs were requeued, discarded or marked as succeeded, by reading
// the events of their shards since the oldest letter. If Kafka has deleted events that could have closed
// a letter, that is set to expired and no longer counts as open.
func mark(ctx context.Context, t *scan.Topics, letters []*letterRef) error {
	letters = slices.DeleteFunc(slices.Clone(letters), func(l *letterRef) bool { return l.job == "" })
	if len(letters) == 0 {
		return nil
	}
	s := settlements{
		jobs: map[string]bool{}, ledger: ledger.New(ledger.Options{}), unsettled: map[dueTime][]deadRun{},
		byRun: map[run.ID][]ledger.Settlement{}, first: map[int32]time.Time{},
	}
	since := t.CurrentTime()
	for _, l := range letters {
		s.jobs[l.job] = true
		since = slices.MinFunc([]time.Time{since, l.at}, time.Time.Compare)
	}
	since = since.Add(-scan.BeforeDue)
	shards := t.ShardsOfJobs(maps.Keys(s.jobs))
	s.anyJob = slices.ContainsFunc(letters, (*letterRef).ofDeletedJob)
	if s.anyJob {
		shards = t.ShardOf("")
	}
	if err := t.SearchSince(ctx, t.Names.Events(), shards, since, s.mayConcern, s.take); err != nil {
		return fmt.Errorf("reading what became of the dead runs: %w", err)
	}
	cut, err := t.Truncated(ctx, t.ShardsOfJobs(maps.Keys(s.jobs)), since)
	for _, l := range letters {
		p := topic.Partition(l.job, t.Shards)
		first, found := s.first[p]
		eventsDeleted := slices.Contains(cut, p) && (!found || l.at.Before(first))
		l.marks = ledger.MarksOf(&run.Run{ID: l.subject, Job: l.job, Due: l.due}, s.byRun[l.subject])
		l.expired = eventsDeleted && !l.closed()
	}
	return err
}

// settlements collects what events decide about the dead runs of some jobs.
type settlements struct {
	jobs map[string]bool
	// anyJob says that some of these are deleted. Their runs may have been requeued to any other job.
	anyJob bool
	// ledger has the repetitions of dead runs, and the dead runs with their due times. unsettled has all other dead runs.
	ledger    *ledger.Ledger
	unsettled map[dueTime][]deadRun
	byRun     map[run.ID][]ledger.Settlement
	first     map[int32]time.Time // the time of the first event of each partition
}

// dueTime identifies a due time of a job. All repetitions of a dead run have the same one.
type dueTime struct {
	job   string
	nanos int64
}

// deadRun is what ledger.Settlements needs of a dead run.
type deadRun struct {
	id, parent run.ID
	trigger    run.Trigger
	endedAt    time.Time
}

// take decodes and folds the next record of the events topic if it can concern a dead run. It also notes the time
// of each partition's first event, from which mark knows how far Kafka reaches back.
func (s *settlements) take(r *kgo.Record) error {
	_, begun := s.first[r.Partition]
	if begun && !s.mayConcern(r.Value) {
		return nil
	}
	if e, unreadable := topic.DecodeEvent(r.Value); unreadable == nil {
		if !begun {
			s.first[r.Partition] = e.At
		}
		s.fold(&e)
	}
	return nil
}

// mayConcern reports from its bytes whether an event can be about the death, repetition or discard of a run of
// the wanted jobs. Most events are not, and decoding them would take most of the time.
func (s *settlements) mayConcern(value []byte) bool {
	words := []string{string(run.StateDead), string(run.TriggerRequeue), string(run.TriggerReplay), string(run.EventMarked), `repairs"`}
	mentions := func(word string) bool { return bytes.Contains(value, []byte(word)) }
	if beginsAsReport(value) || !slices.ContainsFunc(words, mentions) {
		return false
	}
	head, unreadable := topic.PeekEvent(value)
	isReport := head.Is(run.EventClaimed) || head.Is(run.EventStarting) || head.Is(run.EventFinished)
	wanted := s.anyJob || s.jobs[string(head.Job)]
	return unreadable == nil && !isReport && wanted
}

// beginsAsReport reports whether an encoded event is a worker's report of a claim, a start or an end. These are three of
// four events and close no letter, and comparing their first bytes is faster than topic.PeekEvent.
func beginsAsReport(value []byte) bool {
	const start = `{"v":1,"type":"`
	return bytes.HasPrefix(value, []byte(start+run.EventClaimed+`"`)) ||
		bytes.HasPrefix(value, []byte(start+run.EventStarting+`"`)) ||
		bytes.HasPrefix(value, []byte(start+run.EventFinished+`"`))
}

// fold records which dead runs an event requeues, discards or marks. To save memory, a dead run
// only enters the ledger once an event settles something at its due time.
func (s *settlements) fold(e *run.Event) {
	key := dueTime{e.Job, e.Due.UnixNano()}
	_, inLedger := s.ledger.Run(e.Run)
	switch {
	case ledger.Settles(e):
		for _, d := range s.unsettled[key] {
			s.ledger.Put(ledger.Run{ID: d.id, Job: e.Job, Due: e.Due, Parent: d.parent, Trigger: d.trigger, State: run.StateDead, EndedAt: d.endedAt})
		}
		delete(s.unsettled, key)
		s.ledger.Fold(*e)
		for _, one := range s.ledger.Settlements(e) {
			s.byRun[one.Dead] = append(s.byRun[one.Dead], one)
		}
	case e.State != run.StateDead:
	case inLedger:
		s.ledger.Fold(*e)
	case e.Type == run.EventEnded:
		s.unsettled[key] = append(s.unsettled[key], deadRun{e.Run, e.Parent, e.Trigger, e.At})
	}
}
