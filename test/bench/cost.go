package main

import (
	"context"
	"fmt"
	"io/fs"
	"math"
	"net/url"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const (
	// costJobs is the number of jobs, which are due every second.
	costJobs = 20
	// costSpan is how long the states of the jobs grow to their full size, and then how long the
	// measurement lasts. It contains a checkpoint.
	costSpan = 36 * time.Second
	// steady is the maximum difference between the numbers of enqueued and finished
	// runs, as a ratio. Otherwise the result does not describe whole runs.
	steady = 0.02
)

// cost counts the records and bytes that runs of /bin/true add to all topics of `belfry up` except
// members. Transaction markers count as records.
func (b *bench) cost(ctx context.Context) error {
	_, err := b.compare([]metric{
		{name: "records/run", limit: 7}, {name: "bytes/run", limit: 1500}, {name: "in events"}, {name: "in runs"}, {name: "in state"},
	}, func(bin string) ([]float64, error) { return b.costRound(ctx, bin) })
	return err
}

func (b *bench) costRound(ctx context.Context, bin string) ([]float64, error) {
	in, _, err := b.up(ctx, bin)
	if err != nil {
		return nil, err
	}
	defer in.close()
	if err := in.apply(ctx, costJobs, everySecond); err != nil {
		return nil, err
	}
	// Runs start at full seconds and are staged at half seconds.
	begin := time.Now().Truncate(time.Second).Add(400 * time.Millisecond)
	var before, after usage
	for i, u := range []*usage{&before, &after} {
		if err := site.Wait(ctx, time.Until(begin.Add(time.Duration(i+1)*b.span(costSpan)))); err != nil {
			return nil, err
		}
		if *u, err = in.usage(ctx); err != nil {
			return nil, err
		}
	}
	runs, err := in.runsBetween(ctx, before.ends[in.names.Events()], after.ends[in.names.Events()])
	if err != nil {
		return nil, err
	}
	grown := func(name string) float64 { return float64(after.bytes[name]-before.bytes[name]) / runs }
	var records, bytes float64
	for name, ends := range after.ends {
		bytes += grown(name)
		for p, end := range ends {
			records += float64(end-before.ends[name][p]) / runs
		}
	}
	return []float64{records, bytes, grown(in.names.Events()), grown(in.names.Runs("cluster-a")), grown(in.names.State())}, nil
}

// usage is the content of the topics at one moment.
type usage struct {
	ends  map[string]map[int32]int64 // offsets by topic and partition
	bytes map[string]int64           // by topic
}

func (in *installation) usage(ctx context.Context) (u usage, err error) {
	u.ends = map[string]map[int32]int64{}
	for _, t := range topic.Settings(in.names, []string{"cluster-a"}, shards, 1) {
		if t.Name == in.names.Members() {
			continue
		}
		if u.ends[t.Name], err = fetch.EndOffsets(ctx, in.client, t.Name); err != nil {
			return u, err
		}
	}
	u.bytes, err = onDisk(in.data())
	return u, err
}

// runsBetween returns the number of runs that finished between two ends of the events.
func (in *installation) runsBetween(ctx context.Context, from, to map[int32]int64) (float64, error) {
	count := map[run.EventType]float64{}
	_, err := fetch.ReadFrom(ctx, in.kafka, in.names.Events(), from, fetch.ReadUncommitted, func(r *kgo.Record) error {
		ev, err := topic.DecodeEvent(r.Value)
		if r.Offset < to[r.Partition] {
			count[ev.Type]++
		}
		return err
	})
	enqueued, finished := count[run.EventEnqueued], count[run.EventFinished]
	if err == nil && (finished == 0 || math.Abs(enqueued/finished-1) > steady) {
		err = fmt.Errorf("the load was not steady: %.0f runs were enqueued and %.0f finished; measure on an idle machine", enqueued, finished)
	}
	return finished, err
}

// onDisk returns the size of each topic in a data folder, which contains a
// folder for each partition.
func onDisk(data string) (map[string]int64, error) {
	bytes := map[string]int64{}
	err := filepath.WalkDir(filepath.Join(data, "kafka", "partitions"), func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		folder := filepath.Base(filepath.Dir(path))
		name, err := url.PathUnescape(folder[:max(0, strings.LastIndexByte(folder, '-'))])
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		bytes[name] += info.Size()
		return nil
	})
	return bytes, err
}
