package main

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const (
	copied = "copied" // the topic that is compared
	group  = "readers"
	user   = "somebody" // who has rights to both
	part   = 20         // records of each kind
)

// settings are those of the topic that is compared.
func settings() map[string]*string {
	return map[string]*string{
		"cleanup.policy": new("compact,delete"), "retention.ms": new("86400123"), "max.message.bytes": new("2000000"),
		"min.insync.replicas": new("2"), "unclean.leader.election.enable": new("true"),
	}
}

// forFailover returns the settings with which MirrorMaker keeps the names of topics and moves groups.
func forFailover() []string {
	return []string{
		"replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
		"sync.group.offsets.enabled=true", "sync.group.offsets.interval.seconds=2", "emit.checkpoints.interval.seconds=2", "refresh.groups.interval.seconds=5",
	}
}

// seen is what a reader sees of a topic on one Kafka.
type seen struct {
	partitions int
	records    []*kgo.Record // of partition 0
	committed  int           // how many a reader of committed records gets
	settings   map[string]string
	rights     []string
	group      int64 // where the group goes on
}

// same writes records within and outside of transactions, has a group read half of them,
// and compares what both Kafkas show.
func same(ctx context.Context, east, west *kafkatest.Cluster, extra []string) error {
	admin := kafka.SASL{Mechanism: "PLAIN", User: kafkatest.Admin, Password: kafkatest.Admin}
	here, there := kafka.Options{Brokers: east.Brokers(), SASL: admin}, kafka.Options{Brokers: west.Brokers(), SASL: admin}
	if err := fill(ctx, here); err != nil {
		return err
	}
	_, err := east.Mirror(ctx, west, slices.Concat(forFailover(), []string{
		"security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", "sync.topic.acls.interval.seconds=2",
		fmt.Sprintf("sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=%q password=%[1]q;", kafkatest.Admin),
	}, extra)...)
	if err != nil {
		return err
	}
	original, err := look(ctx, here)
	if err != nil {
		return err
	}
	site.Logf("waiting for the copy")
	var mirrored seen
	err = eventually(ctx, func() (err error) {
		mirrored, err = look(ctx, there)
		switch {
		case err != nil:
			return err
		case mirrored.last() != original.last():
			return errors.New("the last record is missing")
		case mirrored.group < 0:
			return errors.New("the group's offset is missing")
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("the copy is not complete, so it cannot be compared: %w", err)
	}
	report(&original, &mirrored)
	return nil
}

// fill makes the topic and writes four transactions, of which the third is aborted. The
// group goes on at the beginning of the last one.
func fill(ctx context.Context, o kafka.Options) error {
	cl, err := o.Client(kgo.TransactionalID("fill"), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DefaultProduceTopic(copied))
	if err != nil {
		return err
	}
	defer cl.Close()
	admin := kadm.NewClient(cl)
	if _, err := admin.CreateTopic(ctx, 2, 1, settings(), copied); err != nil {
		return err
	}
	for _, rights := range []*kadm.ACLBuilder{
		kadm.NewACLs().Topics(copied).Operations(kadm.OpRead, kadm.OpWrite), kadm.NewACLs().Groups(group).Operations(kadm.OpRead),
	} {
		if _, err := admin.CreateACLs(ctx, rights.Allow("User:"+user).ResourcePatternType(kadm.ACLPatternLiteral)); err != nil {
			return err
		}
	}
	begin := time.Now().Add(-time.Hour)
	for i, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
		if err := cl.BeginTransaction(); err != nil {
			return err
		}
		for n := range part {
			key := fmt.Appendf(nil, "%d-%d", i, n)
			r := &kgo.Record{Key: key, Value: key, Headers: []kgo.RecordHeader{{Key: "kind", Value: key}}, Timestamp: begin.Add(time.Duration(i*part+n) * time.Second)}
			if err := cl.ProduceSync(ctx, r).FirstErr(); err != nil {
				return err
			}
		}
		if err := cl.EndTransaction(ctx, end); err != nil {
			return err
		}
	}
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: copied, Partition: 0, At: 3 * (part + 1), LeaderEpoch: -1})
	return admin.CommitAllOffsets(ctx, group, offsets)
}

// look reads the topic.
func look(ctx context.Context, o kafka.Options) (seen, error) {
	s := seen{settings: map[string]string{}, group: -1}
	cl, err := o.Client()
	if err != nil {
		return s, err
	}
	defer cl.Close()
	admin := kadm.NewClient(cl)
	topics, err := admin.ListTopics(ctx, copied)
	if err == nil {
		err = topics.Error()
	}
	if err != nil {
		return s, err
	}
	s.partitions = len(topics[copied].Partitions)
	if err := fetch.ReadAll(ctx, o, copied, nil, fetch.ReadUncommitted, func(r *kgo.Record) error {
		s.records = append(s.records, r)
		return nil
	}); err != nil {
		return s, err
	}
	if err := fetch.ReadAll(ctx, o, copied, nil, fetch.ReadCommitted, func(*kgo.Record) error {
		s.committed++
		return nil
	}); err != nil {
		return s, err
	}
	all, err := admin.DescribeTopicConfigs(ctx, copied)
	if err != nil {
		return s, err
	}
	compared := settings()
	for _, c := range all[0].Configs {
		if compared[c.Key] != nil {
			s.settings[c.Key] = c.MaybeValue()
		}
	}
	if s.rights, err = rights(ctx, admin); err != nil {
		return s, err
	}
	offsets, err := admin.FetchOffsets(ctx, group)
	if at, ok := offsets.Lookup(copied, 0); ok {
		s.group = at.At
	}
	return s, err
}

// rights returns what anybody is allowed, sorted.
func rights(ctx context.Context, admin *kadm.Client) (all []string, err error) {
	found, err := admin.DescribeACLs(ctx, kadm.NewACLs().AnyResource().Operations().Allow().AllowHosts().ResourcePatternType(kadm.ACLPatternAny))
	for _, f := range found {
		err = errors.Join(err, f.Err)
		for _, acl := range f.Described {
			all = append(all, fmt.Sprintf("%s:%s", acl.Type, acl.Operation))
		}
	}
	slices.Sort(all)
	return all, err
}

// report prints what is the same.
func report(east, west *seen) {
	line := func(what string, here, there any) {
		verdict := "differs"
		if reflect.DeepEqual(here, there) {
			verdict = "same"
		}
		fmt.Printf("%-37s %-8s %v, %v\n", what, verdict, here, there)
	}
	fmt.Printf("%-37s %-8s %s\n", "", "", "original, copy")
	line("partitions", east.partitions, west.partitions)
	line("records, aborted ones too", len(east.records), len(west.records))
	line("records for readers of committed ones", east.committed, west.committed)
	if len(west.records) > 0 {
		last, mirrored := east.records[len(east.records)-1], west.records[len(west.records)-1]
		line("the last: key, value, headers", fmt.Sprintf("%s %s %s", last.Key, last.Value, last.Headers),
			fmt.Sprintf("%s %s %s", mirrored.Key, mirrored.Value, mirrored.Headers))
		line("its timestamp", last.Timestamp.UnixMilli(), mirrored.Timestamp.UnixMilli())
		line("its offset", last.Offset, mirrored.Offset)
	}
	for name := range settings() {
		line(name, east.settings[name], west.settings[name])
	}
	line("rights", east.rights, west.rights)
	line("where the group goes on", east.next(), west.next())
}

// last is the key of the last record.
func (s *seen) last() string {
	if len(s.records) == 0 {
		return ""
	}
	return string(s.records[len(s.records)-1].Key)
}

// next is the key of the record at which the group goes on.
func (s *seen) next() string {
	for _, r := range s.records {
		if r.Offset >= s.group && s.group >= 0 {
			return string(r.Key)
		}
	}
	return "nowhere"
}
