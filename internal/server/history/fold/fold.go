package fold

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// Fold adds records, which must be in the order of their partition. Records
// that were folded before have no effect. A batch and its offsets are written
// in one transaction; a batch of heartbeats waits for the next one. After an error nothing has changed,
// and the caller can retry with the same records.
// Batches work best with a few thousand records.
func (w *Writer) Fold(ctx context.Context, records []model.Record) (model.Folded, error) {
	if err := w.upgrade(ctx); err != nil {
		return model.Folded{}, err
	}
	b := w.newBatch()
	for i := range records {
		b.take(&records[i])
	}
	if len(b.offsets) == 0 {
		return model.Folded{}, nil
	}
	b.selectHeartbeats()
	b.postponeHeartbeats()
	if err := b.commit(ctx); err != nil {
		return model.Folded{}, fmt.Errorf("folding %d records into history: %w", len(records), err)
	}
	maps.Copy(w.offsets, b.offsets)
	maps.Copy(w.offsets, b.postponed)
	for i := range b.heartbeats {
		w.members.Observe(b.heartbeats[i].at.Partition, b.heartbeats[i].value)
	}
	b.folded.Unreadable = len(b.unreadable)
	return b.folded, nil
}

// logged is the value of a record together with its position.
type logged[T any] struct {
	value T
	at    *model.Record
}

// batch is the content of one call of Fold.
type batch struct {
	w *Writer

	offsets map[topicPartition]int64 // the next offset of each partition
	// postponed has those of the heartbeats instead, if heartbeats wait for a later transaction. Otherwise it is nil.
	postponed map[topicPartition]int64

	jobs  map[string]*jobBatch
	order []*jobBatch // in the order of their first record

	defined    []logged[*topic.Job] // the key contains the name, because a removal has no value
	states     []logged[stateRecord]
	shards     map[int32]logged[topic.ShardRecord] // the last record of each
	letters    []logged[run.DeadLetter]
	entries    []logged[auditlog.Entry]
	heartbeats []logged[member.Heartbeat]
	output     map[run.ID][]logged[run.Output]
	outputs    []run.ID // in the order of their first record
	deletions  auditlog.Deletions
	unreadable []logged[error]

	heartbeatRows map[heartbeatRow]*model.Record // those of heartbeats that the file keeps

	// horizon is the latest time, in microseconds, at which a partition of events begins
	// that Kafka had shortened before the file read it.
	horizon int64

	counts *counts
	folded model.Folded
}

func (w *Writer) newBatch() *batch {
	return &batch{
		w: w, offsets: map[topicPartition]int64{}, jobs: map[string]*jobBatch{}, output: map[run.ID][]logged[run.Output]{}, counts: newCounts(),
		deletions: auditlog.Deletions{},
	}
}

// take adds a record to the batch, unless it was folded before.
func (b *batch) take(r *model.Record) {
	p := topicPartition{r.Topic, r.Partition}
	next, met := b.offsets[p]
	if !met {
		next = b.w.offsets[p]
	}
	if r.Offset < next {
		return
	}
	if next == 0 && r.Offset > 0 && r.Topic == b.w.o.Names.Events() {
		b.horizon = max(b.horizon, model.Micros(r.At))
	}
	b.offsets[p] = r.Offset + 1
	if r.Marker {
		return
	}
	b.folded.Records++
	if err := b.decode(r); err != nil {
		b.unreadable = append(b.unreadable, logged[error]{err, r})
	}
}

// decode reads a record of a known topic.
func (b *batch) decode(r *model.Record) error {
	kind, known := strings.CutPrefix(r.Topic, b.w.o.Names.Prefix)
	if !known {
		return nil
	}
	kind, _, _ = strings.Cut(kind, ".")
	switch kind {
	case "events":
		return b.event(r)
	case "jobs":
		return b.job(r)
	case "output":
		return b.chunk(r)
	case "dead":
		return b.letter(r)
	case "state":
		return b.state(r)
	case "members":
		return b.heartbeat(r)
	case "audit":
		b.deletions.Add(r.Value)
		return b.entry(r)
	case "notices":
		return b.entry(r)
	}
	return nil
}

// checkPartition checks that a record of a job is in the right partition.
func (b *batch) checkPartition(r *model.Record, job string) error {
	if b.w.o.Shards <= 0 {
		if string(r.Key) != job {
			return fmt.Errorf("the record's key is %.60q instead of its job's name, %.60q", r.Key, job)
		}
		return nil
	}
	return topic.CheckJobPartition(r.Place(), r.Key, job, b.w.o.Shards)
}

// commit writes the batch in a transaction. Unless they are postponed, that includes all heartbeats that have waited.
func (b *batch) commit(ctx context.Context) error {
	allPostponed := b.postponed != nil && len(b.offsets) == 0
	if !allPostponed {
		if err := b.w.Transaction(ctx, b.write); err != nil {
			return err
		}
	}
	if b.postponed != nil {
		b.w.unwritten.add(b)
	} else {
		b.w.unwritten = newUnwritten()
	}
	return nil
}

// write writes the batch within a transaction.
func (b *batch) write() {
	b.writeDeletions()
	b.dropDeletedOutput()
	b.writeDefinitions()
	b.writeStates()
	b.writeEvents()
	b.writeOutput()
	b.writeLetters()
	b.writeEntries()
	b.writeHeartbeats()
	b.writeCounts()
	b.writeUnreadable()
	b.writeOffsets()
}

func (b *batch) writeOffsets() {
	offsets := map[topicPartition]int64{}
	if b.postponed == nil {
		maps.Copy(offsets, b.w.unwritten.offsets)
	}
	maps.Copy(offsets, b.offsets)
	events, readEvents := b.w.o.Names.Events(), false
	for p, next := range offsets {
		b.w.Exec("REPLACE INTO offsets (topic, partition, next) VALUES (?, ?, ?)", p.topic, p.partition, next)
		readEvents = readEvents || p.topic == events
	}
	if !readEvents {
		return
	}
	b.w.noteCounted()
	if b.horizon == 0 {
		return
	}
	b.w.Exec("INSERT INTO sums (name, n) VALUES ('horizon', ?) ON CONFLICT DO UPDATE SET n = max(n, excluded.n)", b.horizon)
}

// maxUnreadable is the maximum number of unreadable records kept for display.
const maxUnreadable = 100

func (b *batch) writeUnreadable() {
	if len(b.unreadable) == 0 {
		return
	}
	for _, u := range b.unreadable[max(0, len(b.unreadable)-maxUnreadable):] {
		b.w.Exec("REPLACE INTO unreadable (topic, partition, offset, at, why) VALUES (?, ?, ?, ?, ?)",
			u.at.Topic, u.at.Partition, u.at.Offset, model.Micros(u.at.At), cut(u.value.Error(), 1000))
	}
	b.w.Exec(`DELETE FROM unreadable WHERE (topic, partition, offset) NOT IN
		(SELECT topic, partition, offset FROM unreadable ORDER BY at DESC, topic DESC, partition DESC, offset DESC LIMIT ?)`, maxUnreadable)
	b.w.Exec("INSERT INTO sums (name, n) VALUES ('unreadable', ?) ON CONFLICT DO UPDATE SET n = n + excluded.n", len(b.unreadable))
}

// cut shortens text without splitting characters.
func cut(s string, most int) string {
	if len(s) > most {
		s = s[:most]
	}
	return strings.ToValidUTF8(s, "�")
}
