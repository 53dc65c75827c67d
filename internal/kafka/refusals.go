package kafka

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

var errDropped = errors.New("the topic is missing or write access is denied, so records are lost")

// Refusals remembers to which topics a process cannot write. It only counts
// errors with which Kafka has answered. Its zero value is ready to use, and nil remembers nothing.
type Refusals struct {
	mu      sync.Mutex
	byTopic map[string]readiness.Refusal
}

// Dropped notes that the process has given up a record for a topic that is missing or may not be written.
func (r *Refusals) Dropped(name string) {
	r.note(name, time.Now(), errDropped)
}

// note takes the result of a record that was given to a client at began.
func (r *Refusals) note(name string, began time.Time, err error) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil {
		delete(r.byTopic, name)
		return
	}
	certain := errors.Is(err, errDropped) || Classify(err) == ClassTopicGone
	refused := errors.As(err, new(*kerr.Error)) && Classify(err) != ClassTooLarge
	if !certain && !refused {
		return
	}

	now := time.Now()
	maps.DeleteFunc(r.byTopic, func(_ string, old readiness.Refusal) bool { return old.Expired(now) })
	if r.byTopic == nil {
		r.byTopic = map[string]readiness.Refusal{}
	}
	r.byTopic[name] = readiness.Refusal{
		Topic: name, Error: err.Error(), Certain: certain,
		Since: cmp.Or(r.byTopic[name].Since, began), Last: now,
	}
}

// List returns the topics whose latest record was refused, by name.
func (r *Refusals) List() []readiness.Refusal {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.SortedFunc(maps.Values(r.byTopic), func(a, b readiness.Refusal) int { return cmp.Compare(a.Topic, b.Topic) })
}
