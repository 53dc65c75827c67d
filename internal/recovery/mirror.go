package recovery

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/scheduler/export"
)

// clockMargin is how far the timestamps of different writers are not trusted to order their records.
const clockMargin = time.Minute

// MirrorReport is what Import needs to continue from a mirror's copy, and what that gives up.
type MirrorReport struct {
	ResetReport
	// Unknown has the due times that may have run: the copy has no result, and their job was not paused.
	Unknown []DueTimes `json:"unknown_due_times"`
	// DoubtfulTimers may have fired. They become dead letters.
	DoubtfulTimers []DoubtfulTimer `json:"doubtful_timers"`

	// Remedies run the Unknown due times, in this order.
	Remedies []chain.Spec `json:"-"`

	States []jobstate.JobState `json:"-"`
	// Records end the unfinished runs. They have the topics of the copy, and Gaps has its shards.
	Records []*kgo.Record      `json:"-"`
	Gaps    map[int32]run.Gaps `json:"-"`
}

// DueTimes are those of a job in a period, which includes both ends.
type DueTimes struct {
	Job  string    `json:"job"`
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// DoubtfulTimer is a timer that may have fired.
type DoubtfulTimer struct {
	Job string `json:"job"`
	Key string `json:"key"`
}

// Mirror is a copy of the topics of an installation, in which each partition may lack its end.
// Its offsets are not those that the records name, so their times and steps must do.
type Mirror struct {
	Kafka  kafka.Options
	Names  topic.Names
	Shards int32
	// Topics are those that were copied.
	Topics []string
}

func (m *Mirror) read(ctx context.Context, name string, partitions []int32, each func(*kgo.Record) error) error {
	if !slices.Contains(m.Topics, name) {
		return nil
	}
	return fetch.ReadAll(ctx, m.Kafka, name, partitions, fetch.ReadCommitted, each)
}

// Recover is like Reset, but only reads the topics and returns what it would write. requests are
// those of TimerRequests.
func (m *Mirror) Recover(ctx context.Context, requests []*kgo.Record, now time.Time) (*MirrorReport, error) {
	v := &MirrorReport{Gaps: map[int32]run.Gaps{}}
	schedules, err := m.readSchedules(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading the copy of the jobs: %w", err)
	}
	for number := range m.Shards {
		r := newShardReset(ResetOptions{
			Kafka: m.Kafka, Names: m.Names, Cause: CauseRestored, Now: now,
			LostJobs: map[int32]bool{number: true}, LostEvents: map[int32]int64{number: math.MaxInt64},
		}, nil, number)
		r.mirror, r.report = m, &v.ResetReport
		if err := v.add(ctx, r, requests, schedules); err != nil {
			return nil, fmt.Errorf("reading the copy of shard %d: %w", number, err)
		}
	}
	slices.Sort(v.LostJobs)
	slices.Sort(v.PausedJobs)
	v.Unknown, v.Remedies = schedules.report(now)
	slices.SortFunc(v.DoubtfulTimers, func(a, b DoubtfulTimer) int { return cmp.Or(cmp.Compare(a.Job, b.Job), cmp.Compare(a.Key, b.Key)) })
	v.DoubtfulTimers = slices.Compact(v.DoubtfulTimers)
	return v, nil
}

func (v *MirrorReport) add(ctx context.Context, r *shardReset, requests []*kgo.Record, schedules *schedules) error {
	if err := r.readAll(ctx); err != nil {
		return err
	}
	r.openUnrecorded()
	if err := v.addTimers(ctx, r, requests); err != nil {
		return err
	}
	for _, ev := range r.open {
		if ev.TimerKey != "" && !r.succeeded(&ev) {
			v.DoubtfulTimers = append(v.DoubtfulTimers, DoubtfulTimer{ev.Job, ev.TimerKey})
		}
	}
	gap, err := schedules.addShard(ctx, r)
	if err != nil {
		return err
	}
	ends, err := r.endUnfinished()
	r.reconcile() // nobody has read the lost definitions on the new Kafka
	r.clearStates()
	v.Records, v.States = append(v.Records, ends...), slices.AppendSeq(v.States, maps.Values(r.states))
	v.Gaps[r.shard] = r.record.Gaps.With(gap)
	return err
}

// openUnrecorded adds the unfinished runs that only the states know, because the copy of the events is behind.
func (r *shardReset) openUnrecorded() {
	for name, st := range r.states {
		for i := range st.Active {
			r.openIfUnknown(export.EventOn(name, &st.Active[i]), st.Active[i].Override)
		}
		for _, d := range st.Deferred {
			r.openIfUnknown(export.EventOn(name, d.AsActive()), d.Override)
		}
	}
}

func (r *shardReset) openIfUnknown(ev run.Event, own *jobstate.Override) {
	if _, known := r.open[string(ev.Run)]; known {
		return
	}
	if j, err := topic.DecodeJob(r.definitions[ev.Job]); err == nil {
		if ev.Cluster = cmp.Or(ev.Cluster, j.Job.Cluster); own != nil {
			ev.TimerKey, ev.Params = own.TimerKey, own.Params
		}
		r.open[string(ev.Run)] = ev
	}
}
