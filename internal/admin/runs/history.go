package runs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/scan"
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
	Reader
	// Skips returns the due times of a job that were skipped together, if one of them is between from and to.
	Skips(ctx context.Context, job string, from, to time.Time) ([]ledger.Skip, error)
	// RunsBefore is like Runs for one job. complete says that the answer reflects all its events before a position.
	RunsBefore(ctx context.Context, f Filter, before topic.Position) (list List, complete bool, err error)
	// OutputTail returns the end of a run's output. CutBytes of the first chunk includes all that came before it.
	OutputTail(ctx context.Context, id run.ID) ([]run.Output, error)
}

// Read opens the history and calls query with it. It does nothing if h is nil or there is no history. If Warn is
// set, an error of the history only goes there, so that the caller still answers from Kafka.
func (h *History) Read(ctx context.Context, query func(HistoryReader) error) error {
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

// ReadHistorySince calls query with the history, but only if Kafka has deleted events that the runs of a job since a time
// can have. An empty name means all jobs. Otherwise Kafka's answer is complete, and the history is not opened.
func (s *Source) ReadHistorySince(ctx context.Context, jobName string, since time.Time, query func(HistoryReader) error) error {
	if s.History == nil {
		return nil
	}
	complete, err := s.Topics.LedgerReaches(ctx, jobName, since.Add(-scan.BeforeDue))
	if complete || err != nil {
		return err
	}
	return s.History.Read(ctx, query)
}

// lacksEvents reports whether Kafka has lost events of a run that the history still has, so that the history's version is
// better. A run that failed 40 days ago and was discarded yesterday has only that one event left.
func lacksEvents(inKafka, kept *ledger.Run) bool {
	sameBeginning := inKafka.EnqueuedAt.Equal(kept.EnqueuedAt) && len(inKafka.Attempts) == len(kept.Attempts)
	sameEnd := inKafka.State == kept.State && inKafka.Reason == kept.Reason
	historyIsBehind := kept.UpdatedAt().Before(inKafka.UpdatedAt())
	return !historyIsBehind && (!sameBeginning || !sameEnd)
}

// AddKeptRuns adds runs from the history to a ledger that was read from Kafka. Where
// both have a run, Kafka's version stays unless it lacks events.
func AddKeptRuns(ctx context.Context, t *scan.Topics, l *ledger.Ledger, kept []ledger.Run) error {
	kept = slices.DeleteFunc(kept, func(r ledger.Run) bool {
		inKafka, found := l.Run(r.ID)
		return found && !lacksEvents(&inKafka, &r)
	})
	if err := auditlog.HideInRuns(ctx, t, kept); err != nil {
		return err
	}
	for i := range kept {
		l.Put(kept[i])
	}
	return nil
}

// CompletePeriod adds to l the history's runs of a job that are due in a period, if Kafka has deleted events since that
// began. complete is false if runs may still be missing, so that a backfill cannot know what has run.
func (s *Source) CompletePeriod(ctx context.Context, l *ledger.Ledger, name string, period run.Range) (complete bool, err error) {
	if inKafka, err := s.Topics.LedgerReaches(ctx, name, period.From); inKafka || err != nil {
		return inKafka, err
	}
	first := topic.Position{Topic: s.Topics.Names.Events(), Partition: topic.Partition(name, s.Topics.Shards)}
	starts, err := fetch.AwaitOffsets(ctx, s.Topics.Client, first.Topic, fetch.Start(), first.Partition)
	if err != nil {
		return false, fmt.Errorf("looking for the beginning of the ledger: %w", err)
	}
	first.Offset = starts[first.Partition]
	f := Filter{Job: name, Host: AllHosts, DueFrom: period.From, DueBefore: period.To.Add(time.Microsecond), Limit: MaxPerJob}
	var kept List
	err = s.History.Read(ctx, func(h HistoryReader) (err error) {
		kept, complete, err = h.RunsBefore(ctx, f, first)
		return err
	})
	if err != nil {
		return false, err
	}
	cut := len(kept.Runs) == f.Limit || kept.Dropped > 0
	slices.SortStableFunc(kept.Runs, func(a, b ledger.Run) int { return a.EnqueuedAt.Compare(b.EnqueuedAt) })
	return complete && !cut, AddKeptRuns(ctx, s.Topics, l, kept.Runs)
}

// completeList adds to a list of runs from Kafka the ended ones that only the history still has, up to the filter's limit.
func (s *Source) completeList(ctx context.Context, list List, f Filter) (List, error) {
	full := f.Limit > 0 && len(list.Runs) >= f.Limit
	wantsEnded := len(f.States) == 0 || slices.ContainsFunc(CandidateStates(f.States), run.State.Final)
	if full || !wantsEnded {
		return list, nil
	}
	var kept List
	err := s.ReadHistorySince(ctx, f.Job, f.Since, func(h HistoryReader) (err error) {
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
	if err := AddKeptRuns(ctx, s.Topics, l, ended); err != nil {
		return List{}, err
	}
	list.Runs, list.Known = l.Runs(), true
	if f.Limit > 0 {
		list.Runs = list.Runs[:min(len(list.Runs), f.Limit)]
	}
	return list, nil
}

// completeRun returns the one run whose ID begins with prefix, given those that were found in Kafka.
// It asks the history if Kafka has none, or has lost the run's first events.
func (s *Source) completeRun(ctx context.Context, prefix string, inKafka []ledger.Run) (ledger.Run, error) {
	found, missing := Only(prefix, inKafka)
	whole := missing == nil && !found.EnqueuedAt.IsZero()
	if whole || errors.As(missing, new(*AmbiguousError)) {
		return found, missing
	}
	l := ledger.New(ledger.Options{})
	if missing == nil {
		l.Put(found)
		prefix = string(found.ID)
	}
	var kept []ledger.Run
	err := s.History.Read(ctx, func(h HistoryReader) error {
		r, err := h.Run(ctx, prefix)
		switch {
		case err == nil:
			kept = append(kept, r)
		case errors.As(err, new(*AmbiguousError)):
			missing = err
		case !errors.As(err, new(*NotFoundError)):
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
	if err := AddKeptRuns(ctx, s.Topics, l, kept); err != nil {
		return ledger.Run{}, err
	}
	return Only(prefix, l.Runs())
}

// HistoryOf returns the History of a reader that is already open, as in a server.
func HistoryOf(h HistoryReader) *History {
	return &History{Open: func(context.Context) HistoryReader { return h }}
}
