package mutate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// settling gathers what is written for many dead letters. The shard's events close those about
// runs. The others are closed by a record beside them.
type settling struct {
	*writer
	o     admin.SettleOptions
	later laterRequests
	// batches has the shared reads for the timers of each job.
	batches map[string]*timerBatch
	// resent has the timers whose letters are requeued.
	resent map[timer.Name]*run.TimerRequest
	// pauseChecked has the jobs that warnOfPause has looked at.
	pauseChecked map[string]bool
	// cannotClose says that Kafka's ACLs forbid closing the letters without a run.
	cannotClose bool

	drafts []draft
	timers []run.TimerRequest
	// notes are audit records, and closings the records that close letters.
	notes, closings []*kgo.Record
}

// SettleDead implements admin.Writer.
func (s *writer) SettleDead(ctx context.Context, letters []admin.DeadLetter, o admin.SettleOptions) (results []admin.Settled, err error) {
	if err := s.who.May(access.Operator); err != nil {
		return nil, err
	}
	b := settling{writer: s.with(admin.SendOptions{DryRun: o.DryRun}), o: o, batches: s.timerBatches(ctx, letters), resent: map[timer.Name]*run.TimerRequest{}, pauseChecked: map[string]bool{}}
	b.cannotClose = slices.ContainsFunc(letters, func(l admin.DeadLetter) bool { return l.Run == nil }) &&
		topicadmin.NewAdmin(s.topics.Client, s.topics.Names).WriteDenied(ctx, s.topics.Names.Dead())
	if len(letters) > 1 {
		err = b.readJobs(ctx, letters)
	}
	if err == nil && !o.Discard {
		b.later, err = s.laterRequests(ctx, letters, o.To)
	}
	if err != nil {
		return nil, err
	}
	results = make([]admin.Settled, len(letters))
	for i := range letters {
		r := &results[i]
		if r.Receipt, r.Err = b.add(ctx, &letters[i]); r.Err != nil && !admin.ConcernsOneLetter(r.Err) {
			return nil, r.Err
		}
		if len(b.drafts)+len(b.closings) >= admin.MaxSettled || i == len(letters)-1 {
			if err := b.flush(ctx); err != nil {
				return nil, err
			}
		}
	}
	if len(results) > 0 && s.resultWarnsOfPassive(ctx) {
		results[0].Warnings = append(results[0].Warnings, nothingRunsHere)
	}
	return results, nil
}

func refuseLetter(l *admin.DeadLetter, why string) (admin.Receipt, error) {
	return admin.Receipt{}, &admin.RerunError{Run: run.ID(l.Name()), Reason: why}
}

func (b *settling) add(ctx context.Context, l *admin.DeadLetter) (admin.Receipt, error) {
	switch superseded := b.later.whySuperseded(l); {
	case b.o.Discard && l.Run != nil:
		return b.addRequest(ctx, discardOf(l.Ref()))
	case l.Run == nil && b.cannotClose:
		why := fmt.Sprintf(`closing this dead letter needs the right to write to the topic %s, which "belfry acls" grants`, b.topics.Names.Dead())
		return admin.Receipt{}, &admin.RerunError{Run: run.ID(l.Name()), Denied: true, Reason: why}
	case b.o.Discard:
		return b.discardRecord(ctx, l)
	case !l.Open():
		return admin.Receipt{}, &admin.SettledError{Letter: l}
	case superseded != "" && l.Run != nil:
		return refuseLetter(l, fmt.Sprintf(`%s; "belfry dead requeue %.8s --again" runs it anyway`, superseded, l.Run.ID))
	case superseded != "":
		return refuseLetter(l, superseded)
	case l.Timer != nil:
		return b.resendTimer(ctx, l)
	case l.Run == nil:
		return refuseLetter(l, "it has neither a run nor a readable request for a timer, so it can only be discarded")
	case b.o.To != "" && b.o.To != l.Job:
		return refuseLetter(l, "only a timer that has not fired can go to another job")
	}
	r := l.Run
	return b.addRequest(ctx, draft{action: audit.RunRequeue, dead: r, request: run.Request{
		Type: run.RequestRequeue, ID: run.RequeueID(r.ID, l.SkippedRequeues), Once: true, Job: r.Job, Run: r.ID, Due: r.Due, IgnoreNeeds: b.o.IgnoreNeeds,
	}})
}

func (b *settling) addRequest(ctx context.Context, q draft) (admin.Receipt, error) {
	if q.dead != nil && q.dead.TimerKey != "" {
		q.batch = b.batches[q.dead.Job]
	}
	j, sent, err := b.complete(ctx, &q)
	if err != nil {
		return sent, err
	}
	b.drafts = append(b.drafts, q)
	checksLedger := j.Waits() || j.Each != ""
	if checksLedger && !q.request.OnlyRequeuesTimer(&j) { // the checks of the next letter must see this request
		delete(b.batches, j.Name)
		err = b.flush(ctx)
	}
	sent.Warnings = append(sent.Warnings, b.stranded(ctx, &q.request)...)
	sent.Warnings = append(sent.Warnings, b.warnOfPause(ctx, q.dead)...)
	return sent, err
}

// warnOfPause says once for each job that its pause does not hold the requeue of a timer. dead may be nil.
func (b *settling) warnOfPause(ctx context.Context, dead *run.Run) []string {
	if dead == nil || dead.TimerKey == "" || b.pauseChecked[dead.Job] {
		return nil
	}
	b.pauseChecked[dead.Job] = true
	ctx, cancel := context.WithTimeout(ctx, countWait)
	defer cancel()
	st, _ := b.state(ctx, dead.Job) // an error only costs the warning
	if !st.Paused {
		return nil
	}
	return []string{dead.Job + " is paused, but its requeued timers run anyway"}
}

// sameDelivery reports whether a letter is about a repetition of a webhook's request, whose ID is its key.
func sameDelivery(l *admin.DeadLetter, r *run.TimerRequest) bool {
	if l.Timer == nil || r == nil {
		return l.Timer == r
	}
	return r.ID == r.Key && l.Timer.ID == r.ID && l.Timer.Type == r.Type && maps.Equal(l.Timer.Params, r.Params)
}

func (b *settling) discardRecord(ctx context.Context, l *admin.DeadLetter) (admin.Receipt, error) {
	if !b.who.Scope.Whole() {
		if _, err := b.allowed(ctx, l.Job); err != nil {
			return admin.Receipt{}, err
		}
	}
	return admin.Receipt{Job: l.Job}, b.addClosing(l, audit.LetterDiscard)
}

// resendTimer sends the request of a letter again. If the shard refuses it, it writes another letter.
func (b *settling) resendTimer(ctx context.Context, l *admin.DeadLetter) (admin.Receipt, error) {
	r := *l.Timer
	r.Job, r.ID = cmp.Or(b.o.To, r.Job), cmp.Or(r.ID, string(run.NewID(l.Job, l.At, l.ID)))
	n := timer.Name{Job: r.Job, Key: r.Key}
	_, err := b.prepareTimers(ctx, r.Job, []run.TimerRequest{r})
	switch wrong, isInvalid := errors.AsType[*admin.InvalidError](err); {
	case isInvalid:
		return refuseLetter(l, strings.ReplaceAll(wrong.Problems.Error(), "\n", "; "))
	case errors.As(err, new(*admin.NoJobError)):
		return refuseLetter(l, fmt.Sprintf(`there is no job %q; create that job, or choose another with "belfry dead requeue --to JOB"`, r.Job))
	case err != nil:
		return admin.Receipt{}, err
	}
	switch first := b.resent[n]; {
	case first == nil:
		b.timers = append(b.timers, r)
		b.resent[n] = &r
	case !sameDelivery(l, first):
		return refuseLetter(l, "another dead letter with the same key was just requeued")
	}
	sent := admin.Receipt{Job: r.Job, Request: r.ID, Params: r.Params, Timer: &admin.TimerResult{Key: r.Key, Result: admin.TimerAccepted, At: r.At}}
	return sent, b.addClosing(l, audit.LetterRequeue)
}

func (b *settling) addClosing(l *admin.DeadLetter, action audit.Action) error {
	closing, at, errClosing := b.closingOf(l, b.who.Name, action)
	fields, errFields := auditFields(map[string]any{"letter": l.ID})
	note, err := b.auditRecord(b.who, at, audit.Record{Action: action, Job: cmp.Or(b.o.To, l.Job), After: fields})
	b.notes, b.closings = append(b.notes, note), append(b.closings, closing)
	return cmp.Or(errClosing, errFields, err)
}

// closingOf returns the record that closes a letter without a run, and the time in it.
func (s *Mutator) closingOf(l *admin.DeadLetter, by string, action audit.Action) (closing *kgo.Record, at time.Time, err error) {
	place, _ := topic.ParsePosition(l.ID)                                                        // every ID is one
	at = slices.MaxFunc([]time.Time{s.instant(), l.At.Add(time.Millisecond)}, time.Time.Compare) // of letters with one ID, the earliest counts
	value, err := topic.EncodeDeadLetter(run.DeadLetter{
		At: at, By: by, Reason: string(action), Topic: place.Topic, Partition: place.Partition, Offset: place.Offset,
		Closes: &run.Closing{Written: l.At, Requeued: action == audit.LetterRequeue, Digest: topic.DeadDigest(&l.DeadLetter)},
	})
	return &kgo.Record{Topic: s.topics.Names.Dead(), Key: []byte(l.ID), Value: value}, at, err
}

// flush writes what was gathered. A letter is closed only once Kafka has its timer.
func (b *settling) flush(ctx context.Context) error {
	defer func() { b.drafts, b.timers, b.notes, b.closings = nil, nil, nil, nil }()
	if b.sending.DryRun { // it goes on, to check the remaining letters
		return b.refuseIfMoved(ctx, []*kgo.Record{{Topic: b.topics.Names.Commands()}})
	}
	if err := b.writeRequests(ctx, b.drafts...); err != nil || len(b.closings) == 0 {
		return err
	}
	if err := b.write(ctx, b.notes...); err != nil {
		return err
	}
	if err := b.writeTimers(ctx, b.timers); err != nil {
		return err
	}
	return b.write(ctx, b.closings...)
}

// readJobs reads the jobs of all letters at once.
func (b *settling) readJobs(ctx context.Context, letters []admin.DeadLetter) error {
	b.jobs, b.creations = map[string]topic.Job{}, map[string]run.Creation{}
	for i := range letters {
		b.jobs[letters[i].Job] = topic.Job{}
	}
	found, err := b.topics.DefinitionsOf(ctx, slices.Collect(maps.Keys(b.jobs)))
	maps.Copy(b.jobs, found)
	return err
}
