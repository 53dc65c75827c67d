package ingest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/clock"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/server/history"
)

const (
	// batchRecords is the maximum number of records that are folded at once.
	batchRecords = 10_000
	// batchBytes ends a batch early. A run with a large output_limit would otherwise have all its output in one.
	batchBytes = 4 << 20
	// pollWait is how long to wait for records before the history may delete
	// old data. prunePoll is the wait between two steps of that.
	pollWait  = time.Second
	prunePoll = 5 * time.Millisecond
	// retryAfter is how long to wait after an error of Kafka or the disk.
	retryAfter = time.Second

	// Events are compressed to a fifteenth, and the client unpacks a whole response at once, while the
	// records of the one before are still in use. With 4 MiB, a rebuild held 80 MB of them.
	fetchBytes     = 1 << 20   // per response; each broker has one on its way
	partitionBytes = 256 << 10 // per partition in a response
)

// Options are the options of an Ingester.
type Options struct {
	Kafka   kafka.Options
	Names   topic.Names
	History *history.DB
	Log     *slog.Logger // may be nil

	// EndsAtStart, if set, says where the partitions ended when the embedded broker started. After a power cut, they
	// may have grown past the history's offsets again before the Ingester looks.
	EndsAtStart map[string]map[int32]int64
	// Burst, if set, returns for how long workers in this process will at least go on starting late runs.
	Burst func() time.Duration
}

// Ingester reads all topics into the history and informs listeners.
type Ingester struct {
	o         Options
	retention *clock.Retention

	mu sync.Mutex
	broadcaster
	positions
	own       ownWrites
	lastError string
	// heartbeatAt is when the last heartbeat was folded, and changedAt when the last other record was.
	heartbeatAt, changedAt time.Time
}

// New returns an Ingester. Call Run to start it.
func New(o Options) *Ingester {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	t := &Ingester{o: o, broadcaster: newBroadcaster()}
	t.own = ownWrites{pending: map[topicPartition]ownWrite{}, decided: map[int32]int64{}}
	t.rewind(nil)
	return t
}

// Run reads until ctx ends, and returns the error of ctx, or history.ErrClosed.
// It retries after errors of Kafka and the disk, which Progress reports. It may
// only be called once.
func (t *Ingester) Run(ctx context.Context) error {
	defer t.end()
	t.retention = t.o.History.OpenRetention()
	t.retention.Adjust(time.Now())
	// The first fold upgrades the file, and there may be no new records. The session meets any error again.
	_ = t.fold(ctx, nil)
	for {
		err := t.session(ctx)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.Is(err, history.ErrClosed):
			return err
		case errors.Is(err, history.ErrRebuilt):
			t.o.Log.Warn("the history is being rebuilt from Kafka")
			continue
		case errors.Is(err, errRecreated):
			continue
		}
		t.fail(err)
		if err := pause(ctx, retryAfter); err != nil {
			return err
		}
	}
}

func pause(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-timer.C:
		return nil
	}
}

// fail stores the reason why the history does not advance, and logs it once.
func (t *Ingester) fail(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	words := ""
	if err != nil {
		words = err.Error()
	}
	if words != "" && words != t.lastError {
		t.o.Log.Warn("cannot update the run history, so the pages and the API may be out of date; retrying", "error", err)
	}
	t.lastError = words
}

// session reads with a single client, starting where the history ends.
func (t *Ingester) session(ctx context.Context) error {
	cl, err := t.o.Kafka.Client(
		kgo.KeepControlRecords(), // transaction markers advance the offsets
		kgo.FetchMaxBytes(fetchBytes), kgo.FetchMaxPartitionBytes(partitionBytes),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), // if the retention has deleted the next record
	)
	if err != nil {
		return err
	}
	defer cl.Close()
	w := &watch{Ingester: t, cl: cl}
	if err := w.adoptTopics(ctx); err != nil {
		return err
	}
	w.from, err = t.o.History.Offsets(ctx)
	if err != nil {
		return err
	}
	if err := w.rewindToLostRecords(ctx); err != nil {
		return err
	}
	t.mu.Lock()
	t.rewind(w.from)
	t.mu.Unlock()

	ctx, stop := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer stop(nil)
	if err := w.refresh(ctx); errors.Is(err, errBeyond) {
		return t.o.History.Rebuild(ctx, err)
	} else if err != nil {
		return err
	}
	// Neither an offline partition nor a full disk may keep the server from reading and pruning.
	if err := t.removeMissedDeletions(ctx); err != nil && ctx.Err() == nil {
		t.o.Log.Warn("this server may still list jobs that were deleted while it was stopped. If it does, delete them again through this server", "error", err)
	}
	if err := t.applyOutputDeletions(ctx); err != nil && ctx.Err() == nil {
		t.o.Log.Warn("cannot check whether users have deleted the output of runs, so this server may show such output until it has read the audit log", "error", err)
	}
	watching.Go(func() { stop(w.run(ctx)) })
	err = t.read(ctx, cl)
	return cmp.Or(context.Cause(ctx), err)
}

// read folds records until something fails.
func (t *Ingester) read(ctx context.Context, cl *kgo.Client) error {
	wait := pollWait
	next := &throttle{burst: t.o.Burst}
	for {
		records, err := t.gather(ctx, cl, wait, next)
		if err != nil {
			return err
		}
		t.polled(len(records), wait)
		if len(records) > 0 {
			began := time.Now()
			if err := t.fold(ctx, records); err != nil {
				return err
			}
			next.folded(time.Since(began))
		}
		more, err := t.prune(ctx)
		if err != nil {
			return err
		}
		if wait = pollWait; more {
			wait = prunePoll
		}
	}
}

// endsSession reports whether an error of the history leaves no point in trying again.
func endsSession(ctx context.Context, err error) bool {
	return ctx.Err() != nil || errors.Is(err, history.ErrRebuilt) || errors.Is(err, history.ErrClosed)
}

// prune does one step of pruning and reports whether there are more. It returns
// the errors that end the session, and logs all others.
func (t *Ingester) prune(ctx context.Context) (more bool, err error) {
	more, err = t.o.History.Prune(ctx, t.retention.Adjust(time.Now()))
	if err == nil || endsSession(ctx, err) {
		return more, err
	}
	t.o.Log.Warn("the history cannot delete old data; it tries again in a minute", "error", err)
	return more, nil
}

// gather waits at most wait for a first record, and returns those that come until the throttle allows
// the next fold. While somebody follows output, it keeps polling meanwhile.
func (t *Ingester) gather(ctx context.Context, cl *kgo.Client, wait time.Duration, next *throttle) ([]history.Record, error) {
	var records []history.Record
	for {
		if !t.followed() {
			if err := pause(ctx, next.remaining()-lastPolls); err != nil {
				return nil, err
			}
		}
		fresh, err := t.poll(ctx, cl, wait, batchRecords-len(records))
		if err != nil {
			return nil, err
		}
		t.forwardOutput(fresh)
		next.add(len(fresh))
		records = append(records, fresh...)
		if isFull(records) {
			return records, next.await(ctx)
		}
		wait = next.remaining()
		if wait <= 0 {
			return records, nil
		}
	}
}

// isFull reports whether a batch has reached one of its limits.
func isFull(batch []history.Record) bool {
	bytes := 0
	for i := range batch {
		bytes += len(batch[i].Value)
	}
	return len(batch) >= batchRecords || bytes >= batchBytes
}

// poll waits at most wait for records, and returns no more than most.
func (t *Ingester) poll(ctx context.Context, cl *kgo.Client, wait time.Duration, most int) ([]history.Record, error) {
	limited, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	fetches := cl.PollRecords(limited, most)
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if err := fetches.Err0(); err != nil && !errors.Is(err, context.DeadlineExceeded) {
		return nil, fmt.Errorf("reading the topics: %w", err)
	}
	fetches.EachError(func(name string, partition int32, err error) {
		if name != "" { // the client retries by itself
			t.o.Log.Debug("reading a partition", "topic", name, "partition", partition, "error", err)
		}
	})
	return recordsOf(fetches), nil
}

func recordsOf(fetches kgo.Fetches) []history.Record {
	records := make([]history.Record, 0, fetches.NumRecords())
	fetches.EachRecord(func(r *kgo.Record) {
		records = append(records, history.Record{
			Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, At: r.Timestamp, Key: r.Key, Value: r.Value,
			Marker: r.Attrs.IsControl(), Moved: slices.ContainsFunc(r.Headers, marksCopy),
		})
	})
	return records
}

func marksCopy(h kgo.RecordHeader) bool { return strings.HasPrefix(h.Key, topic.MovedHeader) }

// fold folds records and sends the changes. It retries while the disk is full,
// and prunes in between, because that may be the only way to get space.
func (t *Ingester) fold(ctx context.Context, records []history.Record) error {
	for {
		folded, err := t.o.History.Fold(ctx, records)
		if err == nil {
			t.fail(nil)
			t.publish(records, &folded)
			return nil
		}
		if endsSession(ctx, err) {
			return err
		}
		t.fail(errors.New(t.o.History.LastError()))
		retry := time.Now().Add(retryAfter)
		for more := true; more && time.Now().Before(retry); {
			if more, err = t.prune(ctx); err != nil {
				return err
			}
		}
		if err := pause(ctx, time.Until(retry)); err != nil {
			return err
		}
	}
}

// polled records whether there was anything to read.
func (t *Ingester) polled(records int, waited time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.idle = records == 0 && waited == pollWait
}

// publish records the consumed offsets and sends the changes of a batch to listeners.
func (t *Ingester) publish(records []history.Record, folded *history.Folded) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now, members := time.Now(), t.o.Names.Members()
	for i := range records {
		if records[i].Topic == members {
			t.heartbeatAt = now
		} else {
			t.changedAt = now
		}
		t.passed(&records[i])
		t.noteDecisions(&records[i])
	}
	t.output(folded.Changes)
	if t.ready && !isFull(records) {
		t.noteArrivals(folded.Changes)
	}
	switch {
	case t.ready:
		t.broadcast(folded.Changes)
	case t.settle():
		t.resync()
	}
	if folded.DeletesOutput { // a listener that reconnects would get the excerpts from the ring
		t.forget(t.next)
		t.announceDeletion()
	}
}

// noteArrivals tells the history of heartbeats that were read without a backlog, which shows whose clock is wrong.
func (t *Ingester) noteArrivals(changes []history.Change) {
	for i := range changes {
		if b := changes[i].Heartbeat; b != nil {
			t.o.History.NoteArrival(b)
		}
	}
}

// end closes all listeners.
func (t *Ingester) end() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.close()
}

// Live returns the output of a run: first the end of the output so far from the
// history, and then new output. Live.Before says how much came before it.
func (t *Ingester) Live(ctx context.Context, id run.ID) (*Live, error) {
	l := &Live{t: t, id: id}
	t.mu.Lock()
	t.watchRun(l)
	if t.over {
		l.end()
	}
	t.mu.Unlock()
	kept, err := t.o.History.Output(ctx, id)
	if err != nil {
		l.Close()
		return nil, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	l.begin(kept)
	return l, nil
}
