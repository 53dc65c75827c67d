package scheduler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// ErrHeld means that a worker holds a run, whose command may therefore be running.
var ErrHeld = errors.New("a worker still has an unfinished run")

// Export returns the states of all jobs for Import. It takes each shard over once, as a scheduler
// would, so the states contain all reports and requests, and the due times of the next lead. Runs
// on queues become waiting runs, because the queues stay behind. No member may use the topics.
func Export(ctx context.Context, k kafka.Options, names topic.Names) ([]jobstate.JobState, error) {
	s, err := newExporter(ctx, k, names)
	if err != nil {
		return nil, err
	}
	defer s.plain.Close()
	return s.export(ctx)
}

// Drain is like Export for topics that workers still use. It recalls the runs that have not started,
// dispatches none, and waits for at most limit until the others have ended. The schedulers must have
// stopped at the time since.
func Drain(ctx context.Context, k kafka.Options, names topic.Names, since time.Time, limit time.Duration) ([]jobstate.JobState, error) {
	s, err := newExporter(ctx, k, names)
	if err != nil {
		return nil, err
	}
	defer s.plain.Close()
	s.drainingSince = since
	if err := s.eachShard(ctx, func(t *term) error { return t.recallUnstarted(ctx) }); err != nil {
		return nil, err
	}
	clock.Sleep(ctx, member.ControlFresh+time.Second) // by then, no worker starts a run without having read its recall
	if err := s.awaitStableEvents(ctx); err != nil {
		return nil, err
	}
	for end := time.Now().Add(limit); ; clock.Sleep(ctx, time.Second) {
		if states, err := s.export(ctx); !errors.Is(err, ErrHeld) || time.Now().After(end) {
			return states, err
		}
	}
}

func newExporter(ctx context.Context, k kafka.Options, names topic.Names) (*scheduler, error) {
	s, err := newScheduler(Options{Name: "move", Kafka: k, Names: names, Lead: DefaultLead})
	if err != nil {
		return nil, err
	}
	s.incarnation = s.born.UnixMicro()
	if s.o.Shards, err = s.queues.admin.Shards(ctx); err == nil {
		s.controls, err = s.queues.count(ctx, names.Control())
	}
	if err != nil {
		s.plain.Close()
	}
	return s, err
}

func (s *scheduler) export(ctx context.Context) ([]jobstate.JobState, error) {
	byShard := make([][]jobstate.JobState, s.o.Shards)
	if err := s.eachShard(ctx, func(t *term) error {
		t.core.States(func(st jobstate.JobState) { byShard[t.shard] = append(byShard[t.shard], st) })
		return nil
	}); err != nil {
		return nil, err
	}
	states := slices.Concat(byShard...)
	for i := range states {
		if err := detach(&states[i]); err != nil {
			return nil, err
		}
	}
	return states, nil
}

// detach makes a state independent of the queues and the unread signals, which stay behind.
func detach(st *jobstate.JobState) error {
	if st.Links.Resend(); st.Lock != nil {
		st.Lock = new(*st.Lock)
		st.Lock.RepeatAt = time.Now().UTC()
	}
	if st.Drain != nil { // the new Kafka's control does not have the record
		st.Drain = &jobstate.Drain{Cluster: st.Drain.Cluster, Since: st.Drain.Since, RepeatAt: time.Now().UTC()}
	}
	for i := range st.Active {
		switch a := &st.Active[i]; {
		case a.WithWorker():
			return fmt.Errorf("%w: %s of %s, which may be running", ErrHeld, a.ID, st.Job)
		case a.Phase != phase.Dispatched || a.Cancel != "":
		case a.Recall == "" || a.Recall == run.ReasonUnclaimed: // the next owner withdraws the others
			a.TakeBack("")
		}
	}
	return nil
}

// eachShard takes all shards over side by side, and calls do once a shard has handled all requests.
func (s *scheduler) eachShard(ctx context.Context, do func(*term) error) error {
	return InParallel(s.o.Shards, func(number int32) (err error) {
		l := &loop{scheduler: s, shard: number}
		for more := true; more && err == nil; {
			more, err = l.visit(ctx, do)
		}
		return err
	})
}

// InParallel calls do for all shards, and returns the first error.
func InParallel(shards int32, do func(number int32) error) error {
	errs := make([]error, shards)
	var all sync.WaitGroup
	for number := range shards {
		all.Go(func() { errs[number] = do(number) })
	}
	all.Wait()
	return cmp.Or(errs...)
}

// visit loads the shard and calls do, unless it has more requests than one load handles.
func (l *loop) visit(ctx context.Context, do func(*term) error) (more bool, err error) {
	t, err := l.takeOver(ctx)
	if err != nil {
		return false, err
	}
	defer t.close()
	err = t.load(ctx)
	if t.holdsLoadSlot {
		<-l.loadSlots
	}
	if err != nil {
		return false, fmt.Errorf("reading shard %d: %w", l.shard, err)
	}
	if t.moreCommands {
		return true, nil
	}
	return false, do(t)
}

// recallUnstarted asks back all runs that are on queues or wait with workers. The next load replays its
// events, and so takes the workers' answers as it would after a recall of its own.
func (t *term) recallUnstarted(ctx context.Context) error {
	var effects shard.Effects
	now := time.Now().UTC()
	t.core.States(func(st jobstate.JobState) {
		for _, a := range st.Active {
			if unstarted := a.Phase == phase.Dispatched || a.Phase == phase.Claimed; !unstarted || a.Recalled() {
				continue
			}
			effects.Control = append(effects.Control, run.Control{
				Type: run.ControlRecall, At: now, Cluster: a.Cluster, Run: a.ID, Fence: a.Fence, Reason: run.ReasonUnclaimed,
			})
			ev := EventOn(st.Job, &a)
			ev.Type, ev.At, ev.By, ev.Reason, ev.Step = run.EventRecalling, now, t.o.Name, run.ReasonUnclaimed, st.Step+1
			effects.Events = append(effects.Events, ev)
		}
	})
	return t.commit(ctx, effects)
}

// EventOn returns an event without a type about an unfinished run.
func EventOn(job string, a *jobstate.Active) run.Event {
	return run.Event{
		Job: job, Run: a.ID, Cluster: a.Cluster, Due: a.Due, Attempt: a.Attempt, Fence: a.Fence,
		Trigger: a.Trigger, Backfill: a.Backfill, Parent: a.Parent, Host: a.Host,
	}
}

// awaitStableEvents waits until no open transaction hides one of the present reports from a load.
func (s *scheduler) awaitStableEvents(ctx context.Context) error {
	name := s.o.Names.Events()
	for number := range s.o.Shards {
		end, err := fetch.HighWatermark(ctx, s.plain, name, number)
		for stable := int64(0); err == nil && stable < end; {
			if stable, err = fetch.LastStableOffset(ctx, s.plain, name, number); stable < end {
				clock.Sleep(ctx, firstRetry)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// MovingGap returns the period in which a move keeps the jobs from running, if it ends now. Its due times
// are not missed. It leaves a margin for the schedulers to stop and to start.
func MovingGap(since time.Time) run.Gap {
	const margin, longest = time.Minute, time.Hour
	now := time.Now().UTC()
	return run.Gap{From: now.Add(-min(now.Sub(since)+margin, longest)), To: now.Add(margin), Reason: run.GapMoving, NothingRan: true}
}
