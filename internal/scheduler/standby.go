package scheduler

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/member"
	"github.com/belfry-cron/belfry/internal/shard"
	"github.com/belfry-cron/belfry/internal/topic"
)

const (
	// standbyEvery is how often a standby looks for new states.
	standbyEvery = 5 * time.Second
	// standbyFresh is how long a reading stays valid without that. Compaction removes tombstones
	// much later, so a standby misses none.
	standbyFresh = 10 * time.Minute
)

// standby keeps the states and definitions of a shard loaded while another scheduler owns it. It
// writes nothing. Only its goroutine uses the fields after done.
type standby struct {
	*scheduler
	shard  int32
	cancel context.CancelFunc
	done   chan struct{}

	*reading
	// complete is where the states ended when the reading was last complete, and at when that was.
	complete int64
	at       time.Time
	// jobs is the offset up to which the definitions are preloaded.
	jobs int64
}

// standBy keeps a standby for each shard that this scheduler gets if its owner fails.
func (w *watcher) standBy(ctx context.Context) {
	heirs := member.Heirs(w.believe(w.view.Schedulers()), w.owners)
	for p, heir := range heirs {
		p, wanted := int32(p), heir == w.o.Name && w.owners[p] != ""
		switch s := w.standbys[p]; {
		case wanted && s == nil:
			ctx, cancel := context.WithCancel(ctx)
			w.standbys[p] = &standby{scheduler: w.scheduler, shard: p, cancel: cancel, done: make(chan struct{})}
			go w.standbys[p].run(ctx)
		case !wanted && s != nil:
			s.cancel()
			delete(w.standbys, p)
		}
	}
}

func (s *standby) run(ctx context.Context) {
	defer close(s.done)
	s.forget()
	defer func() { s.show(0) }()
	tick := time.NewTicker(standbyEvery)
	defer tick.Stop()
	for give(ctx, s.standing, struct{}{}) {
		err := s.catchUp(ctx)
		<-s.standing
		if errors.Is(err, errRewritten) {
			s.forget()
		}
		if err != nil && ctx.Err() == nil {
			s.o.Log.Warn("a standby is behind; a take-over would take longer", "shard", s.shard, "error", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// end stops the standby, and returns what it has read.
func (s *standby) end() *reading {
	s.cancel()
	<-s.done
	if time.Since(s.at) > standbyFresh {
		return s.newReading(s.shard)
	}
	return s.reading
}

func (s *standby) forget() {
	s.reading, s.at, s.jobs = s.newReading(s.shard), time.Now(), 0
	s.show(0)
}

// show notes where the states ended at the last complete read, or zero. It counts the standbys
// that have had one.
func (s *standby) show(complete int64) {
	s.metrics.standbys.Add(float64(min(complete, 1) - min(s.complete, 1)))
	s.complete = complete
}

// catchUp reads what the owner has written since the last time. It gives way to take-overs.
func (s *standby) catchUp(ctx context.Context) error {
	if time.Since(s.at) > standbyFresh {
		s.forget()
	}
	if s.loads.any() {
		return nil
	}
	ends, err := kafka.Ends(ctx, s.plain, s.o.Names.State(), s.shard)
	if err != nil {
		return err
	}
	if ends[s.shard] != s.complete {
		if err := s.readStates(ctx, s.reading, s.read, func(*stateRecord) error { return nil }); err != nil {
			return err
		}
		if err := s.preloadJobs(ctx); err != nil {
			return err
		}
	}
	s.show(ends[s.shard])
	s.at = time.Now()
	return nil
}

func (s *standby) read(ctx context.Context, name string, from int64, isolation kafka.Isolation, each func(*kgo.Record) error) (int64, error) {
	next, err := kafka.ReadWith(ctx, s.plain, nil, name, map[int32]int64{s.shard: from}, isolation, each)
	return next[s.shard], err
}

// preloadJobs passes the core the definitions that the owner has handled. Later ones need
// decisions.
func (s *standby) preloadJobs(ctx context.Context) error {
	if s.written.Jobs <= s.jobs {
		return nil
	}
	_, err := readAfter(ctx, s.read, s.o.Names.Jobs(), s.lastJob, func(r *kgo.Record) error {
		if r.Offset >= s.written.Jobs {
			return nil
		}
		if changed, err := s.jobChange(r, new(topic.Job)); err == nil {
			s.core.Preload(changed)
		} else {
			s.core.Preload(shard.Unreadable{Job: string(r.Key)}) // the owner has reported it
		}
		s.lastJob = bookmarkOf(r)
		return nil
	})
	if err == nil {
		s.jobs = s.written.Jobs
	}
	return err
}
