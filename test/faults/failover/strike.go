package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/scheduler"
	"github.com/belfry-cron/belfry/test/faults/testbed"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// strike is a fault. The window without the fault begins at Calm. The broker is
// hit at At and comes back at Undone. At Whole, all replicas are in sync again.
// The window with the fault ends at End.
type strike struct {
	Kafka  string    `json:"kafka"`
	Kind   string    `json:"fault"`
	Binary string    `json:"binary"`
	Broker int       `json:"broker"` // from 1; 0 if only a member is killed
	Member string    `json:"member,omitempty"`
	Load   string    `json:"load"` // load of the machine at At
	Calm   time.Time `json:"calm_from"`
	At     time.Time `json:"at"`
	Undone time.Time `json:"undone"`
	Whole  time.Time `json:"whole"`
	End    time.Time `json:"end"`
	Held   holdings  `json:"held"`

	// Without is the time until Kafka worked without the broker, or 0 if the
	// broker came back before. Served is the time from which on each partition
	// could be written.
	Without seconds `json:"without"`
	Served  seconds `json:"served"`

	landed bool
}

func (k *strike) name() string {
	if k.Broker == 0 {
		return "kill " + k.Member
	}
	name := fmt.Sprintf("%s broker-%d", k.Kind, k.Broker)
	if k.Member != "" {
		name += " and " + k.Member
	}
	return name
}

// margin is the time between the window without the fault and the strike,
// because the strike can delay runs that were to start immediately before it.
const margin = 2 * time.Second

// windows returns the window without the fault and the window with it.
func (k *strike) windows() (calm, fault window) {
	from := k.At.Add(-margin)
	return window{k.Calm, from}, window{from, k.End}
}

// strikeAll hits one broker after the other. It begins with the leader of the
// heartbeats.
func (s *session) strikeAll(ctx context.Context, round int) error {
	first := -1
	for n := range s.o.brokers {
		site.Logf("partitions are given to their first replicas")
		if err := s.brokers.Overseer.Balance(ctx); err != nil {
			return err
		}
		if first < 0 {
			leader, err := s.brokers.Overseer.Leader(ctx, s.Names.Members(), 0)
			if err != nil {
				return err
			}
			first = int(leader) - 1
		}
		if err := site.Wait(ctx, rest); err != nil {
			return err
		}
		k := &strike{Kafka: s.brokers.Version(), Kind: s.kind.name, Binary: s.binary, Calm: testbed.Now()}
		if s.kind.victims > 0 {
			k.Broker = (first+n)%brokers + 1
		}
		if s.kind.member != "" {
			k.Member = fmt.Sprintf("%s-%d", s.kind.member, (round+n)%2+1)
		}
		if err := s.strike(ctx, k); err != nil {
			return fmt.Errorf("%s: %w", k.name(), err)
		}
		s.strikes = append(s.strikes, k)
	}
	return nil
}

// strike measures the load without a fault, then hits the brokers and brings
// them back.
func (s *session) strike(ctx context.Context, k *strike) error {
	site.Logf("%s: %s without a fault", k.name(), s.o.calm)
	if err := site.Wait(ctx, s.o.calm); err != nil {
		return err
	}
	var err error
	if k.Held, err = holdingsOf(ctx, s.brokers.Overseer, s.Names, int32(k.Broker)); err != nil {
		return err
	}
	var gone []int32
	var attacks []testbed.Attack
	for n := range s.kind.victims {
		id := int32((k.Broker-1+n)%brokers + 1)
		gone, attacks = append(gone, id), append(attacks, s.kind.attack(s.brokers.Broker(id)))
	}
	k.Load, k.At = testbed.Load(), testbed.Now()
	site.Logf("%s, at a load of %s", k.name(), k.Load)
	w := watchFrom(ctx, s.brokers.Overseer, gone)
	err = s.hit(ctx, k, attacks)
	k.landed = true
	for _, a := range attacks {
		k.landed = k.landed && a.Took(ctx)
		err = errors.Join(err, a.Undo(context.WithoutCancel(ctx)))
	}
	k.Undone = testbed.Now()
	w.back()
	if err == nil {
		k.Whole, err = s.brokers.AwaitWhole(ctx)
	}
	without, serving := w.end()
	if err != nil {
		return err
	}
	if !without.IsZero() && without.Before(k.Undone) {
		k.Without = secondsOf(without.Sub(k.At))
	}
	k.Served = secondsOf(earlier(serving, k.Whole).Sub(k.At))
	site.Logf("%s: Kafka went on without it after %.1f s, was whole again %.1f s after it was given back",
		k.name(), k.Without, k.Whole.Sub(k.Undone).Seconds())
	if err := site.Wait(ctx, rest); err != nil {
		return err
	}
	k.End = testbed.Now()
	return nil
}

// hit stops the brokers and, for some kinds of faults, a member. It waits until
// they are gone.
func (s *session) hit(ctx context.Context, k *strike, attacks []testbed.Attack) error {
	for _, a := range attacks {
		if err := a.Do(ctx); err != nil {
			return err
		}
	}
	away := s.o.away
	if k.Broker == 0 {
		// Runs that a scheduler fails to stage are only due a lead later.
		away = max(away, scheduler.DefaultLead+rest)
	}
	if k.Member != "" {
		s.Members[k.Member].Kill()
		if err := site.Wait(ctx, min(away, memberAway)); err != nil {
			return err
		}
		if err := s.start(k.Member); err != nil {
			return err
		}
		away -= min(away, memberAway)
	}
	if s.kind.brief {
		return nil
	}
	return site.Wait(ctx, away)
}
