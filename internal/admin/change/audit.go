package change

import (
	"context"
	"encoding/json/jsontext"
	"fmt"
	"time"
	"uuid"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Audit returns the audit record of a change that the author makes now. The caller passes it to Write with the change.
func (a *Author) Audit(r audit.Record) (*kgo.Record, error) {
	return a.AuditRecord(a.Who, a.Instant(), r)
}

// AuditRecord is like Audit, with the principal and the time given. The audit record of
// a request or a job must have the same time as that record.
func (a *Author) AuditRecord(who access.Principal, at time.Time, r audit.Record) (*kgo.Record, error) {
	r.ID, r.At = uuid.NewV4().String(), at
	r.By, r.Role, r.Via, r.From = who.Name, who.Role, who.Via, who.From
	value, err := topic.EncodeAudit(r)
	if err != nil {
		return nil, fmt.Errorf("encoding the audit record of %s: %w", r.Key(), err)
	}
	return &kgo.Record{Topic: a.Topics.Names.Audit(), Key: []byte(r.Key()), Value: value}, nil
}

// AuditFields encodes the details of a change, such as the reason of a pause, for the
// After of its audit record. It returns nil if there are none.
func AuditFields(fields map[string]any) (jsontext.Value, error) {
	if len(fields) == 0 {
		return nil, nil
	}
	return topic.Marshal(fields)
}

// auditFailure is called when audit records were written, but their change was not. It follows each with a record that says
// so, or the log would claim a change that may not have happened. It tries for only a second, because Kafka has just failed.
func (a *Author) auditFailure(ctx context.Context, notes []*kgo.Record) {
	const wait = time.Second
	var failures []*kgo.Record
	for _, note := range notes {
		var r audit.Record
		if topic.Unmarshal(note.Value, &r) != nil { // AuditRecord has encoded it
			continue
		}
		fields, errFields := AuditFields(map[string]any{"id": r.ID, "action": r.Action})
		who := access.Principal{Name: r.By, Role: r.Role, Via: r.Via, From: r.From}
		failure, err := a.AuditRecord(who, a.Instant(), audit.Record{Action: audit.ChangeFailed, Job: r.Job, After: fields})
		if err == nil && errFields == nil {
			failures = append(failures, failure)
		}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), wait)
	defer cancel()
	_ = a.Produce(ctx, failures) // see above
}
