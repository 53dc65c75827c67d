package change

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Request is a request to a shard, with what the audit log says about it.
type Request struct {
	Record *run.Request
	// Action is empty for a request that gets no audit record. Fields are added to that record.
	Action audit.Action
	Fields map[string]any
}

// WriteRequests writes requests to the shards of their jobs, and an audit record for each that has an action.
func (a *Author) WriteRequests(ctx context.Context, requests ...Request) error {
	var records []*kgo.Record
	for i := range requests {
		q, r := &requests[i], requests[i].Record
		value, err := topic.EncodeRequest(*r)
		if err != nil {
			return fmt.Errorf("encoding the request: %w", err)
		}
		if q.Action != "" {
			noted, err := a.auditRequest(q)
			if err != nil {
				return err
			}
			records = append(records, noted)
		}
		records = append(records, &kgo.Record{
			Topic: a.Topics.Names.Commands(), Key: []byte(r.Job), Value: value, Partition: topic.Partition(r.Job, a.Topics.Shards),
		})
	}
	return a.Write(ctx, records...)
}

// auditRequest returns the audit record of a request, with the run that the request creates or concerns.
// Drains and accepted clocks are sent under a made-up job name, which it leaves out.
func (a *Author) auditRequest(q *Request) (_ *kgo.Record, err error) {
	r := q.Record
	newRun, _, _ := r.NewRun()
	note := audit.Record{Action: q.Action, Job: r.Job, Run: cmp.Or(newRun, r.Run)}
	if r.Type == run.RequestDrain || r.Type == run.RequestAcceptClock {
		note.Job = ""
	}
	note.After, err = AuditFields(q.audited(r))
	if err != nil {
		return nil, err
	}
	return a.AuditRecord(a.Who, r.At, note)
}

// audited returns the details that the audit log keeps of a request, such as its end, parameters and hosts. It
// names no other job, because those who may read the record may not see that job.
func (q *Request) audited(r *run.Request) map[string]any {
	fields := map[string]any{}
	maps.Copy(fields, q.Fields)
	if !r.Until.IsZero() {
		fields["until"] = r.Until
	}
	if r.Hold != "" {
		fields["hold"] = r.Hold
	}
	if len(r.Env) > 0 {
		fields["env"] = EnvNames(r.Env)
	}
	if len(r.Params) > 0 {
		fields["params"] = r.Params
	}
	if len(r.Hosts) > 0 {
		fields["hosts"] = r.Hosts
	}
	if len(r.Outputs) > 0 {
		fields["outputs"] = r.Outputs
	}
	if r.Chain != nil {
		fields["chain"] = r.Chain.ID
	}
	if r.Repair != "" {
		fields["repair"] = r.Repair
	}
	if r.IgnoreNeeds {
		fields["ignore_needs"] = true
	}
	return fields
}

// EnvNames returns the sorted names of variables. Audit records, receipts and errors
// contain only these, because values may be secret.
func EnvNames(env map[string]string) []string { return slices.Sorted(maps.Keys(env)) }
