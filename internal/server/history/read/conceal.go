package read

import (
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// The records of a visible job can name the jobs up and down its chain. This file removes the hidden
// ones from them. It never changes slices or pointers in place, because listeners share changes.

// Conceal removes what a visible run says about hidden jobs. Of such a need only the verdict remains,
// and whether it blocks.
func (v *Visibility) Conceal(r *ledger.Run) {
	if v == nil {
		return
	}
	r.Reason, r.Needs = v.concealedReason(r.Reason), slices.Clone(r.Needs)
	for i := range r.Needs {
		need := &r.Needs[i]
		if need.Failure = v.concealedFailure(need.Failure); v.hides(need.Job) {
			*need = run.NeedStatus{Result: run.ResultUnknown, Verdict: need.Verdict, Blocked: need.Blocked}
		}
		need.Cause = "" // it does not say which job it is about
	}
}

// ConcealBackfill removes the hidden jobs from the chain of a backfill.
func (v *Visibility) ConcealBackfill(p *run.Progress) {
	if c := p.Chain; c != nil {
		p.Chain = &run.Chain{ID: c.ID, Needs: v.visibleJobs(c.Needs), Dependants: v.visibleJobs(c.Dependants)}
	}
}

// ConcealChain reports whether all steps of a chain are visible, and removes the hidden jobs that they wait for.
func (v *Visibility) ConcealChain(s *chain.Status) bool {
	s.Steps = slices.Clone(s.Steps)
	for i := range s.Steps {
		step := &s.Steps[i]
		if v.hides(step.Job) || !v.At(step.Job, s.At) {
			return false
		}
		step.BlockedBy, step.Reason = v.visibleJobs(step.BlockedBy), v.concealedReason(step.Reason)
	}
	return true
}

func (v *Visibility) hides(name string) bool { return !v.Job(name) }

func (v *Visibility) visibleJobs(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), v.hides)
}

// concealedReason returns a reason without the name of a hidden job.
func (v *Visibility) concealedReason(reason string) string {
	if name, about := ledger.NeedIn(reason); about && v.hides(name) {
		return run.BareReason(reason)
	}
	return reason
}

// concealedFailure returns nil if the failed run or a job on the way to it is hidden.
func (v *Visibility) concealedFailure(f *run.Failure) *run.Failure {
	if f == nil || v.hides(f.Job) || !v.At(f.Job, f.At) || slices.ContainsFunc(f.Via, v.hides) {
		return nil
	}
	shown := *f
	shown.Told = nil // only shards need the targets
	return &shown
}

func (v *Visibility) concealedEntry(kind model.Kind, e auditlog.Entry) auditlog.Entry {
	if v == nil || kind != model.KindNotice {
		return e
	}
	n, _ := topic.DecodeNotice(e.Record) // unreadable ones are not visible
	if _, about := ledger.NeedIn(n.Reason); about || n.Failure != nil || len(n.Blocks) > 0 || n.LockHolder != "" {
		if v.hides(n.LockHolder) {
			n.LockHolder = ""
		}
		n.Reason, n.Failure, n.Blocks = v.concealedReason(n.Reason), v.concealedFailure(n.Failure), v.visibleJobs(n.Blocks)
		e.Record, _ = topic.Marshal(n) // never fails for what was read from JSON
	}
	return e
}

func (v *Visibility) concealedChange(c *model.Change) *model.Change {
	if v == nil {
		return c
	}
	own := *c
	if c.Row != nil {
		row := *c.Row
		row.Reason, row.WaitsFor = v.concealedReason(row.Reason), v.visibleJobs(row.WaitsFor)
		own.Row = &row
	}
	if c.Entry != nil {
		own.Entry = new(v.concealedEntry(c.Kind, *c.Entry))
	}
	return &own
}
