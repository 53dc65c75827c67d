package query

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Request returns the first request with the ID about a job that was written
// since the given time, or false if there is none. The ID must need no escaping in JSON.
func (t *Topics) Request(ctx context.Context, jobName, id string, since time.Time) (run.Request, bool, error) {
	return t.firstRequest(ctx, jobName, []byte(id), since, func(q *run.Request) bool { return q.ID == id })
}

// RequestOf returns the request that created a run. It returns false if the run had none,
// or if Kafka has deleted it.
func (t *Topics) RequestOf(ctx context.Context, r admin.RunRef) (run.Request, bool, error) {
	return t.firstRequest(ctx, r.Job, nil, r.Due.Add(-beforeDue), func(q *run.Request) bool {
		id, _, _ := q.NewRun()
		return id != "" && id == r.ID
	})
}

// firstRequest decodes only the job's records that contain text.
func (t *Topics) firstRequest(ctx context.Context, jobName string, text []byte, since time.Time, match func(*run.Request) bool) (first run.Request, found bool, err error) {
	err = t.readSince(ctx, t.Names.Commands(), t.shardOf(jobName), since, func(r *kgo.Record) error {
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
