package main

import (
	"context"
	"log/slog"
	"net/http/httptest"
	"time"

	"github.com/belfry-cron/belfry/test/faults/testbed"
	"github.com/belfry-cron/belfry/test/faults/verify"
	"github.com/belfry-cron/belfry/test/harness/site"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// kafkaOnly is the tag of experiments that only count messages. Their lab has no Belfry and no alerts, and
// its brokers are also the controllers. On two cores, all that would take the processors from the brokers.
const kafkaOnly = "kafka-only"

const (
	// offered is how many messages are written each second where a probe counts
	// them, promised those that Kafka must acknowledge. Fewer than enough are an error.
	offered, promised, enough = 1200, 1000, 800
	// messagesRate is how many jobs are due each second beside the messages. These experiments
	// measure Kafka, and on two cores the usual load would take the processors from the brokers.
	// For the same reason, they have one shard, one scheduler and one worker.
	// With fewer jobs, jitter leaves some seconds without a run, which fails the probe on-time.
	messagesRate = 8
	// messagesWarmFor is for how many seconds in a row Kafka must keep up before an arm begins.
	messagesWarmFor = 20
)

func (a *arm) startVerifier(ctx context.Context) (err error) {
	name := a.Names.Prefix + "verify"
	if err := a.lab.kafka.Overseer.Create(ctx, name, verify.Lanes(), nil); err != nil {
		return err
	}
	a.verifier, err = verify.Start(ctx, verify.Options{
		Kafka: a.lab.client, Topic: name, Rate: offered, Least: enough, Readers: 1,
		Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return err
	}
	a.exporter = httptest.NewServer(a.verifier.Metrics())
	return nil
}

// warmUpMessages waits until Kafka acknowledges the messages steadily. New brokers stall while
// Java compiles their code.
func (a *arm) warmUpMessages(ctx context.Context) error {
	if a.verifier == nil {
		return nil
	}
	deadline := time.Now().Add(testbed.WarmLimit)
	for steady := 0; steady < messagesWarmFor && time.Now().Before(deadline); {
		if err := site.Wait(ctx, time.Second); err != nil {
			return err
		}
		steady++
		if a.verifier.Since() < promised {
			steady = 0
		}
	}
	return nil // if it never was steady, the pair will be invalid
}

// measureMessages carries out an experiment that has no runs. The pair judges the tally of the messages.
func (a *arm) measureMessages(ctx context.Context, f *figures) error {
	if err := a.warmUpMessages(ctx); err != nil {
		return err
	}
	if err := a.method(ctx, f); err != nil {
		return err
	}
	f.Messages = new(a.verifier.Close(settle))
	f.add(a, &check.Evidence{}, check.Report{Verdict: check.Pass})
	return nil
}
