package export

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
	"github.com/belfry-cron/belfry/internal/scheduler/owner"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
)

// ErrHeld means that a worker holds a run, whose command may therefore be running.
var ErrHeld = errors.New("a worker still has an unfinished run")

// States returns the states of all jobs, for recovery.Import. `belfry move` calls it for a data folder that no member uses.
//
// The states contain all reports and requests, and the due times of the next lead. Runs on queues become
// waiting runs, because the queues stay behind. It fails with ErrHeld if a worker has a run.
func States(ctx context.Context, k kafka.Options, names topic.Names) ([]jobstate.JobState, error) {
	p, err := open(ctx, k, names)
	if err != nil {
		return nil, err
	}
	defer p.Client.Close()
	return readStates(ctx, owner.NewGroup(p), p.Shards)
}

// Drain is like States for topics that workers still use. `belfry move` calls it when the schedulers have stopped, at the time since.
// It recalls the runs that have not started, dispatches none, and waits for at most limit until the others have ended.
func Drain(ctx context.Context, k kafka.Options, names topic.Names, since time.Time, limit time.Duration) ([]jobstate.JobState, error) {
	p, err := open(ctx, k, names)
	if err != nil {
		return nil, err
	}
	defer p.Client.Close()
	p.MovingGap = func() run.Gap { return MovingGap(since) }
	owners := owner.NewGroup(p)
	err = InParallel(p.Shards, func(number int32) error {
		return owners.Visit(ctx, number, func(core *shard.Shard) *shard.Effects { return recallUnstarted(core, p.Name) })
	})
	if err != nil {
		return nil, err
	}
	clock.Sleep(ctx, member.ControlFresh+time.Second) // by then, no worker starts a run without having read its recall
	if err := awaitStableEvents(ctx, p); err != nil {
		return nil, err
	}
	for end := time.Now().Add(limit); ; clock.Sleep(ctx, time.Second) {
		states, err := readStates(ctx, owners, p.Shards)
		if !errors.Is(err, ErrHeld) || time.Now().After(end) {
			return states, err
		}
	}
}

// open sets up the process in whose name States and Drain take the shards over. It asks Kafka for the number of shards, because no
// flag gives it. Unless open fails, the caller must close the client.
func open(ctx context.Context, k kafka.Options, names topic.Names) (*process.Process, error) {
	p, err := process.Open(process.Options{Name: "move", Kafka: k, Names: names, Lead: process.DefaultLead})
	if err != nil {
		return nil, err
	}
	p.Incarnation = p.Clock.Born.UnixMicro()
	if p.Shards, err = p.Queues.Admin.Shards(ctx); err == nil {
		p.ControlPartitions, err = p.Queues.Count(ctx, names.Control())
	}
	if err != nil {
		p.Client.Close()
	}
	return p, err
}

// readStates loads all shards side by side, and returns the states of their jobs, detached from this Kafka. States calls it once. Drain
// calls it each second, for as long as it fails with ErrHeld.
func readStates(ctx context.Context, owners *owner.Group, shards int32) ([]jobstate.JobState, error) {
	byShard := make([][]jobstate.JobState, shards)
	err := InParallel(shards, func(number int32) error {
		return owners.Visit(ctx, number, func(core *shard.Shard) *shard.Effects {
			core.States(func(st jobstate.JobState) { byShard[number] = append(byShard[number], st) })
			return nil
		})
	})
	if err != nil {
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

// detach makes a job's state independent of the queues, the unread signals and the control topic, which stay behind in the old Kafka. readStates
// calls it for each state. Signals and drains will be sent again, and a dispatched run waits to be dispatched again. It fails with ErrHeld if a worker has a run.
func detach(st *jobstate.JobState) error {
	st.Links.Resend()
	if st.Lock != nil {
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

// InParallel calls do for each shard, each on its own goroutine, and returns the first error when all have ended. Exports and package recovery use it
// to work on all shards at once.
func InParallel(shards int32, do func(number int32) error) error {
	errs := make([]error, shards)
	var all sync.WaitGroup
	for number := range shards {
		all.Go(func() { errs[number] = do(number) })
	}
	all.Wait()
	return cmp.Or(errs...)
}

// recallUnstarted returns the recalls, with their events, for all runs of a shard that are on a queue or staged with a worker. Drain commits them once for each
// shard, before it waits. The next load replays the events, and so takes the workers' answers as it would after a recall of the core's own.
func recallUnstarted(core *shard.Shard, by string) *shard.Effects {
	var effects shard.Effects
	now := time.Now().UTC()
	core.States(func(st jobstate.JobState) {
		for _, a := range st.Active {
			if unstarted := a.Phase == phase.Dispatched || a.Phase == phase.Claimed; !unstarted || a.Recalled() {
				continue
			}
			effects.Control = append(effects.Control, run.Control{
				Type: run.ControlRecall, At: now, Cluster: a.Cluster, Run: a.ID, Fence: a.Fence, Reason: run.ReasonUnclaimed,
			})
			ev := EventOn(st.Job, &a)
			ev.Type, ev.At, ev.By, ev.Reason, ev.Step = run.EventRecalling, now, by, run.ReasonUnclaimed, st.Step+1
			effects.Events = append(effects.Events, ev)
		}
	})
	return &effects
}

// EventOn returns an event about an unfinished run, with the fields that identify its attempt and without a type. recallUnstarted and package
// recovery complete it when they write or account for events outside the core.
func EventOn(job string, a *jobstate.Active) run.Event {
	return run.Event{
		Job: job, Run: a.ID, Cluster: a.Cluster, Due: a.Due, Attempt: a.Attempt, Fence: a.Fence,
		Trigger: a.Trigger, Backfill: a.Backfill, Parent: a.Parent, Host: a.Host,
	}
}

// awaitStableEvents waits until all transactions that are now open in the events topic have ended. Drain calls it between the recalls and the first
// reading of the states. An open claim would hide later reports from a load, and a run that has started could look as if it were still on its queue.
func awaitStableEvents(ctx context.Context, p *process.Process) error {
	name := p.Names.Events()
	for number := range p.Shards {
		end, err := fetch.HighWatermark(ctx, p.Client, name, number)
		for stable := int64(0); err == nil && stable < end; {
			stable, err = fetch.LastStableOffset(ctx, p.Client, name, number)
			if stable < end {
				clock.Sleep(ctx, 100*time.Millisecond)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// MovingGap returns the period in which a move keeps the jobs from running, if the schedulers stopped at since and the move ends now. The shards
// record it in each load of a drain, and `belfry move` records it in the end. Due times in it do not count as missed. It leaves a margin
// for the schedulers to stop and to start.
func MovingGap(since time.Time) run.Gap {
	const margin, longest = time.Minute, time.Hour
	now := time.Now().UTC()
	return run.Gap{From: now.Add(-min(now.Sub(since)+margin, longest)), To: now.Add(margin), Reason: run.GapMoving, NothingRan: true}
}
