package hostile

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/test/harness/site"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// keptRecords is how many records of each topic are kept, so that the attacker
// can copy them.
const keptRecords = 50

// follow reads the ledger of the good jobs while it is written, and keeps
// records for the attacker.
func (w *world) follow() {
	ctx, cancel := context.WithCancel(context.Background())
	var done sync.WaitGroup
	for _, name := range []string{
		w.names.Jobs(), w.names.Commands(), w.names.Events(), w.names.State(), w.names.Members(), w.names.Control(),
		w.names.Runs(home), w.names.Retries(home), w.names.Output(home), w.names.DeadOf(home),
	} {
		done.Go(func() {
			_ = fetch.Follow(ctx, w.kafka, name, nil, fetch.ReadCommitted, func(r *kgo.Record) error {
				w.mu.Lock()
				defer w.mu.Unlock()
				w.observe(r)
				return nil
			})
		})
	}
	w.t.Cleanup(func() { cancel(); done.Wait() })
}

// mark is a header of the attacker's records. Only the tests read it.
const mark = "hostile"

func planted(r *kgo.Record) bool {
	for _, h := range r.Headers {
		if h.Key == mark {
			return true
		}
	}
	return false
}

func (w *world) observe(r *kgo.Record) {
	if planted(r) {
		return
	}
	seen := append(w.seen[r.Topic], r)
	w.seen[r.Topic] = seen[max(0, len(seen)-keptRecords):]
	if r.Topic != w.names.Events() {
		return
	}
	ev, err := topic.DecodeEvent(r.Value)
	if err != nil || !w.good[ev.Job] {
		return
	}
	w.ledger.Observe(&ev)
	if ev.Type == run.EventClaimed {
		w.held = append(w.held[max(0, len(w.held)-keptRecords):], ev)
	}
}

// read implements site.Reader. It leaves out the attacker's records.
func (w *world) read(name string, each func(*kgo.Record) error) error {
	return site.Read(w.t.Context(), w.kafka)(name, func(r *kgo.Record) error {
		if planted(r) {
			return nil
		}
		return each(r)
	})
}

// settle waits until all runs with a planned start up to until have ended.
func (w *world) settle(until time.Time) {
	w.t.Helper()
	var open []run.ID
	defer func() {
		for _, id := range open[:min(len(open), 3)] {
			w.logRecordsOf(id)
		}
	}()
	w.await("all runs to end", func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		open = w.ledger.OpenRuns(until)
		return len(open) == 0
	})
}

// logRecordsOf shows what was written about a run, by Belfry and by the attacker.
func (w *world) logRecordsOf(id run.ID) {
	for _, name := range []string{w.names.Events(), w.names.Control()} {
		require.NoError(w.t, site.Read(w.t.Context(), w.kafka)(name, func(r *kgo.Record) error {
			if strings.Contains(string(r.Value), string(id)) {
				w.t.Logf("%s/%d, planted %t: %.500s", name, r.Partition, planted(r), r.Value)
			}
			return nil
		}))
	}
}

// judge checks the promises for the good jobs. All members must have left.
func (w *world) judge(from, until time.Time, limits check.Limits) check.Report {
	w.t.Helper()
	e, err := site.Collect(w.read, w.names, []string{home, away})
	require.NoError(w.t, err)
	e.From, e.Until, e.Limits = from.UTC().Round(0), until.UTC().Round(0), limits
	e.Jobs = only(e.Jobs, func(d check.Definition) bool { return w.good[d.Name] })
	e.Requests = only(e.Requests, func(r check.Request) bool { return w.good[r.Job] })
	e.Events = only(e.Events, func(ev run.Event) bool { return w.good[ev.Job] && !answersStranger(&ev) })
	e.Runs = only(e.Runs, func(r run.Run) bool { return w.good[r.Job] })
	e.Dead = only(e.Dead, func(d run.DeadLetter) bool { return d.Run != nil && w.good[d.Run.Job] })
	e.Lines = only(w.lines, func(l check.Line) bool { return w.good[l.Job] })
	r, err := check.Judge(e)
	require.NoError(w.t, err)
	return r
}

// answersStranger reports whether an event is the answer to a forged report.
// The judge does not see these events.
func answersStranger(ev *run.Event) bool {
	return ev.Type == run.EventLate && !strings.Contains(ev.Reason, " by worker-")
}

func only[T any](all []T, ok func(T) bool) []T {
	var kept []T
	for _, one := range all {
		if ok(one) {
			kept = append(kept, one)
		}
	}
	return kept
}
