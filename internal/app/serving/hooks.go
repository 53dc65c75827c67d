package serving

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/app/process"
	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/hook"
	"github.com/belfry-cron/belfry/internal/server/ingest"
)

// hooksInterval is how often a server looks for repeated deliveries, and how long it waits for Kafka while it looks for faults.
const hooksInterval = 2 * time.Second

// startHooks returns the handler of incoming webhooks, and starts their background work if --hooks is set. While the
// history is down, the handler looks up jobs in Kafka, because most senders do not repeat a delivery that has failed.
func (s *Server) startHooks(ctx context.Context) http.Handler {
	withoutHistory := direct.NewWriters(direct.WriterOptions{Topics: s.p.Topics, Letters: s.deadLetters, Changes: change.Options{Moved: s.movedCheck()}})
	mutator := func() *direct.Writers {
		if h := s.history.Load(); h != nil {
			return h.mutator
		}
		return withoutHistory
	}
	hooks := hook.New(hook.Options{
		File: s.parts.http.Hooks, Now: time.Now, Log: s.p.Log,
		Send: func(ctx context.Context, r run.TimerRequest) (timers.Result, error) {
			return mutator().Webhooks().SendTimer(ctx, r)
		},
		Refuse: func(ctx context.Context, job string, r *run.TimerRequest, why string) error {
			return mutator().Webhooks().RefuseTimer(ctx, job, r, why)
		},
	})
	if s.parts.http.Hooks != "" {
		s.p.Group.Start(ctx, "hooks", func(ctx context.Context) error { return s.reportHooks(ctx, hooks) })
		s.p.Group.Start(ctx, "repeated hooks", func(ctx context.Context) error { return s.closeRepeatedHooks(ctx, withoutHistory) })
	}
	return hooks
}

// reportHooks makes errors in the file of webhooks known until ctx ends. It logs each one once, and keeps them in the
// report that belfry status and doctor read.
func (s *Server) reportHooks(ctx context.Context, hooks *hook.Handler) error {
	var logged []string
	find := func() []string {
		faults := s.hookFaults(ctx, hooks)
		for _, fault := range faults {
			if !slices.Contains(logged, fault) {
				s.p.Log.Error("the webhooks file (--hooks) has an error", "error", fault, "do", diagnosis.HooksRemedy)
			}
		}
		logged = faults
		return faults
	}
	process.KeepReport(ctx, s.p, run.HookReportKeyPrefix+s.p.Name, find, func(faults []string) any {
		r := run.HookReport{Server: s.p.Name, At: time.Now().UTC(), More: max(len(faults)-run.MaxHookFaults, 0)}
		for _, fault := range faults[:len(faults)-r.More] {
			r.Faults = append(r.Faults, fmt.Sprintf("%.*s", run.MaxHookFault, strings.ToValidUTF8(fault, "?")))
		}
		return r
	})
	return nil
}

// hookFaults returns what is wrong with the file of webhooks, such as a hook whose job does not exist. Jobs are only
// checked once the history has caught up and Kafka is not on standby, because they would all seem to be missing before.
func (s *Server) hookFaults(ctx context.Context, hooks *hook.Handler) []string {
	bounded, cancel := context.WithTimeout(ctx, hooksInterval)
	defer cancel()
	passive, _ := s.p.Admin.Passive(bounded) // a standby gets its jobs later
	jobsKnown := !passive && s.progress().Ready
	return hooks.Faults(func(name string) (topic.Job, error) {
		if !jobsKnown {
			return topic.Job{}, ingest.ErrBehind
		}
		return s.database().Job(ctx, name)
	})
}

// deadLetters reads dead letters from the history, for webhooks that were set up before it was open. It returns
// ingest.ErrBehind while the history is down.
func (s *Server) deadLetters(ctx context.Context, f dead.Filter) (dead.Page, error) {
	h := s.history.Load()
	if h == nil {
		return dead.Page{}, ingest.ErrBehind
	}
	return lettersFrom(h.db, h.ingester)(ctx, f)
}

// closeRepeatedHooks closes the dead letters of failed webhook deliveries once their senders have repeated them, since
// nobody needs to act on those. It runs until ctx ends. withoutHistory knows the deliveries that arrived before the
// history was open.
func (s *Server) closeRepeatedHooks(ctx context.Context, withoutHistory *direct.Writers) error {
	for clock.Tick(ctx, hooksInterval) {
		err := withoutHistory.Webhooks().CloseRepeatedHooks(ctx)
		if h := s.history.Load(); h != nil {
			err = cmp.Or(h.mutator.Webhooks().CloseRepeatedHooks(ctx), err)
		}
		if err != nil && ctx.Err() == nil && !errors.Is(err, ingest.ErrBehind) {
			s.p.Log.Warn("failed webhook deliveries were sent again, but belfry dead list still shows them. Remove them with belfry dead discard", "error", err)
		}
	}
	return nil
}
