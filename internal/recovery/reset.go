package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/scheduler/owner"
)

// Cause says why states are written without a scheduler. It is the reason with which
// Reset ends runs and backfills.
type Cause string

// The causes.
const (
	CauseSalvaged Cause = "salvaged"
	CauseRestored Cause = "restored"
	// CauseMoved also pauses all jobs, because they run on another Kafka.
	CauseMoved Cause = "moved"
)

// by returns the name of the command, which stands for the writer in the records.
func (c Cause) by() string { return strings.TrimSuffix(string(c), "d") }

// ResetOptions are the options of Reset.
type ResetOptions struct {
	Kafka kafka.Options
	Names topic.Names
	Cause Cause
	// Now must be later than everything that has run.
	Now time.Time
	// LostJobs contains the shards whose partition of jobs has lost records.
	LostJobs map[int32]bool
	// LostEvents has, for each shard whose partition of events is damaged, the first offset that may be lost.
	LostEvents map[int32]int64
	// OnlyStates leaves the queues to their workers, and the ledger as it is, so that a move back can continue it.
	OnlyStates bool
}

// ResetReport says what Reset has given up.
type ResetReport struct {
	// LostJobs have no definition any more.
	LostJobs []string `json:"lost_jobs"`
	// PausedJobs were paused, because a later definition or their deletion may be lost.
	PausedJobs []string `json:"paused_jobs"`
	// Cancelled are the runs of which the log has no end. They may have run.
	Cancelled []CancelledRun `json:"cancelled_runs"`
	// Backfills is the number of cancelled backfills, and Requests that of the
	// requests that are not known to have been carried out.
	Backfills int `json:"cancelled_backfills"`
	Requests  int `json:"dropped_requests"`
	// CutShort are the cancelled backfills, each with the latest due time that it is known to have begun.
	CutShort []CancelledBackfill `json:"-"`
}

// CancelledBackfill is a backfill that Reset has ended.
type CancelledBackfill struct {
	Job string
	run.Progress
}

// CancelledRun is a run that Reset has ended.
type CancelledRun struct {
	Job string    `json:"job"`
	Run run.ID    `json:"run"`
	Due time.Time `json:"due"`
	// PausedBefore says that its job was paused before its due time came.
	PausedBefore bool `json:"-"`
}

// Reset makes topics that lack records safe to use. It is unknown what has run, so
// it counts every due time up to Now as decided, every request as handled and every queue
// as read, and it ends all unfinished runs and backfills. It adds to report what that cost.
// No member may use the topics, and after an error none ever may.
func Reset(ctx context.Context, o ResetOptions, report *ResetReport) error {
	cl, err := o.Kafka.Client()
	if err != nil {
		return err
	}
	defer cl.Close()
	shards, err := topicadmin.NewAdmin(cl, o.Names).Shards(ctx)
	if err != nil {
		return err
	}
	lastCommit, err := readLastCommit(ctx, o.Kafka, o.Names)
	if err != nil {
		return err
	}
	for number := range shards {
		r := newShardReset(o, cl, number)
		r.report, r.lastCommit = report, lastCommit
		if err := r.run(ctx); err != nil {
			return fmt.Errorf("resetting shard %d: %w", number, err)
		}
	}
	slices.Sort(report.LostJobs)
	slices.Sort(report.PausedJobs)
	if o.OnlyStates {
		return nil
	}
	return skipQueues(ctx, cl, o.Names)
}

// shardReset is the reset of one shard.
type shardReset struct {
	ResetOptions
	cl     *kgo.Client
	report *ResetReport
	shard  int32
	mirror *Mirror // nil unless the topics are a copy

	record      topic.ShardRecord // the last one that is left
	origin      metadata.Origin   // of record
	states      map[string]jobstate.JobState
	definitions map[string][]byte    // the values of their records; nil for a tombstone
	stored      map[string]time.Time // when each state was written
	open        map[string]run.Event // the latest event about each run and backfill without an end
	begun       map[string]time.Time // the latest due time of each backfill that has a run
	step        int64                // the highest number of a decision
	sound       time.Time            // when the last event before any lost one was written
	// lastCommit is the latest of all shards, or zero if that is not known.
	lastCommit time.Time
}

func newShardReset(o ResetOptions, cl *kgo.Client, number int32) *shardReset {
	return &shardReset{
		ResetOptions: o, cl: cl, shard: number, begun: map[string]time.Time{},
		states: map[string]jobstate.JobState{}, definitions: map[string][]byte{}, stored: map[string]time.Time{}, open: map[string]run.Event{},
	}
}

func (r *shardReset) run(ctx context.Context) error {
	if err := r.readAll(ctx); err != nil {
		return err
	}
	ends, err := r.endUnfinished()
	if err != nil {
		return err
	}
	if err := produce(ctx, r.cl, r.Names, append(ends, r.reconcile()...)...); err != nil {
		return err
	}
	if r.Cause != CauseMoved { // that gap has no end yet; see AddGap
		r.record.Gaps = r.record.Gaps.With(r.gap())
	}
	r.clearStates()
	return r.writeAtEnds(ctx)
}

func (r *shardReset) readAll(ctx context.Context) error {
	for _, step := range []func(context.Context) error{r.readStates, r.readDefinitions, r.readRequests} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	if r.OnlyStates {
		return nil
	}
	return r.readEvents(ctx)
}

func (r *shardReset) read(ctx context.Context, name string, each func(*kgo.Record) error) error {
	if r.mirror != nil {
		return r.mirror.read(ctx, name, []int32{r.shard}, each)
	}
	return fetch.ReadAll(ctx, r.Kafka, name, []int32{r.shard}, fetch.ReadCommitted, each)
}

func (r *shardReset) recordOf(name, key string, value []byte) *kgo.Record {
	return &kgo.Record{Topic: name, Partition: r.shard, Key: []byte(key), Value: value}
}

func (r *shardReset) end(ctx context.Context, name string) (int64, error) {
	ends, err := fetch.EndOffsets(ctx, r.cl, name, r.shard)
	return ends[r.shard], err
}

// readStates fails if the last record of a key is too new. An earlier one does not count: after a rollback,
// the topic keeps the records of the later release until they are compacted.
func (r *shardReset) readStates(ctx context.Context) error {
	tooNew := map[string]error{}
	err := r.read(ctx, r.Names.State(), func(rec *kgo.Record) (err error) {
		key := string(rec.Key)
		switch {
		case key == topic.ShardKey:
			r.record, err = topic.DecodeShard(rec.Value)
			r.origin = metadata.OriginOf(rec)
		case topic.IsJobKey(key):
			if r.states[key], err = topic.DecodeState(rec.Value); err != nil {
				delete(r.states, key) // a tombstone, or unreadable
			}
			slices.SortFunc(r.states[key].Active, func(a, b jobstate.Active) int { return cmp.Compare(a.ID, b.ID) }) // a move of 0.8 wrote them by due time
			r.step, r.stored[key] = max(r.step, r.states[key].Step), rec.Timestamp
		}
		delete(tooNew, key)
		if errors.Is(err, topic.ErrVersion) {
			tooNew[key] = err
		}
		return nil
	})
	if err != nil || len(tooNew) == 0 {
		return err
	}
	key := slices.Min(slices.Collect(maps.Keys(tooNew)))
	return fmt.Errorf("the state of %s was written by a later release, so use that release: %w", key, tooNew[key])
}

func (r *shardReset) readDefinitions(ctx context.Context) error {
	return r.read(ctx, r.Names.Jobs(), func(rec *kgo.Record) error {
		r.definitions[string(rec.Key)] = rec.Value
		return nil
	})
}

// readRequests counts the requests that may not have been handled. It carries out pauses,
// resumes, skips and mutes, which can be repeated.
func (r *shardReset) readRequests(ctx context.Context) error {
	return r.read(ctx, r.Names.Commands(), func(rec *kgo.Record) error {
		req, _ := topic.DecodeRequest(rec.Value) // an unreadable one is dropped like the others
		switch {
		case r.handled(rec, &req):
		case req.IsAdjustment() && r.definitions[req.Job] != nil:
			st := r.states[req.Job]
			st.Job = req.Job
			st.Adjust(&req)
			r.states[req.Job] = st
		default:
			r.report.Requests++
		}
		return nil
	})
}

// handled reports whether the states contain what follows from a request.
func (r *shardReset) handled(rec *kgo.Record, req *run.Request) bool {
	if r.mirror == nil {
		return rec.Offset < r.record.Commands
	}
	return rec.Timestamp.Before(r.record.At.Add(-clockMargin)) || new(r.states[req.Job]).HasSeen(req.ID)
}

// replay applies an event that is later than the state of its job, which so gets its last results. It
// uses no offsets, because those of a copy differ. The steps of moved events are those of another shard.
func (r *shardReset) replay(rec *kgo.Record, ev *run.Event) {
	st, known := r.states[ev.Job]
	if !known || IsMoved(rec) || rec.Timestamp.Before(r.stored[ev.Job].Add(-clockMargin)) && !ev.Type.FromWorker() {
		return
	}
	a := st.Find(ev.Run)
	switch _, final := ev.Final(); {
	case a == nil && ev.Parent != "":
	case !ev.Type.FromWorker() && ev.Step > st.Step:
		st.Replay(ev)
	case ev.Type.FromWorker() && final && a != nil && a.Key() == ev.Key():
		st.Succeed(a, ev)
	}
	r.states[ev.Job] = st
}

// readEvents brings the states up to date, and finds the runs and backfills without an end in the log.
func (r *shardReset) readEvents(ctx context.Context) error {
	open := r.open
	return r.read(ctx, r.Names.Events(), func(rec *kgo.Record) error {
		ev, _ := topic.DecodeEvent(rec.Value) // an unreadable one is zero, and matches no case
		r.step = max(r.step, ev.Step)
		r.replay(rec, &ev)
		if key := ev.Job + " " + ev.Backfill; ev.Backfill != "" && ev.Run != "" && ev.Due.After(r.begun[key]) {
			r.begun[key] = ev.Due
		}
		if rec.Offset < r.LostEvents[r.shard] {
			r.sound = rec.Timestamp.UTC()
		}
		switch _, final := ev.Final(); {
		case final, ev.Type == run.EventSkipped:
			delete(open, string(ev.Run))
			r.forget(&ev)
		case ev.Type == run.EventEnqueued, ev.Type == run.EventDeferred, ev.Type == run.EventRetrying:
			if first := open[string(ev.Run)]; first.TimerKey != "" {
				ev.TimerKey, ev.Params = first.TimerKey, first.Params
			}
			open[string(ev.Run)] = ev
		case ev.Type != run.EventBackfill || ev.Progress == nil:
		case ev.Progress.Phase == run.PhaseDone, ev.Progress.Phase == run.PhaseCancelled:
			delete(open, ev.Job+" "+ev.Backfill)
		default:
			open[ev.Job+" "+ev.Backfill] = ev
		}
		return nil
	})
}

// forget removes a run that has ended from the state of its job, which may be older than the event.
func (r *shardReset) forget(ev *run.Event) {
	st, known := r.states[ev.Job]
	if !known || ev.Reason == run.ReasonEdited { // that due time may have been decided again
		return
	}
	if st.Find(ev.Run) != nil {
		st.Remove(ev.Run)
	}
	st.Deferred = slices.DeleteFunc(st.Deferred, func(d jobstate.Deferred) bool { return d.ID == ev.Run })
	r.states[ev.Job] = st
}

// succeeded reports whether the state of its job knows of a run's success, which the events may lack.
func (r *shardReset) succeeded(ev *run.Event) bool {
	return slices.ContainsFunc(r.states[ev.Job].Recent, func(s jobstate.Summary) bool { return s.ID == ev.Run && s.State == run.StateSucceeded })
}

func (r *shardReset) pausedBefore(ev *run.Event) bool {
	st := r.states[ev.Job]
	return st.PausedThrough(ev.Due) && ev.Trigger == run.TriggerSchedule && ev.Due.After(r.stored[ev.Job])
}

func (r *shardReset) cancelledBackfill(ev *run.Event) CancelledBackfill {
	b := CancelledBackfill{ev.Job, *ev.Progress}
	known := []time.Time{b.Through, r.begun[ev.Job+" "+ev.Backfill]}
	if stored := new(r.states[ev.Job]).FindBackfill(ev.Backfill); stored != nil {
		known = append(known, stored.Progress.Through)
	}
	b.Through = slices.MaxFunc(known, time.Time.Compare)
	return b
}

// endUnfinished returns an end for everything that has none, so that the ledger agrees with the new states.
func (r *shardReset) endUnfinished() (records []*kgo.Record, _ error) {
	r.step++
	for _, last := range slices.SortedFunc(maps.Values(r.open), func(a, b run.Event) int { return a.Due.Compare(b.Due) }) {
		ev := run.Event{
			Type: run.EventEnded, Job: last.Job, Run: last.Run, Cluster: last.Cluster, Due: last.Due, Attempt: last.Attempt, Fence: last.Fence,
			Trigger: last.Trigger, Backfill: last.Backfill, Parent: last.Parent, Host: last.Host, At: r.Now, By: r.Cause.by(), Reason: string(r.Cause),
		}
		switch {
		case last.Type == run.EventBackfill:
			ev.Type, ev.Progress = run.EventBackfill, last.Progress
			ev.Progress.Phase, ev.Progress.Other = run.PhaseCancelled, ev.Progress.Other+ev.Progress.Unfinished()
			r.report.Backfills++
			r.report.CutShort = append(r.report.CutShort, r.cancelledBackfill(&ev))
		case r.succeeded(&last):
			ev.State, ev.Reason = run.StateSucceeded, ""
		case last.Parent != "": // the report names its parent
			ev.State = run.StateCancelled
		case last.TimerKey != "" && r.Cause != CauseMoved: // no backfill could make up for it
			ev.State, ev.Reason = run.StateDead, run.ReasonMayHaveFired
			letter, err := topic.EncodeDeadLetter(run.DeadLetter{At: ev.At, By: ev.By, Reason: ev.Reason, Run: &run.Run{
				ID: ev.Run, Job: ev.Job, Cluster: ev.Cluster, Due: ev.Due, NotBefore: ev.Due, Attempt: max(ev.Attempt, 1), Fence: ev.Fence,
				Trigger: ev.Trigger, Shard: r.shard, Values: run.Values{TimerKey: last.TimerKey, ParamValues: last.Params},
			}})
			if err != nil {
				return nil, err
			}
			records = append(records, &kgo.Record{Topic: r.Names.DeadOf(ev.Cluster), Key: []byte(ev.Run), Value: letter})
		case last.Trigger == run.TriggerSchedule && last.Due.After(r.Now):
			// It was staged ahead and cannot have run. Only after this end is a due time decided again.
			ev.State, ev.Reason = run.StateSkipped, run.ReasonEdited
		default:
			ev.State = run.StateCancelled
			r.report.Cancelled = append(r.report.Cancelled, CancelledRun{ev.Job, ev.Run, ev.Due, r.pausedBefore(&last)})
		}
		value, err := topic.EncodeEvent(ev)
		if err != nil {
			return nil, err
		}
		records = append(records, r.recordOf(r.Names.Events(), ev.Job, value))
	}
	return records, nil
}

// reconcile gives each job a state with the version of its definition. It returns records
// that repeat what is left of doubtful jobs, for servers that have read the lost records.
func (r *shardReset) reconcile() (repeat []*kgo.Record) {
	for name, st := range r.states {
		if _, known := r.definitions[name]; !known && st.Version != "" {
			r.report.LostJobs = append(r.report.LostJobs, name)
			repeat = append(repeat, r.recordOf(r.Names.Jobs(), name, nil))
		}
	}
	for name, value := range r.definitions {
		j, err := topic.DecodeJob(value)
		if err != nil {
			continue // deleted, or unreadable
		}
		st, version := r.states[name], j.Job.Version()
		if st.Version != version && r.LostJobs[r.shard] {
			st.SetPaused(true)
			r.report.PausedJobs = append(r.report.PausedJobs, name)
			repeat = append(repeat, r.recordOf(r.Names.Jobs(), name, value))
		}
		if st.Job, st.Version = name, version; j.Job.Timers != nil && st.Timers == nil {
			st.Timers = &jobstate.TimerState{}
		}
		r.states[name] = st
	}
	return repeat
}

// clearStates removes all unfinished work from the states.
func (r *shardReset) clearStates() {
	for name, st := range r.states {
		st.Reset(r.Now)
		st.Step = r.step
		if r.Cause == CauseMoved {
			st.Timers = st.Timers.Deleted(r.Now) // they fire on the other Kafka
			st.SetPaused(true)                   // a pause with an end would let the job run on both Kafkas
		}
		r.states[name] = st
	}
	r.raiseFences()
}

// raiseFences lifts the fences to those of a new job, which are above all that were given anywhere.
func (r *shardReset) raiseFences() {
	for name, st := range r.states {
		st.Fence = max(st.Fence, r.Now.UnixMicro())
		r.states[name] = st
	}
}

// writeAtEnds writes the states as those of an owner that has read the topics to their ends.
func (r *shardReset) writeAtEnds(ctx context.Context) error {
	jobs, errJobs := r.end(ctx, r.Names.Jobs())
	commands, errCommands := r.end(ctx, r.Names.Commands())
	events, errEvents := r.end(ctx, r.Names.Events())
	origin, errOrigin := owner.LookUpOrigin(ctx, r.cl, r.Names)
	if err := errors.Join(errJobs, errCommands, errEvents, errOrigin); err != nil {
		return err
	}
	r.origin, r.record = origin, topic.ShardRecord{
		Shard: r.shard, Jobs: jobs, Commands: commands, Events: events, Replay: events, Owner: r.Cause.by(), At: r.Now, Gaps: r.record.Gaps,
	}
	for name, st := range r.states {
		st.Read = events
		r.states[name] = st
	}
	return r.write(ctx)
}

// write writes the states and the shard's record.
func (r *shardReset) write(ctx context.Context) error {
	var records []*kgo.Record
	for name, st := range r.states {
		value, err := topic.EncodeState(st)
		if err != nil {
			return err
		}
		records = append(records, r.recordOf(r.Names.State(), name, value))
	}
	value, err := topic.EncodeShard(r.record)
	if err != nil {
		return err
	}
	own := r.recordOf(r.Names.State(), topic.ShardKey, value)
	own.Headers = r.origin.Headers()
	return produce(ctx, r.cl, r.Names, append(records, own)...)
}

// skipQueues moves the workers' groups to the ends of their queues.
func skipQueues(ctx context.Context, cl *kgo.Client, names topic.Names) error {
	about, err := metadata.Describe(ctx, cl)
	if err != nil {
		return fmt.Errorf("listing the queues: %w", err)
	}
	for name := range about.Topics {
		cluster, _ := names.Cluster(name)
		queue, ok := map[string]run.Queue{names.Runs(cluster): run.QueueRuns, names.Retries(cluster): run.QueueRetries}[name]
		if !ok {
			continue
		}
		ends, err := fetch.AwaitOffsets(ctx, cl, name, fetch.End())
		if err != nil {
			return err
		}
		var offsets kadm.Offsets
		for p, end := range ends {
			offsets.AddOffset(name, p, end, -1)
		}
		if err := kadm.NewClient(cl).CommitAllOffsets(ctx, names.Group(cluster, string(queue)), offsets); err != nil {
			return fmt.Errorf("skipping the runs of %s: %w", name, err)
		}
	}
	return nil
}
