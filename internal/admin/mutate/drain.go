package mutate

import (
	"context"
	"fmt"

	"github.com/google/uuid"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Drain implements admin.Writer.
func (s *writer) Drain(ctx context.Context, worker string) error {
	roster, cluster, err := s.findWorker(ctx, worker)
	if err != nil {
		return err
	}
	w, isNew := roster.Worker(worker), member.FindDrain(roster.Drained, worker) == nil
	switch {
	case w != nil && !w.CanRead(job.Version8):
		return oldMembersError{&admin.InvalidError{Problems: job.Problems{{Message: "worker " + worker + " is too old to be drained; first upgrade it"}}}}
	case isNew && len(roster.Drained) >= member.MaxDrains:
		return invalid("", "", fmt.Sprintf("%d workers are drained already, which is the limit", member.MaxDrains), "undrain one of them")
	case len(run.WorkerKey(worker)) > job.MaxName:
		return invalid("", "", "the name of worker "+worker+" is too long for a drain", fmt.Sprintf("at most %d bytes", job.MaxName-len(run.WorkerKey(""))))
	}
	return s.sendDrain(ctx, audit.WorkerDrain, worker, cluster)
}

// Undrain implements admin.Writer. The request is sent whatever the heartbeats say, because a drain may be on its way.
func (s *writer) Undrain(ctx context.Context, worker string) error {
	_, cluster, err := s.findWorker(ctx, worker)
	if err != nil {
		return err
	}
	return s.sendDrain(ctx, audit.WorkerUndrain, worker, cluster)
}

// findWorker returns all members and the cluster of a worker, if the principal may operate all jobs of that cluster.
func (s *writer) findWorker(ctx context.Context, name string) (roster member.Roster, cluster string, err error) {
	if err := s.who.May(access.Operator); err != nil {
		return roster, "", err
	}
	roster, err = s.topics.Members(ctx, admin.MemberFilter{All: true})
	if err != nil {
		return roster, "", err
	}
	if d := member.FindDrain(roster.Drained, name); d != nil { // it may have been down for longer than heartbeats are kept
		cluster = d.Cluster
	}
	if w := roster.Worker(name); w != nil {
		cluster = w.Cluster
	}
	if !s.who.Scope.Covers(cluster, nil) { // the answer is the same for a worker that does not exist
		return roster, "", &access.DeniedError{Principal: s.who, Needed: access.Operator, Worker: name, Limited: true}
	}
	if cluster == "" {
		return roster, "", &admin.NoWorkerError{Worker: name}
	}
	return roster, cluster, nil
}

func (s *writer) sendDrain(ctx context.Context, action audit.Action, worker, cluster string) error {
	q := draft{action: action, fields: map[string]any{"name": worker, "cluster": cluster}}
	q.request = run.Request{
		Type: run.RequestDrain, ID: uuid.NewString(), Job: run.WorkerKey(worker), At: s.instant(), By: s.who.Name,
		Cluster: cluster, Undo: action == audit.WorkerUndrain,
	}
	return s.writeRequests(ctx, q)
}
