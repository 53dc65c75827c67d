package requests

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// findByID searches Kafka for the first request about a job with that ID, among those written since the given
// time. It returns false if there is none. The ID must need no escaping in JSON.
func findByID(ctx context.Context, t *scan.Topics, jobName, id string, since time.Time) (run.Request, bool, error) {
	return firstRequest(ctx, t, jobName, []byte(id), since, func(q *run.Request) bool { return q.ID == id })
}

// findByRun searches Kafka for the request that has created a run, which alone has the values of its
// variables. It returns false if the run had none, or if Kafka has deleted it.
func findByRun(ctx context.Context, t *scan.Topics, r runs.Ref) (run.Request, bool, error) {
	return firstRequest(ctx, t, r.Job, nil, r.Due.Add(-scan.BeforeDue), func(q *run.Request) bool {
		id, _, _ := q.NewRun()
		return id != "" && id == r.ID
	})
}

// firstRequest returns the first request about a job since a time that match accepts. To save
// time, it only decodes the records that contain text, which may be nil.
func firstRequest(ctx context.Context, t *scan.Topics, jobName string, text []byte, since time.Time, match func(*run.Request) bool) (first run.Request, found bool, err error) {
	err = t.ReadSince(ctx, t.Names.Commands(), t.ShardOf(jobName), since, func(r *kgo.Record) error {
		if found || string(r.Key) != jobName || !bytes.Contains(r.Value, text) {
			return nil
		}
		if q, err := topic.DecodeRequest(r.Value); err == nil && q.Job == jobName && match(&q) {
			first, found = q, true
		}
		return nil
	})
	if err != nil {
		return run.Request{}, false, fmt.Errorf("looking for an earlier request: %w", err)
	}
	return first, found, nil
}

// Each calls each for the requests that were written to some shards since a time, or to all if that is nil. It
// only decodes the records that fits accepts, and passes on a repeated request once.
func Each(ctx context.Context, t *scan.Topics, shards []int32, since time.Time, fits func(*kgo.Record) bool, each func(*run.Request)) error {
	seen := map[[2]string]bool{}
	err := t.ReadSince(ctx, t.Names.Commands(), shards, since, func(r *kgo.Record) error {
		if !fits(r) {
			return nil
		}
		if q, err := topic.DecodeRequest(r.Value); err == nil && !seen[[2]string{q.Job, q.ID}] {
			seen[[2]string{q.Job, q.ID}] = true
			each(&q)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("reading the requests: %w", err)
	}
	return nil
}
