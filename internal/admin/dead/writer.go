package dead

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

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// Writer requeues and discards dead letters on behalf of one principal.
type Writer struct {
	author *change.Author
	sender *requests.Sender
}

// NewWriter returns the writer that sends its requests with sender.
func NewWriter(sender *requests.Sender) *Writer {
	return &Writer{author: sender.Author, sender: sender}
}

// failure returns the letter as package timers takes it.
func (l *Letter) failure() timers.Failure {
	return timers.Failure{Job: l.Job, Key: l.TimerKey(), Letter: &l.DeadLetter}
}

// settling gathers what is written for many dead letters. The shard's events close those about
// runs. The others are closed by a record beside them.
type settling struct {
	author *change.Author
	sender *requests.Sender
	o      SettleOptions
	later  timers.LaterRequests
	// batches has the shared reads for the timers of each job.
	batches map[string]*requests.TimerBatch
	// resent has the timers whose letters are requeued.
	resent map[timer.Name]*run.TimerRequest
	// moves has the letters about runs of deleted jobs, if they go to another job.
	moves map[string]*letterRef
	// pauseChecked has the jobs that warnOfPause has looked at.
	pauseChecked map[string]bool
	// cannotClose says that Kafka's ACLs forbid closing the letters without a run.
	cannotClose bool

	drafts []requests.Draft
	timers []run.TimerRequest
	// notes are audit records, and closings the records that close letters.
	notes, closings []*kgo.Record
}

// SettleDead requeues or discards dead letters, and returns a result for each. It checks them one by one, and writes a
// thousand at a time. After an error that is not about one letter, some may have been settled.
func (w *Writer) SettleDead(ctx context.Context, letters []Letter, o SettleOptions) (results []Settled, err error) {
	if err := w.author.Who.May(access.Operator); err != nil {
		return nil, err
	}
	sender := w.sender.With(requests.SendOptions{DryRun: o.DryRun})
	failures := make([]timers.Failure, len(letters))
	for i := range letters {
		failures[i] = letters[i].failure()
	}
	b := settling{
		author: sender.Author, sender: sender, o: o, batches: w.sender.Preparer.TimerBatches(ctx, failures),
		resent: map[timer.Name]*run.TimerRequest{}, pauseChecked: map[string]bool{},
	}
	b.cannotClose = slices.ContainsFunc(letters, func(l Letter) bool { return l.Run == nil }) &&
		topicadmin.NewAdmin(w.author.Topics.Client, w.author.Topics.Names).WriteDenied(ctx, w.author.Topics.Names.Dead())
	if len(letters) > 1 {
		err = b.readJobs(ctx, letters)
	}
	if err == nil && !o.Discard {
		b.later, err = timers.ReadLaterRequests(ctx, w.author.Topics, failures, o.To)
	}
	if err == nil && !o.Discard && o.To != "" {
		b.moves, err = readMoves(ctx, w.author.Topics, letters, o.To)
	}
	if err != nil {
		return nil, err
	}
	results = make([]Settled, len(letters))
	for i := range letters {
		r := &results[i]
		if r.Receipt, r.Err = b.add(ctx, &letters[i]); r.Err != nil && !ConcernsOneLetter(r.Err) {
			return nil, r.Err
		}
		if len(b.drafts)+len(b.closings) >= MaxSettled || i == len(letters)-1 {
			if err := b.flush(ctx); err != nil {
				return nil, err
			}
		}
	}
	if len(results) > 0 && w.author.ResultWarnsOfPassive(ctx) {
		results[0].Warnings = append(results[0].Warnings, change.NothingRunsHere)
	}
	return results, nil
}

// refuseLetter returns the result for a letter that cannot be requeued, with the reason in words.
func refuseLetter(l *Letter, why string) (requests.Receipt, error) {
	return requests.Receipt{}, &runs.RerunError{Run: run.ID(l.Name()), Reason: why}
}

// add decides what becomes of one letter, and gathers the records for that, which flush writes. It refuses to requeue
// a letter that is closed, or whose timer an application has set again or cancelled since.
func (b *settling) add(ctx context.Context, l *Letter) (requests.Receipt, error) {
	switch superseded := b.later.WhySuperseded(new(l.failure())); {
	case b.o.Discard && l.Run != nil:
		return b.addRequest(ctx, requests.DiscardOf(l.Ref()))
	case l.Run == nil && b.cannotClose:
		why := fmt.Sprintf(`closing this dead letter needs the right to write to the topic %s, which "belfry acls" grants`, b.author.Topics.Names.Dead())
		return requests.Receipt{}, &runs.RerunError{Run: run.ID(l.Name()), Denied: true, Reason: why}
	case b.o.Discard:
		return b.discardRecord(ctx, l)
	case !l.Open():
		return requests.Receipt{}, &SettledError{Letter: l}
	case superseded != "" && l.Run != nil:
		return refuseLetter(l, fmt.Sprintf(`%s; "belfry dead requeue %.8s --again" runs it anyway`, superseded, l.Run.ID))
	case superseded != "":
		return refuseLetter(l, superseded)
	case l.Timer != nil:
		return b.resendTimer(ctx, l)
	case l.Run == nil:
		return refuseLetter(l, "it has neither a run nor a readable request for a timer, so it can only be discarded")
	case b.moves[l.ID] != nil:
		return b.moveRun(ctx, l)
	case b.o.To != "" && b.o.To != l.Job:
		return refuseLetter(l, "only a timer that has not fired, or a run of a deleted job, can go to another job")
	}
	return b.addRequest(ctx, b.requeueOf(l.Run, l.SkippedRequeues))
}

// requeueOf returns the request that repeats a dead run, after so many of its requeues were skipped.
func (b *settling) requeueOf(r *run.Run, skipped int) requests.Draft {
	return requests.Draft{Action: audit.RunRequeue, Dead: r, Request: run.Request{
		Type: run.RequestRequeue, ID: run.RequeueID(r.ID, skipped), Once: true, Job: r.Job, Run: r.ID, Due: r.Due, IgnoreNeeds: b.o.IgnoreNeeds,
	}}
}

// moveRun gathers the request that repeats the run of a deleted job under the job that the user has chosen.
func (b *settling) moveRun(ctx context.Context, l *Letter) (requests.Receipt, error) {
	q := b.requeueOf(l.Run, b.moves[l.ID].marks.SkippedRequeues)
	q.Request.Job, q.Moved = b.o.To, true
	sent, err := b.addRequest(ctx, q)
	if errors.As(err, new(*jobs.NotFoundError)) {
		return refuseLetter(l, noSuchJob(b.o.To))
	}
	return sent, err
}

// noSuchJob says that the job to which a letter should go does not exist.
func noSuchJob(name string) string {
	return fmt.Sprintf(`there is no job %q; create that job, or choose another with "belfry dead requeue --to JOB"`, name)
}

// addRequest checks and gathers the request that requeues or discards the run of a letter. For a job with needs or
// hosts it writes at once, because the checks of that job's next letter must see this request.
func (b *settling) addRequest(ctx context.Context, q requests.Draft) (requests.Receipt, error) {
	if q.Dead != nil && q.Dead.TimerKey != "" && q.Dead.Job == q.Request.Job {
		q.Batch = b.batches[q.Dead.Job]
	}
	j, sent, err := b.sender.Preparer.Complete(ctx, &q)
	if err != nil {
		return sent, err
	}
	b.drafts = append(b.drafts, q)
	checksLedger := j.Waits() || j.Each != ""
	if checksLedger && !q.Request.OnlyRequeuesTimer(&j) { // the checks of the next letter must see this request
		delete(b.batches, j.Name)
		err = b.flush(ctx)
	}
	sent.Warnings = append(sent.Warnings, b.sender.Stranded(ctx, &q.Request)...)
	sent.Warnings = append(sent.Warnings, b.warnOfPause(ctx, q.Request.Job, q.Dead)...)
	return sent, err
}

// warnOfPause returns a warning if the run of a timer is requeued while its job is paused,
// because it runs anyway. It warns once for each job. dead may be nil.
func (b *settling) warnOfPause(ctx context.Context, name string, dead *run.Run) []string {
	if dead == nil || dead.TimerKey == "" || b.pauseChecked[name] {
		return nil
	}
	b.pauseChecked[name] = true
	ctx, cancel := context.WithTimeout(ctx, requests.CountWait)
	defer cancel()
	st, _ := b.sender.Advisor.State(ctx, name) // an error only costs the warning
	if !st.Paused {
		return nil
	}
	return []string{name + " is paused, but its requeued timers run anyway"}
}

// SameDelivery reports whether a letter is about the same delivery of a webhook as r, which its sender has repeated. Such
// requests have their key as their ID. It is also true if r is nil and the letter has no readable request.
func SameDelivery(l *Letter, r *run.TimerRequest) bool {
	if l.Timer == nil || r == nil {
		return l.Timer == r
	}
	return r.ID == r.Key && l.Timer.ID == r.ID && l.Timer.Type == r.Type && maps.Equal(l.Timer.Params, r.Params)
}

// discardRecord gathers the record that closes a letter without a run, such as one about an unreadable
// record. A principal with a scope may only do that for a job in that scope.
func (b *settling) discardRecord(ctx context.Context, l *Letter) (requests.Receipt, error) {
	if !b.author.Who.Scope.Whole() {
		if _, err := b.sender.Jobs.Allowed(ctx, b.author.Who, l.Job); err != nil {
			return requests.Receipt{}, err
		}
	}
	return requests.Receipt{Job: l.Job}, b.addClosing(l, audit.LetterDiscard)
}

// resendTimer gathers the request of a refused or deleted timer for sending it again, perhaps to another job, and the
// record that closes its letter. If the shard refuses the timer again, it writes a new letter.
func (b *settling) resendTimer(ctx context.Context, l *Letter) (requests.Receipt, error) {
	r := *l.Timer
	r.Job, r.ID = cmp.Or(b.o.To, r.Job), cmp.Or(r.ID, string(run.NewID(l.Job, l.At, l.ID)))
	n := timer.Name{Job: r.Job, Key: r.Key}
	_, err := b.sender.Timers.Prepare(ctx, r.Job, []run.TimerRequest{r})
	switch wrong, isInvalid := errors.AsType[*change.InvalidError](err); {
	case isInvalid:
		return refuseLetter(l, strings.ReplaceAll(wrong.Problems.Error(), "\n", "; "))
	case errors.As(err, new(*jobs.NotFoundError)):
		return refuseLetter(l, noSuchJob(r.Job))
	case err != nil:
		return requests.Receipt{}, err
	}
	switch first := b.resent[n]; {
	case first == nil:
		b.timers = append(b.timers, r)
		b.resent[n] = &r
	case !SameDelivery(l, first):
		return refuseLetter(l, "another dead letter with the same key was just requeued")
	}
	sent := requests.Receipt{Job: r.Job, Request: r.ID, Params: r.Params, Timer: &timers.Result{Key: r.Key, Result: timers.Accepted, At: r.At}}
	return sent, b.addClosing(l, audit.LetterRequeue)
}

// addClosing gathers the record that closes a letter without a run, and its audit
// record. action says whether it was requeued or discarded.
func (b *settling) addClosing(l *Letter, action audit.Action) error {
	closing, at, errClosing := ClosingOf(b.author, l, b.author.Who.Name, action)
	fields, errFields := change.AuditFields(map[string]any{"letter": l.ID})
	note, err := b.author.AuditRecord(b.author.Who, at, audit.Record{Action: action, Job: cmp.Or(b.o.To, l.Job), After: fields})
	b.notes, b.closings = append(b.notes, note), append(b.closings, closing)
	return cmp.Or(errClosing, errFields, err)
}

// ClosingOf returns the record that closes a letter without a run, and the time in that record. No shard writes events about
// such a letter, so the record goes into the topic of dead letters. action says whether it was requeued or discarded.
func ClosingOf(author *change.Author, l *Letter, by string, action audit.Action) (closing *kgo.Record, at time.Time, err error) {
	place, _ := topic.ParsePosition(l.ID)                                                             // every ID is one
	at = slices.MaxFunc([]time.Time{author.Instant(), l.At.Add(time.Millisecond)}, time.Time.Compare) // of letters with one ID, the earliest counts
	value, err := topic.EncodeDeadLetter(run.DeadLetter{
		At: at, By: by, Reason: string(action), Topic: place.Topic, Partition: place.Partition, Offset: place.Offset,
		Closes: &run.Closing{Written: l.At, Requeued: action == audit.LetterRequeue, Digest: topic.DeadDigest(&l.DeadLetter)},
	})
	return &kgo.Record{Topic: author.Topics.Names.Dead(), Key: []byte(l.ID), Value: value}, at, err
}

// flush writes the gathered requests, audit records, timers and closing records, in that order, and forgets
// them. So a letter is only closed once Kafka has its timer. A dry run writes nothing.
func (b *settling) flush(ctx context.Context) error {
	defer func() { b.drafts, b.timers, b.notes, b.closings = nil, nil, nil, nil }()
	if b.author.DryRun { // it goes on, to check the remaining letters
		return b.author.RefuseIfMoved(ctx, []*kgo.Record{{Topic: b.author.Topics.Names.Commands()}})
	}
	if err := b.sender.Write(ctx, b.drafts...); err != nil || len(b.closings) == 0 {
		return err
	}
	if err := b.author.Write(ctx, b.notes...); err != nil {
		return err
	}
	if err := b.sender.Timers.Write(ctx, b.timers); err != nil {
		return err
	}
	return b.author.Write(ctx, b.closings...)
}

// readJobs reads the definitions of the jobs of all letters at once. Otherwise
// the check of each letter would read its shard again.
func (b *settling) readJobs(ctx context.Context, letters []Letter) error {
	definitions := map[string]topic.Job{}
	for i := range letters {
		definitions[letters[i].Job] = topic.Job{}
	}
	if b.o.To != "" {
		definitions[b.o.To] = topic.Job{}
	}
	found, err := jobs.DefinitionsOf(ctx, b.author.Topics, slices.Collect(maps.Keys(definitions)))
	maps.Copy(definitions, found)
	b.sender = b.sender.Knowing(definitions)
	return err
}
