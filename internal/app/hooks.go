package app

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/mutate"
	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/hook"
	"github.com/belfry-cron/belfry/internal/server/ingest"
)

// hooksInterval is how often a server looks for faults of its hooks, and how long it waits for Kafka to take a report.
const hooksInterval = 2 * time.Second

// hookMonitor makes the faults of hooks known: in the log, and in the report that status and doctor read.
type hookMonitor struct {
	*process
	hooks    *hook.Handler
	db       *history.DB
	ingester *ingest.Ingester
}

func (m *hookMonitor) run(ctx context.Context) error {
	var logged, reported []string
	var reportedAt time.Time
	for clock.Tick(ctx, hooksInterval) {
		faults := m.faults(ctx)
		for _, fault := range faults {
			if !slices.Contains(logged, fault) {
				m.Log.Error("the webhooks file (--hooks) has an error", "error", fault, "do", diagnosis.HooksRemedy)
			}
		}
		logged = faults
		expires := len(faults) > 0 && time.Since(reportedAt) > run.HookReportEvery
		if !reportedAt.IsZero() && !expires && slices.Equal(faults, reported) {
			continue
		}
		if err := m.report(ctx, faults); err != nil {
			m.Log.Warn("cannot write the state of the webhooks to Kafka, so belfry status may be out of date; retrying", "error", err)
			clock.Sleep(ctx, run.HookReportEvery)
			continue
		}
		reported, reportedAt = faults, time.Now()
	}
	if len(reported) > 0 {
		_ = m.report(context.WithoutCancel(ctx), nil) // otherwise it expires
	}
	return nil
}

func (m *hookMonitor) faults(ctx context.Context) []string {
	bounded, cancel := context.WithTimeout(ctx, hooksInterval)
	defer cancel()
	passive, _ := m.admin.Passive(bounded) // a standby gets its jobs later
	jobsKnown := !passive && m.ingester.Progress().Ready
	return m.hooks.Faults(func(name string) (topic.Job, error) {
		if !jobsKnown {
			return topic.Job{}, ingest.ErrBehind
		}
		return m.db.Job(ctx, name)
	})
}

// report writes the report, or removes it if there are no faults.
func (m *hookMonitor) report(ctx context.Context, faults []string) (err error) {
	record := &kgo.Record{Topic: m.Names.Access(), Key: []byte(run.HookReportKeyPrefix + m.Name)}
	if len(faults) > 0 {
		r := run.HookReport{Server: m.Name, At: time.Now().UTC(), More: max(len(faults)-run.MaxHookFaults, 0)}
		for _, fault := range faults[:len(faults)-r.More] {
			r.Faults = append(r.Faults, fmt.Sprintf("%.*s", run.MaxHookFault, strings.ToValidUTF8(fault, "?")))
		}
		if record.Value, err = topic.Marshal(r); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, hooksInterval)
	defer cancel()
	_, err = m.admin.Produce(ctx, m.writer, []*kgo.Record{record}, nil)
	return err
}

// closeRepeatedHooks closes the dead letters of deliveries that their senders have repeated, until ctx ends.
func (n *process) closeRepeatedHooks(ctx context.Context, mutator *mutate.Mutator) error {
	for clock.Tick(ctx, hooksInterval) {
		err := mutator.CloseRepeatedHooks(ctx)
		if err != nil && ctx.Err() == nil && !errors.Is(err, ingest.ErrBehind) {
			n.Log.Warn("failed webhook deliveries were sent again, but belfry dead list still shows them. Remove them with belfry dead discard", "error", err)
		}
	}
	return nil
}
