package direct

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// WebhookWriter turns the deliveries of webhooks into timers, or into dead letters. It checks no role, because package hook has
// checked the sender. It is safe for concurrent use.
type WebhookWriter struct {
	author  *change.Author
	timers  *timers.Writer
	letters func(context.Context, dead.Filter) (dead.Page, error)

	underWay atomic.Int32
	accepted acceptedHooks
}

// newWebhookWriter returns a writer. letters looks up dead letters quickly, so that a repeated delivery gets no second one. It may be nil.
func newWebhookWriter(author *change.Author, timers *timers.Writer, letters func(context.Context, dead.Filter) (dead.Page, error)) *WebhookWriter {
	return &WebhookWriter{author: author, timers: timers, letters: letters}
}

// maxWaitingHooks is how many webhooks wait for their shards at a time. While no scheduler answers, they would
// otherwise take all places of the server, which would refuse further ones.
const maxWaitingHooks = 128

// SendTimer checks the delivery of a webhook, and writes it as a request for a timer. It waits two seconds for the
// shard's answer, because senders wait no longer, and otherwise reports the request as accepted.
func (w *WebhookWriter) SendTimer(ctx context.Context, r run.TimerRequest) (timers.Result, error) {
	const wait = 2 * time.Second
	requests := []run.TimerRequest{r}
	if _, err := w.timers.Prepare(ctx, r.Job, requests); err != nil {
		return timers.Result{}, err
	}
	written := false
	write := func(sent []run.TimerRequest) error {
		written = true
		if err := w.timers.Write(ctx, sent); err != nil {
			return err
		}
		w.accepted.note(&r)
		return nil
	}
	underWay := w.underWay.Add(1)
	defer w.underWay.Add(-1)
	if underWay <= maxWaitingHooks {
		asking, cancel := context.WithTimeout(ctx, 2*wait) // a slow write shortens the wait
		defer cancel()
		results, err := w.timers.AskShard(asking, r.Job, requests, wait, write)
		if err == nil {
			return results[0], nil
		}
		if written {
			return timers.Result{}, err
		}
	}
	// A delivery counts even if its answer cannot be read.
	return timers.Result{Key: r.Key, Result: timers.Accepted}, write(requests)
}

// RefuseTimer writes a dead letter for a delivery to the named job that was refused, so that it is not lost. Without a
// request, the letter can only be discarded. A repeated delivery that has an open letter gets no second one.
func (w *WebhookWriter) RefuseTimer(ctx context.Context, name string, request *run.TimerRequest, why string) (err error) {
	var content []byte
	if request != nil {
		if content, err = json.Marshal(request, jsontext.AllowInvalidUTF8(true)); err != nil {
			return fmt.Errorf("encoding the timer %q: %w", request.Key, err)
		}
	}
	reason := fmt.Errorf("%s: %s", run.ReasonTimerRefused, strings.ToValidUTF8(strings.ReplaceAll(why, "\n", "; "), "?"))
	letter := topic.Unreadable(w.author.Instant(), byServer, reason, topic.Position{}, []byte(name), content)
	value, err := topic.EncodeDeadLetter(letter)
	if err != nil {
		return fmt.Errorf("encoding the dead letter: %w", err)
	}
	records := []*kgo.Record{{Topic: w.author.Topics.Names.Dead(), Key: []byte(name), Value: value}}
	if w.hasOpenLetter(ctx, letter) {
		return w.author.RefuseIfMoved(ctx, records)
	}
	return w.author.Write(ctx, records...)
}

// hasOpenLetter reports whether the delivery in d already has an open dead letter from the last day, with
// the same reason. It returns false if that cannot be found out within a second.
func (w *WebhookWriter) hasOpenLetter(ctx context.Context, d run.DeadLetter) bool {
	if w.letters == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	letter := dead.Letter{DeadLetter: d}
	letter.Identify()
	filter := dead.Filter{Job: letter.Job, Reason: d.Reason, Since: d.At.Add(-24 * time.Hour), Waiting: true}
	page, _ := w.letters(ctx, filter) // a second letter is better than none
	return slices.ContainsFunc(page.Letters, func(l dead.Letter) bool {
		return l.Reason == d.Reason && dead.SameDelivery(&l, letter.Timer)
	})
}
