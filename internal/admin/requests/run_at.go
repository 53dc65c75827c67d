package requests

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

// RunAt requests a run for a later time by setting a timer, and waits briefly for the shard's answer. It works for any job,
// also one without the field timers, because its request goes through the commands topic, which applications may not write.
func (s *Sender) RunAt(ctx context.Context, name string, o *RunOptions) (Receipt, error) {
	const keyLength = 12
	if len(o.Env)+len(o.Hosts) > 0 || o.NeedsOptions != (NeedsOptions{}) {
		return Receipt{}, change.Invalid("", "at", "a run for a later time cannot have --env, --host or options for dependencies", "pass values with --param instead")
	}
	q := Draft{Action: audit.JobRun, Request: run.Request{Type: run.RequestTimer, ID: rand.Text(), Job: name, At: s.Author.Instant(), By: s.Author.Who.Name}}
	j, err := s.Preparer.prepare(ctx, &q)
	if err != nil {
		return Receipt{}, err
	}
	declared, err := s.Preparer.declaredParams(ctx, &j, o.Params)
	if err != nil {
		return Receipt{}, err
	}
	id := KeyedID(s.Author.Who.Name, &q.Request, cmp.Or(o.Key, q.Request.ID))
	r := run.TimerRequest{Job: name, Type: run.TimerSet, Key: "at-" + id[len(id)-keyLength:], At: o.At.UTC(), Params: o.Params, ID: id}
	if err := r.Check(declared, s.Author.Now()); err != nil {
		return Receipt{}, change.Invalid("", "", err.Error(), "")
	}
	if err := s.Timers.CheckTopics(ctx); err != nil {
		return Receipt{}, err
	}
	results, err := s.Timers.AskShard(ctx, name, []run.TimerRequest{r}, timers.AnswerWait, func(sent []run.TimerRequest) error {
		q.Request.Timer, q.Fields = &sent[0], map[string]any{"at": r.At, "timer": r.Key, "params": r.Params}
		return s.Write(ctx, q)
	})
	if errors.Is(err, change.ErrWouldSend) {
		return Receipt{Job: name, Params: r.Params, Warnings: s.Advisor.WarnIfHeld(ctx, name)}, err
	} else if err != nil {
		return Receipt{}, err
	}
	if results[0].Why != "" {
		return Receipt{}, change.Invalid("", "", results[0].Why, "")
	}
	sent := Receipt{Job: name, Request: id, Again: results[0].Result == timer.Repeated, Timer: &results[0]}
	if s.Author.Now().Sub(o.At) > time.Minute && !sent.Again {
		sent.Warnings = []string{"that time has passed, so " + name + " runs now"}
	}
	return sent, nil
}
