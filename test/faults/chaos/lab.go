package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/test/faults/testbed"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// zones is how many there are. Each has a broker, a controller, a scheduler and a
// worker.
const zones = 3

// lab is where Belfry is broken: a Kafka of three brokers and three controllers or
// ZooKeepers, which outlives the arms. Each process has a host of its own, as far as the
// network goes, but for ZooKeepers.
type lab struct {
	dir    string
	bin    string
	kafka  *testbed.Kafka // nil in the lab of `belfry up`
	client kafka.Options
	apart  error       // why there are no hosts; nil if there are
	tags   []string    // of the experiments for which it was made
	names  *nameServer // nil unless they ask for one

	arm    *arm // the one that lives
	deeds  []*deed
	diary  *os.File
	struck bool // whether Kafka may not be whole
	keep   bool // whether the logs may explain something that went wrong
}

// deed is an action that was done and has to be undone.
type deed struct {
	action

	name        string
	from, until time.Time
	took        bool
}

// errHere means that a process cannot be cut off.
var errHere = errors.New("it has no network of its own")

// labs is how the folders of all labs begin.
const labs = "belfry-chaos-"

// start makes the lab, unless it is there. One that was made for other tags ends.
func (l *lab) start(ctx context.Context, e *experiment, o options) error {
	if l.dir != "" {
		// Brokers remember the times of a clock that has jumped, and `belfry up` keeps its data.
		if slices.Equal(l.tags, e.Tags) && !e.tagged(clocksOf) && !e.tagged(up) {
			return nil
		}
		if err := l.stop(); err != nil {
			return err
		}
	}
	l.tags = e.Tags
	var err error
	if l.dir, err = os.MkdirTemp("", labs); err != nil {
		return err
	}
	if l.diary, err = os.Create(filepath.Join(l.dir, diaryName)); err != nil {
		return err
	}
	if err := unix.Flock(int(l.diary.Fd()), unix.LOCK_EX); err != nil {
		return fmt.Errorf("locking the diary: %w", err)
	}
	site.Logf("building belfry")
	if l.bin, err = site.Binary(ctx, l.dir); err != nil {
		return err
	}
	if e.tagged(up) {
		return l.prepareUp()
	}
	return l.startKafka(ctx, e, o)
}

func (l *lab) startKafka(ctx context.Context, e *experiment, o options) (err error) {
	with := kafkatest.Options{
		Version: o.version, Dir: filepath.Join(l.dir, "kafka"), Watched: true, DefaultTimeouts: true, Apart: true, Spare: 2 * zones,
	}
	if o.version != kafkatest.ZooKeeper {
		with.Controllers = zones
	}
	if e.tagged(kafkaOnly) {
		with.Controllers, with.Watched = 0, false
	}
	if e.tagged(dnsOf) {
		with.Domain = domain
	}
	if e.tagged(clocksOf) {
		with.Env, err = l.brokerClocks()
	}
	if err == nil && e.tagged(diskOf) {
		err = l.disk().make(ctx)
	}
	if err != nil {
		return err
	}
	l.kafka, err = testbed.StartKafka(ctx, with)
	if err != nil {
		return err
	}
	l.client, l.apart = l.kafka.Client, l.kafka.NotApart
	if e.tagged(dnsOf) {
		return l.startNames()
	}
	return nil
}

// stop ends all processes and removes the lab, so that it can be started again. If keep is set,
// its folder stays.
func (l *lab) stop() error {
	if l.dir == "" {
		return nil
	}
	defer func() { *l = lab{} }()
	if l.names != nil {
		_ = l.names.conn.Close()
	}
	if l.kafka != nil {
		l.kafka.Stop()
	}
	if l.diary != nil {
		_ = l.diary.Close()
	}
	if err := healLab(l.dir); err != nil || l.keep {
		site.Logf("logs are kept in %s", l.dir)
		return err
	}
	return os.RemoveAll(l.dir)
}

// nodes returns the processes of Kafka, by name.
func (l *lab) nodes() map[string]int {
	if l.kafka == nil {
		return nil
	}
	return l.kafka.Pids()
}

// mark is in the name of all that the lab leaves outside its folder.
func (l *lab) mark() string { return filepath.Base(l.dir) }

// do does an attack or heals. What is done is written down before, so that heal can
// tell what a killed command left.
func (l *lab) do(ctx context.Context, words []string) error {
	verb, settings, names, err := parseAction(words)
	if err != nil {
		return err
	}
	if words[0] == healing {
		return l.heal(ctx) // of waiting, no names are left
	}
	for _, name := range names {
		victims, err := l.victims(ctx, name)
		if err != nil {
			return err
		}
		for _, v := range victims {
			if verb.network && v.Host == nil {
				return fmt.Errorf("%s: %w", v.Name, cmp.Or(l.apart, errHere))
			}
			d := &deed{action: verb.attack(v, settings), from: testbed.Now()}
			d.name = strings.Join(slices.Concat(words[:1], settings, []string{v.Name}), " ")
			if _, err := fmt.Fprintf(l.diary, "%s %s\n", d.from.Format(time.TimeOnly), d.name); err != nil {
				return err
			}
			l.deeds = append(l.deeds, d)
			l.arm.deeds = append(l.arm.deeds, d)
			l.struck = l.struck || l.nodes()[v.Name] > 0
			site.Logf("  %s", d.name)
			if err := d.Do(ctx); err != nil {
				return fmt.Errorf("%s: %w", d.name, err)
			}
		}
	}
	return nil
}

// heal undoes what was done, the latest first, and waits until Kafka is whole.
func (l *lab) heal(ctx context.Context) error {
	var errs []error
	for _, d := range slices.Backward(l.deeds) {
		d.took = d.action.Took(ctx)
		errs = append(errs, d.Undo(ctx))
		d.until = testbed.Now()
		_, err := fmt.Fprintf(l.diary, "%s undone: %s\n", d.until.Format(time.TimeOnly), d.name)
		errs = append(errs, err)
	}
	l.deeds = nil
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("undoing the attack: %w", err)
	}
	if !l.struck {
		return nil
	}
	l.struck = false
	_, err := l.kafka.AwaitWhole(ctx)
	return err
}
