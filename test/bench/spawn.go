package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// starts is what was measured of commands that are due at full seconds.
type starts struct {
	late []time.Duration
	// own is the processor time for each command of the process that starts them, and tree that with its descendants.
	own, tree time.Duration
}

// quantile returns a quantile of the lateness in milliseconds.
func (s starts) quantile(q float64) float64 {
	slices.Sort(s.late)
	return milliseconds(s.late[int(q*float64(len(s.late)-1))])
}

// spawn starts n commands at each full second with os/exec alone, with pipes for their output.
func (b *bench) spawn(ctx context.Context, n int) (starts, error) {
	var slots errgroup.Group
	slots.SetLimit(instantSlots)
	stamps, dueOf := b.stampsIn(b.dir), map[run.ID]time.Time{}
	own, tree := ownCPU()
	from := time.Now().Truncate(time.Second).Add(time.Second)
	for due := from; due.Before(from.Add(b.span(instantSpan))); due = due.Add(time.Second) {
		if err := site.Wait(ctx, time.Until(due)); err != nil {
			return starts{}, err
		}
		for range n {
			id := fmt.Sprint(len(dueOf))
			dueOf[run.ID(id)] = due
			slots.Go(func() error { return stamps.run(ctx, id) })
		}
	}
	if err := slots.Wait(); err != nil {
		return starts{}, err
	}
	ownAfter, treeAfter := ownCPU()
	count := time.Duration(len(dueOf))
	s := starts{own: (ownAfter - own) / count, tree: (treeAfter - tree) / count}
	started, err := stamps.read()
	for id, at := range started {
		s.late = append(s.late, at.Sub(dueOf[id]))
	}
	return s, errors.Join(err, os.Remove(stamps.file))
}
