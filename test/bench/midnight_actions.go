package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// burstAction is what the jobs of a burst do.
type burstAction struct {
	name string
	// slots is how many a worker runs at a time, unless they take call slots.
	slots int
	// openUnrelated is for the job beside the burst. It takes other slots of the same workers.
	open, openUnrelated func(context.Context, *installation) (*counter, error)
}

func burstActions() []burstAction {
	// Like a worker, the bare client opens a connection for each call.
	calls := counting(openService(&http.Transport{DisableKeepAlives: true}))
	return []burstAction{
		{name: "calls", open: calls, openUnrelated: countCommands},
		{name: "messages", open: counting(openTopic), openUnrelated: countCommands},
		{name: "commands", slots: instantSlots, open: countCommands, openUnrelated: calls},
	}
}

// counter is a receiver that knows when things have arrived.
type counter struct {
	receiver
	// arrivals returns all so far, in any order.
	arrivals func() ([]time.Time, error)
	// count is cheaper, so that asking for it does not slow the burst down.
	count func() int
}

func counting(open openReceiver) func(context.Context, *installation) (*counter, error) {
	return func(ctx context.Context, in *installation) (*counter, error) {
		var mu sync.Mutex
		var all []time.Time
		var count atomic.Int64
		to, err := open(ctx, in, func(time.Time) {
			mu.Lock()
			defer mu.Unlock()
			all = append(all, time.Now())
			count.Add(1)
		})
		arrivals := func() ([]time.Time, error) {
			mu.Lock()
			defer mu.Unlock()
			return slices.Clone(all), nil
		}
		return &counter{receiver: to, arrivals: arrivals, count: func() int { return int(count.Load()) }}, err
	}
}

// countCommands counts commands by their stamps.
func countCommands(_ context.Context, in *installation) (*counter, error) {
	file, err := os.CreateTemp(in.Dir, "stamps-")
	if err != nil {
		return nil, err
	}
	s := stamps{program: in.stamps.program, file: file.Name()}
	var next atomic.Int64
	c := &counter{receiver: receiver{action: job.Action{Command: []string{s.program, s.file}}}}
	c.close = func() { _ = file.Close() } // it was only read
	c.bare = func(ctx context.Context, _ time.Time) error {
		return s.run(ctx, strconv.FormatInt(next.Add(1), 10))
	}
	c.arrivals = func() (all []time.Time, err error) {
		starts, err := s.read()
		for _, at := range starts {
			all = append(all, at)
		}
		return all, err
	}
	lines := 0
	c.count = func() int {
		added, _ := io.ReadAll(file) // after an error, awaitLast times out
		for _, b := range added {
			if b == '\n' {
				lines++
			}
		}
		return lines
	}
	return c, nil
}

// run starts the command with os/exec alone, with pipes for its output.
func (s stamps) run(ctx context.Context, id string) error {
	cmd := exec.CommandContext(ctx, s.program, s.file)
	cmd.Env = []string{"BELFRY_RUN_ID=" + id}
	cmd.Stdout, cmd.Stderr = io.Discard, struct{ io.Writer }{io.Discard} // two pipes
	return cmd.Run()
}

// awaitLast returns when the last of n has arrived. It fails if there are fewer or more.
func (c *counter) awaitLast(ctx context.Context, n int) (time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, midnightLimit)
	defer cancel()
	for c.count() < n {
		err := site.Wait(ctx, 200*time.Millisecond)
		if err != nil {
			return time.Time{}, fmt.Errorf("only %d of %d have arrived: %w", c.count(), n, err)
		}
	}
	all, err := c.arrivals()
	switch {
	case err != nil:
		return time.Time{}, err
	case len(all) != n || c.count() != n:
		return time.Time{}, fmt.Errorf("%d have arrived for %d runs", c.count(), n)
	}
	return slices.MaxFunc(all, time.Time.Compare), nil
}

// worstLateness is for a job that is due each second, and was on time just before the lead of the burst. It
// returns how late its runs were at most, from that lead until to.
func (c *counter) worstLateness(ctx context.Context, burst, to time.Time) (time.Duration, error) {
	from := burst.Add(-lead)
	want := int(to.Sub(from)/time.Second) + 1
	ctx, cancel := context.WithTimeout(ctx, midnightLimit)
	defer cancel()
	for {
		all, err := c.arrivals()
		if err != nil {
			return 0, err
		}
		all = slices.DeleteFunc(all, func(at time.Time) bool { return at.Before(from) })
		slices.SortFunc(all, time.Time.Compare)
		if len(all) >= want {
			var worst time.Duration
			for i, at := range all[:want] {
				worst = max(worst, at.Sub(from)-time.Duration(i)*time.Second)
			}
			return worst, nil
		}
		err = site.Wait(ctx, time.Second)
		if err != nil {
			return 0, fmt.Errorf("only %d of %d runs of the unrelated job have started: %w", len(all), want, err)
		}
	}
}
