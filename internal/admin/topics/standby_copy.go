package topics

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
)

// findCopy looks on this Kafka for the topics that a mirror copies from another installation, and
// describes the most recent copy, or returns nil. MirrorMaker usually puts the name of the source before
// the prefix. A copy under another name counts only if there is no other.
func findCopy(ctx context.Context, t *scan.Topics) (*diagnosis.Copy, error) {
	about, err := metadata.Describe(ctx, t.Client)
	if err != nil {
		return nil, err
	}
	listed := about.Topics
	var ours, others []*diagnosis.Copy
	for _, name := range listed.Names() {
		prefix, isState := strings.CutSuffix(name, topic.Names{}.State())
		names := topic.Names{Prefix: prefix}
		if !isState || prefix == t.Names.Prefix || !listed.Has(names.Jobs()) || !listed.Has(names.Events()) {
			continue
		}
		c, err := readCopy(ctx, t, names, listed.Has(names.Members()))
		switch {
		case err != nil && !kafka.Denied(err):
			return nil, err
		case c == nil:
		case strings.HasSuffix(prefix, t.Names.Prefix):
			ours = append(ours, c)
		default:
			others = append(others, c)
		}
	}
	if len(ours) > 0 {
		return slices.MaxFunc(ours, func(a, b *diagnosis.Copy) int { return a.End.Compare(b.End) }), nil
	}
	if len(others) == 1 {
		return others[0], nil
	}
	return nil, nil
}

// readCopy reads the end of the topics with another prefix, and returns when their last record was
// written and which clusters had workers. It returns nil if the records were written here, so that
// the topics are an installation of their own and no copy.
func readCopy(ctx context.Context, t *scan.Topics, names topic.Names, hasMembers bool) (*diagnosis.Copy, error) {
	here, err := metadata.LookUpOrigin(ctx, t.Client, names.State())
	if err != nil {
		return nil, err
	}
	c, copied := &diagnosis.Copy{Prefix: names.Prefix}, false
	extend := func(r *kgo.Record) {
		if r.Timestamp.After(c.End) {
			c.End = r.Timestamp
		}
	}
	err = readTail(ctx, t, names.State(), func(r *kgo.Record) {
		extend(r)
		if written := metadata.OriginOf(r); written.Topic != "" {
			copied = written.Topic != here.Topic || written.Cluster != here.Cluster
		}
	})
	if err != nil || !copied {
		return nil, err
	}
	if hasMembers {
		err = readTail(ctx, t, names.Members(), func(r *kgo.Record) {
			extend(r)
			if b, err := topic.DecodeHeartbeat(r.Value); err == nil && b.Cluster != "" && !slices.Contains(c.Clusters, b.Cluster) {
				c.Clusters = append(c.Clusters, b.Cluster)
			}
		})
	}
	slices.Sort(c.Clusters)
	return c, err
}

// readTail calls each for the last 200 records of each partition of a topic, committed or not.
func readTail(ctx context.Context, t *scan.Topics, name string, each func(*kgo.Record)) error {
	const tail = 200
	from, err := fetch.EndOffsets(ctx, t.Client, name)
	if err != nil {
		return err
	}
	for p, end := range from {
		from[p] = max(end-tail, 0)
	}
	_, err = fetch.ReadFrom(ctx, t.Kafka, name, from, fetch.ReadUncommitted, func(r *kgo.Record) error {
		each(r)
		return nil
	})
	return err
}
