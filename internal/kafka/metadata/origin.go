package metadata

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// originHeader is the header that holds an Origin.
	originHeader = "origin"
	// EmbeddedCluster is the cluster ID of every `belfry up`.
	EmbeddedCluster = "kfake"
	// noTopicID stands for the ID of a topic that is missing, and for all before Kafka 2.8.
	noTopicID = "00000000"
)

// Origin says where the offsets in a record are valid. They mean nothing in a mirror's copy of
// the record, or in a topic that was deleted and created again.
type Origin struct {
	// Cluster is Kafka's cluster ID, and Topic the name of the record's topic.
	Cluster, Topic string
	// IDs has the beginning of that topic's ID, and then those of the topics that the offsets are about.
	IDs []string
}

// LookUpOrigin returns the origin of a record in the topic own, with offsets of the topics read.
func LookUpOrigin(ctx context.Context, cl *kgo.Client, own string, read ...string) (Origin, error) {
	names := append([]string{own}, read...)
	about, err := Describe(ctx, cl, names...)
	if err != nil {
		return Origin{}, fmt.Errorf("looking up the ID of topic %s: %w", own, err)
	}
	o := Origin{Cluster: about.Cluster, Topic: own}
	for _, name := range names {
		t := about.Topics[name]
		// Without its ID, a shard would not notice that a topic was created again.
		if kerr.IsRetriable(t.Err) && !Missing(t.Err) {
			return Origin{}, fmt.Errorf("looking up the ID of topic %s: %w", name, t.Err)
		}
		o.IDs = append(o.IDs, hex.EncodeToString(t.ID[:len(noTopicID)/2]))
	}
	return o, nil
}

// OriginOf returns the origin that a record names, or the zero value.
func OriginOf(r *kgo.Record) Origin {
	for _, h := range r.Headers {
		if parts := strings.SplitN(string(h.Value), " ", 3); h.Key == originHeader && len(parts) == 3 {
			return Origin{Topic: parts[0], IDs: strings.Split(parts[1], ","), Cluster: parts[2]}
		}
	}
	return Origin{}
}

// String returns the value of the header.
func (o Origin) String() string { return o.Topic + " " + strings.Join(o.IDs, ",") + " " + o.Cluster }

// Headers returns the headers of a record with this origin.
func (o Origin) Headers() []kgo.RecordHeader {
	if o.Topic == "" {
		return nil
	}
	return []kgo.RecordHeader{{Key: originHeader, Value: []byte(o.String())}}
}

// Embedded reports whether the Kafka is the broker of a `belfry up`.
func (o Origin) Embedded() bool { return o.Cluster == EmbeddedCluster }

// HasIDs reports whether the IDs of all topics are known.
func (o Origin) HasIDs() bool { return len(o.IDs) > 0 && !slices.Contains(o.IDs, noTopicID) }

// Recreated reports whether the topic read[i] was deleted and created again since a record was written. A
// restore gives all topics new IDs and keeps their offsets, so the record's own topic must be the same.
func (o Origin) Recreated(written Origin, i int) bool {
	return o.HasIDs() && written.HasIDs() && len(o.IDs) == len(written.IDs) && o.IDs[0] == written.IDs[0] && o.IDs[i+1] != written.IDs[i+1]
}
