package app

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/scheduler"
)

// LeftBehind is what a move leaves in the folder, beside the server's history and the list of notices.
type LeftBehind struct {
	// Topics are the users' own and those with another prefix. Groups have offsets in them.
	Topics []string `json:"topics"`
	Groups []string `json:"groups"`
	// Notices is the number of notices that were neither delivered nor given up.
	Notices int `json:"undelivered_notices"`
	// DeadLetters is the number of those that are older than the ledger. They would look open again.
	DeadLetters int `json:"expired_dead_letters"`
	// Hosts has the cluster of each host that must join the new Kafka.
	Hosts map[string]string `json:"hosts,omitempty"`
}

// survey finds out what the folder has beside jobs and tokens.
func (m *move) survey(ctx context.Context) (err error) {
	left, names := &m.done.LeftBehind, m.from.Names
	// A folder of an earlier release may lack some topics.
	if _, err = adminOf(m.from).EnsureTopics(ctx, nil, 0, kafka.EnsureOptions{}); err != nil {
		return err
	}
	if m.from.Shards, err = adminOf(m.from).Shards(ctx); err != nil {
		return err
	}
	if left.Topics, left.Groups, err = foreign(ctx, m.from.Client, names); err != nil {
		return err
	}
	hosts, err := m.from.Hosts(ctx)
	if err != nil {
		return err
	}
	for name, h := range hosts.Hosts {
		if left.Hosts == nil {
			left.Hosts = map[string]string{}
		}
		left.Hosts[name] = h.Cluster
	}
	undelivered := map[string]bool{}
	err = kafka.ReadAll(ctx, m.from.Kafka, names.Notices(), nil, kafka.ReadCommitted, func(r *kgo.Record) error {
		if n, err := topic.DecodeNotice(r.Value); err == nil && n.Type == run.NoticeTold {
			undelivered[n.ID] = true
		} else {
			delete(undelivered, n.ID)
		}
		return nil
	})
	left.Notices = len(undelivered)
	return err
}

// usedClusters returns the clusters of which the folder has any records.
func (m *move) usedClusters(ctx context.Context) (used []string, err error) {
	ends, err := kadm.NewClient(m.from.Client).ListEndOffsets(ctx)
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
		if start.Offset <= 0 {
			continue
		}
		first[p] = time.Now().UTC()
		if err := kafka.ReadAll(ctx, m.from.Kafka, name, []int32{p}, kafka.ReadCommitted, func(r *kgo.Record) error {
			first[p] = r.Timestamp.UTC()
			return errFound
		}); err != nil && !errors.Is(err, errFound) {
			return nil, err
		}
	}
	return first, errors.Join(err, starts.Error())
}

var errFound = errors.New("the record was found")

// findGaps gives each new shard the gaps of the old ones from which it gets jobs. What retention has
// deleted becomes a gap too, because the new ledger begins at offset 0 and so looks complete.
func (m *move) findGaps(ctx context.Context, starts map[int32]time.Time) error {
	states, err := m.from.States(ctx, "")
	m.gaps = map[int32]run.Gaps{}
	seen := map[[2]int32]bool{}
	for name := range states.Jobs {
		from, to := topic.Partition(name, m.from.Shards), topic.Partition(name, m.to.Shards)
		if seen[[2]int32{from, to}] {
			continue
		}
		seen[[2]int32{from, to}], m.gaps[to] = true, m.gaps[to].With(states.Gaps[from]...)
		if start, cut := starts[from]; cut {
			m.gaps[to] = m.gaps[to].With(run.Gap{To: start, Reason: run.GapExpired})
		}
	}
	return err
}

// copyLedger copies the records from which Belfry knows what has run, what waits and what can be repaired.
func (m *move) copyLedger(ctx context.Context, clusters []string) error {
	starts, err := m.ledgerStarts(ctx)
	if err != nil {
		return err
	}
	open, err := m.from.DeadLetters(ctx, admin.DeadFilter{Waiting: true, Page: admin.Page{Limit: 1}})
	if err = errors.Join(err, m.findGaps(ctx, starts)); err != nil {
		return err
	}
	m.done.DeadLetters = open.Total
	c, err := m.newCopy()
	if err != nil {
		return err
	}
	defer c.Producer.Close()
	from, to, o := m.from.Names, m.to.Names, m.importOptions()
	// No scheduler may carry out the old requests, even if this move is never completed.
	c.BeforeCommit = func() error { return o.WriteStates(ctx, c.Producer, nil) }
	if err := copyTopics(ctx, c, map[string]string{from.Events(): to.Events(), from.Commands(): to.Commands()}); err != nil {
		return err
	}
	c.BeforeCommit = nil
	if err := copyTopics(ctx, c, map[string]string{from.Audit(): to.Audit()}); err != nil {
		return err
	}
	dead := map[string]string{from.Dead(): to.Dead()}
	for _, cluster := range clusters {
		dead[from.DeadOf(cluster)] = to.DeadOf(cluster)
	}
	c.Skip = func(r *kgo.Record) bool {
		d, err := topic.DecodeDeadLetter(r.Value)
		expired := err == nil && d.Run != nil && d.At.Before(starts[topic.Partition(d.Run.Job, m.from.Shards)])
		if expired {
			m.done.LeftBehind.DeadLetters++
		}
		return expired
	}
	return copyTopics(ctx, c, dead)
}

// copyOutput copies the logs. They are the largest part, so the jobs do not wait for them.
func (m *move) copyOutput(ctx context.Context) error {
	clusters, err := m.usedClusters(ctx)
	if err != nil {
		return err
	}
	c, err := m.newCopy()
	if err != nil {
		return err
	}
	defer c.Producer.Close()
	output := map[string]string{}
	for _, cluster := range clusters {
		output[m.from.Names.Output(cluster)] = m.to.Names.Output(cluster)
	}
	if err := copyTopics(ctx, c, output); err != nil {
		return err
	}
	m.record.OutputLeft = false
	return m.record.write(m.dir)
}

// newCopy returns a copy without topics. The caller must close its producer.
func (m *move) newCopy() (kafka.Copy, error) {
	// A delivery timeout would count from the old times of the records.
	cl, err := m.to.Kafka.Transactional(m.to.Names.Prefix+"scheduler.move", kgo.TransactionTimeout(kafka.ShardTimeout), kgo.RecordDeliveryTimeout(0))
	return kafka.Copy{From: m.from.Kafka, To: m.to.Kafka, Producer: cl, Header: "moved-" + m.record.Mark}, err
}

// copyTopics copies each topic of the folder to the one to which it is mapped.
func copyTopics(ctx context.Context, c kafka.Copy, topics map[string]string) error {
	for c.FromTopic, c.ToTopic = range topics {
		switch err := c.Run(ctx); {
		case errors.Is(err, kerr.InvalidTimestamp):
			return fmt.Errorf("%s refuses old records; raise its message.timestamp.before.max.ms or message.timestamp.difference.max.ms: %w", c.ToTopic, err)
		case err != nil:
			return fmt.Errorf("copying %s: %w", c.FromTopic, err)
		}
	}
	return nil
}

// noteReturn records once that the jobs of a folder that is active again have run elsewhere since their move.
func noteReturn(ctx context.Context, dir string, k kafka.Options, names topic.Names) error {
	m, err := readMove(dir)
	if err != nil || m == nil || m.AwaySince.IsZero() {
		return err
	}
	if err := scheduler.AddGap(ctx, k, names, run.Gap{From: m.AwaySince, To: time.Now().UTC(), Reason: run.ReasonMoved}); err != nil {
		return err
	}
	m.AwaySince = time.Time{}
	return m.write(dir)
}
