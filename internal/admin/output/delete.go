package output

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Writer deletes the output of runs on behalf of one principal.
type Writer struct {
	author *change.Author
	jobs   *jobs.Finder
	runs   *runs.Finder
}

// NewWriter returns the writer of an author.
func NewWriter(author *change.Author, jobFinder *jobs.Finder, runFinder *runs.Finder) *Writer {
	return &Writer{author: author, jobs: jobFinder, runs: runFinder}
}

// DeleteOutput hides the output of an ended run, and all excerpts of it, from every reader. Kafka cannot remove single
// records, so it only writes an audit record, which package auditlog applies. The result says what remains.
func (w *Writer) DeleteOutput(ctx context.Context, ref runs.Ref) (Deleted, error) {
	r, err := w.deletableRun(ctx, ref)
	if err != nil {
		return Deleted{}, err
	}
	if w.author.HasMoved(ctx) {
		return Deleted{}, change.ErrMoved
	}
	scope, err := topic.Marshal(auditlog.DeletionScopeOf(&r))
	if err != nil {
		return Deleted{}, fmt.Errorf("encoding the deletion: %w", err)
	}
	record, err := w.author.Audit(audit.Record{Action: audit.RunDeleteOutput, Job: r.Job, Run: r.ID, After: scope})
	if err != nil {
		return Deleted{}, err
	}
	if err := w.author.Write(ctx, record); err != nil {
		return Deleted{}, err
	}
	return NewDeleted(&r), nil
}

// deletableRun returns a run if the principal may delete its output, and the run has ended, so that nothing can
// add to that output. For a run on one host, the run on all hosts must have ended too.
func (w *Writer) deletableRun(ctx context.Context, ref runs.Ref) (ledger.Run, error) {
	_, err := w.jobs.Allowed(ctx, w.author.Who, ref.Job)
	if errors.As(err, new(*jobs.NotFoundError)) && w.runs.CoversOrphan(ctx, w.author.Who, ref.Job, ref.ID) {
		err = nil
	}
	if err != nil {
		return ledger.Run{}, err
	}
	r, err := w.runs.Find(ctx, ref)
	if err != nil {
		return r, err
	}
	// Until a parent ends, its job's state has a line of the child's output.
	whole := r
	if r.IsChild() {
		whole, err = w.runs.Find(ctx, runs.Ref{ID: r.Parent, Job: r.Job, Due: r.Due})
	}
	switch {
	case err != nil:
		return r, err
	case !whole.Ended() || !r.Ended():
		return r, &change.InvalidError{Problems: job.Problems{{
			Message: fmt.Sprintf("run %.8s has not ended", whole.ID), Hint: "wait for it to finish, or cancel it first",
		}}}
	case r.IsParent() && len(r.Hosts) == 0:
		return r, &change.InvalidError{Problems: job.Problems{{
			Message: fmt.Sprintf("the hosts of run %.8s are no longer known", r.ID), Hint: "delete the output of each host's run by its own ID",
		}}}
	}
	return r, nil
}

// Kafka cannot remove single records, and Belfry's rights do not let it truncate topics. So the audit
// record of a deletion is the deletion: each reader of output, events, dead letters and notices applies it.

// Deleted is the result of Writer.DeleteOutput.
type Deleted struct {
	Job string `json:"job"`
	Run run.ID `json:"run"`
	// Remains has whole sentences.
	Remains           []string  `json:"remains" doc:"What Belfry cannot remove."`
	OutputKeptUntil   time.Time `json:"output_kept_until" doc:"Kafka keeps the bytes of the output at least until then, with the default retention."`
	ExcerptsKeptUntil time.Time `json:"excerpts_kept_until" doc:"The same for its last 4 KiB, which events, dead letters and notices quote."`
}

// NewDeleted returns the result of deleting the output of r, which has ended. It tells the user
// which copies Belfry cannot remove, and until when Kafka keeps the bytes.
func NewDeleted(r *ledger.Run) Deleted {
	const layout = "2006-01-02 15:04 UTC"
	d := Deleted{
		Job: r.Job, Run: r.ID,
		OutputKeptUntil: r.EndedAt.Add(topic.OutputRetention).UTC(), ExcerptsKeptUntil: r.EndedAt.Add(topic.LedgerRetention).UTC(),
	}
	d.Remains = []string{
		"Copies may remain in mail and other notices that were sent, in the logs of schedulers and workers, in backups, and in the free space of a server's database file.",
		fmt.Sprintf("Belfry hides the output, but cannot erase it from Kafka. With the default retention, it stays there at least until %s (its last 4 KiB until %s).",
			d.OutputKeptUntil.Format(layout), d.ExcerptsKeptUntil.Format(layout)),
		"Kafka clients and Belfry 0.6 or older can read it until it expires. If the output contained a secret, change that secret.",
	}
	return d
}
