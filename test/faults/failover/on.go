package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/belfry-cron/belfry/test/faults/testbed"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// binary is a belfry program that is measured.
type binary struct{ name, path string }

// The names of the binaries in reports.
const current, baseline = "current", "baseline"

// on is a Kafka with its sessions.
type on struct {
	o        options
	dir      string
	binaries []binary
	brokers  *testbed.Kafka
	plain    *plain
}

// benchOn starts a Kafka, runs all sessions on it and adds them to the report.
func benchOn(ctx context.Context, o options, version string, r *report) (err error) {
	dir, err := os.MkdirTemp("", "belfry-failover-")
	if err != nil {
		return err
	}
	defer func() {
		if err == nil && r.verdict() == check.Pass && !o.keep {
			err = os.RemoveAll(dir)
			return
		}
		fmt.Fprintln(os.Stderr, "failover: logs, journals and data are kept in", dir)
	}()
	b := &on{o: o, dir: dir}
	defer b.stop()
	if err := b.start(ctx, version); err != nil {
		return err
	}
	for _, name := range o.kinds {
		k, err := kindOf(name)
		if err != nil {
			return err
		}
		if k.apart && b.brokers.NotApart != nil {
			r.leftOut(version, name, b.brokers.NotApart)
			continue
		}
		for round := range o.rounds {
			for _, bin := range b.binaries {
				site.Logf("Kafka %s, %s, %s binary, round %d of %d", version, name, bin.name, round+1, o.rounds)
				if err := b.session(ctx, k, bin, round, r); err != nil {
					return err
				}
			}
			slices.Reverse(b.binaries) // so that neither always gets the warmer Kafka
		}
	}
	return nil
}

func (b *on) start(ctx context.Context, version string) error {
	bin, err := site.Binary(ctx, b.dir)
	if err != nil {
		return err
	}
	if b.o.baseline != "" {
		b.binaries = []binary{{baseline, b.o.baseline}}
	}
	b.binaries = append(b.binaries, binary{current, bin})
	o := kafkatest.Options{Version: version, Dir: filepath.Join(b.dir, "kafka"), DefaultTimeouts: true}
	o.Apart = slices.ContainsFunc(kinds(), func(k kind) bool { return k.apart && slices.Contains(b.o.kinds, k.name) })
	b.brokers, err = testbed.StartKafka(ctx, o)
	if err != nil {
		return err
	}
	b.plain, err = newPlain(ctx, b.brokers.Client, b.brokers.Overseer)
	return err
}

func (b *on) stop() {
	if b.plain != nil {
		b.plain.close()
	}
	if b.brokers != nil {
		b.brokers.Stop()
	}
}

// session runs one round of a kind of fault.
func (b *on) session(ctx context.Context, k kind, bin binary, round int, r *report) error {
	s, err := newSession(b, k, bin, round)
	if err != nil {
		return err
	}
	defer s.Stop()
	if err := s.begin(ctx); err != nil {
		return err
	}
	e, err := s.live(ctx, round)
	if err != nil {
		return err
	}
	judged, err := check.Judge(e)
	if err != nil {
		return err
	}
	// Their topics would slow the next session.
	return errors.Join(r.add(s, b.plain, &e, judged), b.brokers.Overseer.Forget(ctx, s.Names.Prefix))
}
