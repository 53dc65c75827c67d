package history

import (
	"context"
	"maps"
	"math"
	"sync"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// memberView is the view of the members. It is folded from heartbeats in the same
// way as in schedulers, and restored from those in the file.
type memberView struct {
	mu    sync.Mutex
	view  member.View
	turns latestSequences
}

func (l *memberView) observe(heartbeats []logged[member.Heartbeat]) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range heartbeats {
		l.see(heartbeats[i].at.Partition, heartbeats[i].value)
	}
}

// see handles the next heartbeat of a partition.
func (l *memberView) see(lane int32, b member.Heartbeat) {
	l.view.Observe(lane, b)
	if l.turns == nil {
		l.turns = latestSequences{}
	}
	l.turns.follows(lane, &b)
}

func (l *memberView) forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.view, l.turns = member.View{}, nil
}

// load restores the view from the heartbeats in the file, in the order of each
// partition.
func (l *memberView) load(ctx context.Context, f *file) error {
	l.forget()
	return f.view(ctx, nil, func(q *snapshot) error {
		return q.each("SELECT lane, body FROM beats ORDER BY lane, offset", nil, func(scan func(...any) error) error {
			var lane int32
			var body []byte
			if err := scan(&lane, &body); err != nil {
				return err
			}
			b, err := topic.DecodeHeartbeat(body)
			if err != nil {
				return err
			}
			l.mu.Lock()
			defer l.mu.Unlock()
			l.see(lane, b)
			return nil
		})
	})
}

// sequence identifies the latest heartbeat of a member.
type sequence struct{ incarnation, seq int64 }

func sequenceOf(b *member.Heartbeat) sequence { return sequence{b.Incarnation, b.Seq} }

func (t sequence) after(other sequence) bool {
	return t.incarnation > other.incarnation || t.incarnation == other.incarnation && t.seq > other.seq
}

// latestSequences predicts which heartbeats the view will use, by member and partition. Others
// are not stored.
type latestSequences map[string]map[int32]sequence

// news contains the latest heartbeats of the members in the view.
func (l *memberView) news() latestSequences {
	l.mu.Lock()
	defer l.mu.Unlock()
	known := latestSequences{}
	for _, m := range l.view.Members() {
		known[m.ID] = maps.Clone(l.turns[m.ID])
	}
	l.turns = known
	return known.clone()
}

func (n latestSequences) clone() latestSequences {
	c := make(latestSequences, len(n))
	for id, lanes := range n {
		c[id] = maps.Clone(lanes)
	}
	return c
}

// follows records a heartbeat, and reports whether it is newer than all
// previous ones of its member in the partition.
func (n latestSequences) follows(lane int32, b *member.Heartbeat) bool {
	lanes := n[b.ID]
	if old, seen := lanes[lane]; seen && !sequenceOf(b).after(old) {
		return false
	}
	if lanes == nil {
		lanes = map[int32]sequence{}
		n[b.ID] = lanes
	}
	lanes[lane] = sequenceOf(b)
	return true
}

func (l *memberView) members() []member.Member {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.view.Members()
}

// Members implements admin.Reader. Members that are gone are known for an hour. Unowned
// shards are only included if Options.Shards is set.
func (d *DB) Members(ctx context.Context, f admin.MemberFilter) (roster member.Roster, err error) {
	d.members.mu.Lock()
	roster = d.members.view.Roster(d.o.Shards, f.All, d.now())
	d.members.mu.Unlock()
	if access.Of(ctx).Scope.LimitsRights() {
		for i := range roster.Members { // heartbeats of earlier releases list the runs of all jobs
			roster.Members[i].Held, roster.Members[i].Started = nil, nil
			roster.Members[i].JobFiles = roster.Members[i].JobFiles.Concealed()
		}
	}
	if f.Runs {
		err = roster.ListRuns(func() ([]member.Holding, error) { return d.Holdings(ctx) })
	}
	return roster, err
}

// Holdings returns the runs that workers hold.
func (d *DB) Holdings(ctx context.Context) ([]member.Holding, error) {
	var all []member.Holding
	err := d.view(ctx, func(q *snapshot) error {
		// SQLite uses the partial index only if the query repeats its condition.
		where := &conditions{}
		where.and("r.state IN (?, ?) AND r.state <> 5", stateColumn(run.StateClaimed), stateColumn(run.StateStarted))
		runs, err := q.runs(where, "r.state", math.MaxInt)
		for _, r := range runs {
			if a, ok := r.Last(); ok && !r.IsParent() {
				all = append(all, member.Holding{
					Worker: a.Worker, Job: r.Job, Key: run.Key{ID: r.ID, Fence: a.Fence}, Started: r.State == run.StateStarted,
				})
			}
		}
		return err
	})
	return all, err
}

// ClaimedRuns returns the runs that workers have claimed and not started.
func (d *DB) ClaimedRuns(ctx context.Context) ([]admin.ClaimedRun, error) {
	var all []admin.ClaimedRun
	err := d.view(ctx, func(q *snapshot) error {
		where := &conditions{}
		where.and("r.state = ? AND r.state <> 5", stateColumn(run.StateClaimed)) // as in Holdings
		runs, err := q.runs(where, "r.state", math.MaxInt)
		for _, r := range runs {
			last, _ := r.Last()
			all = append(all, admin.ClaimedRun{Cluster: r.Cluster, Attempt: last.Number, NotBefore: r.NotBefore})
		}
		return err
	})
	return all, err
}
