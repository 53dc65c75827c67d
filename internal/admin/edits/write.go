package edits

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/go-json-experiment/json/jsontext"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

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

// Write makes the changes and returns when Kafka has acknowledged them all. The
// principal needs the role editor, and a scope that covers each job before and
// after the change, and all live members must be able to read the jobs (members.ErrOldMembers).
// Otherwise it writes nothing. The caller checks the needs (CheckNeeds).
func (ed *Editor) Write(ctx context.Context, changes []Change) error {
	records := make([]*kgo.Record, 0, 2*len(changes))
	at := ed.author.Instant()
	for i := range changes {
		ed.reportProgress(i, len(changes))
		both, err := ed.checkedRecords(ed.author.Who, at, &changes[i])
		if err != nil {
			return err
		}
		records = append(records, both...)
	}
	if err := ed.refuseUnreadable(ctx, changes); err != nil {
		return err
	}
	ed.reportProgress(len(changes), len(changes))
	return ed.writeInParts(ctx, records)
}

// jobsPerWrite limits the jobs whose audit records are written before the jobs themselves.
// If the process is killed in between, the audit log is wrong about no more than these.
const jobsPerWrite = 1000

// writeInParts writes the records of jobs, each of which is followed by its audit record.
func (ed *Editor) writeInParts(ctx context.Context, records []*kgo.Record) error {
	if len(records) <= 2*jobsPerWrite {
		return ed.author.Write(ctx, records...)
	}
	ctx, done := change.Complete(ctx, change.CompleteWithin)
	defer done()
	stored := 0
	for part := range slices.Chunk(records, 2*jobsPerWrite) {
		err := ed.author.Write(ctx, part...)
		if err != nil && stored > 0 {
			return fmt.Errorf("at least %d of %d changes were made; apply again for the rest: %w", stored, len(records)/2, err)
		}
		if err != nil {
			return err
		}
		stored += jobsPerWrite
	}
	return nil
}

func (ed *Editor) reportProgress(prepared, all int) {
	if ed.options.OnProgress != nil && all > 1 {
		ed.options.OnProgress(prepared, all)
	}
}

// checkedRecords returns the records of a change that the principal may make.
func (ed *Editor) checkedRecords(who access.Principal, at time.Time, c *Change) ([]*kgo.Record, error) {
	if err := mayMake(who, c); err != nil {
		return nil, err
	}
	return ed.records(who, at, c, Origin{})
}

func mayMake(who access.Principal, c *Change) error {
	if err := who.MayWith(access.Editor, c.Name, c.Job.Cluster, c.Job.Labels); err != nil {
		return err
	}
	editor := who.For(access.Editor)
	if c.Before != nil && !editor.Scope.Covers(c.Before.Cluster, c.Before.Labels) {
		return &access.DeniedError{Principal: editor, Needed: access.Editor, Job: c.Name, Existing: true}
	}
	return nil
}

// records returns the records of a change: the job and the audit record. overrides is
// zero unless the change is an Override.
func (ed *Editor) records(who access.Principal, at time.Time, c *Change, overrides Origin) ([]*kgo.Record, error) {
	written := &kgo.Record{
		Topic: ed.author.Topics.Names.Jobs(), Key: []byte(c.Name), Partition: topic.Partition(c.Name, ed.author.Topics.Shards),
		Headers: overrides.headers(),
	}
	change := audit.Record{Action: audit.JobPut, Job: c.Name, Commit: c.Commit}
	after := &c.Job
	if c.Kind == Removed {
		change.Action, after = audit.JobDelete, nil
	} else {
		stated := c.Job.HasLegacyWindow() && !c.KeepsLegacyWindow
		value, err := topic.EncodeJob(topic.Job{AppliedAt: at, AppliedBy: who.Name, Job: c.Job, WindowStated: stated})
		if err != nil {
			return nil, fmt.Errorf("encoding job %s: %w", c.Name, err)
		}
		written.Value = value
	}
	var err error
	was, is := audit.Hide(c.Before, after)
	if change.Before, err = auditSide(was); err != nil {
		return nil, err
	}
	if change.After, err = auditSide(is); err != nil {
		return nil, err
	}
	noted, err := ed.author.AuditRecord(who, at, change)
	return []*kgo.Record{written, noted}, err
}
