package join

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/app/process"
	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

const (
	// checkEvery is how often a worker asks whether it is still let in.
	checkEvery = 3 * time.Second
	// refusalsToStop is how many refusals in a row, a second apart, stop it. One broker may lag behind the others.
	refusalsToStop = 3
)

// errRestored ends a worker whose runs belong to topics that were replaced.
var errRestored = errors.New("the topics were restored from a backup or recreated. Restart the worker (its systemd unit does so automatically)")

// Watcher ends a worker's process when the worker can never work again: its join file was revoked, or the topics were replaced.
// The worker alone would take that for an outage, and wait for ever. It also runs for a worker without a join file.
type Watcher struct {
	p         *process.Process
	lockedOut atomic.Bool
}

// NewWatcher returns a watcher for the worker of p. Run starts it.
func NewWatcher(p *process.Process) *Watcher { return &Watcher{p: p} }

// LockedOut reports whether Run has found that Kafka refuses the worker for good. The worker's shutdown then need not wait for
// its last reports to be written.
func (w *Watcher) LockedOut() bool { return w.lockedOut.Load() }

// Run asks Kafka for the IDs of the topics every few seconds, until ctx ends. It returns an error once Kafka has refused
// the join file, or has answered with new IDs, several times in a row.
func (w *Watcher) Run(ctx context.Context) error {
	o := w.p.Kafka
	o.Log = nil
	client, err := o.Client(kgo.RequestRetries(0), kgo.MetadataMaxAge(time.Hour))
	if err != nil {
		return err
	}
	defer client.Close()
	var first topicIDs
	refusals := 0
	for wait := time.Duration(0); clock.Sleep(ctx, wait); {
		ids, err := readTopicIDs(ctx, client, w.p.Names)
		first = topicIDs{cmp.Or(first.members, ids.members), cmp.Or(first.events, ids.events)}
		refusal := Refusal(w.p.Options.Join, err)
		if ids.replace(first) {
			refusal = errRestored
		}
		if refusal == nil {
			wait, refusals = checkEvery, 0
			continue
		}
		wait = time.Second
		refusals++
		if refusals == refusalsToStop {
			w.p.Log.Error("the worker is stopping, because the credentials in its join file no longer work. Run belfry host list to see if they have expired or were removed", "error", refusal)
			w.lockedOut.Store(true)
			return refusal
		}
	}
	return ctx.Err()
}

// topicIDs are the IDs of two topics, or zero where one is missing.
type topicIDs struct{ members, events [16]byte }

// readTopicIDs asks Kafka for the IDs of the topics members and events. They change when a backup is restored.
func readTopicIDs(ctx context.Context, client *kgo.Client, names topic.Names) (ids topicIDs, err error) {
	ids.members, err = kafka.TopicID(ctx, client, names.Members())
	if err == nil {
		ids.events, err = kafka.TopicID(ctx, client, names.Events())
	}
	return ids, err
}

// replace reports whether both topics have other IDs than in old, which means that the installation was restored or
// created again. If only one has, an operator has emptied it, and the worker goes on.
func (ids topicIDs) replace(old topicIDs) bool {
	var none [16]byte
	exist := ids.members != none && ids.events != none
	return exist && ids.members != old.members && ids.events != old.events
}
