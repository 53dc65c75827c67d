package api

import (
	"context"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

// timerIs reports whether a job has a timer with the key for which test holds. It returns false if that cannot be read.
func (s *server) timerIs(ctx context.Context, name, key string, test func(*timer.Timer) bool) bool {
	list, err := s.readTimers(ctx, access.Of(ctx), timers.Filter{Job: name, Key: key, Limit: 1, Where: test})
	return err == nil && len(list.Timers) > 0
}

// warnOfReusedID adds a warning to the result of r if a different request has had its ID. delayedFrom is as in Timer.SetOtherwise.
func (s *server) warnOfReusedID(ctx context.Context, name string, r *run.TimerRequest, delayedFrom time.Time, result *timers.Result) {
	if result.Result != timer.Repeated || r.ID == "" {
		return
	}
	if s.timerIs(ctx, name, r.Key, func(t *timer.Timer) bool { return t.SetOtherwise(r, delayedFrom) }) {
		result.Warning = requests.KeyReused
	}
}

// delayedFrom returns now if the body has a delay, and zero if it has a time.
func (b *TimerBody) delayedFrom(now time.Time) time.Time {
	if b.In == "" {
		return time.Time{}
	}
	return now
}
