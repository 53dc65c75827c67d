package members

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// Read returns the schedulers and workers, from their heartbeats in Kafka. As the filter asks, it also
// listens for a while to see who is alive, and lists the runs that workers hold.
func Read(ctx context.Context, t *scan.Topics, f Filter) (member.Roster, error) {
	var view member.View
	name := t.Names.Members()
	next, err := fetch.ReadFrom(ctx, t.Kafka, name, nil, fetch.ReadCommitted, t.Counted(name, func(r *kgo.Record) error {
		observe(&view, r)
		return nil
	}))
	if err == nil && f.Listen && view.InDoubt(t.CurrentTime()) {
		err = listen(ctx, t, &view, next)
	}
	if err != nil {
		return member.Roster{}, fmt.Errorf("reading the heartbeats: %w", err)
	}
	roster := view.Roster(t.Shards, f.All, t.CurrentTime())
	if f.Runs {
		err = roster.ListRuns(func() ([]member.Holding, error) { return holdings(ctx, t) })
	}
	return roster, err
}

// observe decodes the heartbeat in a record, adds it to the view, and returns it.
// It returns nil for a tombstone or an unreadable record.
func observe(view *member.View, r *kgo.Record) *member.Heartbeat {
	b, err := topic.DecodeHeartbeat(r.Value)
	if r.Value == nil || err != nil {
		return nil
	}
	view.Observe(r.Partition, b)
	return &b
}

// listen follows new heartbeats from some offsets on, until the view knows which members are alive, for at most
// member.ListenFor. Stored heartbeats cannot tell a member that has stopped from one with a wrong clock.
func listen(ctx context.Context, t *scan.Topics, view *member.View, from map[int32]int64) error {
	listening, stop := context.WithTimeout(ctx, member.ListenFor)
	defer stop()
	checked := time.Now()
	err := fetch.Follow(listening, t.Kafka, t.Names.Members(), from, fetch.ReadCommitted, func(r *kgo.Record) error {
		if b := observe(view, r); b != nil {
			view.NoteArrival(b, t.CurrentTime())
		}
		if time.Since(checked) < member.SchedulerEvery/4 { // a check looks at all members
			return nil
		}
		checked = time.Now()
		if !view.InDoubt(t.CurrentTime()) {
			stop()
		}
		return nil
	})
	if listening.Err() == nil {
		return err
	}
	view.NoteSilence(t.CurrentTime())
	return ctx.Err()
}

// holdings returns the runs that workers have claimed or started. Heartbeats do
// not list them all, so it reads the states of all jobs.
func holdings(ctx context.Context, t *scan.Topics) ([]member.Holding, error) {
	var all []member.Holding
	err := states.EachOfAll(ctx, t, func(st *jobstate.JobState) {
		for _, a := range st.Active {
			if started := a.Phase == phase.Running; started || a.Phase == phase.Claimed {
				all = append(all, member.Holding{Worker: a.Holder, Job: st.Job, Key: run.Key{ID: a.ID, Fence: a.Fence}, Started: started})
			}
		}
	})
	return all, err
}

// Filter selects members.
type Filter struct {
	All bool // also those that are gone
	// Runs asks for the IDs of the runs that workers hold, which takes longer. A server
	// always lists them.
	Runs bool
	// Listen waits for up to member.ListenFor if a member may have stopped or have a wrong clock. A server always listens.
	Listen bool
}
