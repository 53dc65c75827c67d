package dead

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/admin/scan"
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
	fence   int64
	marks   ledger.Marks
	expired bool
	// jobDeleted is set by findDeletedJobs.
	jobDeleted bool
}

// refOf returns a reference to a letter, without its place and its marks.
func refOf(l *Letter) *letterRef {
	ref := &letterRef{id: l.ID, at: l.At, subject: l.Subject()}
	if l.Run != nil {
		ref.job, ref.due, ref.fence = l.Run.Job, l.Run.Due, l.Run.Fence
	}
	return ref
}

func (l *letterRef) ofDeletedJob() bool { return l.jobDeleted }

// cursor returns the position of the letter in a list that is sorted by time, as Letter.Cursor does.
func (l *letterRef) cursor() paging.Cursor { return paging.Cursor{Micros: l.at.UnixMicro(), ID: l.id} }

// closed reports whether the letter no longer waits for anybody: it was
// requeued, discarded or marked, or is too old to tell.
func (l *letterRef) closed() bool {
	return !Letter{Marks: l.marks, Expired: l.expired}.Open()
}

// Read returns a page of dead letters from Kafka, newest first. To learn which are closed, it reads the events of their
// shards back to the oldest letter of the page. If the filter asks for open letters, that is the oldest one of all pages.
func Read(ctx context.Context, t *scan.Topics, f Filter) (Page, error) {
	start, err := f.Start()
	if err != nil {
		return Page{}, err
	}
	refs, err := findLetters(ctx, t, &f)
	if err != nil {
		return Page{}, fmt.Errorf("reading the dead letters: %w", err)
	}
	if f.WithoutDeletedJobs || f.Waiting || !f.WithoutMarks { // mark needs that too
		if err := findDeletedJobs(ctx, t, refs); err != nil {
			return Page{}, err
		}
	}
	if f.WithoutDeletedJobs {
		refs = slices.DeleteFunc(refs, (*letterRef).ofDeletedJob)
	}
	if f.Waiting {
		if err := mark(ctx, t, refs); err != nil {
			return Page{}, err
		}
		refs = slices.DeleteFunc(refs, (*letterRef).closed)
	}
	page := Page{Total: min(len(refs), MaxTotal)}
	refs = slices.DeleteFunc(refs, func(l *letterRef) bool { return l.cursor().Compare(start) >= 0 })
	slices.SortFunc(refs, func(a, b *letterRef) int { return b.cursor().Compare(a.cursor()) })
	refs = refs[:min(len(refs), f.Rows()+1)] // one more says that there is a next page
	if !f.Waiting && !f.WithoutMarks {
		if err := mark(ctx, t, refs[:min(len(refs), f.Rows())]); err != nil {
			return Page{}, err
		}
	}
	letters, err := loadLetters(ctx, t, refs)
	if err != nil {
		return Page{}, fmt.Errorf("reading the dead letters: %w", err)
	}
	page.Letters, page.Next, err = paging.Cut(letters, f.Page)
	if err == nil {
		err = hideInLetters(ctx, t, page.Letters)
	}
	if err != nil {
		return Page{}, err
	}
	return page, nil
}

// findLetters reads all topics of dead letters, and returns a small reference for each letter that matches the filter if it
// is open. It applies the records that close letters without a run. Those about runs are closed by events, which mark reads.
func findLetters(ctx context.Context, t *scan.Topics, f *Filter) ([]*letterRef, error) {
	clusters, err := t.ClustersWithTopics(ctx)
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
		if err := t.ReadAll(ctx, name, nil, found.take); err != nil {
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
	f      *Filter
	byID   map[string]*letterRef
	closed map[run.ID][]ledger.Settlement
}

// take decodes a record of a topic of dead letters, and adds it. It passes over unreadable records, and
// without decoding over letters about runs whose bytes lack the wanted job or run.
func (x *letterIndex) take(r *kgo.Record) error {
	mayMatch := topic.MayContain(r.Value, x.f.Job) && topic.MayContain(r.Value, string(x.f.Run))
	if !mayMatch && bytes.Contains(r.Value, []byte(`"run_record":{`)) { // others have their job in base64
		return nil
	}
	if d, unreadable := topic.DecodeDeadLetter(r.Value); unreadable == nil {
		x.add(scan.PlaceOf(r), new(NewLetter(x.names, scan.PlaceOf(r), d)))
	}
	return nil
}

// add keeps a reference to a letter that the filter may need, or notes that the record closes
// another letter. Of several letters with the same ID, the earliest counts.
func (x *letterIndex) add(place topic.Position, l *Letter) {
	if l.Closes != nil {
		s := l.Settlement()
		x.closed[s.Dead] = append(x.closed[s.Dead], s)
		return
	}
	ref := refOf(l)
	ref.place, ref.matches = place, x.f.Match(l)
	first := x.byID[l.ID]
	isEarliest := first == nil || l.At.Before(first.at)
	mayHideOthers := l.Topic != "" // of the letters about one record, the earliest counts even if it does not match
	needed := ref.matches || mayHideOthers
	if isEarliest && needed {
		x.byID[l.ID] = ref
	}
}

// loadLetters reads the whole letters for the references on a page, in no order, and gives them their marks. The
// first read has only kept references, because an outage can leave a letter for every run.
func loadLetters(ctx context.Context, t *scan.Topics, refs []*letterRef) ([]Letter, error) {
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
	letters := make([]Letter, 0, len(refs))
	for name, offsets := range from {
		_, err := fetch.ReadFrom(ctx, t.Kafka, name, offsets, fetch.ReadCommitted, t.Counted(name, func(r *kgo.Record) error {
			ref := byPlace[scan.PlaceOf(r)]
			if ref == nil {
				return nil
			}
			d, err := topic.DecodeDeadLetter(r.Value)
			l := NewLetter(t.Names, ref.place, d)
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

// hideInLetters removes what the letters quote of output that a user has deleted.
// Kafka still has those bytes, so every reader must do this.
func hideInLetters(ctx context.Context, t *scan.Topics, letters []Letter) error {
	var due []time.Time
	for i := range letters {
		switch l := &letters[i].DeadLetter; {
		case l.Run != nil && l.Outcome.HasExcerpt():
			due = append(due, l.Run.Due)
		case auditlog.QuotesRecord(l):
			due = append(due, l.At.Add(-topic.LedgerRetention))
		}
	}
	deleted, err := auditlog.ReadDeletionsFor(ctx, t, due)
	for i := range letters {
		letters[i].DeadLetter, _ = deleted.Letter(letters[i].DeadLetter)
	}
	return err
}
