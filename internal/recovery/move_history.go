package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/hosts"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
)

// LeftBehind is what a move leaves in the folder or on the old Kafka, beside the server's history and the list of notices.
type LeftBehind struct {
	// Topics are the users' own and those with another prefix. Groups have offsets in them.
	Topics []string `json:"topics"`
	Groups []string `json:"groups"`
	// Notices is the number of notices that were neither delivered nor given up.
	Notices int `json:"undelivered_notices"`
	// DeadLetters is the number of those that are older than the ledger. They would look open again.
	DeadLetters int `json:"expired_dead_letters"`
	// Requests is the number of those that came after the jobs had stopped.
	Requests int `json:"late_requests,omitzero"`
	// Hosts has the cluster of each host that must join the new Kafka.
	Hosts map[string]string `json:"hosts,omitempty"`
}

// survey finds out what the source has beside jobs and tokens.
func (m *move) survey(ctx context.Context) error {
	names := m.from.Names
	about, err := metadata.Describe(ctx, m.from.Client)
	if err != nil {
		return fmt.Errorf("listing the old topics: %w", err)
	}
	listed := about.Topics
	m.topics = slices.DeleteFunc(listed.Names(), func(name string) bool { return !names.Owns(name) })
	for _, name := range []string{names.Jobs(), names.State(), names.Events()} {
		if !m.has(name) {
			return m.whyUnlisted(ctx, name)
		}
	}
	m.from.Shards, m.read = int32(len(listed[names.State()].Partitions)), map[string]map[int32]int64{}
	if m.has(names.Access()) {
		err = m.surveyHosts(ctx)
	}
	if err == nil && m.has(names.Notices()) {
		err = m.surveyNotices(ctx)
	}
	return err
}

// whyUnlisted explains a topic that the source does not list. Kafka leaves out those that the user may not describe.
func (m *move) whyUnlisted(ctx context.Context, name string) error {
	if _, err := m.from.Admin().Shards(ctx); kafka.Denied(err) {
		return fmt.Errorf(`you are not allowed to see topic %s. Check --from-prefix. If it is right, you need Read on all topics %[2]s*, `+
			`which Kafka's administrator can grant with "belfry acls admin --prefix %[2]s --principal User:NAME --apply --brokers %s"`, name, m.from.Names.Prefix, strings.Join(m.from.Kafka.Brokers, ","))
	}
	return fmt.Errorf("there is no topic %s; check --from-prefix, which ends with a dot by default", name)
}

func (m *move) surveyHosts(ctx context.Context) error {
	left := &m.done.LeftBehind
	registry, err := hosts.Read(ctx, m.from)
	if err != nil {
		return err
	}
	joined, _ := hosts.Read(ctx, m.to) // a Kafka without topics has none
	for name, h := range registry.Hosts {
		if _, ok := joined.Hosts[name]; ok {
			continue
		}
		if left.Hosts == nil {
			left.Hosts = map[string]string{}
		}
		left.Hosts[name] = h.Cluster
	}
	return nil
}

func (m *move) surveyNotices(ctx context.Context) error {
	undelivered := map[string]bool{}
	err := fetch.ReadAll(ctx, m.from.Kafka, m.from.Names.Notices(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		if n, err := topic.DecodeNotice(r.Value); err == nil && n.Type == run.NoticeTold {
			undelivered[n.ID] = true
		} else {
			delete(undelivered, n.ID)
		}
		return nil
	})
	m.done.LeftBehind.Notices = len(undelivered)
	return err
}

// usedClusters returns the clusters of which the source has any records.
func (m *move) usedClusters(ctx context.Context) (used []string, err error) {
	ends, err := kadm.NewClient(m.from.Client).ListEndOffsets(ctx, m.topics...)
	ends.Each(func(end kadm.ListedOffset) {
		if cluster, ok := m.from.Names.Cluster(end.Topic); ok && end.Offset > 0 && !slices.Contains(used, cluster) {
			used = append(used, cluster)
		}
	})
	return used, errors.Join(err, ends.Error())
}

// ledgerStarts returns the time of the first event of each shard that has lost older ones.
func (m *move) ledgerStarts(ctx context.Context) (map[int32]time.Time, error) {
	name, first := m.from.Names.Events(), map[int32]time.Time{}
	starts, err := kadm.NewClient(m.from.Client).ListStartOffsets(ctx, name)
	for p, start := range starts[name] {
		if start.Offset <= 0 && !m.mirrored { // a mirror begins with what is left
			continue
		}
		first[p] = time.Now().UTC()
		if err := fetch.ReadAll(ctx, m.from.Kafka, name, []int32{p}, fetch.ReadCommitted, func(r *kgo.Record) error {
			first[p] = r.Timestamp.UTC()
			return errFound
		}); err != nil && !errors.Is(err, errFound) {
			return nil, err
		}
	}
	return first, errors.Join(err, starts.Error())
}

var errFound = errors.New("the record was found")

// newGaps gives each new shard the gaps of the old ones from which it gets jobs. What retention has
// deleted becomes a gap too, because the new ledger begins at offset 0 and so looks complete.
func (m *move) newGaps(states []jobstate.JobState, old map[int32]run.Gaps) map[int32]run.Gaps {
	gaps, seen := map[int32]run.Gaps{}, map[[2]int32]bool{}
	for i := range states {
		from, to := topic.Partition(states[i].Job, m.from.Shards), topic.Partition(states[i].Job, m.to.Shards)
		if seen[[2]int32{from, to}] {
			continue
		}
		seen[[2]int32{from, to}], gaps[to] = true, gaps[to].With(old[from]...)
		if start, cut := m.starts[from]; cut {
			gaps[to] = gaps[to].With(run.Gap{To: start, Reason: run.GapExpired})
		}
	}
	return gaps
}

func (m *move) countDeadLetters(ctx context.Context) error {
	open, err := dead.Read(ctx, m.from, dead.Filter{Waiting: true, Page: paging.Page{Limit: 1}})
	m.done.DeadLetters = open.Total
	return err
}

// copyLedger copies the records from which Belfry knows what has run, what waits and what can be repaired.
// A further call copies those that have come since.
func (m *move) copyLedger(ctx context.Context) (err error) {
	if m.starts, err = m.ledgerStarts(ctx); err != nil {
		return err
	}
	c, err := m.newCopy(ctx)
	if err != nil {
		return err
	}
	defer c.Producer.Close()
	from, o := m.from.Names, m.importOptions()
	// No scheduler may carry out the old requests, even if this move is never completed.
	c.BeforeCommit = func() error { return o.WriteStates(ctx, c.Producer.Client(), nil) }
	if err := m.copyTopics(ctx, c, nil, from.Events(), from.Commands()); err != nil {
		return err
	}
	c.BeforeCommit = nil
	if err := m.copyTopics(ctx, c, nil, from.Audit()); err != nil {
		return err
	}
	c.Skip = func(r *kgo.Record) bool {
		d, err := topic.DecodeDeadLetter(r.Value)
		expired := err == nil && d.Run != nil && d.At.Before(m.starts[topic.Partition(d.Run.Job, m.from.Shards)])
		if expired {
			m.done.LeftBehind.DeadLetters++
		}
		return expired || d.Closes != nil || m.isThere(r)
	}
	c.Rewrite = m.renameLetter
	if err := m.copyTopics(ctx, c, from.DeadOf, from.Dead()); err != nil {
		return err
	}
	return m.closeLetters(ctx)
}

// isThere reports whether a Kafka to which the jobs return has a record already. A Copy knows what it has
// written there by offsets, which a mirror does not keep.
func (m *move) isThere(r *kgo.Record) bool {
	return m.toID != "" && MovedFrom(r, m.toID) || m.mirrored && m.left != nil && r.Timestamp.Before(m.left.AwaySince)
}

// copyOutput copies the logs. They are the largest part, so the jobs do not wait for them.
func (m *move) copyOutput(ctx context.Context) error {
	m.report.say("copying the logs. The jobs do not wait for them")
	c, err := m.newCopy(ctx)
	if err == nil {
		defer c.Producer.Close()
		err = m.copyTopics(ctx, c, m.from.Names.Output)
	}
	if err != nil {
		return fmt.Errorf("%s\nThe jobs run on the new Kafka, but some of their old logs are missing there; run this command again", err.Error())
	}
	return nil
}

// newCopy returns a copy without topics. The caller must close its producer.
func (m *move) newCopy(ctx context.Context) (Copy, error) {
	// A delivery timeout would count from the old times of the records.
	producer, err := txn.Open(ctx, m.to.Kafka, m.to.Names.Prefix+"scheduler.move", kgo.TransactionTimeout(txn.ShardTimeout), kgo.RecordDeliveryTimeout(0))
	return Copy{From: m.from.Kafka, To: m.to.Kafka, ToNames: m.to.Names, Producer: producer, Source: m.fromID, Read: m.read, Skip: m.isThere}, err
}

// copyTopics copies those of the topics that the source has. ofCluster, unless it is nil, names one more for each cluster.
func (m *move) copyTopics(ctx context.Context, c Copy, ofCluster func(string) string, topics ...string) error {
	if ofCluster != nil {
		clusters, err := m.usedClusters(ctx)
		if err != nil {
			return err
		}
		for _, cluster := range clusters {
			topics = append(topics, ofCluster(cluster))
		}
	}
	for _, c.FromTopic = range slices.DeleteFunc(topics, func(name string) bool { return !m.has(name) }) {
		c.ToTopic = m.counterpart(c.FromTopic)
		switch err := c.Run(ctx); {
		case errors.Is(err, kerr.InvalidTimestamp):
			return fmt.Errorf("%s refuses old records; raise its message.timestamp.before.max.ms or message.timestamp.difference.max.ms: %w", c.ToTopic, err)
		case err != nil:
			return fmt.Errorf("copying %s: %w", c.FromTopic, err)
		}
	}
	return nil
}
