package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/ports"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const (
	// shards is Belfry's default number of shards, and lead the default lead of `belfry up`.
	shards = 8
	lead   = 5 * time.Second
	// readyLimit limits the start of a process.
	readyLimit = 20 * time.Minute
	// attempts is how often a request is sent to brokers that may still be busy.
	attempts = 5
)

// cluster is the real Kafka of the measurements.
type cluster struct {
	version, dir string
	started      *kafkatest.Cluster
}

// brokers returns those of BELFRY_BROKERS, or else starts three the first time.
func (c *cluster) brokers(ctx context.Context) ([]string, error) {
	if given := os.Getenv("BELFRY_BROKERS"); given != "" {
		return strings.Split(given, ","), nil
	}
	if c.started == nil {
		site.Logf("starting Kafka %s, three brokers", c.version)
		var err error
		if c.started, err = kafkatest.Start(ctx, kafkatest.Options{Version: c.version, Dir: c.dir, Hot: true}); err != nil {
			return nil, err
		}
	}
	return c.started.Brokers(), nil
}

func (c *cluster) stop() {
	if c.started != nil {
		c.started.Stop()
	}
}

// installation is a set of Belfry's topics, a client for them, and the processes that use them.
type installation struct {
	site.Site
	kafka  kafka.Options
	names  topic.Names
	client *kgo.Client
	stamps stamps
	shards int32
	// schedulerMetrics is the address of the scheduler that was started last.
	schedulerMetrics string
}

// install returns an installation with a folder of its own. The caller must close it.
func (b *bench) install(o kafka.Options, prefix string) (in *installation, err error) {
	in = &installation{kafka: o, shards: shards, names: topic.Names{Prefix: prefix}}
	in.Env = append(os.Environ(), "BELFRY_LOG_LEVEL=warn", "BELFRY_QUIET=true", "BELFRY_PREFIX="+prefix)
	if in.Dir, err = os.MkdirTemp(b.dir, "belfry-"); err != nil {
		return nil, err
	}
	in.stamps = b.stampsIn(in.Dir)
	return in, nil
}

func (in *installation) connect() (err error) {
	in.client, err = in.kafka.Client(kgo.ProducerLinger(5 * time.Millisecond))
	return err
}

func (in *installation) close() {
	in.Stop()
	if in.client != nil {
		in.client.Close()
	}
}

// onKafka creates new topics on the real Kafka.
func (b *bench) onKafka(ctx context.Context) (*installation, error) {
	return b.onKafkaWithShards(ctx, shards)
}

func (b *bench) onKafkaWithShards(ctx context.Context, shards int32) (*installation, error) {
	brokers, err := b.kafka.brokers(ctx)
	if err != nil {
		return nil, err
	}
	in, err := b.install(kafka.Options{Brokers: brokers}, fmt.Sprintf("bench%d.", time.Now().UnixMilli()))
	if err != nil {
		return nil, err
	}
	in.shards = shards
	in.Env = append(in.Env, "BELFRY_BROKERS="+strings.Join(brokers, ","))
	if err := in.connect(); err != nil {
		return nil, err
	}
	for range attempts {
		if _, err = topicadmin.NewAdmin(in.client, in.names).EnsureTopics(ctx, []string{"cluster-a"}, shards, topicadmin.EnsureOptions{}); err == nil {
			return in, nil
		}
	}
	in.close()
	return nil, err
}

// startScheduler starts a scheduler and waits until it is ready.
func (in *installation) startScheduler(ctx context.Context, bin string, args ...string) (p *site.Process, err error) {
	in.Bin = bin
	p, in.schedulerMetrics, err = in.startReady(ctx, "scheduler-1", append([]string{"scheduler", "--clusters", "cluster-a"}, args...)...)
	return p, err
}

// startReady starts a process and waits until it is ready. It returns the address of its metrics.
func (in *installation) startReady(ctx context.Context, name string, args ...string) (*site.Process, string, error) {
	metrics, err := ports.Address()
	if err != nil {
		return nil, "", err
	}
	p, err := in.Start(name, append(args, "--metrics-addr", metrics)...)
	if err != nil {
		return nil, "", err
	}
	return p, metrics, awaitReady(ctx, p, metrics)
}

// up is defaultUp with a single worker.
func (b *bench) up(ctx context.Context, bin string, args ...string) (*installation, *site.Process, error) {
	return b.defaultUp(ctx, bin, append([]string{"--clusters", "cluster-a"}, args...)...)
}

// defaultUp starts `belfry up` in an empty folder and waits until it is ready.
func (b *bench) defaultUp(ctx context.Context, bin string, args ...string) (*installation, *site.Process, error) {
	return b.upIn(ctx, bin, "", args...)
}

// upIn is defaultUp with a data folder, unless that is empty.
func (b *bench) upIn(ctx context.Context, bin, data string, args ...string) (*installation, *site.Process, error) {
	listen, err1 := ports.Address()
	metrics, err2 := ports.Address()
	web, err3 := ports.Address()
	in, err4 := b.install(kafka.Options{Brokers: []string{listen}}, topic.DefaultPrefix)
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		return nil, nil, err
	}
	in.Bin, data = bin, cmp.Or(data, in.data())
	in.kafka.SASL = kafka.SASL{Mechanism: broker.Mechanism, User: broker.User, PasswordFile: filepath.Join(data, "secret")}
	p, err := in.Up(append([]string{"--dir", data, "--listen", listen, "--metrics-addr", metrics, "--http", web}, args...)...)
	if err == nil {
		err = awaitReady(ctx, p, metrics)
	}
	if err == nil {
		err = in.connect()
	}
	if err != nil {
		in.close()
		return nil, nil, err
	}
	return in, p, nil
}

// starter starts the processes of a round. The caller must close the installation.
type starter func(ctx context.Context, bin string) (*installation, error)

// inUp is the starter of `belfry up`.
func (b *bench) inUp(ctx context.Context, bin string) (*installation, error) {
	in, _, err := b.up(ctx, bin)
	return in, err
}

// membersOnKafka returns the starter of a scheduler and a worker with further variables.
func (b *bench) membersOnKafka(env ...string) starter {
	return func(ctx context.Context, bin string) (*installation, error) {
		in, err := b.onKafka(ctx)
		if err != nil {
			return nil, err
		}
		in.Env = append(in.Env, env...)
		if err = in.startMembers(ctx, bin); err != nil {
			in.close()
		}
		return in, err
	}
}

// data returns the data folder of `belfry up`.
func (in *installation) data() string { return filepath.Join(in.Dir, "data") }

// apply writes the n definitions that define returns.
func (in *installation) apply(ctx context.Context, n int, define func(int) job.Job) error {
	var failed error
	for i := range n {
		j := define(i)
		value, err := topic.EncodeJob(topic.Job{AppliedAt: time.Now().UTC(), AppliedBy: "bench", Job: j})
		if err != nil {
			return err
		}
		in.client.Produce(ctx, &kgo.Record{
			Topic: in.names.Jobs(), Partition: topic.Partition(j.Name, in.shards), Key: []byte(j.Name), Value: value,
		}, func(_ *kgo.Record, err error) {
			if err != nil {
				failed = err // callbacks do not run concurrently
			}
		})
	}
	if err := in.client.Flush(ctx); err != nil {
		return err
	}
	return failed
}

func awaitReady(ctx context.Context, p *site.Process, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, readyLimit)
	defer cancel()
	client := &http.Client{}
	for p.Alive() {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/readyz", nil)
		if err != nil {
			return err
		}
		if answer, err := client.Do(req); err == nil {
			_ = answer.Body.Close()
			if answer.StatusCode == http.StatusOK {
				return nil
			}
		}
		if err := site.Wait(ctx, 20*time.Millisecond); err != nil {
			return err
		}
	}
	return fmt.Errorf("%s ended with exit code %d before it was ready; see %[1]s.log", p.Name, p.ExitCode())
}
