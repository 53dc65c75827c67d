package main

import (
	"context"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/test/faults/testbed"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
	"github.com/belfry-cron/belfry/test/sim/check"
)

const (
	// warmUp is the time before the test begins. Transactions take seconds on a
	// Kafka that was just started.
	warmUp = 30 * time.Second
	// settle limits the wait for the last runs.
	settle = 5 * time.Minute
)

// world contains everything that the test has started.
type world struct {
	*site.Installation

	o       options
	dice    *rand.Rand
	brokers *testbed.Kafka

	faults []fault
	edits  int
	grown  map[string]int
	marks  []mark // actions of people

	mu   sync.Mutex
	long run.ID // a run that may be cancelled
}

func members() []string {
	return []string{"worker-1", "worker-2", "worker-3", "scheduler-1", "scheduler-2"}
}

// mark is an action of a person in the timeline.
type mark struct {
	At   time.Time `json:"at"`
	What string    `json:"what"`
}

func newWorld(ctx context.Context, dir string, o options) (*world, error) {
	bin, err := site.Binary(ctx, dir)
	if err != nil {
		return nil, err
	}
	brokers, err := testbed.StartKafka(ctx, kafkatest.Options{Version: o.version, Dir: filepath.Join(dir, "kafka")})
	if err != nil {
		return nil, err
	}
	w := &world{o: o, dice: rand.New(rand.NewPCG(o.seed, 0)), brokers: brokers, grown: map[string]int{"runs": 3, "retries": 3}}
	w.Installation, err = site.NewInstallation(dir, bin, brokers.Client, "soak.")
	if err != nil {
		brokers.Stop()
		return nil, err
	}
	if o.older != "" {
		w.Binaries = map[string]string{"scheduler-2": o.older, "worker-2": o.older}
	}
	if err := w.begin(ctx); err != nil {
		w.stop()
		return nil, err
	}
	return w, nil
}

// begin starts the members and applies the jobs.
func (w *world) begin(ctx context.Context) error {
	if w.o.older != "" {
		older := site.Site{Bin: w.o.older, Env: w.Env}
		if _, err := older.Run(ctx, "topics", "create"); err != nil {
			return err
		}
	}
	if _, err := w.Run(ctx, "topics", "create"); err != nil {
		return err
	}
	for _, name := range members() {
		if err := w.start(name); err != nil {
			return err
		}
	}
	if err := w.Apply(ctx, "steady.yaml", steady(w.o.rate, w.Journal)); err != nil {
		return err
	}
	return w.Apply(ctx, "changing.yaml", changing(0, w.Journal))
}

func (w *world) start(name string) error {
	args := []string{"scheduler"}
	if strings.HasPrefix(name, "worker") {
		// The slots are mostly for commands that sleep. Slow and long runs hold
		// a dozen of them.
		args = []string{"worker", "--cluster", w.Cluster, "--slots", "48", "--retry-slots", "8", "--drain", "20s"}
	}
	return w.StartMember(name, args...)
}

// stop ends all processes.
func (w *world) stop() {
	w.Stop()
	w.brokers.Stop()
}

// live runs the load, the faults and the changes for the requested time. Then
// it waits until all runs have ended, stops the members and collects the
// evidence.
func (w *world) live(ctx context.Context) (check.Evidence, error) {
	following, stop := context.WithCancel(ctx)
	defer stop()
	go w.Follow(following, w.noteLong)
	site.Logf("warming up for %s", warmUp)
	if err := site.Wait(ctx, warmUp); err != nil {
		return check.Evidence{}, err
	}
	from := testbed.Now()
	var people sync.WaitGroup
	people.Go(func() { w.disturb(following) })
	err := w.faultsUntil(ctx, from, from.Add(w.o.span))
	if err == nil {
		err = site.Wait(ctx, time.Until(from.Add(w.o.span)))
	}
	until := testbed.Now()
	if err == nil {
		site.Logf("settling")
		err = w.Settle(ctx, until, settle)
	}
	stop()
	people.Wait()
	if err != nil {
		return check.Evidence{}, err
	}
	if err := w.Leave(members()); err != nil {
		return check.Evidence{}, err
	}
	return w.evidence(ctx, from, until)
}

// noteLong records the long run that started last.
func (w *world) noteLong(ev *run.Event) {
	if ev.Type == run.EventStarting && strings.HasPrefix(ev.Job, "long-") {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.long = ev.Run
	}
}

func (w *world) evidence(ctx context.Context, from, until time.Time) (check.Evidence, error) {
	site.Logf("gathering the evidence")
	e, err := w.Evidence(ctx, from, until)
	// Half of what is due must have been started for the rest to count.
	e.Limits.MinStarts = w.o.rate * int(w.o.span/time.Second) / 2
	e.Limits.Late = w.o.late
	for _, f := range w.faults {
		e.Faults = append(e.Faults, check.Fault{Name: f.Name, From: f.From, Until: f.Until.Add(afterwards), Landed: f.landed(&e)})
	}
	return e, err
}
