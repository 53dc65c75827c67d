package mutate

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/query"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// Mutator changes jobs and sends requests.
type Mutator struct {
	*shared
	// sending is zero, except in the copy for one request (with).
	sending admin.SendOptions

	topics     *query.Topics
	writer     *kafka.Writer
	ensure     func(ctx context.Context, clusters []string) error
	job        func(ctx context.Context, name string) (topic.Job, error)
	readState  func(ctx context.Context, name string) (query.StateAt, error)
	history    func(ctx context.Context, id run.ID) (ledger.Run, *job.Job, error)
	hiddenSkip func(ctx context.Context, s *ledger.Skip) bool
	letters    func(context.Context, admin.DeadFilter) (admin.DeadPage, error)
	now        func() time.Time
	recent     *recent
	maxPlanned int
	targets    func() []string
	onStall    func(cause string)
	onProgress func(done, all int)
	onPassive  func(warning string)
	moved      func(context.Context) bool
	onWritten  func(context.Context, []*kgo.Record)
}

// shared is what all copies of a Mutator have in common.
type shared struct {
	hooksUnderWay   atomic.Int32
	accepted        acceptedHooks
	firstWrite      sync.Once
	stateTimedOut   atomic.Pointer[time.Time]
	membersTimedOut atomic.Pointer[time.Time]

	unneeded    atomic.Pointer[unneeded]
	answers     timerAnswers
	timerTopics atomic.Bool // they are known to exist

	mu      sync.Mutex
	editing map[int32]chan struct{} // by shard; contains a token while one of its jobs is edited
}

// Options are the options of a Mutator.
type Options struct {
	Topics *query.Topics
	// Ensure creates missing topics of clusters before one of their jobs is
	// written. It may be nil.
	Ensure func(ctx context.Context, clusters []string) error
	// Job returns the job with the name, or a *admin.NoJobError. It is used to
	// check the principal's scope before a request is sent. The default is
	// Topics.Job.
	Job func(ctx context.Context, name string) (topic.Job, error)
	// State returns the state of a job, for the counts and warnings of receipts. The default is Topics.State.
	State func(ctx context.Context, name string) (query.StateAt, error)
	// History returns a run and the definition that it ran by (or nil), or a
	// *admin.NoRunError. Servers set it, because their history reaches further back than
	// Kafka and has old definitions. It may be nil.
	History func(ctx context.Context, id run.ID) (ledger.Run, *job.Job, error)
	// HiddenSkip reports whether due times were skipped while their job was outside of the principal's scope. It may be nil.
	HiddenSkip func(ctx context.Context, s *ledger.Skip) bool
	// Letters looks up dead letters quickly, so that a repeated webhook gets no second one. It may be nil.
	Letters func(context.Context, admin.DeadFilter) (admin.DeadPage, error)
	// MaxPlanned limits how many due times a plan may look at; 0 means no limit.
	MaxPlanned int
	// Targets returns the names of the targets of notices. It is nil if they are not known. Only servers know them.
	Targets func() []string
	// OnStall is called when a change waits for Kafka. It may be nil.
	OnStall func(cause string)
	// OnProgress reports how many jobs of a change are prepared. None is written before all are. It may be nil.
	OnProgress func(prepared, all int)
	// OnPassive is called after the first change if the Kafka is passive. If it is nil, the results of
	// requests, PutJob and Apply have the warning.
	OnPassive func(warning string)
	// Moved reports whether the jobs have left this Kafka. Changes then fail with admin.ErrMoved. It may be nil.
	Moved func(context.Context) bool
	// OnWritten is called with the records of a change when Kafka has them, except for timers. It may be nil.
	OnWritten func(context.Context, []*kgo.Record)
	// Now returns the time. The default is time.Now.
	Now func() time.Time
}

// New returns a Mutator.
func New(o Options) *Mutator {
	s := &Mutator{
		topics: o.Topics, writer: cmp.Or(o.Topics.Writer, o.Topics.Kafka.Writer(o.Topics.Client)),
		ensure: o.Ensure, job: o.Job, readState: o.State, history: o.History, now: o.Now, maxPlanned: cmp.Or(o.MaxPlanned, math.MaxInt),
		hiddenSkip: o.HiddenSkip, targets: o.Targets, onStall: o.OnStall, onProgress: o.OnProgress, onPassive: o.OnPassive, onWritten: o.OnWritten,
		moved: o.Moved, letters: o.Letters, recent: newRecent(),
		shared: &shared{editing: map[int32]chan struct{}{}, answers: timerAnswers{topics: o.Topics}},
	}
	if s.job == nil {
		s.job = o.Topics.Job
	}
	if s.onWritten == nil {
		s.onWritten = func(context.Context, []*kgo.Record) {}
	}
	if s.now == nil {
		s.now = time.Now
	}
	return s
}

// writer is a Mutator with the principal on whose behalf it acts.
type writer struct {
	*Mutator
	who access.Principal
	// jobs has definitions as they were read once for many requests. That of a missing job is zero.
	jobs map[string]topic.Job
	// creations is like jobs, for creationOf.
	creations map[string]run.Creation
}

// find returns a job from s.jobs, or else from read.
func (s *writer) find(ctx context.Context, read func(context.Context, string) (topic.Job, error), name string) (topic.Job, error) {
	j, known := s.jobs[name]
	if !known {
		return read(ctx, name)
	}
	if j.Job.Name == "" {
		return j, &admin.NoJobError{Job: name}
	}
	return j, nil
}

// As returns the writer of a principal.
func (s *Mutator) As(who access.Principal) admin.Writer { return &writer{Mutator: s, who: who} }

// as returns the writer for a part of a request that needs a higher role than the request itself.
func (s *writer) as(role access.Role) *writer {
	narrowed := *s
	narrowed.who = s.who.For(role)
	return &narrowed
}

// with returns the writer for one request.
func (s *writer) with(o admin.SendOptions) *writer {
	own := *s
	own.Mutator = new(*s.Mutator)
	own.sending, own.topics = o, s.topics.InBatch(o.Batch)
	return &own
}

// outOfScope returns the error about a job that a principal's scope does not cover. Unless another
// grant lets it see the job, the job counts as missing.
func outOfScope(who access.Principal, needed access.Role, j *job.Job) error {
	if who.For(access.Viewer).Scope.Covers(j.Cluster, j.Labels) {
		return &access.DeniedError{Principal: who, Needed: needed, Job: j.Name}
	}
	return &admin.NoJobError{Job: j.Name}
}

// allowed returns the job with the name if the principal may operate it.
func (s *writer) allowed(ctx context.Context, name string) (topic.Job, error) {
	if err := s.who.May(access.Operator); err != nil {
		return topic.Job{}, err
	}
	j, err := s.find(ctx, s.job, name)
	if err != nil {
		return topic.Job{}, err
	}
	if !s.who.Scope.Covers(j.Job.Cluster, j.Job.Labels) {
		return topic.Job{}, outOfScope(s.who, access.Operator, &j.Job)
	}
	return j, nil
}

// completeWithin is how long a write goes on after Ctrl-C or the shutdown of a role. A server gives its requests longer.
const completeWithin = 5 * time.Second

// write writes records and returns when all are acknowledged. Records of the
// same partition stay in order. Audit records are written first. If that fails,
// write does not make the change.
func (s *Mutator) write(ctx context.Context, records ...*kgo.Record) error {
	if err := s.refuseIfMoved(ctx, records); err != nil { // before the audit log says that it was done
		return err
	}
	if s.sending.DryRun {
		return admin.ErrWouldSend
	}
	ofAudit := func(r *kgo.Record) bool { return r.Topic == s.topics.Names.Audit() }
	notes := slices.DeleteFunc(slices.Clone(records), func(r *kgo.Record) bool { return !ofAudit(r) })
	changes := slices.DeleteFunc(records, ofAudit)
	if len(notes) > 0 {
		var done func()
		ctx, done = admin.CompleteChange(ctx, completeWithin)
		defer done()
	}
	if err := s.produce(ctx, s.writer, notes); err != nil {
		return err
	}
	s.onWritten(ctx, notes)
	if err := s.produce(ctx, s.writer, changes); err != nil {
		s.auditFailure(ctx, notes)
		return err
	}
	s.onWritten(ctx, changes)
	return nil
}

// unwritten returns an error that names the record.
func unwritten(r *kgo.Record, err error) error {
	if kafka.Classify(err) == kafka.ClassTopicGone {
		return fmt.Errorf("writing %s: topic %s does not exist. Create it with \"belfry topics create\" (%w)", r.Key, r.Topic, err)
	}
	return fmt.Errorf("writing %s to topic %s: %w", r.Key, r.Topic, err)
}

// instant returns the current time with the precision of records.
func (s *Mutator) instant() time.Time { return s.now().UTC().Truncate(time.Millisecond) }
