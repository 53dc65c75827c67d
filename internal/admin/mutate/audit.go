package mutate

import (
	"context"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// auditRecord returns an audit record about a change.
func (s *Mutator) auditRecord(who access.Principal, at time.Time, r audit.Record) (*kgo.Record, error) {
	r.ID, r.At = uuid.NewString(), at
	r.By, r.Role, r.Via, r.From = who.Name, who.Role, who.Via, who.From
	value, err := topic.EncodeAudit(r)
	if err != nil {
		return nil, fmt.Errorf("encoding the audit record of %s: %w", r.Key(), err)
	}
	return &kgo.Record{Topic: s.topics.Names.Audit(), Key: []byte(r.Key()), Value: value}, nil
}

// auditSide returns a job for the before or after side of an audit record. If the
// job is too long, it only contains the name, the version and the length.
func auditSide(j *job.Job) (jsontext.Value, error) {
	if j == nil {
		return nil, nil
	}
	value, err := topic.Marshal(j)
	if err == nil && len(value) > audit.MaxSide {
		value, err = topic.Marshal(struct {
			Name    string `json:"name"`
			Version string `json:"version"`
			Bytes   int    `json:"bytes"`
		}{j.Name, j.Digest(), len(value)})
	}
	if err != nil {
		return nil, fmt.Errorf("encoding job %s for the audit: %w", j.Name, err)
	}
	return value, nil
}

// auditFields returns additional fields of an audit record as JSON.
func auditFields(fields map[string]any) (jsontext.Value, error) {
	if len(fields) == 0 {
		return nil, nil
	}
	return topic.Marshal(fields)
}

// auditFailure follows each audit record with one which says that Kafka has not confirmed its
// change. It tries only briefly, because Kafka has just failed, and the caller reports that.
func (s *Mutator) auditFailure(ctx context.Context, notes []*kgo.Record) {
	const wait = time.Second
	var failures []*kgo.Record
	for _, note := range notes {
		var r audit.Record
		if topic.Unmarshal(note.Value, &r) != nil { // auditRecord has encoded it
			continue
		}
		fields, errFields := auditFields(map[string]any{"id": r.ID, "action": r.Action})
		who := access.Principal{Name: r.By, Role: r.Role, Via: r.Via, From: r.From}
		failure, err := s.auditRecord(who, s.instant(), audit.Record{Action: audit.ChangeFailed, Job: r.Job, After: fields})
		if err == nil && errFields == nil {
			failures = append(failures, failure)
		}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), wait)
	defer cancel()
	_ = s.produce(ctx, s.writer, failures) // see above
}
