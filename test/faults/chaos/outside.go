package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/test/faults/testbed"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// listen is how long events are followed for a probe of lateness: longer than the
// lead, so that runs are seen from the decision on.
const listen = 50 * time.Second

// outside returns the installation that BELFRY_BROKERS and BELFRY_PREFIX name.
func outside() (o kafka.Options, names topic.Names, err error) {
	if os.Getenv("BELFRY_BROKERS") == "" {
		return o, names, errors.New("BELFRY_BROKERS must name the installation to look at: host:port,…")
	}
	o.Brokers, names.Prefix = strings.Split(os.Getenv("BELFRY_BROKERS"), ","), topic.DefaultPrefix
	if prefix, ok := os.LookupEnv("BELFRY_PREFIX"); ok {
		names.Prefix = prefix
	}
	return o, names, nil
}

// doOutside does an activity for the Chaos Toolkit on that installation. It prints what the
// probe says.
func doOutside(ctx context.Context, words []string) error {
	if _, _, _, err := parseAction(words); err == nil {
		return fmt.Errorf("%s: attacks need the lab, which `make chaos EXPERIMENT=…` starts; here only probes work", strings.Join(words, " "))
	}
	p, err := parseProbe(words)
	if err != nil {
		return err
	}
	o, names, err := outside()
	if err != nil {
		return err
	}
	var s second
	switch words[0] {
	case "leaderless", "controllers":
		overseer, err := kafkatest.NewOverseer(o.Brokers)
		if err != nil {
			return err
		}
		defer overseer.Close()
		if err := s.lookAtKafka(ctx, overseer); err != nil {
			return err
		}
	case "on-time", "lateness":
		starts, err := follow(ctx, o, names)
		if err != nil {
			return err
		}
		s.addRuns(starts)
	default:
		return fmt.Errorf("probe %s needs the lab: outside, only brokers are known; there are on-time, lateness, leaderless and controllers", words[0])
	}
	fmt.Printf("%g\n", p.of(&s))
	return nil
}

// follow returns how late the runs were that were decided and due while it listened.
func follow(ctx context.Context, o kafka.Options, names topic.Names) ([]site.Start, error) {
	ctx, cancel := context.WithTimeout(ctx, listen)
	defer cancel()
	begun := testbed.Now()
	var e check.Evidence
	err := fetch.Follow(ctx, o, names.Events(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		if r.Timestamp.Before(begun) {
			return nil
		}
		ev, err := topic.DecodeEvent(r.Value)
		if ev.Type == run.EventEnqueued || ev.Type == run.EventFinished {
			e.Events = append(e.Events, ev)
		}
		return err
	})
	if !errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return nil, err
	}
	// What is due at the end may not have ended yet.
	return site.Between(site.Starts(&e, nil), begun, testbed.Now().Add(-testbed.OnTime)), nil
}
