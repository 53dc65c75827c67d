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
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// letterRef is what it takes to sort, count and mark a dead letter. A letter has the definition and the
// output of its run, and an outage leaves one for every run, so only those of the page are kept whole.
type letterRef struct {
	id      string
	at      time.Time
	place   topic.Position
	matches bool

	subject run.ID
	job     string // empty unless the letter is about a run
	due     time.Time
	marks   ledger.Marks
	expired bool
}

func (l *letterRef) cursor() admin.Cursor { return admin.Cursor{Micros: l.at.UnixMicro(), ID: l.id} }

func (l *letterRef) closed() bool {
	return !admin.DeadLetter{Marks: l.marks, Expired: l.expired}.Open()
}

// DeadLetters implements admin.Reader. It reads the events of the letters' shards back to the oldest letter
// of the page. For open letters, that is the oldest one of all pages.
func (t *Topics) DeadLetters(ctx context.Context, f admin.DeadFilter) (admin.DeadPage, error) {
	start, err := f.Start()
	if err != nil {
		return admin.DeadPage{}, err
	}
	refs, err := t.findLetters(ctx, &f)
	if err != nil {
		return admin.DeadPage{}, fmt.Errorf("reading the dead letters: %w", err)
	}
	if f.Waiting {
		if err := t.mark(ctx, refs); err != nil {
			return admin.DeadPage{}, err
		}
		refs = slices.DeleteFunc(refs, (*letterRef).closed)
	}
	page := admin.DeadPage{Total: min(len(refs), admin.MaxTotal)}
	refs = slices.DeleteFunc(refs, func(l *letterRef) bool { return l.cursor().Compare(start) >= 0 })
	slices.SortFunc(refs, func(a, b *letterRef) int { return b.cursor().Compare(a.cursor()) })
	refs = refs[:min(len(refs), f.Rows()+1)] // one more says that there is a next page
	if !f.Waiting && !f.WithoutMarks {
		if err := t.mark(ctx, refs[:min(len(refs), f.Rows())]); err != nil {
			return admin.DeadPage{}, err
		}
	}
	letters, err := t.loadLetters(ctx, refs)
	if err != nil {
		return admin.DeadPage{}, fmt.Errorf("reading the dead letters: %w", err)
	}
	page.Letters, page.Next, err = admin.Cut(letters, f.Page)
	if err == nil {
		err = t.hideInLetters(ctx, page.Letters)
	}
	if err != nil {
		return admin.DeadPage{}, err
	}
	return page, nil
}

// findLetters returns the letters that match a filter if they are open. Those about runs have no marks yet.
func (t *Topics) findLetters(ctx context.Context, f *admin.DeadFilter) ([]*letterRef, error) {
	clusters, err := t.clusters(ctx)
	if err != nil {
		return nil, err
	}
	topics := []string{t.Names.Dead()} // it also closes the letters of clusters
	for _, c := range clusters {
		if f.Cluster == "" || c == f.Cluster {
			topics = append(topics, t.Names.DeadOf(c))
		}
	}
	found := letterIndex{names: t.Names, f: f, byID: map[string]*letterRef{}, closed: map[run.ID][]ledger.Settlement{}}
	for _, name := range topics {
		if err := t.readAll(ctx, name, nil, found.take); err != nil {
			return nil, err
		}
	}
	refs := slices.DeleteFunc(slices.Collect(maps.Values(found.byID)), func(l *letterRef) bool { return !l.matches })
	for _, l := range refs {
		l.marks = ledger.MarksOf(nil, found.closed[l.subject])
	}
	return refs, nil
}

// letterIndex collects the letters for a filter.
type letterIndex struct {
	names  topic.Names
	f      *admin.DeadFilter
	byID   map[string]*letterRef
	closed map[run.ID][]ledger.Settlement
}

func (x *letterIndex) take(r *kgo.Record) error {
	mayMatch := topic.MayContain(r.Value, x.f.Job) && topic.MayContain(r.Value, string(x.f.Run))
	if !mayMatch && bytes.Contains(r.Value, []byte(`"run_record":{`)) { // others have their job in base64
		return nil
	}
	if d, unreadable := topic.DecodeDeadLetter(r.Value); unreadable == nil {
		x.add(placeOf(r), new(admin.NewDeadLetter(x.names, placeOf(r), d)))
	}
	return nil
}

func (x *letterIndex) add(place topic.Position, l *admin.DeadLetter) {
	if l.Closes != nil {
		s := l.Settlement()
		x.closed[s.Dead] = append(x.closed[s.Dead], s)
		return
	}
	ref := &letterRef{id: l.ID, at: l.At, place: place, matches: x.f.Match(l), subject: l.Subject()}
	if l.Run != nil {
		ref.job, ref.due = l.Run.Job, l.Run.Due
	}
	first := x.byID[l.ID]
	isEarliest := first == nil || l.At.Before(first.at)
	mayHideOthers := l.Topic != "" // of the letters about one record, the earliest counts even if it does not match
	needed := ref.matches || mayHideOthers
	if isEarliest && needed {
		x.byID[l.ID] = ref
	}
}

// loadLetters reads the letters again, in no order.
func (t *Topics) loadLetters(ctx context.Context, refs []*letterRef) ([]admin.DeadLetter, error) {
	byPlace, from := map[topic.Position]*letterRef{}, map[string]map[int32]int64{}
	for _, l := range refs {
		byPlace[l.place] = l
		if from[l.place.Topic] == nil {
			from[l.place.Topic] = map[int32]int64{}
		}
		if first, begun := from[l.place.Topic][l.place.Partition]; !begun || l.place.Offset < first {
			from[l.place.Topic][l.place.Partition] = l.place.Offset
		}
	}
	letters := make([]admin.DeadLetter, 0, len(refs))
	for name, offsets := range from {
		_, err := fetch.ReadFrom(ctx, t.Kafka, name, offsets, fetch.ReadCommitted, t.counted(name, func(r *kgo.Record) error {
			ref := byPlace[placeOf(r)]
			if ref == nil {
				return nil
			}
			d, err := topic.DecodeDeadLetter(r.Value)
			l := admin.NewDeadLetter(t.Names, ref.place, d)
			l.Marks, l.Expired = ref.marks, ref.expired
			letters = append(letters, l)
			return err
		}))
		if err != nil {
			return nil, err
		}
	}
	return letters, nil
}
