package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const (
	// settleSpan is how long a process takes to sync the files of its start, and to close unused connections.
	settleSpan = 65 * time.Second
	// requestedRuns is the number of runs that idleUp requests, each after settleSpan.
	requestedRuns = 5
)

// idleUp measures `belfry up` with its default clusters, while its only job is not due.
func (b *bench) idleUp(ctx context.Context) error {
	metrics := []metric{
		{name: "MB written/day", limit: 200},
		{name: "CPU %", limit: 0.5},
		{name: "MB", limit: 70},
		{name: "private MB"},
		{name: "first run ms", relative: true, overBaseline: 1.1},
		{name: "requested ms", relative: true, overBaseline: 1.1},
	}
	return b.compareTogether(metrics, func(bin string) ([]float64, error) { return b.idleUpRound(ctx, bin) })
}

func (b *bench) idleUpRound(ctx context.Context, bin string) ([]float64, error) {
	in, p, err := b.defaultUp(ctx, bin)
	if err != nil {
		return nil, err
	}
	defer in.close()
	span := b.span(b.idleFor)
	due := time.Now().Add(settleSpan + span + 2*lead).Truncate(time.Second).UTC()
	if bin == b.baseline {
		due = due.Add(lead) // or the runs of both binaries would compete
	}
	yearly := everySecond(0)
	yearly.Schedule, yearly.Timezone = due.Format("5 4 15 2 1 *"), "UTC"
	if err := in.apply(ctx, 1, in.stamps.jobs(func(int) job.Job { return yearly })); err != nil {
		return nil, err
	}
	written, cpu, errUsed := usedDuring(ctx, p.Pid(), span)
	memory, errMemory := resident(p.Pid())
	private, errPrivate := memoryOf(p.Pid(), "RssAnon:")
	first, errFirst := in.startAfter(ctx, due)
	if err := errors.Join(errUsed, errMemory, errPrivate, errFirst); err != nil {
		return nil, err
	}
	var requested []float64
	for range requestedRuns {
		late, err := in.requestRun(ctx, yearly.Name, b.span(settleSpan))
		if err != nil {
			return nil, err
		}
		requested = append(requested, late)
	}
	perDay, percent := written*24/span.Hours(), 100*cpu.Seconds()/span.Seconds()
	return []float64{perDay / 1e6, percent, float64(memory) / 1e6, float64(private) / 1e6, first, site.Median(requested)}, nil
}

// usedDuring lets a process settle, and returns the bytes that it writes and the processor time of its tree in the next span.
func usedDuring(ctx context.Context, pid int, span time.Duration) (written float64, cpu time.Duration, err error) {
	errSettle := site.Wait(ctx, settleSpan)
	bytesBefore, errBefore := writtenBy(pid)
	_, cpuBefore := cpuOf(pid)
	errWait := site.Wait(ctx, span)
	bytesAfter, errAfter := writtenBy(pid)
	_, cpuAfter := cpuOf(pid)
	return float64(bytesAfter - bytesBefore), cpuAfter - cpuBefore, errors.Join(errSettle, errBefore, errWait, errAfter)
}

// requestRun asks for a run after a pause. It returns the milliseconds from the broker's acknowledgement to the start.
func (in *installation) requestRun(ctx context.Context, name string, pause time.Duration) (float64, error) {
	if err := site.Wait(ctx, pause); err != nil {
		return 0, err
	}
	now := time.Now().UTC()
	value, err := topic.EncodeRequest(run.Request{Type: run.RequestRun, Job: name, ID: fmt.Sprint("r", now.UnixNano()), At: now})
	if err != nil {
		return 0, err
	}
	record := &kgo.Record{Topic: in.names.Commands(), Partition: topic.Partition(name, in.shards), Key: []byte(name), Value: value}
	if err := in.client.ProduceSync(ctx, record).FirstErr(); err != nil {
		return 0, err
	}
	return in.startAfter(ctx, time.Now())
}

// startAfter returns the milliseconds from an instant to the start of the run that is due at about that time.
func (in *installation) startAfter(ctx context.Context, at time.Time) (float64, error) {
	if err := site.Wait(ctx, time.Until(at)+time.Second); err != nil { // reading the events would slow the start
		return 0, err
	}
	finished, err := in.finished(ctx, 1, at.Add(-lead), at.Add(lead))
	for _, ev := range finished {
		return milliseconds(ev.Outcome.StartedAt.Sub(at)), err
	}
	return 0, errors.Join(err, fmt.Errorf("the run due at %s did not finish", at))
}

// minutely measures what a run adds to the writes of an idle `belfry up`.
func (b *bench) minutely(ctx context.Context) error {
	return b.compareTogether([]metric{{name: "idle kB/minute"}, {name: "kB/run"}}, func(bin string) ([]float64, error) {
		in, p, err := b.defaultUp(ctx, bin)
		if err != nil {
			return nil, err
		}
		defer in.close()
		span := b.span(b.idleFor).Truncate(time.Minute)
		j := everySecond(0)
		j.Schedule = "0 * * * * *"
		idle, _, errIdle := usedDuring(ctx, p.Pid(), span)
		errApply := in.apply(ctx, 1, func(int) job.Job { return j })
		busy, _, errBusy := usedDuring(ctx, p.Pid(), span)
		return []float64{idle / 1e3 / span.Minutes(), (busy - idle) / 1e3 / span.Minutes()}, errors.Join(errIdle, errApply, errBusy)
	})
}
