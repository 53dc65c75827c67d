package runs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// reportMargin is how much earlier than the times in an event its record may be stamped. One clock gives
// both, but it may be corrected, and a start is announced shortly before it happens.
const reportMargin = 10 * time.Second

// missingTails has the outcomes of one shard that lack their Tail, by run.
type missingTails struct {
	outcomes map[string][]*run.Outcome
	since    time.Time // when the first of them ended
}

// AddTails fills in the end of the output of the successful attempts of runs, from their events in Kafka. A server's
// history does not keep that. It reads each shard from the first such attempt to the last.
func AddTails(ctx context.Context, t *scan.Topics, runs []ledger.Run) error {
	shards := tailsMissingIn(t, runs)
	if len(shards) == 0 {
		return nil
	}
	ctx, release, err := t.Searches.Take(ctx)
	if err != nil {
		return err
	}
	defer release()
	cl, err := t.Kafka.Client()
	if err != nil {
		return err
	}
	defer cl.Close()
	for _, p := range slices.Sorted(maps.Keys(shards)) {
		missing := shards[p]
		from, err := t.OffsetsAt(ctx, t.Names.Events(), []int32{p}, missing.since.Add(-reportMargin))
		if err == nil {
			_, err = fetch.ReadRange(ctx, cl, t.Names.Events(), fetch.Range{From: from}, scan.DecodeWanted(missing.wants, missing.take))
		}
		if err != nil && !errors.Is(err, scan.ErrDone) {
			return fmt.Errorf("reading the end of the output of successful runs: %w", err)
		}
	}
	return auditlog.HideInRuns(ctx, t, runs)
}

// tailsMissingIn returns the outcomes of the successful attempts that have written output,
// by shard, with the time from which their events must be read.
func tailsMissingIn(t *scan.Topics, runs []ledger.Run) map[int32]*missingTails {
	shards := map[int32]*missingTails{}
	for i := range runs {
		r := &runs[i]
		for _, a := range r.Attempts {
			o := a.Outcome
			if o == nil || o.State != run.StateSucceeded || o.OutputBytes == 0 {
				continue
			}
			p := topic.Partition(r.Job, t.Shards)
			if shards[p] == nil {
				shards[p] = &missingTails{outcomes: map[string][]*run.Outcome{}, since: o.EndedAt}
			}
			m := shards[p]
			m.outcomes[string(r.ID)] = append(m.outcomes[string(r.ID)], o)
			if o.EndedAt.Before(m.since) {
				m.since = o.EndedAt
			}
		}
	}
	return shards
}

// wants reports from its head whether an event has an outcome of a run that still
// lacks the end of its output, and so is worth decoding.
func (m *missingTails) wants(e topic.EventHead) bool {
	hasOutcome := e.Is(run.EventFinished) || e.Is(run.EventEnded)
	return hasOutcome && m.outcomes[string(e.Run)] != nil
}

// take copies the end of the output from an event to the same outcome of the listed run. It
// returns scan.ErrDone when none is missing any more, which ends the read.
func (m *missingTails) take(e run.Event) error {
	id, reported := string(e.Run), e.Outcome
	i := slices.IndexFunc(m.outcomes[id], func(o *run.Outcome) bool {
		return reported != nil && reported.State == o.State && reported.EndedAt.Equal(o.EndedAt)
	})
	if i < 0 {
		return nil
	}
	m.outcomes[id][i].Tail = reported.Tail
	m.outcomes[id] = slices.Delete(m.outcomes[id], i, i+1)
	if len(m.outcomes[id]) == 0 {
		delete(m.outcomes, id)
	}
	if len(m.outcomes) == 0 {
		return scan.ErrDone
	}
	return nil
}
