// Command events starts a job exactly once for each record of a Kafka topic. It turns each record into a timer
// that is due at once, and commits the timers together with its position in the topic.
package main

import (
	"context"
	"encoding/json/v2"
	"flag"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func main() {
	brokers := flag.String("brokers", "127.0.0.1:9092", "Kafka's addresses, with commas")
	topic := flag.String("topic", "orders", "the topic with the events")
	job := flag.String("job", "ship", "the job to start")
	flag.Parse()

	name := "start-" + *job
	options := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(*brokers, ",")...),
		kgo.ConsumeTopics(*topic), kgo.ConsumerGroup(name), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		// With the same IDs, a restart takes over at once, and aborts what the last process has left open.
		kgo.TransactionalID(name), kgo.InstanceID(name),
		kgo.DefaultProduceTopic("belfry.timers"),
	}
	if user := os.Getenv("KAFKA_USER"); user != "" {
		options = append(options, kgo.SASL(scram.Auth{User: user, Pass: os.Getenv("KAFKA_PASSWORD")}.AsSha256Mechanism()))
	}
	session, err := kgo.NewGroupTransactSession(options...)
	if err == nil {
		_, _, err = session.Client().ProducerID(context.Background())
	}
	for err == nil {
		err = forward(context.Background(), session, *job)
	}
	log.Fatal(err)
}

// forward handles the next events in one transaction. If that is aborted, the session returns them again.
func forward(ctx context.Context, session *kgo.GroupTransactSession, job string) error {
	fetches := session.PollRecords(ctx, 1000)
	if fetches.Err() != nil {
		return fmt.Errorf("reading events: %w", fetches.Err())
	}
	var timers []*kgo.Record
	for _, event := range fetches.Records() {
		value, err := timerFor(event, job)
		if err != nil {
			return err
		}
		timers = append(timers, kgo.SliceRecord(value))
	}
	if err := session.Begin(); err != nil {
		return fmt.Errorf("beginning a transaction: %w", err)
	}
	if err := session.ProduceSync(ctx, timers...).FirstErr(); err != nil {
		return fmt.Errorf("setting timers: %w", err)
	}
	if _, err := session.End(ctx, kgo.TryCommit); err != nil {
		return fmt.Errorf("committing: %w", err)
	}
	return nil
}

// timerFor returns the request for the run of an event. Its key is the event's place: two events with the
// same key would replace each other's timers. Parameters are limited to 1 KiB, so they only say where the event is.
func timerFor(event *kgo.Record, job string) ([]byte, error) {
	partition, offset := strconv.Itoa(int(event.Partition)), strconv.FormatInt(event.Offset, 10)
	value, err := json.Marshal(map[string]any{
		"job": job, "type": "set", "key": partition + "-" + offset, "at": time.Now().UTC(),
		"params": map[string]string{"partition": partition, "offset": offset},
	})
	if err != nil {
		return nil, fmt.Errorf("encoding a timer: %w", err)
	}
	return value, nil
}
