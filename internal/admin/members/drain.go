package members

import (
	"context"
	"fmt"
	"uuid"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Drain has a worker start no more runs until it is undrained, also across
// restarts. It refuses if too many workers are drained already.
func (w *Writer) Drain(ctx context.Context, worker string) error {
	roster, cluster, err := w.findWorker(ctx, worker)
	if err != nil {
		return err
	}
	listed, isNew := roster.Worker(worker), member.FindDrain(roster.Drained, worker) == nil
	switch {
	case listed != nil && !listed.CanRead(job.Version8):
		return OldMembersError{&change.InvalidError{Problems: job.Problems{{Message: "worker " + worker + " is too old to be drained; first upgrade it"}}}}
	case isNew && len(roster.Drained) >= member.MaxDrains:
		return change.Invalid("", "", fmt.Sprintf("%d workers are drained already, which is the limit", member.MaxDrains), "undrain one of them")
	case len(run.WorkerKey(worker)) > job.MaxName:
		return change.Invalid("", "", "the name of worker "+worker+" is too long for a drain", fmt.Sprintf("at most %d bytes", job.MaxName-len(run.WorkerKey(""))))
	}
	return w.sendDrain(ctx, audit.WorkerDrain, worker, cluster)
}

// Undrain lets a drained worker start runs again. The request is sent even if the
// heartbeats show no drain, because one may still wait for a scheduler.
func (w *Writer) Undrain(ctx context.Context, worker string) error {
	_, cluster, err := w.findWorker(ctx, worker)
	if err != nil {
		return err
	}
	return w.sendDrain(ctx, audit.WorkerUndrain, worker, cluster)
}

// EndDrain ends the drain of a host that was removed, if it has one. Unless its access was revoked, a worker that is
// still live stays drained, because it would start runs again.
func (w *Writer) EndDrain(ctx context.Context, worker string, revoked bool) error {
	roster, err := Read(ctx, w.author.Topics, Filter{All: true})
	if err != nil {
		return fmt.Errorf("checking whether %s is drained: %w", worker, err)
	}
	drain, listed := member.FindDrain(roster.Drained, worker), roster.Worker(worker)
	couldStartRuns := !revoked && listed != nil && listed.Status == member.StatusLive
	if drain == nil || couldStartRuns || !w.author.Who.Scope.Covers(drain.Cluster, nil) {
		return nil
	}
	return w.sendDrain(ctx, audit.WorkerUndrain, worker, drain.Cluster)
}

// findWorker returns all members and the cluster of the named worker, if the principal may operate all jobs of that cluster.
// It also finds a drained worker whose heartbeats have expired. An unknown one gives a *NoWorkerError.
func (w *Writer) findWorker(ctx context.Context, name string) (roster member.Roster, cluster string, err error) {
	if err := w.author.Who.May(access.Operator); err != nil {
		return roster, "", err
	}
	roster, err = Read(ctx, w.author.Topics, Filter{All: true})
	if err != nil {
		return roster, "", err
	}
	if d := member.FindDrain(roster.Drained, name); d != nil { // it may have been down for longer than heartbeats are kept
		cluster = d.Cluster
	}
	if listed := roster.Worker(name); listed != nil {
		cluster = listed.Cluster
	}
	if !w.author.Who.Scope.Covers(cluster, nil) { // the answer is the same for a worker that does not exist
		return roster, "", &access.DeniedError{Principal: w.author.Who, Needed: access.Operator, Worker: name, Limited: true}
	}
	if cluster == "" {
		return roster, "", &NoWorkerError{Worker: name}
	}
	return roster, cluster, nil
}

// sendDrain writes the request that drains or undrains a worker, as action says, with its audit
// record. It goes to the shard that remembers that worker's drain.
func (w *Writer) sendDrain(ctx context.Context, action audit.Action, worker, cluster string) error {
	q := change.Request{Action: action, Fields: map[string]any{"name": worker, "cluster": cluster}}
	q.Record = &run.Request{
		Type: run.RequestDrain, ID: uuid.NewV4().String(), Job: run.WorkerKey(worker), At: w.author.Instant(), By: w.author.Who.Name,
		Cluster: cluster, Undo: action == audit.WorkerUndrain,
	}
	return w.author.WriteRequests(ctx, q)
}
