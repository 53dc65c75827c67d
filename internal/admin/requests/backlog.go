package requests

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"
	"uuid"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/recalls"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// CancelBacklog cancels all runs of a job that wait for an attempt, except those of backfills. It sends an ordinary
// request for each, so the audit log names each run. It warns of due timers, which still fire.
func (s *Sender) CancelBacklog(ctx context.Context, name string, pending *recalls.Set) (Receipt, error) {
	s = s.With(SendOptions{Recalls: pending})
	if _, err := s.Jobs.Allowed(ctx, s.Author.Who, name); err != nil {
		return Receipt{}, err
	}
	backlog, err := ReadBacklog(ctx, s.Author.Topics, name, s.Author.Now())
	if err != nil {
		return Receipt{}, err
	}
	sent := Receipt{Job: name, Request: uuid.NewV4().String(), Stopped: len(backlog.Runs)}
	if backlog.DueTimers > 0 {
		sent.Warnings = []string{fmt.Sprintf(`%[2]s also has timers that are already due (%[1]d), and will still fire. To cancel them too, use "belfry cancel --job %[2]s --timers"`, backlog.DueTimers, name)}
	}
	if len(backlog.Runs) == 0 {
		return sent, nil
	}
	requests := make([]Draft, len(backlog.Runs))
	recall := recalls.Recall{Job: name, Cause: recalls.ByCancel}
	for i, r := range backlog.Runs {
		recall.Runs = append(recall.Runs, r.ID)
		requests[i] = Draft{Action: audit.RunCancel, Request: run.Request{
			Type: run.RequestCancel, ID: fmt.Sprintf("%s-%d", sent.Request, i), Job: name, Run: r.ID, At: s.Author.Instant(), By: s.Author.Who.Name,
		}}
	}
	if err := s.Write(ctx, requests...); err != nil {
		return Receipt{}, err
	}
	sent.Warnings = append(sent.Warnings, s.AwaitRecalls(ctx, recall)...)
	return sent, nil
}

// Backlog is all that a job should have started and has not.
type Backlog struct {
	// Runs are in the order in which to cancel them, so that none takes the place of another.
	Runs []jobstate.Unstarted
	// DueTimers counts the timers whose time has come, and that have no run yet.
	DueTimers int
}

// ReadBacklog returns all that a job should have started by now and has not: the waiting runs in its state,
// and the requeues, retries and due timers that wait in the topic timer-state.
func ReadBacklog(ctx context.Context, t *scan.Topics, name string, now time.Time) (b Backlog, err error) {
	stored, err := states.Read(ctx, t, name)
	if err != nil {
		return b, err
	}
	st := stored.Jobs[name]
	if st.Timers != nil && st.Timers.Pending+st.Timers.Parked > 0 {
		b, err = timerBacklog(ctx, t, name, st.Timers.Epoch, now)
	}
	b.Runs = append(b.Runs, st.Backlog(now)...)
	return b, err
}

// timerBacklog reads from the topic timer-state the requeues and retries that wait beside a job's timers, and counts the
// timers that are due. Timers from before firstEpoch belong to a deleted job of the same name.
func timerBacklog(ctx context.Context, t *scan.Topics, name string, firstEpoch int64, now time.Time) (b Backlog, err error) {
	waiting := map[string]run.ID{} // by the key of the record; a due timer has no ID
	err = t.ReadAll(ctx, t.Names.TimerState(), []int32{topic.Partition(name, t.Shards)}, func(r *kgo.Record) error {
		key := string(r.Key)
		delete(waiting, key)
		if owner, _ := topic.TimerStateJob(key); owner != name || len(r.Value) == 0 {
			return nil
		}
		if _, id, parked := topic.ParkedName(key); parked {
			waiting[key] = id
			return nil
		}
		one, epoch, _ := timer.Decode("", string(r.Value)) // a damaged one is not pending
		if epoch >= firstEpoch && one.State() == timer.StatePending && !one.Due().After(now) {
			waiting[key] = one.Last().Run
		}
		return nil
	})
	for _, id := range slices.Sorted(maps.Values(waiting)) {
		if id == "" {
			b.DueTimers++
		} else {
			b.Runs = append(b.Runs, jobstate.Unstarted{ID: id, ByTimer: true})
		}
	}
	return b, scan.UnlessTopicGone(err)
}
