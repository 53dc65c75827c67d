package ingest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// refreshEvery is how often the ingester looks for new partitions and for the ends of
// all partitions.
const refreshEvery = 2 * time.Second

// recentHeartbeats returns where a new history begins to read heartbeats. Members are
// forgotten after an hour, but their topic keeps a day.
func recentHeartbeats(now time.Time) fetch.Window {
	return fetch.Window{Since: now.Add(-time.Hour), MinRecords: 10_000, MaxRecords: 200_000}
}

// Progress says how far the history has read.
type Progress struct {
	// Total is the number of offsets that were in the topics when reading
	// began, or last started over. Done is how many of them were read. Ready
	// says that all of them were.
	Done, Total int64
	Ready       bool
	// Behind is how many offsets the history still has to read. BehindFor is
	// for how long this has not been 0, but at most the age of the latest
	// record in the history.
	Behind    int64
	BehindFor time.Duration
	// LastError says why the history does not advance, or is empty.
	LastError string
}

// topicPartition identifies a partition of a topic.
type topicPartition struct {
	topic     string
	partition int32
}

// positions says how far the partitions were read.
type positions struct {
	next  map[topicPartition]int64 // the next offset
	from  map[topicPartition]int64 // the offset at which reading began, or last started over
	until map[topicPartition]int64 // the end of the partition at that time
	ends  map[topicPartition]int64 // the latest known end of the partition
	ready bool
	// looked says that until contains all partitions.
	looked bool
	// idle says that the last attempt to read returned nothing. gaps contains
	// partitions that do not advance although they have not reached their end.
	idle   bool
	gaps   map[topicPartition]gap
	newest time.Time // the time of the latest record
	whole  time.Time // when the history was last complete
}

// gap is a range of offsets at the end of a partition that contains no records,
// because they were compacted or aborted.
type gap struct {
	next, end int64
	looks     int
}

// gapLooks is how many looks must find the same gap, while there is nothing
// else to read, before the partition counts as read.
const gapLooks = 3

// ended processes the end offset of a partition, as reported by its leader.
func (r *positions) ended(p topicPartition, end int64) {
	r.ends[p] = end
	g := r.gaps[p]
	switch {
	case end <= r.next[p] || !r.idle:
		delete(r.gaps, p)
		return
	case g.looks == 0 || g.next != r.next[p]:
		g = gap{next: r.next[p], end: end}
	}
	if g.looks++; g.looks > gapLooks {
		r.next[p] = g.end
		delete(r.gaps, p)
		return
	}
	r.gaps[p] = g
}

// rewind starts over at the given offsets.
func (t *Ingester) rewind(offsets map[string]map[int32]int64) {
	t.positions = positions{next: map[topicPartition]int64{}, from: map[topicPartition]int64{}, until: map[topicPartition]int64{}, ends: map[topicPartition]int64{}, gaps: map[topicPartition]gap{}}
	for name, partitions := range offsets {
		for partition, at := range partitions {
			t.next[topicPartition{name, partition}] = at
		}
	}
	t.forget(t.next)
}

// passed is called for each record that was folded.
func (r *positions) passed(record *history.Record) {
	p := topicPartition{record.Topic, record.Partition}
	r.next[p] = max(r.next[p], record.Offset+1)
	if record.At.After(r.newest) {
		r.newest = record.At
	}
}

// settle returns true once: when everything has been read that was in the
// topics when reading began or last started over.
func (r *positions) settle() bool {
	if r.ready || !r.looked {
		return false
	}
	for p, until := range r.until {
		if r.next[p] < until {
			return false
		}
	}
	r.ready = true
	return true
}

// Progress returns how far the history has read.
func (t *Ingester) Progress() Progress {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := Progress{Ready: t.ready, LastError: t.lastError}
	for at, until := range t.until {
		p.Total += until - t.from[at]
		p.Done += min(t.next[at], until) - t.from[at]
	}
	for at, end := range t.ends {
		p.Behind += max(0, end-t.next[at])
	}
	if p.Behind > 0 || !t.looked {
		since := t.whole
		if t.newest.After(since) {
			since = t.newest
		}
		if !since.IsZero() {
			p.BehindFor = max(0, time.Since(since))
		}
	}
	return p
}

// watch looks for partitions to read and for their ends.
type watch struct {
	*Ingester
	cl   *kgo.Client
	from map[string]map[int32]int64 // where the history continues
}

func (w *watch) run(ctx context.Context) {
	for pause(ctx, refreshEvery) == nil {
		if err := w.refresh(ctx); err != nil && ctx.Err() == nil {
			w.o.Log.Debug("looking for topics", "error", err)
		}
	}
}

// errBeyond means that the history was read further than the log goes. It would ignore
// all new records up to there.
var errBeyond = errors.New("it belongs to another Kafka, or this one has lost records")

// beyond returns errBeyond if the history continues after the end of a partition.
func (w *watch) beyond(ctx context.Context, ends kadm.ListedOffsets) error {
	for name, partitions := range w.from {
		for partition, at := range partitions {
			listed, ok := ends.Lookup(name, partition)
			if !ok || listed.Err != nil || at <= listed.Offset {
				continue
			}
			// That end may be a stale leader's, and a rebuild loses what Kafka has deleted.
			current, err := fetch.EndOffsets(ctx, w.cl, name, partition)
			if err != nil {
				return err
			}
			if end := current[partition]; at > end {
				return fmt.Errorf("%w: it has read %s/%d to offset %d, and that ends at %d", errBeyond, name, partition, at, end)
			}
		}
	}
	return nil
}

// wanted reports whether the history needs a topic. It does not need the
// queues, because events describe their runs, or the messages to workers.
func (w *watch) wanted(name string) bool {
	n := w.o.Names
	if cluster, ok := n.Cluster(name); ok {
		return name == n.Output(cluster) || name == n.DeadOf(cluster)
	}
	return slices.Contains([]string{
		n.Jobs(), n.Events(), n.State(), n.Members(), n.Dead(), n.Prefix + "audit", n.Notices(),
	}, name)
}

// refresh adds new partitions and updates the ends of all partitions.
func (w *watch) refresh(ctx context.Context) error {
	admin := kadm.NewClient(w.cl)
	details, err := admin.ListTopics(ctx)
	if err != nil {
		return fmt.Errorf("listing the topics: %w", err)
	}
	var names []string
	for name := range details {
		if w.wanted(name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return w.note(nil, nil) // the topics do not exist yet
	}
	starts, err := admin.ListStartOffsets(ctx, names...)
	if err != nil {
		return fmt.Errorf("looking for the beginnings of the topics: %w", err)
	}
	ends, err := admin.ListCommittedOffsets(ctx, names...)
	if err != nil {
		return fmt.Errorf("looking for the ends of the topics: %w", err)
	}
	if err := w.beyond(ctx, ends); err != nil {
		return err
	}
	begin, err := w.begin(ctx, starts)
	if err != nil {
		return err
	}
	return w.note(begin, ends)
}

// begin returns the offsets at which to begin partitions that are not being
// read yet.
func (w *watch) begin(ctx context.Context, starts kadm.ListedOffsets) (map[string]map[int32]kgo.Offset, error) {
	begin := map[string]map[int32]kgo.Offset{}
	var heartbeats map[int32]int64
	for name, partitions := range starts {
		for partition, start := range partitions {
			if w.reads(topicPartition{name, partition}) || start.Err != nil {
				continue
			}
			at := start.Offset
			if name == w.o.Names.Members() {
				if heartbeats == nil {
					var err error
					if heartbeats, err = fetch.WindowOffsets(ctx, w.cl, name, recentHeartbeats(time.Now())); err != nil {
						return nil, err
					}
				}
				at = max(at, heartbeats[partition])
			}
			at = max(at, w.from[name][partition])
			if begin[name] == nil {
				begin[name] = map[int32]kgo.Offset{}
			}
			begin[name][partition] = kgo.NewOffset().At(at)
		}
	}
	return begin, nil
}

func (w *watch) reads(p topicPartition) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	_, ok := w.positions.from[p]
	return ok
}

// note adds partitions and stores the ends of all partitions.
func (w *watch) note(begin map[string]map[int32]kgo.Offset, ends kadm.ListedOffsets) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for name, partitions := range begin {
		for partition, offset := range partitions {
			p, at := topicPartition{name, partition}, offset.EpochOffset().Offset
			w.positions.from[p], w.next[p] = at, at
			w.starts(p, at)
			if end, ok := ends.Lookup(name, partition); ok && !w.looked {
				w.until[p] = max(at, end.Offset)
			}
		}
	}
	behind := false
	ends.Each(func(e kadm.ListedOffset) {
		if p := (topicPartition{e.Topic, e.Partition}); e.Err == nil {
			w.ended(p, e.Offset)
			behind = behind || e.Offset > w.next[p]
		}
	})
	w.looked = true
	if !behind {
		w.whole = time.Now()
	}
	if w.settle() { // there was nothing to read
		w.resync()
	}
	if len(begin) > 0 {
		w.cl.AddConsumePartitions(begin)
	}
	return nil
}
