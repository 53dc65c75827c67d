package jobs

import (
	"cmp"
	"context"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
)

// holdSender begins or ends a hold of the selected jobs.
type holdSender struct {
	targets *cmdutil.JobTargets
	to      admin.Writer
	// request lacks what differs between the jobs.
	request adjustments.Request
	// sent has the receipts of sendAll, by job.
	sent map[string]requests.Receipt
}

// sendAll sends the requests for the jobs that a pattern or a label has selected, which may be thousands.
// It moves the jobs without a receipt to the end, because an error about one of them may stop the command.
func (h *holdSender) sendAll(ctx context.Context, s *cmdutil.Session, statuses []jobs.JobStatus) {
	var names []string
	for i := range statuses {
		if name := statuses[i].Job.Job.Name; h.requestFor(name).Bulk {
			names = append(names, name)
		}
	}
	if h.targets.DryRun || len(names) <= cmdutil.MaxUnconfirmed {
		return
	}
	s.Progress.Say("sending requests")
	h.sent = map[string]requests.Receipt{}
	for _, r := range h.to.HoldAll(ctx, h.requestFor(names[0]), names) {
		h.sent[r.Job] = r
	}
	rank := func(j *jobs.JobStatus) int {
		if _, isSent := h.sent[j.Job.Job.Name]; isSent {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(statuses, func(a, b jobs.JobStatus) int { return cmp.Compare(rank(&a), rank(&b)) })
}

// send returns the receipt for a job, and sends its request unless sendAll has.
func (h *holdSender) send(ctx context.Context, name string) (requests.Receipt, error) {
	if sent, isSent := h.sent[name]; isSent {
		return sent, nil
	}
	return h.to.Adjust(ctx, h.requestFor(name))
}

func (h *holdSender) requestFor(name string) adjustments.Request {
	r := h.targets.AdjustRequest(h.request.Verb, name)
	r.Name, r.Reason, r.Until = h.request.Name, h.request.Reason, h.request.Until
	return r
}
