package hosts

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/app/process"
	"github.com/belfry-cron/belfry/internal/app/workers"
	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/acl"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/internal/kafka/broker/front"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// followRetry is the pause after following the records of hosts has failed.
const followRetry = time.Second

// reconciler makes the listener, the broker's users and the workers of belfry up agree with the records of hosts. After the start,
// only one goroutine uses it.
type reconciler struct {
	p       *process.Process
	acls    *acl.Admin
	workers *workers.PerCluster

	listener *front.HostListener // nil until takeListener has got it
	opened   chan openListener   // gets the listener from its optional part, once
	users    map[string]string   // the SASL mechanism of each user that this process has created
	logged   map[string]string   // the last problem that was logged, by host

	reserved []string             // the clusters that have hosts, or the jobs of earlier ones
	removed  map[string]bool      // the clusters whose jobs no longer expect the worker of belfry up
	drained  map[string]time.Time // by cluster, when that worker will have stopped at the latest
}

// Serve lets hosts connect to the broker b if the options name an address, and follows the changes to hosts until the
// process stops. used are the clusters that have jobs.
//
// Even without an address, it tells own which clusters belong to hosts. So it must be called before the first worker
// starts.
func Serve(ctx context.Context, p *process.Process, o Options, b *broker.Broker, own *workers.PerCluster, used []string) error {
	var r host.Registry
	after, err := fetch.ReadFrom(ctx, p.Kafka, p.Names.Access(), nil, fetch.ReadCommitted, func(record *kgo.Record) error {
		topic.ApplyHost(&r, string(record.Key), record.Value)
		return nil
	})
	if err != nil {
		return fmt.Errorf("reading the hosts: %w", err)
	}
	c := &reconciler{
		p: p, acls: acl.NewAdmin(p.Client, p.Names), workers: own,
		users: map[string]string{}, removed: map[string]bool{}, drained: map[string]time.Time{},
	}
	c.reserved, err = c.stillReserved(ctx, &r, used)
	if err != nil {
		return err
	}
	switch {
	case o.Listen != "":
		c.opened = make(chan openListener, 1)
		p.OpenPart(ctx, c.listenerPart(o, b))
		err = p.Parts.Await(ctx)
	case r.Listener != nil: // an earlier process has listened, and this one does not
		err = c.storeListener(ctx, &r, nil)
	}
	if err != nil {
		return err
	}
	if err := c.apply(ctx, &r); err != nil {
		return err
	}
	if o.Listen != "" {
		c.follow(ctx, r, after)
	}
	return nil
}

// follow starts two goroutines: one reads the records of hosts from the offsets in after, and the other applies each
// change to r and makes it take effect. It also does that once a second, for join files that expire, and to repeat what
// has failed.
func (c *reconciler) follow(ctx context.Context, r host.Registry, after map[int32]int64) {
	records := make(chan *kgo.Record)
	c.p.Group.Start(ctx, "records of hosts", func(ctx context.Context) error {
		for ctx.Err() == nil {
			err := fetch.Follow(ctx, c.p.Kafka, c.p.Names.Access(), maps.Clone(after), fetch.ReadCommitted, func(record *kgo.Record) error {
				select {
				case records <- record:
					after[record.Partition] = record.Offset + 1
				case <-ctx.Done():
				}
				return nil
			})
			if fetch.OffsetsInvalid(err) {
				after = map[int32]int64{0: fetch.FromStart} // the topic has one partition
			}
			if clock.Sleep(ctx, followRetry) {
				c.p.Log.Warn("cannot watch for host changes; retrying", "error", err)
			}
		}
		return ctx.Err()
	})
	c.p.Group.Start(ctx, "hosts", func(ctx context.Context) error {
		for {
			select {
			case <-ctx.Done():
				return ctx.Err()
			case record := <-records:
				topic.ApplyHost(&r, string(record.Key), record.Value)
			case <-time.After(time.Second):
			}
			if err := c.apply(ctx, &r); err != nil && ctx.Err() == nil {
				c.p.Log.Warn("cannot update the hosts' broker accounts; retrying", "error", err)
			}
		}
	})
}

// apply brings three things in line with the records of hosts in r: the clusters in which belfry up runs no worker, the
// hosts that the listener lets in, and the broker's users. It may be repeated at any time, and then only does what is
// still missing.
func (c *reconciler) apply(ctx context.Context, r *host.Registry) error {
	taken, err := c.takeListener(ctx, r)
	if taken { // serve only at the end, because a host that connects before its user exists is refused permanently
		defer func() { go c.listener.Serve(context.WithoutCancel(ctx)) }()
	}
	err = errors.Join(err, c.reserve(ctx, r))
	now := time.Now()
	c.logProblems(r, now)
	if c.listener == nil {
		return err
	}
	clients, users := c.admitted(r, now)
	c.listener.Set(clients)
	if err := c.deleteUsers(ctx, users); err != nil {
		return err
	}
	return errors.Join(err, c.createUsers(ctx, users))
}

// logProblems warns of each host that needs attention, as when its join file expires soon. It runs each second, so it only logs
// a problem that is new.
func (c *reconciler) logProblems(r *host.Registry, now time.Time) {
	problems := map[string]string{}
	for _, h := range r.Hosts {
		what, remedy := r.Problem(&h, now)
		if what != "" && what != c.logged[h.Name] {
			c.p.Log.Warn("a host needs attention", "what", what, "do", remedy)
		}
		problems[h.Name] = what
	}
	c.logged = problems
}

// store writes a record about hosts to the topic access. It also applies it to r at once, so that it is not written
// again before it has been read back.
func (c *reconciler) store(ctx context.Context, r *host.Registry, key string, value []byte) error {
	err := c.p.Writer.ProduceSync(ctx, &kgo.Record{Topic: c.p.Names.Access(), Key: []byte(key), Value: value})
	if err == nil {
		topic.ApplyHost(r, key, value)
	}
	return err
}
