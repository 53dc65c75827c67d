package change

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// Options let a process watch and stop the changes of its authors. All fields may be nil.
type Options struct {
	// OnStall is called when a change waits for Kafka.
	OnStall func(cause string)
	// OnPassive is called after the first change if the Kafka is passive. If it is nil, the result of each change has the warning.
	OnPassive func(warning string)
	// OnWritten is called with the records of a change when Kafka has them, except for timers.
	OnWritten func(context.Context, []*kgo.Record)
	// Moved reports whether the jobs have left this Kafka. Changes then fail with ErrMoved.
	Moved func(context.Context) bool
	// Now returns the time. The default is time.Now.
	Now func() time.Time
}

// Author writes records on behalf of one principal. It checks no rights: the writer of each noun does that. It is safe for
// concurrent use, because As and With return copies.
type Author struct {
	Who    access.Principal
	Topics *scan.Topics
	// DryRun makes Write return ErrWouldSend in place of writing.
	DryRun bool

	producer *kafka.Writer
	options  *Options
	// firstWrite is shared by all copies, so that a command warns of a passive Kafka once.
	firstWrite *sync.Once
}

// NewAuthor returns the author that writes to the topics as who.
func NewAuthor(t *scan.Topics, who access.Principal, o Options) *Author {
	if o.OnWritten == nil {
		o.OnWritten = func(context.Context, []*kgo.Record) {}
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	return &Author{Who: who, Topics: t, producer: cmp.Or(t.Writer, t.Kafka.Writer(t.Client)), options: &o, firstWrite: new(sync.Once)}
}

// As returns a copy of a that acts for another principal.
func (a *Author) As(who access.Principal) *Author {
	other := *a
	other.Who = who
	return &other
}

// With returns a copy of a for one request, which shares its reads with a batch unless that is nil.
func (a *Author) With(batch *scan.Batch, dryRun bool) *Author {
	own := *a
	own.Topics, own.DryRun = a.Topics.InBatch(batch), dryRun
	return &own
}

// Now returns the current time.
func (a *Author) Now() time.Time { return a.options.Now() }

// CompleteWithin is how long a write goes on after Ctrl-C or the shutdown of a role. A server gives its requests longer.
const CompleteWithin = 5 * time.Second

// Write writes the records of a change, and returns when Kafka has acknowledged all. It writes the
// audit records among them first, and makes no change if that fails. Once it has begun, it finishes
// even if its caller has gone. Records of one partition stay in order.
func (a *Author) Write(ctx context.Context, records ...*kgo.Record) error {
	if err := a.RefuseIfMoved(ctx, records); err != nil { // before the audit log says that it was done
		return err
	}
	if a.DryRun {
		return ErrWouldSend
	}
	ofAudit := func(r *kgo.Record) bool { return r.Topic == a.Topics.Names.Audit() }
	notes := slices.DeleteFunc(slices.Clone(records), func(r *kgo.Record) bool { return !ofAudit(r) })
	changes := slices.DeleteFunc(records, ofAudit)
	if len(notes) > 0 {
		var done func()
		ctx, done = Complete(ctx, CompleteWithin)
		defer done()
	}
	if err := a.Produce(ctx, notes); err != nil {
		return err
	}
	a.options.OnWritten(ctx, notes)
	if err := a.Produce(ctx, changes); err != nil {
		a.auditFailure(ctx, notes)
		return err
	}
	a.options.OnWritten(ctx, changes)
	return nil
}

// Instant returns the current time in UTC and in whole milliseconds, so that it
// equals the time that is read back from a record.
func (a *Author) Instant() time.Time { return a.Now().UTC().Truncate(time.Millisecond) }
