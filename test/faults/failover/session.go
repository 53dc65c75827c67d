package main

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/test/faults/testbed"
	"github.com/belfry-cron/belfry/test/harness/site"
	"github.com/belfry-cron/belfry/test/sim/check"
)

const (
	// rest is the pause after all partitions have their preferred leaders, and
	// after a broker is back.
	rest = 5 * time.Second
	// memberAway is how long a killed member stays away.
	memberAway = 10 * time.Second
	// settle limits the wait for the last runs.
	settle = 5 * time.Minute
)

func members() []string {
	return []string{"worker-1", "worker-2", "worker-3", "scheduler-1", "scheduler-2"}
}

// session is a Belfry with its own topics and logs. The Kafka continues after
// it. The judge checks the session at its end.
type session struct {
	*site.Installation

	o       options
	kind    kind
	binary  string
	brokers *testbed.Kafka
	strikes []*strike
	deeds   []deed
}

// begin starts the members and applies the jobs.
func (s *session) begin(ctx context.Context) error {
	if _, err := s.Run(ctx, "topics", "create"); err != nil {
		return err
	}
	for _, name := range members() {
		if err := s.start(name); err != nil {
			return err
		}
	}
	if err := s.Apply(ctx, "steady.yaml", steady(s.o.rate, s.Journal)); err != nil {
		return err
	}
	return s.Apply(ctx, "changing.yaml", changing(0, s.Journal))
}

func (s *session) start(name string) error {
	args := append([]string{"scheduler"}, s.o.scheduler...)
	if strings.HasPrefix(name, "worker") {
		args = []string{"worker", "--cluster", s.Cluster, "--slots", "48", "--retry-slots", "8"}
	}
	return s.StartMember(name, args...)
}

// live hits one broker after the other under load. Then it waits until all runs
// have ended, and collects the evidence.
func (s *session) live(ctx context.Context, round int) (check.Evidence, error) {
	following, stop := context.WithCancel(ctx)
	var ledger, people sync.WaitGroup
	defer ledger.Wait()
	defer stop()
	ledger.Go(func() { s.Follow(following, nil) })
	if err := testbed.WarmUp(ctx, s.Installation); err != nil {
		return check.Evidence{}, err
	}
	from := testbed.Now()
	disturbed, calm := context.WithCancel(ctx)
	people.Go(func() { s.disturb(disturbed) })
	err := s.strikeAll(ctx, round)
	calm()
	people.Wait()
	if err != nil {
		return check.Evidence{}, err
	}
	until := testbed.Now()
	site.Logf("waiting for the last runs")
	if err := s.Settle(ctx, until, settle); err != nil {
		return check.Evidence{}, err
	}
	if err := s.Leave(members()); err != nil {
		return check.Evidence{}, err
	}
	return s.evidence(ctx, from, until)
}

func (s *session) evidence(ctx context.Context, from, until time.Time) (check.Evidence, error) {
	e, err := s.Evidence(ctx, from, until)
	// Half of what is due must have been started for the rest to count.
	e.Limits.MinStarts = s.o.rate * int(until.Sub(from)/time.Second) / 2
	for _, k := range s.strikes {
		e.Faults = append(e.Faults, check.Fault{Name: k.name(), From: k.At, Until: k.End, Landed: k.landed})
	}
	return e, err
}

// newSession prepares a session, which begin starts.
func newSession(b *on, k kind, bin binary, round int) (*session, error) {
	name := fmt.Sprintf("%s-%s-%d", k.name, bin.name, round)
	i, err := site.NewInstallation(filepath.Join(b.dir, name), bin.path, b.brokers.Client, strings.ReplaceAll(name, "+", "-")+".")
	if err != nil {
		return nil, err
	}
	i.Nice = testbed.Nice
	return &session{Installation: i, o: b.o, kind: k, binary: bin.name, brokers: b.brokers}, nil
}
