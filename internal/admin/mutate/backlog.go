package mutate

import (
	"context"
	"fmt"

	"github.com/google/uuid"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// CancelBacklog implements admin.Writer. It sends an ordinary request for each run, so schedulers
// of all releases understand it, and the audit log names each run.
func (s *writer) CancelBacklog(ctx context.Context, name string, recalls *admin.Recalls) (admin.Receipt, error) {
	s = s.with(admin.SendOptions{Recalls: recalls})
	if _, err := s.allowed(ctx, name); err != nil {
		return admin.Receipt{}, err
	}
	backlog, err := s.topics.Backlog(ctx, name, s.now())
	if err != nil {
		return admin.Receipt{}, err
	}
	sent := admin.Receipt{Job: name, Request: uuid.NewString(), Stopped: len(backlog.Runs)}
	if backlog.DueTimers > 0 {
		sent.Warnings = []string{fmt.Sprintf(`%[2]s also has timers that are already due (%[1]d), and will still fire. To cancel them too, use "belfry cancel --job %[2]s --timers"`, backlog.DueTimers, name)}
	}
	if len(backlog.Runs) == 0 {
		return sent, nil
	}
	requests := make([]draft, len(backlog.Runs))
	recall := admin.Recall{Job: name, Cause: admin.ByCancel}
	for i, r := range backlog.Runs {
		recall.Runs = append(recall.Runs, r.ID)
		requests[i] = draft{action: audit.RunCancel, request: run.Request{
			Type: run.RequestCancel, ID: fmt.Sprintf("%s-%d", sent.Request, i), Job: name, Run: r.ID, At: s.instant(), By: s.who.Name,
		}}
	}
	if err := s.writeRequests(ctx, requests...); err != nil {
		return admin.Receipt{}, err
	}
	sent.Warnings = append(sent.Warnings, s.recalls(recall).Warnings(ctx)...)
	return sent, nil
}
