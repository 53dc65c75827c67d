package recovery

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/internal/kafka/broker/archive"
	"github.com/belfry-cron/belfry/internal/kafka/broker/repair"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// Salvaged says what Salvage has found and done.
type Salvaged struct {
	// Damage is empty if the folder was sound.
	Damage []repair.Damage `json:"damage"`
	// Copy is the folder with the damaged data.
	Copy string `json:"copy,omitempty"`
	// ResetAt is the time up to which no due time runs any more. It is zero if
	// nothing was damaged that says what has run.
	ResetAt time.Time `json:"reset_at,omitzero"`
	ResetReport
	// RevokedTokens are the IDs of the tokens whose revocation may have been lost.
	RevokedTokens []string `json:"revoked_tokens"`
	// LostOffsets are the users' own topics whose consumer groups may have lost their offsets.
	LostOffsets []string `json:"lost_offsets,omitempty"`
	// DamagedTimers says that sets and cancels of timers may be lost.
	DamagedTimers bool `json:"damaged_timers,omitzero"`
}

// Salvage makes the damaged data folder of an Up usable again, in such a way that no run
// is repeated.
func Salvage(ctx context.Context, dir string) (Salvaged, error) {
	var s Salvaged
	var err error
	s.Damage, s.Copy, err = broker.Salvage(ctx, broker.SalvageOptions{Dir: dir, Defaults: defaultTopics, Settle: s.settle})
	return s, err
}

// Installations returns the names of each installation that has one of the topics. They are not
// taken from a flag, because with a wrong prefix Salvage would leave runs to be repeated.
func Installations(topics []string) []topic.Names {
	var all []topic.Names
	for _, name := range topics {
		prefix, ok := strings.CutSuffix(name, topic.Names{}.State())
		if n := (topic.Names{Prefix: prefix}); ok && slices.Contains(topics, n.Members()) && !slices.Contains(all, n) {
			all = append(all, n)
		}
	}
	return all
}

// OptionsFor returns the options of a client of an embedded broker in this process.
func OptionsFor(b *broker.Broker) kafka.Options {
	return kafka.Options{Brokers: b.Addrs(), SASL: kafka.SASL{Mechanism: broker.Mechanism, User: broker.User, Password: b.Secret()}}
}

// openInstallations returns a client of a broker, and the installations on it.
func openInstallations(ctx context.Context, o kafka.Options) (*kgo.Client, []topic.Names, error) {
	cl, err := o.Client()
	if err != nil {
		return nil, nil, err
	}
	topics, err := kadm.NewClient(cl).ListTopics(ctx)
	if err != nil {
		cl.Close()
		return nil, nil, err
	}
	return cl, Installations(topics.Names()), nil
}

// defaultTopics returns the settings with which Up has created the topics.
func defaultTopics(found []string) []repair.Topic {
	var all []repair.Topic
	for _, names := range Installations(found) {
		var clusters []string
		for _, name := range found {
			if cluster, ok := names.Cluster(name); ok {
				clusters = append(clusters, cluster)
			}
		}
		settings := topic.Settings(names, clusters, topic.DefaultShards, 1)
		if slices.Contains(found, names.Timers()) || slices.Contains(found, names.TimerState()) {
			settings = append(settings, topic.TimerSettings(names, topic.DefaultShards, 1)...)
		}
		for _, s := range settings {
			all = append(all, repair.Topic{Name: s.Name, Partitions: s.Partitions, Configs: s.Config})
		}
	}
	return all
}

// settle is the Settle of broker.SalvageOptions.
func (s *Salvaged) settle(ctx context.Context, b *broker.Broker, damage []repair.Damage) error {
	o := OptionsFor(b)
	cl, all, err := openInstallations(ctx, o)
	if err != nil {
		return err
	}
	defer cl.Close()
	now := time.Now().UTC()
	for _, names := range all {
		// Topics without records leave no trace if their list is lost.
		if _, err := topicadmin.NewAdmin(cl, names).EnsureTopics(ctx, nil, 0, topicadmin.EnsureOptions{}); err != nil {
			return err
		}
		reset, lostJobs, lostTokens := false, map[int32]bool{}, int64(0)
		lostEvents := map[int32]int64{}
		for _, d := range damage {
			reset = reset || d.Coordinator || decidesRuns(names, d.Topic)
			switch {
			case d.Topic == names.Events():
				if _, ok := lostEvents[d.Partition]; !ok {
					lostEvents[d.Partition] = math.MaxInt64 // its end may be missing
				}
				if d.Lost > 0 {
					lostEvents[d.Partition] = min(lostEvents[d.Partition], d.From)
				}
			case d.Topic == names.Timers(), d.Topic == names.TimerState():
				s.DamagedTimers = true
			case d.Lost > 0 && d.Topic == names.Jobs():
				lostJobs[d.Partition] = true
			case d.Lost > 0 && d.Topic == names.Access():
				lostTokens = max(lostTokens, d.From)
			}
		}
		if reset {
			s.ResetAt = now
			if err := Reset(ctx, ResetOptions{Kafka: o, Names: names, Cause: CauseSalvaged, Now: now, LostJobs: lostJobs, LostEvents: lostEvents}, &s.ResetReport); err != nil {
				return err
			}
		}
		if err := s.revokeTokens(ctx, o, cl, names, lostTokens); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(damage, func(d repair.Damage) bool { return d.Coordinator }) {
		s.LostOffsets, _, err = foreign(ctx, cl, all...)
	}
	return err
}

// foreign returns the topics that belong to none of the installations, and the groups with offsets in them.
func foreign(ctx context.Context, cl *kgo.Client, own ...topic.Names) (topics, groups []string, err error) {
	listed, errTopics := kadm.NewClient(cl).ListTopics(ctx)
	topics = slices.DeleteFunc(listed.Names(), func(name string) bool {
		return slices.ContainsFunc(own, func(n topic.Names) bool { return n.Owns(name) })
	})
	offsets, errGroups := archive.GroupOffsets(ctx, cl)
	for _, o := range offsets {
		if slices.Contains(topics, o.Topic) {
			groups = append(groups, o.Group)
		}
	}
	return topics, slices.Compact(groups), errors.Join(errTopics, errGroups)
}

// decidesRuns reports whether the records of a topic have a say in what runs.
func decidesRuns(names topic.Names, name string) bool {
	cluster, _ := names.Cluster(name)
	return slices.Contains(append(names.Sharded(), names.Control(), names.Timers(), names.TimerState(), names.Runs(cluster), names.Retries(cluster)), name)
}

// revokeTokens revokes the tokens that were created before an offset.
func (s *Salvaged) revokeTokens(ctx context.Context, o kafka.Options, cl *kgo.Client, names topic.Names, before int64) error {
	doubtful := map[string]bool{}
	if err := fetch.ReadAll(ctx, o, names.Access(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		delete(doubtful, string(r.Key))
		grantsNothing := isServerReport(r) || strings.HasPrefix(string(r.Key), access.UseKeyPrefix) || strings.HasPrefix(string(r.Key), access.RevocationKeyPrefix)
		if len(r.Value) > 0 && r.Offset < before && !grantsNothing {
			doubtful[string(r.Key)] = true
		}
		return nil
	}); err != nil {
		return err
	}
	var tombstones []*kgo.Record
	for _, id := range slices.Sorted(maps.Keys(doubtful)) {
		s.RevokedTokens = append(s.RevokedTokens, id)
		tombstones = append(tombstones, &kgo.Record{Topic: names.Access(), Key: []byte(id)})
	}
	return produce(ctx, cl, names, tombstones...)
}
