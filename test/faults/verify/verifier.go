package verify

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

const (
	// sendEvery is the time between two bursts of messages.
	sendEvery = 10 * time.Millisecond
	// look is the stretch over which the rate is judged.
	look = 5 * time.Second
)

// Options say what to write where.
type Options struct {
	Kafka kafka.Options
	// Topic is made if it is missing, with Partitions and three replicas.
	Topic      string
	Partitions int
	// Rate is how many messages are offered each second. If fewer than Least are
	// acknowledged, that is logged as an error.
	Rate, Least int
	// Readers is the size of the group that reads. Without readers the topic is read
	// once, at the end: records that were read and then lost are found so.
	Readers int
	// Spread has messages go to all partitions in turn. Else each goes where the
	// fewest wait for an acknowledgement.
	Spread bool
	// Producer are further settings of the client that writes.
	Producer []kgo.Opt
	Log      *slog.Logger
}

// Lanes returns the replicas of three partitions of which one goes on whichever of three
// brokers dies, like the lanes of Belfry's heartbeats.
func Lanes() [][]int32 { return [][]int32{{1, 2}, {2, 3}, {3, 1}} }

// Verifier writes and reads until it is closed.
type Verifier struct {
	o       Options
	writer  *kgo.Client
	readers []*kgo.Client
	stop    context.CancelFunc
	sending sync.WaitGroup
	reading sync.WaitGroup

	mu    sync.Mutex
	tally *Tally
	asked int64 // what was acknowledged when Since was called last
}

// Start makes the topic if need be, and begins to write and to read.
func Start(ctx context.Context, o Options) (*Verifier, error) {
	v := &Verifier{o: o, tally: newTally()}
	var partitioner kgo.Partitioner = fewestWaiting{}
	if o.Spread {
		partitioner = kgo.RoundRobinPartitioner()
	}
	var err error
	if v.writer, err = o.Kafka.Client(append([]kgo.Opt{kgo.RecordPartitioner(partitioner), kgo.DefaultProduceTopic(o.Topic)}, o.Producer...)...); err != nil {
		return nil, err
	}
	_, err = kadm.NewClient(v.writer).CreateTopic(ctx, int32(o.Partitions), 3, map[string]*string{"min.insync.replicas": new("2")}, o.Topic)
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		v.writer.Close()
		return nil, fmt.Errorf("making topic %s: %w", o.Topic, err)
	}
	ctx, v.stop = context.WithCancel(context.WithoutCancel(ctx))
	for range o.Readers {
		reader, err := o.Kafka.Client(kgo.ConsumerGroup(o.Topic), kgo.ConsumeTopics(o.Topic), kgo.SessionTimeout(6*time.Second))
		if err != nil {
			v.close()
			return nil, err
		}
		v.readers = append(v.readers, reader)
		v.reading.Go(func() { v.read(reader) })
	}
	v.sending.Go(func() { v.write(ctx) })
	v.sending.Go(func() { v.watch(ctx) })
	return v, nil
}

// write offers the messages. What was not offered in time, since the machine was
// busy, is offered at once.
func (v *Verifier) write(ctx context.Context) {
	tick := time.NewTicker(sendEvery)
	defer tick.Stop()
	begun := time.Now()
	for number := int64(0); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		for owed := int64(time.Since(begun).Seconds() * float64(v.o.Rate)); number < owed; {
			number++
			v.send(ctx, number)
		}
	}
}

func (v *Verifier) send(ctx context.Context, number int64) {
	v.mu.Lock()
	v.tally.Sent++
	v.mu.Unlock()
	// If too many wait for Kafka, this one fails: the rate of those that come after
	// says more than a backlog.
	v.writer.TryProduce(context.WithoutCancel(ctx), &kgo.Record{Value: strconv.AppendInt(nil, number, 10)}, func(_ *kgo.Record, err error) {
		v.mu.Lock()
		defer v.mu.Unlock()
		if err != nil {
			v.tally.Failed++
			return
		}
		v.tally.acknowledge(number)
	})
}

// read notes what a member of the group gets, until its client is closed.
func (v *Verifier) read(reader *kgo.Client) {
	for {
		fetched := reader.PollFetches(context.Background())
		if fetched.IsClientClosed() {
			return
		}
		fetched.EachRecord(v.see)
	}
}

func (v *Verifier) see(r *kgo.Record) {
	number, err := strconv.ParseInt(string(r.Value), 10, 64)
	if err != nil || number < 1 {
		return // it is not ours
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.tally.see(number, r.Partition, r.Offset)
}

// watch says when too little is acknowledged, and when that is over.
func (v *Verifier) watch(ctx context.Context) {
	tick := time.NewTicker(look)
	defer tick.Stop()
	low := false
	for before := v.Tally().Acknowledged; ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		now := v.Tally().Acknowledged
		rate := int(float64(now-before) / look.Seconds())
		before = now
		switch {
		case rate < v.o.Least:
			v.o.Log.Error("Kafka acknowledges too few messages", "per_second", rate, "least", v.o.Least)
		case low:
			v.o.Log.Info("Kafka acknowledges enough messages again", "per_second", rate)
		}
		low = rate < v.o.Least
	}
}

// Tally returns what became of the messages so far.
func (v *Verifier) Tally() Tally {
	v.mu.Lock()
	defer v.mu.Unlock()
	t := *v.tally
	t.latest = nil
	return t
}

// Metrics shows Prometheus the counter on which the alert VerificationSlow is based.
func (v *Verifier) Metrics() http.Handler {
	metrics := prometheus.NewRegistry()
	metrics.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "belfry_verify_acknowledged_total", Help: "Messages that Kafka acknowledged.",
	}, func() float64 { return float64(v.Tally().Acknowledged) }))
	return promhttp.HandlerFor(metrics, promhttp.HandlerOpts{})
}

// Since returns how many messages were acknowledged since it was called last.
func (v *Verifier) Since() int {
	v.mu.Lock()
	defer v.mu.Unlock()
	n := v.tally.Acknowledged - v.asked
	v.asked = v.tally.Acknowledged
	return int(n)
}

// Close stops writing, waits until all that was acknowledged is read, for no longer
// than limit, and returns the last tally. Missing then counts what was not read.
func (v *Verifier) Close(limit time.Duration) Tally {
	v.stop()
	v.sending.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	_ = v.writer.Flush(ctx) // what is not acknowledged by then is not counted
	if v.o.Readers == 0 {
		err := fetch.ReadAll(ctx, v.o.Kafka, v.o.Topic, nil, fetch.ReadCommitted, func(r *kgo.Record) error {
			v.see(r)
			return nil
		})
		if err != nil {
			v.o.Log.Error("The topic cannot be read", "error", err)
		}
	}
	for v.unread() > 0 && ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-time.After(100 * time.Millisecond):
		}
	}
	t := v.Tally()
	t.Missing = v.unread()
	v.close()
	return t
}

func (v *Verifier) unread() int64 {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.tally.unread()
}

func (v *Verifier) close() {
	v.stop()
	v.sending.Wait()
	v.writer.Close()
	for _, r := range v.readers {
		r.Close()
	}
	v.reading.Wait()
}
