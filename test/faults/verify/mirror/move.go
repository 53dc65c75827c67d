package main

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/recovery"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const (
	prefix = "belfry."
	// calm is how long the jobs run between two changes of Kafka.
	calm = 30 * time.Second
	// longestPause is how long a planned move may keep a job from running.
	longestPause = time.Minute
)

// failover is a Belfry that changes between two Kafkas. Both have members all the time.
type failover struct {
	east, west *site.Installation
	binary     string
	journal
}

// move moves an installation to the other Kafka and back, if planned is set. It then kills the first Kafka, and recovers from
// MirrorMaker's copy. It fails if the commands' journal shows a broken promise.
func move(ctx context.Context, dir string, east, west *kafkatest.Cluster, planned bool) error {
	bin, err := site.Binary(ctx, dir)
	if err != nil {
		return err
	}
	f := &failover{binary: bin, journal: journal{path: filepath.Join(dir, "journal"), timers: map[string]time.Time{}}}
	for c, side := range map[*kafkatest.Cluster]**site.Installation{east: &f.east, west: &f.west} {
		if *side, err = site.NewInstallation(c.Dir()+"-belfry", bin, kafka.Options{Brokers: c.Brokers()}, prefix); err != nil {
			return err
		}
		defer (*side).Stop()
		if err := standBy(ctx, *side); err != nil {
			return err
		}
	}
	settings, err := documentedSettings(east, west)
	if err != nil {
		return err
	}
	if _, err := east.Mirror(ctx, west, settings...); err != nil {
		return err
	}
	if err := f.begin(ctx); err != nil {
		return err
	}
	if planned {
		if err := f.thereAndBack(ctx); err != nil {
			return err
		}
	}
	return f.disaster(ctx, east)
}

func (f *failover) thereAndBack(ctx context.Context) error {
	if err := errors.Join(f.setTimers(ctx, 10_000, 4*time.Minute), site.Wait(ctx, calm/2)); err != nil {
		return err
	}
	if err := f.planned(ctx, f.east, f.west); err != nil {
		return err
	}
	return f.planned(ctx, f.west, f.east)
}

// standBy starts the members on a Kafka that is marked passive.
func standBy(ctx context.Context, i *site.Installation) error {
	for _, command := range []string{"topics create --timers --clusters " + i.Cluster, "passive on"} {
		if _, err := i.Run(ctx, strings.Fields(command)...); err != nil {
			return err
		}
	}
	return errors.Join(i.StartMember("scheduler", "scheduler"), i.StartMember("worker", "worker", "--cluster", i.Cluster, "--slots", "32"))
}

// begin starts the jobs once the mirror works.
func (f *failover) begin(ctx context.Context) error {
	if err := eventually(ctx, func() error {
		out, err := f.west.Run(ctx, "members", "--prefix", "east."+prefix)
		if err == nil && !strings.Contains(out, "worker") {
			err = errors.New("MirrorMaker has copied no heartbeat")
		}
		return err
	}); err != nil {
		return err
	}
	if _, err := f.east.Run(ctx, "passive", "off"); err != nil {
		return err
	}
	if err := f.east.Apply(ctx, "jobs.yaml", f.jobFile()); err != nil {
		return err
	}
	if err := site.Wait(ctx, calm); err != nil {
		return err
	}
	f.from = time.Now().Truncate(time.Second)
	return nil
}

// setTimers sets timers on the first Kafka, as an application does, and spreads them over a time.
func (f *failover) setTimers(ctx context.Context, n int, within time.Duration) error {
	cl, err := f.east.Kafka.Client()
	if err != nil {
		return err
	}
	defer cl.Close()
	var records []*kgo.Record
	for i := range n {
		key, at := fmt.Sprint("key-", len(f.timers)), time.Now().Add(within/time.Duration(n)*time.Duration(i))
		f.timers[key] = at
		value := fmt.Appendf(nil, `{"job":"expire","type":"set","key":%q,"at":%q}`, key, at.Format(time.RFC3339Nano))
		records = append(records, &kgo.Record{Topic: f.east.Names.Timers(), Value: value})
	}
	return cl.ProduceSync(ctx, records...).FirstErr()
}

func (f *failover) planned(ctx context.Context, from, to *site.Installation) error {
	site.Logf("moving to %s", filepath.Base(to.Dir))
	if _, err := to.Run(ctx, "move", "--from-brokers", from.Kafka.Brokers[0]); err != nil {
		return err
	}
	site.Logf("moved")
	if err := errors.Join(from.StartMember("scheduler", "scheduler"), site.Wait(ctx, calm)); err != nil { // as its service would
		return err
	}
	t, err := f.settle(ctx, time.Now(), &recovery.Recovered{})
	if fmt.Printf("%s; the longest pause of a job was %s\n", t, t.pause.Round(time.Second)); t.pause > longestPause {
		err = errors.Join(err, fmt.Errorf("the pause is longer than %s", longestPause))
	}
	return err
}

func (f *failover) disaster(ctx context.Context, east *kafkatest.Cluster) error {
	if err := errors.Join(f.setTimers(ctx, 1000, 2*calm), site.Wait(ctx, calm/2)); err != nil {
		return err
	}
	if err := f.prepareDisaster(ctx); err != nil {
		return err
	}
	site.Logf("killing the first Kafka")
	if err := east.Kill(0); err != nil {
		return err
	}
	f.east.Stop()
	east.Stop()
	for _, member := range []string{"scheduler", "worker --cluster cluster-a"} {
		bounded, cancel := context.WithTimeout(ctx, time.Minute)
		_, err := f.west.Run(bounded, strings.Fields(member+" --prefix east."+prefix)...)
		if cancel(); !strings.Contains(fmt.Sprint(err), "belfry recover") {
			return errors.Join(fmt.Errorf("%s did not refuse the copy", member), err)
		}
	}
	command, report, err := f.recoverAsAdvised(ctx)
	if err != nil {
		return err
	}
	out, err := f.west.Run(ctx, append(strings.Fields(command)[1:], "-o", "json")...)
	var named recovery.Recovered
	if err = cmp.Or(err, json.Unmarshal([]byte(out), &named)); err != nil {
		return err
	}
	site.Logf("recovered")
	until := slices.MaxFunc(append(slices.Collect(maps.Values(f.timers)), time.Now().Add(calm)), time.Time.Compare)
	if err := site.Wait(ctx, time.Until(until)); err != nil {
		return err
	}
	t, err := f.settle(ctx, until, &named)
	fmt.Println(t)
	if err != nil {
		return err
	}
	return f.followReport(ctx, report, until)
}

// eventually repeats try until it succeeds, for at most three minutes.
func eventually(ctx context.Context, try func() error) error {
	for end := time.Now().Add(3 * time.Minute); ; {
		if err := try(); err == nil || time.Now().After(end) || site.Wait(ctx, 2*time.Second) != nil {
			return err
		}
	}
}
