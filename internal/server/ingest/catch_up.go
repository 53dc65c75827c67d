package ingest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/server/history"
)

const (
	// catchUpWait is how long CatchUp waits, and catchUpPoll how often it looks meanwhile.
	catchUpWait = 5 * time.Second
	catchUpPoll = 5 * time.Millisecond
	// runsWait is how long AwaitRuns waits.
	runsWait = 2 * time.Second
)

// ErrBehind means that the history may lack changes of jobs, so that no scope can be checked.
var ErrBehind = errors.New("this server does not know the latest changes of jobs, so it cannot tell which ones you may see; try again")

// CatchUp returns when the history can decide what the principal in the context may see:
// when it has all definitions and audit records that Kafka has now. Without a scope
// it returns at once. After catchUpWait, or if Kafka does not answer, it returns ErrBehind.
func (t *Ingester) CatchUp(ctx context.Context, cl *kgo.Client) error {
	if access.Of(ctx).Scope.Whole() {
		return nil
	}
	if err := t.awaitEnds(ctx, cl, catchUpWait, map[string][]int32{t.o.Names.Jobs(): nil, t.o.Names.Audit(): nil}); err != nil {
		t.o.Log.Debug("waiting for the latest definitions", "error", err)
		return cmp.Or(ctx.Err(), ErrBehind)
	}
	return nil
}

// AwaitRuns waits until the history has all that Kafka has now about the runs of a job, or of all
// jobs (""), and reports whether it has. It gives up soon, because the caller can read Kafka instead.
func (t *Ingester) AwaitRuns(ctx context.Context, cl *kgo.Client, jobName string, shards int32) (caughtUp bool) {
	var partitions []int32
	if jobName != "" {
		partitions = []int32{topic.Partition(jobName, shards)}
	}
	n := t.o.Names
	topics := map[string][]int32{n.Events(): partitions, n.Jobs(): partitions, n.Audit(): nil} // for labels and deleted output
	return t.Progress().Ready && t.awaitEnds(ctx, cl, runsWait, topics) == nil
}

// awaitEnds waits until the history has read some partitions (nil: all) of each topic to their present ends.
func (t *Ingester) awaitEnds(ctx context.Context, cl *kgo.Client, wait time.Duration, topics map[string][]int32) error {
	limited, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	// The last stable offset can still lack an edit whose commit was acknowledged.
	ends := offsets{}
	var err error
	for name, partitions := range topics {
		if err == nil {
			ends[name], err = fetch.AwaitOffsets(limited, cl, name, fetch.End(), partitions...)
		}
	}
	for err == nil && !t.reached(ends) {
		err = pause(limited, catchUpPoll)
	}
	return err
}

// reached reports whether the history has all records before the offsets.
func (t *Ingester) reached(ends offsets) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for name, partitions := range ends {
		for partition, end := range partitions {
			if t.next[topicPartition{name, partition}] < end {
				return false
			}
		}
	}
	return true
}

// CheckRun returns an error if the principal in the context may no longer see a run. Streams of
// output call it for each attempt, because the job may have left the scope before that began.
func (t *Ingester) CheckRun(ctx context.Context, cl *kgo.Client, id run.ID) error {
	if access.Of(ctx).Scope.Whole() {
		return nil
	}
	if err := t.CatchUp(ctx, cl); err != nil {
		return err
	}
	_, err := t.o.History.Run(ctx, string(id))
	return err
}

// Screen removes from the events of a listener what a principal may not see.
type Screen struct {
	l  *Listener
	cl *kgo.Client
	// caughtUp is how many further events had arrived before the last CatchUp.
	caughtUp int
}

// Screen returns a Screen, which must get each event of the listener in order.
func (l *Listener) Screen(cl *kgo.Client) *Screen { return &Screen{l: l, cl: cl} }

// Change returns the change of an event as the principal in the context sees it. It is nil if
// the change is hidden or the event has none. After an error the stream must end.
func (s *Screen) Change(ctx context.Context, e Event) (*history.Change, error) {
	if s.caughtUp--; e.Change == nil || access.Of(ctx).Scope.Whole() {
		return e.Change, nil
	}
	// Topics are read independently, so a run can arrive before the definition that hides it.
	if s.caughtUp < 0 && e.Change.Kind != history.KindMember {
		s.caughtUp = len(s.l.c)
		if err := s.l.t.CatchUp(ctx, s.cl); err != nil {
			return nil, err
		}
	}
	c, err := s.l.t.o.History.VisibleChange(ctx, e.Change)
	if err != nil {
		return nil, fmt.Errorf("checking who may see a change: %w", err)
	}
	return c, nil
}
