package system

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/belfry-cron/belfry/internal/admin/topics"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// kafkaBody shows the brokers and topics.
type kafkaBody struct {
	Trouble   string
	Brokers   []brokerRow
	Topics    []topicRow
	Behind    string // how many records history has not read yet
	BehindFor string // how old the first of them is
	Lacking   int    // partitions whose replicas are not all in sync
}

// brokerRow is a broker.
type brokerRow struct {
	ID         int32
	Address    string
	Rack       string
	Controller bool
}

// topicRow is one of Belfry's topics.
type topicRow struct {
	Name        string
	Partitions  int
	Replication int
	Records     string
	Lag         string   // the backlog of a queue
	Short       []string // partitions whose replicas are not all in sync
	Offline     []int32
}

// kafkaPatience is how long a page waits for Kafka.
const kafkaPatience = 5 * time.Second

// Kafka shows the brokers and Belfry's topics.
func (s Pages) Kafka(ctx context.Context, _ *http.Request, _ site.Reader) (site.Frame, error) {
	b := kafkaBody{}
	if s.Ingester != nil {
		p := s.Ingester.Progress()
		b.Behind = view.Grouped(int(p.Behind))
		if p.BehindFor > 0 {
			b.BehindFor = view.Lasting(p.BehindFor)
		}
	}
	if s.Direct != nil {
		ctx, cancel := context.WithTimeout(ctx, kafkaPatience)
		defer cancel()
		if err := s.readKafka(ctx, &b); err != nil {
			b.Trouble = err.Error()
		}
	}
	return site.Frame{Page: "kafka", Title: "Kafka", Nav: "/kafka", Body: b}, nil
}

func (s Pages) readKafka(ctx context.Context, b *kafkaBody) error {
	meta, err := kadm.NewClient(s.Direct.Topics.Client).Metadata(ctx)
	if err != nil {
		return fmt.Errorf("asking Kafka: %w", err)
	}
	for _, broker := range meta.Brokers {
		row := brokerRow{ID: broker.NodeID, Address: fmt.Sprintf("%s:%d", broker.Host, broker.Port), Controller: broker.NodeID == meta.Controller}
		if broker.Rack != nil {
			row.Rack = *broker.Rack
		}
		b.Brokers = append(b.Brokers, row)
	}
	listed, err := s.Direct.ListTopics(ctx)
	if err != nil {
		return fmt.Errorf("listing the topics: %w", err)
	}
	for i := range listed {
		row := topicRowOf(&listed[i], meta.Topics[listed[i].Name])
		b.Topics, b.Lacking = append(b.Topics, row), b.Lacking+len(row.Short)
	}
	slices.SortFunc(b.Topics, func(x, y topicRow) int { return strings.Compare(x.Name, y.Name) })
	return nil
}

func topicRowOf(t *topics.Topic, d kadm.TopicDetail) topicRow {
	row := topicRow{Name: t.Name, Partitions: int(t.Partitions), Replication: int(t.Replication), Records: view.Grouped(int(t.Offsets))}
	if t.Group != "" {
		row.Lag = view.Grouped(int(t.Waiting))
	}
	for _, p := range d.Partitions.Sorted() {
		if len(p.ISR) < len(p.Replicas) {
			row.Short = append(row.Short, fmt.Sprintf("%d: %d of %d", p.Partition, len(p.ISR), len(p.Replicas)))
		}
		if p.Leader < 0 {
			row.Offline = append(row.Offline, p.Partition)
		}
	}
	return row
}
