package topicadmin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
)

// stallProbe is how long Produce waits for an acknowledgement before it looks for a cause, and
// how long it looks.
const stallProbe = 2 * time.Second

// StallError means that Kafka does not acknowledge records.
type StallError struct {
	// Cause says why, as far as Kafka's metadata shows it.
	Cause string
	// Waited is how long no record was acknowledged.
	Waited time.Duration
	// DiskFull says that the brokers refuse all records for lack of space.
	DiskFull bool
}

// Error implements error.
func (e *StallError) Error() string {
	if e.DiskFull {
		return "Kafka is rejecting writes: " + e.Cause + "; free some space and try again"
	}
	return fmt.Sprintf("Kafka has not acknowledged a write for %s: %s. The change may still be applied", e.Waited, e.Cause)
}

// Producer is a kafka.Writer, or the client of a transaction.
type Producer interface {
	Produce(ctx context.Context, r *kgo.Record, promise func(*kgo.Record, error))
}

// Produce writes records for a user who waits for the answer. The client
// would retry them for ever, so Produce gives up with a *StallError as soon as the disks are
// full, or when nothing was acknowledged for MaxStall. It calls onStall, unless that is nil, once
// when it begins to wait. If Kafka refuses a record, Produce returns that record.
func (a *Admin) Produce(ctx context.Context, with Producer, records []*kgo.Record, onStall func(cause string)) (*kgo.Record, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // the client drops the records that have not reached a broker
	results := make(chan kgo.ProduceResult, len(records))
	go func() { // the client blocks while its buffer is full
		for _, r := range records {
			with.Produce(ctx, r, func(r *kgo.Record, err error) { results <- kgo.ProduceResult{Record: r, Err: err} })
		}
	}()
	acked := time.Now()
	probe := time.NewTimer(stallProbe)
	defer probe.Stop()
	for left := len(records); left > 0; {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case result := <-results:
			// A transactional client has a limit of its own, and another call may give up a shared batch.
			if errors.Is(result.Err, kgo.ErrRecordTimeout) || errors.Is(result.Err, context.Canceled) && ctx.Err() == nil {
				return nil, a.stall(ctx, result.Record.Topic, acked, records)
			}
			if result.Err != nil {
				return result.Record, result.Err
			}
			left, acked = left-1, time.Now()
		case <-probe.C:
			stall := a.stall(ctx, records[len(records)-1].Topic, acked, records)
			hopeless := stall.DiskFull || stall.Waited >= txn.MaxStall
			if len(results) == 0 && hopeless {
				cancel()
				drain(results, left)
				return nil, stall
			}
			if onStall != nil {
				onStall(stall.Cause)
				onStall = nil
			}
		}
		probe.Reset(stallProbe)
	}
	return nil, nil
}

// drain waits briefly until the client has dropped n cancelled records. Later ones would join
// their batch and be dropped with it.
func drain(results <-chan kgo.ProduceResult, n int) {
	limit := time.After(time.Second)
	for range n {
		select {
		case <-results:
		case <-limit:
			return
		}
	}
}

// stall looks for the reason why no record for a topic was acknowledged since the given time.
// sent has all records of the write.
func (a *Admin) stall(ctx context.Context, name string, since time.Time, sent []*kgo.Record) *StallError {
	waited := time.Since(since).Round(time.Second)
	ctx, cancel := context.WithTimeout(ctx, stallProbe)
	defer cancel()
	if cause, all := a.fullDisk(ctx); all {
		return &StallError{Cause: cause, Waited: waited, DiskFull: true}
	}
	cause, err := a.unwritable(ctx, name)
	switch {
	case err != nil:
		cause = "the brokers do not answer"
	case cause == "":
		cause = guessCause(sent)
	}
	return &StallError{Cause: cause, Waited: waited}
}

// guessCause says why brokers that look healthy may not acknowledge the records. Event Hubs closes the
// connection without an error if a request has more than a megabyte.
func guessCause(records []*kgo.Record) string {
	const smallestLimit = 1_000_000
	size := 0
	for _, r := range records {
		size += len(r.Key) + len(r.Value)
	}
	if size > smallestLimit {
		return "a broker is down or overloaded, or it limits the size of requests (see --max-request-bytes)"
	}
	return "a broker is down or overloaded"
}

// fullDisk describes a disk of a broker that has no room, or returns "". all says that no disk
// has any. A user who may not describe the cluster sees none.
func (a *Admin) fullDisk(ctx context.Context) (cause string, all bool) {
	dirs, err := a.logDirs(ctx)
	all = err == nil
	for _, d := range dirs.Sorted() {
		if d.Err == nil && d.TotalBytes > 0 && d.UsableBytes == 0 {
			cause = fmt.Sprintf("the disk of broker %d is full", d.Broker)
		} else {
			all = false
		}
	}
	return cause, all && cause != ""
}

func (a *Admin) logDirs(ctx context.Context) (kadm.DescribedAllLogDirs, error) {
	return a.adm.DescribeAllLogDirs(ctx, kadm.TopicsSet{a.names.Jobs(): {0: {}}}) // one partition keeps the answer short
}

// unwritable describes a partition of the topics that takes no records, or returns "". Topics
// with three replicas need two of them (topic.Settings).
func (a *Admin) unwritable(ctx context.Context, names ...string) (string, error) {
	details, err := a.topics(ctx, names...)
	return firstUnwritable(details), err
}

func firstUnwritable(details kadm.TopicDetails) string {
	for _, d := range details.Sorted() {
		for _, p := range d.Partitions.Sorted() {
			partition := "partition " + strconv.Itoa(int(p.Partition)) + " of " + d.Topic
			switch {
			case p.Leader < 0:
				return partition + " has no leader"
			case len(p.Replicas) >= 3 && len(p.ISR) < 2:
				return partition + " has too few replicas in sync"
			}
		}
	}
	return ""
}

// The names of the checks of Blockers and CheckQueues.
const (
	WritesCheck = "writing to Kafka"
	QueuesCheck = "queue partitions"
)

// CheckQueues returns a finding if a queue of the clusters (none: all) has a partition that takes no
// runs. It returns none if Kafka does not answer, which Blockers reports.
func (a *Admin) CheckQueues(ctx context.Context, clusters []string) []Finding {
	about, _ := metadata.Describe(ctx, a.cl)
	return a.checkQueues(about.Topics, clusters)
}

func (a *Admin) checkQueues(all kadm.TopicDetails, clusters []string) []Finding {
	queues := kadm.TopicDetails{}
	for name, d := range all {
		cluster, _ := a.names.Cluster(name)
		wanted := len(clusters) == 0 || slices.Contains(clusters, cluster)
		if wanted && a.groupOf(name, cluster) != "" {
			queues[name] = d
		}
	}
	cause := firstUnwritable(queues)
	if cause == "" {
		return nil
	}
	return []Finding{{Check: QueuesCheck, Problem: cause + ", so the runs on it cannot start", Remedy: "start the brokers that are down"}}
}

// Blockers checks what in Kafka keeps all jobs from running or changing. The findings name no
// job, cluster or path, so every user may see them.
func (a *Admin) Blockers(ctx context.Context) ([]Finding, error) {
	writes, mark := Finding{Check: WritesCheck}, Finding{Check: PassiveCheck}
	cause, err := a.unwritable(ctx, a.names.Sharded()...)
	if err != nil {
		return nil, err
	}
	if full, _ := a.fullDisk(ctx); full != "" {
		writes.Problem, writes.Remedy = full+", so jobs cannot run or be changed", "free some space (check both df -h and, for inodes, df -i); see docs/runbooks/DiskFilling.md"
	} else if cause != "" {
		writes.Problem, writes.Remedy = cause+", so its jobs cannot run or be changed", "start the brokers that are down"
	}
	passive, err := a.Passive(ctx)
	if passive {
		mark = PassiveFinding("--brokers THIS_KAFKA")
	}
	if errors.As(err, new(*kadm.AuthError)) || kafka.Classify(err) == kafka.ClassAuthorization {
		err = nil
	}
	return []Finding{writes, mark}, err
}
