package message

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/text/placeholder"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// status is what became of a message. It is the label of a metric.
type status string

const (
	statusCommitted status = "committed"
	statusUnknown   status = "unknown"  // the commit was sent
	statusRefused   status = "refused"  // the topic does not take it
	statusNotSent   status = "not_sent" // for any other reason
)

// result is what a transaction says about one of its messages.
type result struct {
	status    status
	outcome   run.Outcome // if committed
	err       error       // if not
	permanent bool        // a retry would be refused too
	// again says that the message goes into the next transaction within the same attempt, and
	// alone that it must not share it.
	again, alone bool
}

func notSent(err error) result { return result{status: statusNotSent, err: err} }

// message is the message of an attempt on its way through one transaction.
type message struct {
	attempt *executor.Attempt
	worker  executor.Transaction
	started time.Time
	alone   bool

	// decided is set by whichever comes first: the attempt gives up, or the transaction is
	// about to commit. So an attempt that has reported a failure is never committed.
	decided atomic.Bool
	result  chan result // has room for the one result

	// record and outcome belong to the transaction.
	record  *kgo.Record
	outcome run.Outcome
}

// await returns the result. When ctx ends it gives the message up, unless that is too late.
func (m *message) await(ctx context.Context) result {
	select {
	case r := <-m.result:
		return r
	case <-ctx.Done():
	}
	if m.decided.CompareAndSwap(false, true) {
		return notSent(context.Cause(ctx))
	}
	return <-m.result
}

// abandoned reports whether the attempt of a message that waits has given up.
func (m *message) abandoned() bool { return m.decided.Load() }

// contentOf returns the message of a with its placeholders filled in, and with the defaults of a timer.
func contentOf(a *executor.Attempt) (*job.Message, error) {
	k := *a.Kafka
	if k.Placeholders {
		forKey, keyErr := placeholder.BodyEncoding(k.Key, "")
		forValue, valueErr := placeholder.BodyEncoding(k.Value, job.Header(k.Headers, "Content-Type"))
		if err := cmp.Or(keyErr, valueErr); err != nil {
			return nil, fmt.Errorf("the message %w", err)
		}
		values := a.Placeholders()
		k.Key = placeholder.Fill(k.Key, values, forKey)
		k.Value = placeholder.Fill(k.Value, values, forValue)
		k.Headers = map[string]string{}
		for name, text := range a.Kafka.Headers {
			k.Headers[name] = placeholder.Fill(text, values, placeholder.Plain)
		}
	}
	if a.Timers != nil && a.Kafka.Key == "" {
		k.Key = a.TimerKey
	}
	if a.Kafka.Value == "" {
		k.Value = a.TimerJSON()
	}
	return &k, nil
}

// newRecord returns the record for a topic with that many partitions. Messages without a key are
// partitioned by their job, so that those of one job stay together.
func newRecord(a *executor.Attempt, partitions int) *kgo.Record {
	k := a.Kafka
	r := &kgo.Record{Topic: k.Topic, Value: []byte(k.Value), Partition: topic.Partition(cmp.Or(k.Key, a.Identity.Job), int32(partitions))}
	if k.Key != "" {
		r.Key = []byte(k.Key)
	}
	for _, headers := range []map[string]string{k.Headers, a.Headers()} {
		for _, name := range slices.Sorted(maps.Keys(headers)) {
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: []byte(headers[name])})
		}
	}
	return r
}

// Describe returns the message of a as text.
func Describe(a *executor.Attempt) (string, error) {
	content, err := contentOf(a)
	if err != nil {
		return "", err
	}
	filled := *a
	filled.Kafka = content
	r := newRecord(&filled, 1)
	text := fmt.Appendf(nil, "topic: %s\nkey: %s\nheaders:\n", r.Topic, r.Key)
	for _, h := range r.Headers {
		text = fmt.Appendf(text, "  %s: %s\n", h.Key, h.Value)
	}
	return fmt.Sprintf("%svalue: %s\n", text, r.Value), nil
}

// finished returns the `finished` event of a message that Kafka has acknowledged.
func (m *message) finished() *kgo.Record {
	m.outcome = run.Outcome{
		State: run.StateSucceeded, ExitCode: run.NoExitCode, Status: fmt.Sprintf("partition %d, offset %d", m.record.Partition, m.record.Offset),
		StartedAt: m.started.UTC(), EndedAt: m.started.Add(time.Since(m.started)).UTC(),
	}
	r := m.worker.Finished(m.outcome)
	return &kgo.Record{Topic: r.Topic, Partition: r.Partition, Key: r.Key, Value: r.Value}
}
