package timers

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

const (
	// AnswerWait is how long a request about a timer waits for its shard.
	AnswerWait = 5 * time.Second
	// answersIdle is how long the answers of a shard are followed after the last request.
	answersIdle = time.Minute
)

// Answers follows the answers of shards, with one connection to each for all callers.
type answers struct {
	topics *scan.Topics

	mu      sync.Mutex
	idle    map[int32]*time.Timer // ends the following of a shard
	callers map[string]chan<- timer.Answer
}

// subscribe sends to a channel the answers that a shard gives from now on to one caller's requests.
// Their Reply begins with caller and a dot. It starts following the shard if nobody does. Call it
// before the requests are written, or an answer could be missed.
func (a *answers) subscribe(ctx context.Context, shard int32, caller string, into chan<- timer.Answer) (unsubscribe func(), err error) {
	var from int64
	if !a.keepFollowing(shard) {
		from, err = fetch.HighWatermark(ctx, a.topics.Client, a.topics.Names.TimerState(), shard)
		if err != nil && kafka.Classify(err) != kafka.ClassTopicGone {
			return nil, err
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.idle == nil {
		a.idle, a.callers = map[int32]*time.Timer{}, map[string]chan<- timer.Answer{}
	}
	if a.idle[shard] == nil {
		following, stop := context.WithCancel(a.topics.Client.Context())
		a.idle[shard] = time.AfterFunc(answersIdle, stop)
		go a.follow(following, shard, from) //nolint:contextcheck // it outlives the request
	}
	a.callers[caller] = into
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		delete(a.callers, caller)
	}, nil
}

// keepFollowing reports whether a goroutine already follows the answers of a shard,
// and if so, keeps it from stopping for another minute.
func (a *answers) keepFollowing(shard int32) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if idle := a.idle[shard]; idle != nil && !idle.Reset(answersIdle) {
		delete(a.idle, shard)
	}
	return a.idle[shard] != nil
}

// follow reads the answers of a shard from an offset on, and hands each to the caller that waits for it, until ctx ends. It
// reconnects after errors. Meanwhile, callers get no answers and report their requests as accepted.
func (a *answers) follow(ctx context.Context, shard int32, from int64) {
	for again := true; again; again = pause(ctx) {
		err := fetch.Follow(ctx, a.topics.Kafka, a.topics.Names.TimerState(), map[int32]int64{shard: from}, fetch.ReadResolved, func(r *kgo.Record) error {
			if from = r.Offset + 1; string(r.Key) != timer.AnswersKey {
				return nil
			}
			progress, err := topic.DecodeTimerProgress(r.Value)
			a.mu.Lock()
			defer a.mu.Unlock()
			for _, answer := range progress.Answers {
				caller, _, _ := strings.Cut(answer.Reply, ".")
				select {
				case a.callers[caller] <- answer:
				default:
				}
			}
			return err
		})
		if fetch.OffsetsInvalid(err) {
			from = fetch.FromStart
		}
	}
}

// pause waits a quarter of a second before a failed read is tried again. It returns false if ctx has ended.
func pause(ctx context.Context) bool {
	const wait = 250 * time.Millisecond
	select {
	case <-ctx.Done():
		return false
	case <-time.After(wait):
		return true
	}
}
