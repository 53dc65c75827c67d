package site

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/test/sim/check"
)

const (
	// leaveLimit is how long a member may take to leave.
	leaveLimit = 45 * time.Second
	// skew is how far the clocks of one host differ: that of Journal ticks every
	// 10 ms.
	skew = 100 * time.Millisecond
	// killLimit is how long after its timeout a command may still run on a busy
	// machine.
	killLimit = 15 * time.Second
)

// Installation is a Belfry with topics of its own on a Kafka that others may
// use too. Its workers belong to one cluster, and its commands write Journal.
type Installation struct {
	Site

	Kafka   kafka.Options
	Names   topic.Names
	Cluster string
	Journal string
	// Members holds the latest process of each member.
	Members map[string]*Process

	ledgerMu sync.Mutex
	ledger   Ledger
}

// NewInstallation lays an installation out in a folder, which it makes. Topics
// begin with the prefix.
func NewInstallation(dir, bin string, o kafka.Options, prefix string) (*Installation, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	i := &Installation{
		Kafka: o, Names: topic.Names{Prefix: prefix}, Cluster: "cluster-a",
		Journal: filepath.Join(dir, "journal"), Members: map[string]*Process{},
	}
	i.Bin, i.Dir = bin, dir
	i.Env = append(os.Environ(), "BELFRY_BROKERS="+strings.Join(o.Brokers, ","), "BELFRY_PREFIX="+prefix,
		"BELFRY_WAIT=30s", "BELFRY_QUIET=true", "BELFRY_LOG_FORMAT=json")
	return i, nil
}

// StartMember starts a member, or starts it again.
func (i *Installation) StartMember(name string, args ...string) (err error) {
	i.Members[name], err = i.Start(name, args...)
	return err
}

// Apply applies a job file. Jobs that an earlier version of the file had,
// and this one has not, are deleted.
func (i *Installation) Apply(ctx context.Context, file, yaml string) error {
	path := filepath.Join(i.Dir, file)
	if err := os.WriteFile(path, []byte(yaml), 0o600); err != nil {
		return err
	}
	_, err := i.Run(ctx, "apply", "-f", path, "--prune")
	return err
}

// Follow folds the ledger as it is written, until ctx ends, so that unfinished
// runs are known. It calls seen, which may be nil, with each event.
func (i *Installation) Follow(ctx context.Context, seen func(*run.Event)) {
	next := map[int32]int64{}
	each := func(r *kgo.Record) error {
		if r.Offset < next[r.Partition] {
			return nil // it was read before Kafka went away
		}
		next[r.Partition] = r.Offset + 1
		ev, err := topic.DecodeEvent(r.Value)
		if err != nil || ev.Type == run.EventSignal {
			return err
		}
		i.ledgerMu.Lock()
		i.ledger.Observe(&ev)
		i.ledgerMu.Unlock()
		if seen != nil {
			seen(&ev)
		}
		return nil
	}
	for {
		err := fetch.Follow(ctx, i.Kafka, i.Names.Events(), nil, fetch.ReadCommitted, each)
		if Wait(ctx, time.Second) != nil {
			return
		}
		Logf("following the ledger again after: %v", err)
	}
}

// Progress says how many runs were dispatched, started and ended so far. Open counts those
// that were to start by an instant and have not ended.
type Progress struct{ Dispatched, Started, Ended, Open int }

// Progress returns the progress of all runs, with those open at an instant.
func (i *Installation) Progress(at time.Time) Progress {
	i.ledgerMu.Lock()
	defer i.ledgerMu.Unlock()
	return Progress{i.ledger.Dispatched, i.ledger.Started, i.ledger.Ended, i.ledger.Open(at)}
}

// Settle waits until all runs have ended that were to start by an instant, and no
// longer than limit: the judge names the rest.
func (i *Installation) Settle(ctx context.Context, until time.Time, limit time.Duration) error {
	for end := time.Now().Add(limit); time.Now().Before(end); {
		if i.Progress(until).Open == 0 {
			return nil
		}
		if err := Wait(ctx, time.Second); err != nil {
			return err
		}
	}
	return nil
}

// Leave asks members to leave. The workers go first, so that schedulers still act
// on their last reports, and together, because each waits for its commands.
func (i *Installation) Leave(members []string) error {
	errs := make([]error, len(members))
	var workers sync.WaitGroup
	for n, name := range members {
		if strings.HasPrefix(name, "worker") {
			workers.Go(func() { errs[n] = i.Members[name].Leave(leaveLimit) })
		}
	}
	workers.Wait()
	for n, name := range members {
		if !strings.HasPrefix(name, "worker") {
			errs[n] = i.Members[name].Leave(leaveLimit)
		}
	}
	return errors.Join(errs...)
}

// Evidence gathers what the judge is to see of a stretch of time. All members
// must have left.
func (i *Installation) Evidence(ctx context.Context, from, until time.Time) (check.Evidence, error) {
	e, err := Collect(Read(ctx, i.Kafka), i.Names, []string{i.Cluster})
	if err != nil {
		return e, err
	}
	e.From, e.Until = from, until
	e.Limits = check.Limits{Skew: skew, Kill: killLimit}
	e.Lines, err = Journal(i.Journal, i.Site.Names())
	return e, err
}

// Stop ends every process, commands of killed workers included.
func (i *Installation) Stop() {
	i.Site.Stop()
	Reap("JOURNAL=" + i.Journal)
}
