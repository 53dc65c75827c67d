package ingest

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// A server reads its own writes: it acknowledges a change when Kafka has it, and later reads wait until the
// history has it too. The history has a definition or an audit record once it has folded that offset.
// It has a request once it has folded the shard's decision about it.

// ownWrites tracks the writes of this server that the history may lack. Ingester.mu guards it.
type ownWrites struct {
	// pending has the latest such write of each partition.
	pending map[topicPartition]ownWrite
	// decided is the offset in commands before which each shard has decided all requests.
	decided map[int32]int64
}

type ownWrite struct {
	offset int64
	// position is how far the partition had been handled at the time of the write.
	position int64
	// deadline is when reads stop waiting for the write.
	deadline time.Time
}

// NoteWrites makes reads wait for records that Kafka has acknowledged.
func (t *Ingester) NoteWrites(records []*kgo.Record) {
	tracked := []string{t.o.Names.Jobs(), t.o.Names.Audit(), t.o.Names.Commands(), t.o.Names.Dead()}
	deadline := time.Now().Add(catchUpWait)
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range records {
		if !slices.Contains(tracked, r.Topic) {
			continue
		}
		p := topicPartition{r.Topic, r.Partition}
		write := ownWrite{offset: r.Offset, position: t.position(p), deadline: deadline}
		if earlier, ok := t.own.pending[p]; ok {
			if time.Now().Before(earlier.deadline) { // the acknowledgements of concurrent writes come in any order
				write.offset = max(write.offset, earlier.offset)
			}
			// While a partition stands still, further writes must not make every read slow.
			stalled := write.position == earlier.position && write.position <= earlier.offset
			if stalled {
				write.deadline = earlier.deadline
			}
		}
		t.own.pending[p] = write
	}
}

// noteDecisions is called for each record that was folded.
func (t *Ingester) noteDecisions(r *history.Record) {
	if string(r.Key) != topic.ShardKey || r.Topic != t.o.Names.State() {
		return
	}
	if shard, err := topic.DecodeShard(r.Value); err == nil {
		if shard.Commands < t.own.decided[r.Partition] { // the topic was created again, so the old offset is never reached
			delete(t.own.pending, topicPartition{t.o.Names.Commands(), r.Partition})
		}
		t.own.decided[r.Partition] = shard.Commands
	}
}

// forgetWritesTo ends the wait for writes to topics that were deleted since.
func (t *Ingester) forgetWritesTo(names []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.own.pending, func(p topicPartition, _ ownWrite) bool { return slices.Contains(names, p.topic) })
}

// position returns the first offset of p that has not been handled. The caller holds t.mu.
func (t *Ingester) position(p topicPartition) int64 {
	if p.topic == t.o.Names.Commands() {
		return t.own.decided[p.partition]
	}
	return t.next[p]
}

// AwaitOwnDefinitions waits until the history has the definitions that this server has written, and reports
// whether it has. No wait lasts beyond catchUpWait after the write.
func (t *Ingester) AwaitOwnDefinitions(ctx context.Context) bool {
	return t.awaitWrites(ctx, t.pendingIn(t.o.Names.Jobs()))
}

// AwaitOwnLetters is like AwaitOwnDefinitions for the dead letters that this server has written or closed.
func (t *Ingester) AwaitOwnLetters(ctx context.Context) bool {
	return t.awaitWrites(ctx, t.pendingIn(t.o.Names.Dead()))
}

// AwaitOwnWrites is like AwaitOwnDefinitions for all changes. Without a live scheduler, it does not wait for requests.
func (t *Ingester) AwaitOwnWrites(ctx context.Context, cl *kgo.Client) bool {
	records := t.pendingIn(t.o.Names.Jobs(), t.o.Names.Audit())
	requests := t.pendingIn(t.o.Names.Commands())
	if !t.awaitWrites(ctx, records) {
		return false
	}
	t.forgetWrites(records)
	if len(requests) == 0 {
		return true
	}
	if !t.schedulerLives(ctx) {
		for p, write := range requests {
			write.deadline = time.Time{}
			requests[p] = write
		}
	}
	decided := t.awaitWrites(ctx, requests)
	folded := t.awaitEvents(ctx, cl, requests)
	if decided && folded {
		t.forgetWrites(requests)
	}
	return decided && folded
}

// pendingIn returns a copy of the pending writes to some topics.
func (t *Ingester) pendingIn(topics ...string) map[topicPartition]ownWrite {
	t.mu.Lock()
	defer t.mu.Unlock()
	writes := maps.Clone(t.own.pending)
	maps.DeleteFunc(writes, func(p topicPartition, _ ownWrite) bool { return !slices.Contains(topics, p.topic) })
	return writes
}

// forgetWrites removes writes that the history has, unless later ones have taken their place.
func (t *Ingester) forgetWrites(done map[topicPartition]ownWrite) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for p, write := range done {
		if t.own.pending[p].offset == write.offset {
			delete(t.own.pending, p)
		}
	}
}

// awaitWrites waits for each write until its deadline, and reports whether all were handled.
func (t *Ingester) awaitWrites(ctx context.Context, writes map[topicPartition]ownWrite) bool {
	all := true
	for p, write := range writes {
		for !t.handled(p, write.offset) && time.Now().Before(write.deadline) {
			if err := pause(ctx, catchUpPoll); err != nil {
				return false
			}
		}
		all = all && t.handled(p, write.offset)
	}
	return all
}

func (t *Ingester) handled(p topicPartition, offset int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.position(p) > offset
}

// awaitEvents waits for the events about decided requests. They were committed with the shard's record,
// but topics are read independently. Requests whose deadline has passed are not checked.
func (t *Ingester) awaitEvents(ctx context.Context, cl *kgo.Client, requests map[topicPartition]ownWrite) bool {
	var deadline time.Time
	for _, write := range requests {
		if write.deadline.After(deadline) {
			deadline = write.deadline
		}
	}
	if time.Now().After(deadline) {
		return true
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	shards := make([]int32, 0, len(requests))
	for p := range requests {
		shards = append(shards, p.partition)
	}
	ends, err := fetch.AwaitOffsets(ctx, cl, t.o.Names.Events(), fetch.End(), shards...)
	if err != nil {
		return false
	}
	events := map[topicPartition]ownWrite{}
	for shard, end := range ends {
		events[topicPartition{t.o.Names.Events(), shard}] = ownWrite{offset: end - 1, deadline: deadline}
	}
	return t.awaitWrites(ctx, events)
}

func (t *Ingester) schedulerLives(ctx context.Context) bool {
	roster, _ := t.o.History.Members(ctx, members.Filter{}) // only a list of runs can fail
	return slices.ContainsFunc(roster.Members, func(m member.Listed) bool {
		return m.Role == member.RoleScheduler && m.Status == member.StatusLive
	})
}
