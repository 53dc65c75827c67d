package edits

import (
	"context"
	"encoding/json/jsontext"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// auditSide encodes a job for the Before or After of an audit record, or returns nil for a nil job. Of a job
// that is too long for that, it only keeps the name, the version and the length.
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

// Write writes changes of jobs with their audit records, whatever their current versions, and returns when Kafka has
// acknowledged all. It writes nothing unless the principal may edit each job before and after the change, and all live
// members can read it (members.ErrOldMembers). The caller checks the needs (CheckNeeds).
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
	return ed.commitInParts(ctx, records)
}

// reportProgress tells Options.OnProgress how many jobs are prepared, so that a command can
// show the progress of a large apply. A single job is not reported.
func (ed *Editor) reportProgress(prepared, all int) {
	if ed.options.OnProgress != nil && all > 1 {
		ed.options.OnProgress(prepared, all)
	}
}

// checkedRecords returns the record of a changed job and its audit record, or an error if who may not make that change.
func (ed *Editor) checkedRecords(who access.Principal, at time.Time, c *Change) ([]*kgo.Record, error) {
	if err := mayMake(who, c); err != nil {
		return nil, err
	}
	return ed.records(who, at, c, Origin{})
}

// mayMake returns an *access.DeniedError unless who is an editor whose scope covers the job both after and
// before the change. Otherwise one team could take over another's job by its name.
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

// records encodes a change as two records: the job, or its tombstone, and the audit record, in which secret
// values are hidden. overrides is zero unless the change edits a job that came from a file.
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
