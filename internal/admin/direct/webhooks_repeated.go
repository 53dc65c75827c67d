package direct

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

// A sender that gets 429 may repeat its delivery, but many do not, so the delivery becomes a dead letter.
// This file closes that letter once a repetition is accepted. A search for each delivery would slow all of
// them down, and would miss a letter that another server wrote a moment ago.

const (
	// acceptedFor is how long the letters of an accepted delivery are looked for.
	acceptedFor = 30 * time.Second
	// maxAccepted bounds the deliveries that are remembered for that.
	maxAccepted = 100_000
	// byServer is the author of the dead letters that a server writes or closes by itself.
	byServer = "server"
)

// acceptedHooks has the times of the latest deliveries that Kafka has taken.
type acceptedHooks struct {
	mu sync.Mutex
	at map[timer.Name]time.Time
}

// note remembers that Kafka has taken a delivery, so that CloseRepeatedHooks can close a dead
// letter of an earlier try. Beyond maxAccepted, it ignores further ones.
func (a *acceptedHooks) note(r *run.TimerRequest) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.at == nil {
		a.at = map[timer.Name]time.Time{}
	}
	if len(a.at) < maxAccepted {
		a.at[timer.Name{Job: r.Job, Key: r.Key}] = r.At.Truncate(time.Millisecond)
	}
}

// recent returns the remembered deliveries with their times. It then forgets those
// older than 30 s, so each is returned at least once.
func (a *acceptedHooks) recent(now time.Time) map[timer.Name]time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	all := maps.Clone(a.at)
	maps.DeleteFunc(a.at, func(_ timer.Name, at time.Time) bool { return now.Sub(at) > acceptedFor })
	return all
}

// CloseRepeatedHooks closes the dead letters of deliveries that were refused once, and that SendTimer has
// accepted when their senders repeated them. Requeuing those would run the job twice. It must be called
// every few seconds, and needs the function letters of NewWriter.
func (w *WebhookWriter) CloseRepeatedHooks(ctx context.Context) error {
	accepted, jobs := w.accepted.recent(w.author.Now()), map[string]bool{}
	for n := range accepted {
		jobs[n.Job] = true
	}
	var closings []*kgo.Record
	for name := range jobs {
		// The reasons of refused and of deleted timers both have this word.
		page, err := w.letters(ctx, dead.Filter{Job: name, Reason: "timer", Waiting: true})
		if err != nil {
			return err
		}
		for i := range page.Letters {
			l := &page.Letters[i]
			if l.Timer == nil || l.Timer.ID != l.Timer.Key {
				continue
			}
			acceptedAt, ok := accepted[timer.Name{Job: name, Key: l.Timer.Key}]
			if !ok || !replacedByDelivery(l, acceptedAt) {
				continue
			}
			closing, _, err := dead.ClosingOf(w.author, l, byServer, audit.LetterRequeue)
			if err != nil {
				return err
			}
			closings = append(closings, closing)
		}
	}
	if len(closings) == 0 {
		return nil
	}
	return w.author.Write(ctx, closings...)
}

// replacedByDelivery reports whether a letter is not needed, because Kafka took the same delivery at acceptedAt.
//
// The shard may still refuse an accepted delivery. That letter has the same time, and stays open. So do the
// shard's later letters, or two servers could each close the one about the other's delivery.
func replacedByDelivery(l *dead.Letter, acceptedAt time.Time) bool {
	repeatedSince := l.Timer.At.Before(acceptedAt)
	refusedByServer := l.By == byServer && l.Topic == ""
	isDuplicate := refusedByServer && l.Timer.At.Truncate(time.Millisecond).After(acceptedAt)
	return repeatedSince || isDuplicate
}
