package query

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// History supplies the runs and the output that Kafka has deleted. What Kafka still has is read from Kafka,
// because the history may be behind.
type History struct {
	// Open returns the history, or nil if there is none. It is called whenever an answer may be incomplete.
	Open func(context.Context) HistoryReader
	// Warn, if set, gets the errors of the history. The answer then only has what is in Kafka.
	Warn func(error)
}

// HistoryReader is a server's history, which this package must not import.
type HistoryReader interface {
	admin.Reader
	// Skips returns the due times of a job that were skipped together, if one of them is between from and to.
	Skips(ctx context.Context, job string, from, to time.Time) ([]ledger.Skip, error)
	// RunsBefore is like Runs for one job. complete says that the answer reflects all its events before a position.
	RunsBefore(ctx context.Context, f admin.RunFilter, before topic.Position) (list admin.RunList, complete bool, err error)
	// OutputTail returns the end of a run's output. CutBytes of the first chunk includes all that came before it.
	OutputTail(ctx context.Context, id run.ID) ([]run.Output, error)
}

// WithHistory returns a copy of t that completes its answers from a server's history.
func (t *Topics) WithHistory(h HistoryReader) *Topics {
	completed := *t
	completed.History = &History{Open: func(context.Context) HistoryReader { return h }}
	return &completed
}

// read calls query with the history, if there is one. h may be nil.
func (h *History) read(ctx context.Context, query func(HistoryReader) error) error {
	if h == nil {
		return nil
	}
	reader := h.Open(ctx)
	if reader == nil {
		return nil
	}
	err := query(reader)
	if err != nil && h.Warn != nil && ctx.Err() == nil {
		h.Warn(err)
		return nil
	}
	return err
}

// readHistorySince calls query with the history if Kafka has deleted events that runs due since a time can have.
func (t *Topics) readHistorySince(ctx context.Context, jobName string, since time.Time, query func(HistoryReader) error) error {
	if t.History == nil {
		return nil
	}
	complete, err := t.LedgerReaches(ctx, jobName, since.Add(-beforeDue))
	if complete || err != nil {
		return err
	}
	return t.History.read(ctx, query)
}

// lacksEvents reports whether the history knows more about a run than Kafka. A run that failed
// 40 days ago and was discarded yesterday has only that one event left.
func lacksEvents(inKafka, kept *ledger.Run) bool {
	sameBeginning := inKafka.EnqueuedAt.Equal(kept.EnqueuedAt) && len(inKafka.Attempts) == len(kept.Attempts)
	sameEnd := inKafka.State == kept.State && inKafka.Reason == kept.Reason
	historyIsBehind := kept.UpdatedAt().Before(inKafka.UpdatedAt())
	return !historyIsBehind && (!sameBeginning || !sameEnd)
}

// addKeptRuns adds the runs of the history to l, unless that has them whole.
func (t *Topics) addKeptRuns(ctx context.Context, l *ledger.Ledger, kept []ledger.Run) error {
	kept = slices.DeleteFunc(kept, func(r ledger.Run) bool {
		inKafka, found := l.Run(r.ID)
		return found && !lacksEvents(&inKafka, &r)
	})
	if err := t.hideInRuns(ctx, kept); err != nil {
		return err
	}
	for i := range kept {
		l.Put(kept[i])
	}
	return nil
}

// completeSpan adds the history's runs of a job that are due in a span to l. It returns the skips that only the history has.
func (t *Topics) completeSpan(ctx context.Context, l *ledger.Ledger, name string, s admin.Span) (skips []ledger.Skip, err error) {
	f := admin.RunFilter{Job: name, DueFrom: s.From, DueBefore: s.To.Add(time.Microsecond), Limit: admin.MaxRunsPerJob}
	if s.From.Equal(s.To) {
		f.Host = admin.AllHosts
	}
	var kept admin.RunList
	err = t.readHistorySince(ctx, name, s.From, func(h HistoryReader) (err error) {
		if kept, err = h.Runs(ctx, f); err != nil {
			return err
		}
		skips, err = h.Skips(ctx, name, s.From, s.To)
		return err
	})
	if err != nil {
		return nil, err
	}
	inKafka := map[int64]bool{}
	for _, skip := range l.Skips() {
		inKafka[skip.Due.UnixMicro()] = true
	}
	skips = slices.DeleteFunc(skips, func(skip ledger.Skip) bool { return inKafka[skip.Due.UnixMicro()] })
	return skips, t.addKeptRuns(ctx, l, kept.Runs)
}

// CompletePeriod adds the history's runs of a job that are due in a period to l, if Kafka has deleted events
// since it began. complete is false if runs may still be missing.
func (t *Topics) CompletePeriod(ctx context.Context, l *ledger.Ledger, name string, period run.Range) (complete bool, err error) {
	if inKafka, err := t.LedgerReaches(ctx, name, period.From); inKafka || err != nil {
		return inKafka, err
	}
	first := topic.Position{Topic: t.Names.Events(), Partition: topic.Partition(name, t.Shards)}
	starts, err := fetch.AwaitOffsets(ctx, t.Client, first.Topic, fetch.Start(), first.Partition)
	if err != nil {
		return false, fmt.Errorf("looking for the beginning of the ledger: %w", err)
	}
	first.Offset = starts[first.Partition]
	f := admin.RunFilter{Job: name, Host: admin.AllHosts, DueFrom: period.From, DueBefore: period.To.Add(time.Microsecond), Limit: admin.MaxRunsPerJob}
	var kept admin.RunList
	err = t.History.read(ctx, func(h HistoryReader) (err error) {
		kept, complete, err = h.RunsBefore(ctx, f, first)
		return err
	})
	if err != nil {
		return false, err
	}
	cut := len(kept.Runs) == f.Limit || kept.Dropped > 0
	slices.SortStableFunc(kept.Runs, func(a, b ledger.Run) int { return a.EnqueuedAt.Compare(b.EnqueuedAt) })
	return complete && !cut, t.addKeptRuns(ctx, l, kept.Runs)
}

// completeList adds the history's runs to Kafka's answer to a filter.
func (t *Topics) completeList(ctx context.Context, list admin.RunList, f admin.RunFilter) (admin.RunList, error) {
	full := f.Limit > 0 && len(list.Runs) >= f.Limit
	wantsEnded := len(f.States) == 0 || slices.ContainsFunc(admin.CandidateStates(f.States), run.State.Final)
	if full || !wantsEnded {
		return list, nil
	}
	var kept admin.RunList
	err := t.readHistorySince(ctx, f.Job, f.Since, func(h HistoryReader) (err error) {
		kept, err = h.Runs(ctx, f)
		return err
	})
	// The history of a server that was stopped would show a run as running for ever.
	ended := slices.DeleteFunc(kept.Runs, func(r ledger.Run) bool { return !r.Ended() })
	if err != nil || len(ended) == 0 {
		return list, err
	}
	l := ledger.New(ledger.Options{})
	for i := range list.Runs {
		l.Put(list.Runs[i])
	}
	if err := t.addKeptRuns(ctx, l, ended); err != nil {
		return admin.RunList{}, err
	}
	list.Runs, list.Known = l.Runs(), true
	if f.Limit > 0 {
		list.Runs = list.Runs[:min(len(list.Runs), f.Limit)]
	}
	return list, nil
}

// completeRun returns the run whose ID begins with prefix, among those in Kafka and the one in the history.
func (t *Topics) completeRun(ctx context.Context, prefix string, inKafka []ledger.Run) (ledger.Run, error) {
	found, missing := admin.OnlyRun(prefix, inKafka)
	whole := missing == nil && !found.EnqueuedAt.IsZero()
	if whole || errors.As(missing, new(*admin.AmbiguousError)) {
		return found, missing
	}
	l := ledger.New(ledger.Options{})
	if missing == nil {
		l.Put(found)
		prefix = string(found.ID)
	}
	var kept []ledger.Run
	err := t.History.read(ctx, func(h HistoryReader) error {
		r, err := h.Run(ctx, prefix)
		switch {
		case err == nil:
			kept = append(kept, r)
		case errors.As(err, new(*admin.AmbiguousError)):
			missing = err
		case !errors.As(err, new(*admin.NoRunError)):
			return err
		}
		return nil
	})
	if err != nil {
		return ledger.Run{}, err
	}
	if len(kept) == 0 {
		return found, missing
	}
	if err := t.addKeptRuns(ctx, l, kept); err != nil {
		return ledger.Run{}, err
	}
	return admin.OnlyRun(prefix, l.Runs())
}

// completeOutput is like readOutput. It begins with the history's chunks, as far as Kafka has deleted them.
func (t *Topics) completeOutput(ctx context.Context, f admin.RunRef, attempt int, each func(run.Output) error) error {
	begun := false
	err := t.readOutput(ctx, f, newOutput(f.ID, attempt, func(o run.Output) error {
		lacksBeginning := o.Seq > 0 || o.Attempt > max(attempt, 1)
		if !begun && lacksBeginning {
			if err := t.keptOutput(ctx, f.ID, attempt, &o, each); err != nil {
				return err
			}
		}
		begun = true
		return each(o)
	}))
	if err != nil || begun {
		return err
	}
	return t.keptOutput(ctx, f.ID, attempt, nil, each)
}

// keptOutput calls each for the history's chunks that come before one from Kafka, or for all if that is nil.
func (t *Topics) keptOutput(ctx context.Context, id run.ID, attempt int, before *run.Output, each func(run.Output) error) error {
	var chunks []run.Output
	err := t.History.read(ctx, func(h HistoryReader) (err error) {
		chunks, err = h.OutputTail(ctx, id)
		return err
	})
	if err != nil {
		return fmt.Errorf("reading the output: %w", err)
	}
	for _, o := range chunks {
		if before != nil && !precedes(&o, before) {
			return nil
		}
		if attempt != 0 && o.Attempt != attempt {
			continue
		}
		if err := each(o); err != nil {
			return err
		}
	}
	return nil
}

func precedes(a, b *run.Output) bool {
	if a.Attempt != b.Attempt {
		return a.Attempt < b.Attempt
	}
	return a.Seq < b.Seq
}
