package testbed

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/belfry-cron/belfry/internal/kafka"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// Kafka is a running cluster of three brokers.
type Kafka struct {
	*kafkatest.Cluster

	Client   kafka.Options
	Overseer *kafkatest.Overseer
	// NotApart says why the processes have no networks of their own, or is nil if they have.
	NotApart error
}

// StartKafka starts a cluster. If the machine cannot give the brokers networks of their own, they
// share one, unless they need one for their names.
func StartKafka(ctx context.Context, o kafkatest.Options) (*Kafka, error) {
	site.Logf("starting Kafka %s", o.Version)
	k := &Kafka{}
	if !o.Apart {
		k.NotApart = kafkatest.ErrNotApart
	}
	var err error
	k.Cluster, err = kafkatest.Start(ctx, o)
	if errors.Is(err, kafkatest.ErrNotApart) && o.Domain == "" {
		k.NotApart, o.Apart = err, false
		k.Cluster, err = kafkatest.Start(ctx, o)
	}
	if err != nil {
		return nil, err
	}
	k.Client = kafka.Options{Brokers: k.Brokers()}
	k.Overseer, err = kafkatest.NewOverseer(k.Client.Brokers)
	if err != nil {
		k.Cluster.Stop()
		return nil, err
	}
	return k, nil
}

// Stop kills all processes. Their folder remains.
func (k *Kafka) Stop() {
	k.Overseer.Close()
	k.Cluster.Stop()
}

// AwaitWhole waits until all brokers answer and all replicas are in sync, and returns when that was.
func (k *Kafka) AwaitWhole(ctx context.Context) (time.Time, error) {
	return k.Overseer.Await(ctx, kafkatest.WholeLimit, func(all []kadm.PartitionDetail) bool {
		return kafkatest.Whole(all) && k.Overseer.Answer(ctx, []int32{1, 2, 3})
	})
}

// Broker returns the broker with that ID, which counts from 1.
func (k *Kafka) Broker(id int32) *Process { return k.Node(fmt.Sprintf("broker-%d", id)) }

// Node returns a broker, a controller or a ZooKeeper by its name.
func (k *Kafka) Node(name string) *Process {
	p := &Process{
		Name:      name,
		Pid:       func() int { return k.Pids()[name] },
		Kill:      func() error { return k.KillNode(name) },
		Terminate: func() error { return k.TerminateNode(name) },
		Start:     func(context.Context) error { return k.ResumeNode(name) },
	}
	if k.NotApart == nil && !strings.HasPrefix(name, "zookeeper") {
		p.Host = k.Host(name)
	}
	return p
}
