package query

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// DeadLetters implements admin.Reader. It reads the events of the letters' shards back to
// the oldest letter that matches.
func (t *Topics) DeadLetters(ctx context.Context, f admin.DeadFilter) (admin.DeadPage, error) {
	letters, err := t.letters(ctx, f.Cluster)
	if err != nil {
		return admin.DeadPage{}, fmt.Errorf("reading the dead letters: %w", err)
	}
	other := func(l admin.DeadLetter) bool { return !f.Match(&l) }
	letters = slices.DeleteFunc(letters, other)
	if err := t.mark(ctx, letters); err != nil {
		return admin.DeadPage{}, fmt.Errorf("reading what became of the dead runs: %w", err)
	}
	letters = slices.DeleteFunc(letters, other) // Waiting depends on the marks
	page := admin.DeadPage{Total: min(len(letters), admin.MaxTotal)}
	page.Letters, page.Next, err = admin.Cut(letters, f.Page)
	if err == nil {
		err = t.hideInLetters(ctx, page.Letters)
	}
	if err != nil {
		return admin.DeadPage{}, err
	}
	return page, nil
}

// letters returns the dead letters of a cluster, or all of them (""). Those about runs have no marks yet.
func (t *Topics) letters(ctx context.Context, cluster string) ([]admin.DeadLetter, error) {
	clusters, err := t.clusters(ctx)
	if err != nil {
		return nil, err
	}
	topics := []string{t.Names.Dead()} // it also closes the letters of clusters
	for _, c := range clusters {
		if cluster == "" || c == cluster {
			topics = append(topics, t.Names.DeadOf(c))
		}
	}
	byID, closed := map[string]admin.DeadLetter{}, map[run.ID][]ledger.Settlement{}
	keep := func(r *kgo.Record) error {
		if d, err := topic.DecodeDeadLetter(r.Value); err == nil {
			l := admin.NewDeadLetter(t.Names, placeOf(r), d)
			if l.Closes != nil {
				s := l.Settlement()
				closed[s.Dead] = append(closed[s.Dead], s)
			} else if first, known := byID[l.ID]; !known || l.At.Before(first.At) {
				byID[l.ID] = l
			}
		}
		return nil
	}
	for _, name := range topics {
		if err := t.readAll(ctx, name, nil, keep); err != nil {
			return nil, err
		}
	}
	all := slices.Collect(maps.Values(byID))
	for i := range all {
		all[i].Marks = ledger.MarksOf(nil, closed[all[i].Subject()])
	}
	return all, nil
}

// mark sets the marks of the letters about runs.
func (t *Topics) mark(ctx context.Context, letters []admin.DeadLetter) error {
	var shards []int32
	since := t.now()
	for i := range letters {
		if l := &letters[i]; l.Run != nil {
			shards = append(shards, topic.Partition(l.Job, t.Shards))
			since = slices.MinFunc([]time.Time{since, l.At}, time.Time.Compare)
		}
	}
	if len(shards) == 0 {
		return nil
	}
	since = since.Add(-beforeDue)
	s := settlements{ledger.New(ledger.Options{}), map[run.ID][]ledger.Settlement{}, map[int32]time.Time{}}
	if err := t.readSince(ctx, t.Names.Events(), shards, since, s.take); err != nil {
		return err
	}
	cut, err := t.truncated(ctx, shards, since)
	for i := range letters {
		if l := &letters[i]; l.Run != nil {
			p := topic.Partition(l.Job, t.Shards)
			first, found := s.first[p]
			l.Marks = ledger.MarksOf(l.Run, s.byRun[l.Run.ID])
			l.Expired = l.Open() && slices.Contains(cut, p) && (!found || l.At.Before(first))
		}
	}
	return err
}

// settlements collects what events decide about dead runs.
type settlements struct {
	ledger *ledger.Ledger // of the dead runs and their repetitions
	byRun  map[run.ID][]ledger.Settlement
	first  map[int32]time.Time // the time of the first event of each partition
}

func (s *settlements) take(r *kgo.Record) error {
	_, begun := s.first[r.Partition]
	mentions := func(word string) bool { return bytes.Contains(r.Value, []byte(word)) }
	// Decoding all events of a month would take several times as long. A discarded event
	// has the state dead.
	words := []string{string(run.StateDead), string(run.TriggerRequeue), string(run.TriggerReplay), string(run.EventMarked), `"repairs"`}
	if begun && !slices.ContainsFunc(words, mentions) {
		return nil
	}
	if e, err := topic.DecodeEvent(r.Value); err == nil {
		if !begun {
			s.first[r.Partition] = e.At
		}
		if e.State == run.StateDead || ledger.Settles(&e) {
			s.ledger.Fold(e)
		}
		for _, one := range s.ledger.Settlements(&e) {
			s.byRun[one.Dead] = append(s.byRun[one.Dead], one)
		}
	}
	return nil
}
