package heartbeat

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// laneWait is how long a record may wait for a busy lane. An older one says too
// little about the present.
const laneWait = 500 * time.Millisecond

// Lanes writes heartbeats to the first partitions of a topic. Each lane has its
// own client and does not wait for the others. This is necessary because a
// broker answers the requests of a connection in order, and one that waits for
// a dead follower answers nothing. Each lane has one record in flight. Of the
// records that arrive in the meantime, only the latest waits, for at most
// laneWait.
type Lanes struct {
	topic   string
	writers []*kafka.Writer

	mu    sync.Mutex
	lanes []laneState
}

type laneState struct {
	busy  bool
	next  func(lane int) // writes the next record
	since time.Time      // when next arrived
}

// NewLanes returns Lanes for n partitions.
func NewLanes(o kafka.Options, topic string, n int) (*Lanes, error) {
	l := &Lanes{topic: topic, lanes: make([]laneState, n)}
	for range n {
		w, err := o.NewWriter()
		if err != nil {
			l.Close()
			return nil, err
		}
		l.writers = append(l.writers, w)
	}
	return l, nil
}

// Close closes the clients.
func (l *Lanes) Close() {
	for _, w := range l.writers {
		w.Close()
	}
}

// Send writes a record to each lane. It returns how many lanes are busy with an
// earlier record; these write the new one later or not at all. It calls done
// for each lane that writes the record, once that is acknowledged or has
// failed. at must be the time in the heartbeat: workers find gaps by the former, and schedulers by the latter.
func (l *Lanes) Send(ctx context.Context, key, value []byte, at time.Time, done func(*kgo.Record, error)) (busy int) {
	write := func(lane int) {
		r := &kgo.Record{Topic: l.topic, Partition: int32(lane), Key: key, Value: value, Timestamp: at}
		// The next record is written from a promise, which must not block.
		l.writers[lane].TryProduce(ctx, r, func(r *kgo.Record, err error) {
			done(r, err)
			if next := l.takeNext(lane); next != nil {
				next(lane)
			}
		})
	}
	for i := range l.lanes {
		if l.queueIfBusy(i, write) {
			busy++
			continue
		}
		write(i)
	}
	return busy
}

// queueIfBusy returns true if the lane is busy, and stores what writes its next record.
// Otherwise it marks the lane as busy.
func (l *Lanes) queueIfBusy(lane int, write func(lane int)) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	of := &l.lanes[lane]
	if of.busy {
		of.next, of.since = write, time.Now()
		return true
	}
	of.busy = true
	return false
}

// takeNext returns what writes the next record of the lane. If there is none, the lane is
// no longer busy.
func (l *Lanes) takeNext(lane int) func(lane int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	of := &l.lanes[lane]
	next := of.next
	of.next = nil
	if next == nil || time.Since(of.since) > laneWait {
		of.busy = false
		return nil
	}
	return next
}

// lastRecordGrace is how long SendLast waits for the other lanes once one has the
// record.
const lastRecordGrace = 300 * time.Millisecond

// SendLast writes a record to each lane. It returns when all lanes have it,
// shortly after the first one has it, or when ctx ends. It reports whether any has it.
func (l *Lanes) SendLast(ctx context.Context, key, value []byte) (sent bool) {
	acknowledged := make(chan struct{}, len(l.lanes))
	l.Send(ctx, key, value, time.Now(), func(_ *kgo.Record, err error) {
		if err == nil {
			acknowledged <- struct{}{}
		}
	})
	var enough <-chan time.Time
	for range l.lanes {
		select {
		case <-acknowledged:
			sent = true
			enough = time.After(lastRecordGrace)
		case <-enough:
			return true
		case <-ctx.Done():
			return sent
		}
	}
	return sent
}

// laneReadTimeout limits the time for reading a lane. Reading the heartbeats of an hour
// takes seconds.
const laneReadTimeout = 20 * time.Second

// ReadLanes calls each for the records in the window, lane by lane. It returns
// the end offsets of the lanes that it could read. If it could read none, it
// returns an error. It fetches with cl, as ReadWith does.
func ReadLanes(ctx context.Context, cl *kgo.Client, o kafka.Options, topic string, n int, w fetch.Window, each func(*kgo.Record) error) (map[int32]int64, error) {
	from, err := fetch.WindowOffsets(ctx, cl, topic, w)
	if err != nil {
		return nil, err
	}
	next := map[int32]int64{}
	var failures []error
	for lane := range int32(n) {
		at, led := from[lane]
		if !led {
			continue
		}
		end, err := readLane(ctx, cl, o, topic, map[int32]int64{lane: at}, each)
		if err != nil {
			failures = append(failures, err)
			continue
		}
		next[lane] = end[lane]
	}
	if len(next) == 0 {
		return nil, fmt.Errorf("reading any of the %d lanes of %s: %w", n, topic, errors.Join(failures...))
	}
	return next, nil
}

func readLane(ctx context.Context, cl *kgo.Client, o kafka.Options, topic string, from map[int32]int64, each func(*kgo.Record) error) (map[int32]int64, error) {
	ctx, cancel := context.WithTimeout(ctx, laneReadTimeout)
	defer cancel()
	return fetch.ReadWith(ctx, cl, o.Log, topic, from, fetch.ReadUncommitted, each)
}
