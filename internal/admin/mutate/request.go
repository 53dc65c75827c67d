package mutate

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/query"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Trigger implements admin.Writer. Variables need the role editor; parameters do not.
func (s *writer) Trigger(ctx context.Context, name string, o admin.RunOptions) (admin.Receipt, error) {
	s = s.as(roleToRun(o.Env)).with(o.SendOptions)
	if !o.At.IsZero() {
		return s.triggerAt(ctx, name, &o)
	}
	c := admin.ChainOptions{Kind: chain.Run, Jobs: []string{name}, Env: o.Env}
	c.Params, c.Key, c.NeedsOptions = o.Params, o.Key, o.NeedsOptions
	if o.Downstream && len(o.Hosts) > 0 {
		return admin.Receipt{}, invalid("", "hosts", "cannot be combined with downstream", "the jobs downstream need the result of all hosts")
	}
	if o.Downstream {
		plan, err := s.StartChain(ctx, c)
		return plan.ReceiptOf(name), err
	}
	if err := s.checkChain(&c); err != nil {
		return admin.Receipt{}, err
	}
	return s.send(ctx, draft{action: audit.JobRun, key: o.Key, request: run.Request{
		Type: run.RequestRun, Job: name, Env: o.Env, Params: o.Params, Hosts: o.Hosts, IgnoreNeeds: o.IgnoreNeeds,
	}})
}

// envProblems returns what is wrong with the variables of a requested run.
func envProblems(env map[string]string) job.Problems {
	var ps job.Problems
	bytes := 0
	for name, value := range env {
		bytes += len(name) + len(value)
	}
	if len(env) > run.MaxOwnEnvNames || bytes > run.MaxOwnEnv {
		return job.Problems{{
			Field: "env", Message: fmt.Sprintf("has %d variables, of %d bytes", len(env), bytes),
			Hint: fmt.Sprintf("at most %d, of %d bytes", run.MaxOwnEnvNames, run.MaxOwnEnv),
		}}
	}
	for _, p := range (job.Job{Action: job.Action{Env: env}}).Validate() {
		if strings.HasPrefix(p.Field, "env") {
			ps = append(ps, p)
		}
	}
	return ps
}

// Cancel implements admin.Writer.
func (s *writer) Cancel(ctx context.Context, r admin.RunRef, recalls *admin.Recalls) (admin.Receipt, error) {
	s = s.with(admin.SendOptions{Recalls: recalls})
	return s.send(ctx, draft{action: audit.RunCancel, request: run.Request{Type: run.RequestCancel, Job: r.Job, Run: r.ID}})
}

// Discard implements admin.Writer.
func (s *writer) Discard(ctx context.Context, r admin.RunRef, o admin.SendOptions) (admin.Receipt, error) {
	return s.with(o).send(ctx, discardOf(r))
}

func discardOf(r admin.RunRef) draft {
	return draft{action: audit.RunDiscard, request: run.Request{Type: run.RequestDiscard, Job: r.Job, Run: r.ID, Due: r.Due}}
}

// draft is a request that is being prepared. fields are added to the audit
// record.
type draft struct {
	action   audit.Action
	request  run.Request
	key      string
	fields   map[string]any
	adjust   *admin.AdjustRequest
	dead     *run.Run    // the run that the request repeats, if it comes from a dead letter
	batch    *timerBatch // set if it requeues one of many timers
	again    bool        // the request was sent before
	differs  bool        // that earlier request has asked for something else
	each     bool        // it repeats a run of a job with each
	warnings []string    // for the receipt
}

// send sends a request to the job's shard, with an audit record.
func (s *writer) send(ctx context.Context, q draft) (admin.Receipt, error) {
	j, sent, err := s.complete(ctx, &q)
	if err != nil {
		return sent, err
	}
	if q.again {
		_, err := s.awaitDecision(ctx, &q, &j)
		return sent, err
	}
	needed, err := s.keepOwnAdjustment(ctx, &q, &j, &sent)
	if err != nil {
		return admin.Receipt{}, err
	}
	r := &q.request
	pauses := needed && q.adjust != nil && q.adjust.Verb == admin.AdjustPause
	if pauses {
		s.describePause(ctx, &q, &sent)
	}
	if needed && r.Type == run.RequestResume {
		s.describeResume(ctx, &j, &sent)
	}
	switch {
	case !needed && s.sending.DryRun:
		return sent.Unsent(), admin.ErrWouldSend
	case !needed:
		return admin.Receipt{Job: r.Job, Unchanged: true, Until: sent.Until, Warnings: sent.Warnings}, nil
	}
	if s.changesNothing(ctx, &q) {
		q.action = ""
	}
	err = s.writeRequests(ctx, q)
	accepted := err == nil || errors.Is(err, admin.ErrWouldSend)
	if made, _, _ := r.NewRun(); accepted && made != "" {
		sent.Warnings = append(sent.Warnings, s.warnIfHeld(ctx, r.Job)...)
	}
	if errors.Is(err, admin.ErrWouldSend) {
		sent.Warnings = slices.Concat(sent.Warnings, s.adjustmentWarnings(ctx, r, &j))
		s.describeStart(ctx, r, &j, &sent)
		s.describeAdjustment(ctx, q.adjust, &j, &sent)
		return sent.Unsent(), err
	} else if err != nil {
		return admin.Receipt{}, err
	}
	undecided, err := s.awaitDecision(ctx, &q, &j)
	if err != nil {
		return admin.Receipt{}, err
	}
	sent.Warnings = append(sent.Warnings, undecided...)
	if pauses && j.Timers != nil {
		sent.Warnings = append(sent.Warnings, s.firedTimers(ctx, r.Job)...)
	}
	if s.resultWarnsOfPassive(ctx) {
		sent.Warnings = append(sent.Warnings, nothingRunsHere)
	}
	sent.Warnings = slices.Concat(sent.Warnings, s.adjustmentWarnings(ctx, r, &j), s.stranded(ctx, r), s.warnOfSuperseded(ctx, r))
	sent.Warnings = append(sent.Warnings, s.recalls(recallsOfRequest(r)...).Warnings(ctx)...)
	return sent, nil
}

// complete makes q ready to be written. It returns the definition that a new run has, and the receipt.
func (s *writer) complete(ctx context.Context, q *draft) (j job.Job, sent admin.Receipt, err error) {
	if j, err = s.prepare(ctx, q); err != nil {
		return j, sent, err
	}
	r := &q.request
	r.ID, r.At, r.By = cmp.Or(r.ID, uuid.NewString()), s.instant(), s.who.Name
	if q.key != "" {
		r.ID = keyed(s.who.Name, r, q.key)
	}
	if err := s.findEarlier(ctx, q); err != nil {
		return j, sent, err
	}
	if err := s.limitHosts(ctx, q); err != nil {
		return j, sent, err
	}
	if sent = receipt(r, j.Cluster, q.again); q.again {
		if q.differs {
			sent.Warnings = []string{admin.KeyReused}
		}
		return j, sent, nil
	}
	warnings, err := s.addKnown(ctx, q, &j)
	if err != nil {
		return j, admin.Receipt{}, err
	}
	sent.Warnings = slices.Concat(q.warnings, warnings)
	return j, sent, nil
}

// findEarlier replaces the request of q by an earlier one with the same key, if there is one.
func (s *Mutator) findEarlier(ctx context.Context, q *draft) error {
	if q.key == "" {
		return nil
	}
	before, again, err := s.before(ctx, &q.request)
	if again {
		q.differs = !asksTheSame(&before, &q.request)
		q.request, q.again = before, true
	}
	return err
}

// asksTheSame compares what the senders of two requests with one ID have chosen.
func asksTheSame(a, b *run.Request) bool {
	sameValues := maps.Equal(a.Params, b.Params) && maps.Equal(a.Env, b.Env) && a.IgnoreNeeds == b.IgnoreNeeds
	samePeriod := a.From.Equal(b.From) && a.To.Equal(b.To) && a.OnlyMissed == b.OnlyMissed && a.Parallel == b.Parallel
	sameHosts := a.Type != run.RequestRun || slices.Equal(a.Hosts, b.Hosts) // the ledger chooses those of a rerun
	bothEnd := a.Until.IsZero() == b.Until.IsZero()                         // a repeated "for 2h" has a later end
	return sameValues && samePeriod && sameHosts && bothEnd && a.Hold == b.Hold && (a.Chain == nil) == (b.Chain == nil)
}

// addKnown tells a request for a new run of j what the ledger knows of its needs, and returns warnings
// about those that will not be met. It refuses a run for which there is no room to wait.
func (s *writer) addKnown(ctx context.Context, q *draft, j *job.Job) ([]string, error) {
	r := &q.request
	id, due, _ := r.NewRun()
	if id == "" || !j.Waits() || r.IgnoreNeeds {
		return chain.IgnoredOutputs(j, r), nil
	}
	f, err := s.needsOf(ctx, q, due)
	if errors.Is(err, query.ErrTooManyRuns) {
		return []string{"only the recent results that the schedulers keep are used, because " + query.ErrTooManyRuns.Error()}, nil
	} else if err != nil {
		return nil, err
	}
	warnings := chain.Single(f, r, due)
	if r.OnlyRequeuesTimer(j) { // without room, it waits as a timer
		return warnings, nil
	}
	return warnings, refusalOf(r, f.CheckLimits(*r))
}

// refusalOf returns the error for the job.Problems of a request, which may be nil.
func refusalOf(r *run.Request, problems error) error {
	if problems != nil && r.Run != "" {
		return &admin.RerunError{Run: r.Run, Reason: problems.Error()}
	}
	return asInvalid(problems)
}

// prepare checks that the principal may send a request, and completes it. It returns the definition
// that a new run has.
func (s *writer) prepare(ctx context.Context, q *draft) (job.Job, error) {
	r := &q.request
	stored, err := s.allowed(ctx, r.Job)
	if errors.As(err, new(*admin.NoJobError)) && s.mayEndOrphan(ctx, r) {
		err = nil
	}
	j := stored.Job
	r.JobAppliedAt = stored.AppliedAt
	if _, repeats := r.Repeats(); err == nil && repeats && r.Run != "" {
		err = s.refuseRunOfDeletedJob(ctx, q)
	}
	switch {
	case err != nil:
	case r.Type == run.RequestRequeue || r.Type == run.RequestReplay:
		err = s.prepareRerun(ctx, q, &j)
	case r.Type == run.RequestRun:
		r.Params, err = s.resolveParams(ctx, &j, r.Params)
		err = cmp.Or(err, s.checkHosts(ctx, r, &j))
	case r.Type == run.RequestMarkSucceeded:
		err = s.checkMark(ctx, q)
	}
	if err != nil {
		return j, err
	}
	if r.Definition != nil {
		j = *r.Definition
	}
	return j, nil
}

// writeRequests writes requests, and an audit record for each that has an action.
func (s *writer) writeRequests(ctx context.Context, drafts ...draft) error {
	var records []*kgo.Record
	for i := range drafts {
		q, r := &drafts[i], &drafts[i].request
		value, err := topic.EncodeRequest(*r)
		if err != nil {
			return fmt.Errorf("encoding the request: %w", err)
		}
		if q.action != "" {
			noted, err := s.auditRequest(q)
			if err != nil {
				return err
			}
			records = append(records, noted)
		}
		records = append(records, &kgo.Record{
			Topic: s.topics.Names.Commands(), Key: []byte(r.Job), Value: value, Partition: topic.Partition(r.Job, s.topics.Shards),
		})
	}
	if err := s.write(ctx, records...); err != nil {
		return err
	}
	for i := range drafts {
		if drafts[i].key != "" {
			s.recent.note(drafts[i].request)
		}
	}
	return nil
}

func (s *writer) auditRequest(q *draft) (_ *kgo.Record, err error) {
	r := &q.request
	note := audit.Record{Action: q.action, Job: r.Job, Run: receipt(r, "", false).Run}
	if r.Type == run.RequestDrain || r.Type == run.RequestAcceptClock {
		note.Job = ""
	}
	note.After, err = auditFields(q.audited(r))
	if err != nil {
		return nil, err
	}
	return s.auditRecord(s.who, r.At, note)
}

// audited returns what the audit record says about a request. It names no other job, because those
// who see the record may not see that.
func (q *draft) audited(r *run.Request) map[string]any {
	fields := map[string]any{}
	maps.Copy(fields, q.fields)
	if !r.Until.IsZero() {
		fields["until"] = r.Until
	}
	if r.Hold != "" {
		fields["hold"] = r.Hold
	}
	if len(r.Env) > 0 {
		fields["env"] = envNames(r.Env)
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

// mayEndOrphan reports whether r cancels or discards a run of a deleted job, and the
// principal's scope covers the definition that the run had.
func (s *writer) mayEndOrphan(ctx context.Context, r *run.Request) bool {
	ends := r.Type == run.RequestCancel || r.Type == run.RequestDiscard
	return ends && s.coversOrphan(ctx, r.Job, r.Run)
}

// coversOrphan reports whether the principal's scope covers the definition that a run of a deleted job had.
func (s *writer) coversOrphan(ctx context.Context, jobName string, id run.ID) bool {
	switch {
	case s.who.Scope.Whole():
		return true
	case s.history == nil:
		return false
	}
	was, then, err := s.history(ctx, id)
	return err == nil && was.Job == jobName && then != nil && s.who.Scope.Covers(then.Cluster, then.Labels)
}

func receipt(r *run.Request, cluster string, again bool) admin.Receipt {
	id, due, _ := r.NewRun()
	sent := admin.Receipt{Job: r.Job, Request: r.ID, Run: cmp.Or(id, r.Run), Again: again, EnvNames: envNames(r.Env), Params: r.Params, Hosts: r.Hosts, Due: due, Cluster: cluster}
	if r.Type == run.RequestSkip {
		sent.Skip = r.Due
	}
	return sent
}

// keyed returns the ID of a request with an idempotency key. It is the same for
// the same request of the same principal.
func keyed(who string, r *run.Request, key string) string {
	parts := []string{who, r.Job, string(r.Type), string(r.Run), r.Backfill, key}
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return "key-" + hex.EncodeToString(sum[:16])
}

// before returns an earlier request with the same ID, if it was sent recently
// enough.
func (s *Mutator) before(ctx context.Context, r *run.Request) (run.Request, bool, error) {
	since := r.At.Add(-keysFor)
	if before, ok := s.recent.find(r.ID); ok && before.At.After(since) {
		return before, true, nil
	}
	before, ok, err := s.topics.Request(ctx, r.Job, r.ID, since)
	if err != nil {
		return run.Request{}, false, err
	}
	if ok {
		s.recent.note(before)
	}
	return before, ok, nil
}
