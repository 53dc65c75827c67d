package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/test/faults/testbed"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// changeEvery is the time between two actions of people.
const changeEvery = 4 * time.Second

// disturb makes a change every few seconds until ctx ends. Commands may fail
// during a fault of a broker. The judge only considers changes that Kafka has
// acknowledged.
func (w *world) disturb(ctx context.Context) {
	paused := false
	for i := 0; site.Wait(ctx, changeEvery) == nil; i++ {
		var what string
		var err error
		switch i % 6 {
		case 0, 3:
			w.edits++
			what = "edit"
			err = w.Apply(ctx, "changing.yaml", changing(w.edits, w.Journal))
		case 1:
			what = "pause"
			if paused {
				what = "resume"
			}
			if _, err = w.Run(ctx, what, "paused"); err == nil {
				paused = !paused
			}
		case 2:
			what = "run"
			_, err = w.Run(ctx, "run", "asked")
		case 4:
			what, err = w.cancel(ctx)
		case 5:
			what, err = w.resize(ctx, i/6)
		}
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			site.Logf("%s: %v", what, err)
			what += " (failed)"
		}
		w.marks = append(w.marks, mark{At: testbed.Now(), What: what})
	}
}

// cancel cancels the latest long run.
func (w *world) cancel(ctx context.Context) (string, error) {
	w.mu.Lock()
	id := w.long
	w.long = ""
	w.mu.Unlock()
	if id == "" {
		return "nothing to cancel", nil
	}
	_, err := w.Run(ctx, "cancel", string(id))
	return "cancel", err
}

// resize adds a partition to a queue, a few times.
func (w *world) resize(ctx context.Context, n int) (string, error) {
	queue := []string{"runs", "retries"}[n%2]
	if w.grown[queue] >= 8 {
		return "no resize", nil
	}
	what := fmt.Sprintf("resize %s to %d", queue, w.grown[queue]+1)
	_, err := w.Run(ctx, "topics", "resize", queue+"."+w.Cluster, "--partitions", strconv.Itoa(w.grown[queue]+1))
	if err == nil {
		w.grown[queue]++
	}
	return what, err
}
