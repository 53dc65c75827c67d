package query

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// Members implements admin.Reader.
func (t *Topics) Members(ctx context.Context, f admin.MemberFilter) (member.Roster, error) {
	var view member.View
	name := t.Names.Members()
	next, err := fetch.ReadFrom(ctx, t.Kafka, name, nil, fetch.ReadCommitted, t.counted(name, func(r *kgo.Record) error {
		observe(&view, r)
		return nil
	}))
	if err == nil && f.Listen && view.InDoubt(t.now()) {
		err = t.listen(ctx, &view, next)
	}
	if err != nil {
		return member.Roster{}, fmt.Errorf("reading the heartbeats: %w", err)
	}
	roster := view.Roster(t.Shards, f.All, t.now())
	if f.Runs {
		err = roster.ListRuns(func() ([]member.Holding, error) { return t.holdings(ctx) })
	}
	return roster, err
}

// observe adds the heartbeat in r to a view and returns it, or nil if r has none.
func observe(view *member.View, r *kgo.Record) *member.Heartbeat {
	b, err := topic.DecodeHeartbeat(r.Value)
	if r.Value == nil || err != nil {
		return nil
	}
	view.Observe(r.Partition, b)
	return &b
}

// listen follows the heartbeats from some offsets on, until the view knows which members live.
func (t *Topics) listen(ctx context.Context, view *member.View, from map[int32]int64) error {
	listening, stop := context.WithTimeout(ctx, member.ListenFor)
	defer stop()
	checked := time.Now()
	err := fetch.Follow(listening, t.Kafka, t.Names.Members(), from, fetch.ReadCommitted, func(r *kgo.Record) error {
		if b := observe(view, r); b != nil {
			view.NoteArrival(b, t.now())
		}
		if time.Since(checked) < member.SchedulerEvery/4 { // a check looks at all members
			return nil
		}
		checked = time.Now()
		if !view.InDoubt(t.now()) {
			stop()
		}
		return nil
	})
	if listening.Err() == nil {
		return err
	}
	view.NoteSilence(t.now())
	return ctx.Err()
}

// holdings returns the runs that workers hold. It reads the states of all jobs.
func (t *Topics) holdings(ctx context.Context) ([]member.Holding, error) {
	var all []member.Holding
	err := t.eachStateOfAll(ctx, func(st *jobstate.JobState) {
		for _, a := range st.Active {
			if started := a.Phase == phase.Running; started || a.Phase == phase.Claimed {
				all = append(all, member.Holding{Worker: a.Holder, Job: st.Job, Key: run.Key{ID: a.ID, Fence: a.Fence}, Started: started})
			}
		}
	})
	return all, err
}

// claimedRuns returns the runs that workers have claimed and not started.
func (t *Topics) claimedRuns(ctx context.Context) ([]admin.ClaimedRun, error) {
	if t.Claimed != nil {
		return t.Claimed(ctx)
	}
	var all []admin.ClaimedRun
	err := t.eachStateOfAll(ctx, func(st *jobstate.JobState) {
		for _, a := range st.Active {
			if a.Phase == phase.Claimed {
				all = append(all, admin.ClaimedRun{Cluster: a.Cluster, Attempt: a.Attempt, NotBefore: a.NotBefore})
			}
		}
	})
	return all, err
}
