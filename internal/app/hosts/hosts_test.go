package hosts

import (
	"context"
	"encoding/binary"
	"hash/crc32"
	"log/slog"
	"net"
	"strconv"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/hosts"
	"github.com/belfry-cron/belfry/internal/app/embedded"
	"github.com/belfry-cron/belfry/internal/app/join"
	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/app/process"
	"github.com/belfry-cron/belfry/internal/app/workers"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/internal/recovery"
)

// hosting is the broker of an Up with a listener, and the host web1 of the cluster a.
type hosting struct {
	p     *process.Process
	hosts *hosts.Writer
	file  host.File
}

func newHosting(t *testing.T) *hosting {
	t.Helper()
	o := process.Options{
		Names: topic.Names{Prefix: "belfry."}, CreateTopics: true, Wait: time.Minute, Registry: prometheus.NewRegistry(), Log: slog.New(slog.DiscardHandler),
	}
	b, err := broker.Start(t.Context(), embedded.BrokerOptions(embedded.Options{WithHosts: true, Names: o.Names, Registry: o.Registry, Log: o.Log}))
	require.NoError(t, err)
	st, h := lifecycle.NewStack(o.Log), &hosting{}
	st.Push("broker", func(context.Context) error { return b.Close() })
	t.Cleanup(func() { require.NoError(t, st.Close(time.Minute)) })
	o.Kafka = recovery.OptionsFor(b)
	h.p, err = process.Open(t.Context(), o, st, process.StartParts(t.Context(), o, st, ""), []string{"a", "b"})
	require.NoError(t, err)
	own := workers.NewPerCluster(workers.NewLauncher(h.p, workers.Parts{}), workers.PerClusterOptions{})
	require.NoError(t, Serve(t.Context(), h.p, Options{Listen: "127.0.0.1:0", Advertise: []string{"127.0.0.1", "localhost"}}, b, own, nil))
	m := direct.NewWriters(direct.WriterOptions{Topics: h.p.Topics})
	_, err = hosts.NewWriter(t.Context(), m.Author(access.Principal{Name: "ed", Role: access.Editor}))
	require.ErrorAs(t, err, new(*access.DeniedError))
	h.hosts, err = hosts.NewWriter(t.Context(), m.Author(access.Principal{Name: "ann", Role: access.Admin, Via: access.CLI}))
	require.NoError(t, err)
	h.file = h.add(t, "web1", "a")
	return h
}

func (h *hosting) add(t *testing.T, name, cluster string) host.File {
	t.Helper()
	f, err := h.hosts.Add(t.Context(), hosts.NewHost{File: host.File{Name: name, Cluster: cluster}, Replace: true})
	require.NoError(t, err)
	return f
}

func clientOf(t *testing.T, f host.File) *kgo.Client {
	t.Helper()
	cl, err := kafka.Options{RequestTimeout: 30 * time.Second}.Joined(&f).Client(kgo.RequestRetries(0))
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	return cl
}

func TestHostHasOnlyAWorkersTopics(t *testing.T) {
	t.Parallel()
	h := newHosting(t)
	cl := clientOf(t, h.file)
	all, err := kadm.NewClient(h.p.Client).ListTopics(t.Context())
	require.NoError(t, err)
	var reads, writes []string
	for _, d := range all.Sorted() {
		fetch := kmsg.NewPtrFetchRequest()
		fetch.SessionEpoch = 0 // asks for a session
		fetch.Topics = []kmsg.FetchRequestTopic{{Topic: d.Topic, TopicID: d.ID, Partitions: []kmsg.FetchRequestTopicPartition{kmsg.NewFetchRequestTopicPartition()}}}
		fetched, err := fetch.RequestWith(t.Context(), cl.SeedBrokers()[0])
		require.NoError(t, err)
		require.Zero(t, fetched.SessionID)
		if fetched.Topics[0].Partitions[0].ErrorCode != kerr.TopicAuthorizationFailed.Code {
			reads = append(reads, d.Topic)
		}
		produced, err := produceOf(d.Topic, -1, 1).RequestWith(t.Context(), cl.SeedBrokers()[0])
		require.NoError(t, err)
		if produced.Topics[0].Partitions[0].ErrorCode == 0 {
			writes = append(writes, d.Topic)
		}
	}
	require.Equal(t, []string{"belfry.control", "belfry.members", "belfry.retries.a", "belfry.runs.a"}, reads)
	require.Equal(t, []string{"belfry.dead.a", "belfry.events", "belfry.members", "belfry.output.a"}, writes)
}

// produceOf returns a request with one record, whose batch claims to have n.
func produceOf(name string, producer int64, n int32) *kmsg.ProduceRequest {
	record := (&kmsg.Record{Length: 6}).AppendTo(nil)
	batch := (&kmsg.RecordBatch{Length: int32(49 + len(record)), Magic: 2, ProducerID: producer, NumRecords: n, LastOffsetDelta: n - 1, Records: record}).AppendTo(nil)
	binary.BigEndian.PutUint32(batch[17:], crc32.Checksum(batch[21:], crc32.MakeTable(crc32.Castagnoli)))
	return &kmsg.ProduceRequest{Acks: -1, Topics: []kmsg.ProduceRequestTopic{{Topic: name, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}}
}

func TestHostIsRefusedWhatACLsLeaveOpen(t *testing.T) {
	t.Parallel()
	h := newHosting(t)
	begin := func(id string, producer int64) *kmsg.InitProducerIDRequest {
		return &kmsg.InitProducerIDRequest{TransactionalID: &id, TransactionTimeoutMillis: 1000, ProducerID: producer}
	}
	shard, err := begin("belfry.scheduler.0", -1).RequestWith(t.Context(), h.p.Client)
	require.NoError(t, err)
	const own = "belfry.worker.web1.runs"
	_, err = clientOf(t, h.file).SeedBrokers()[0].Request(t.Context(), begin(own, -1))
	require.NoError(t, err)
	for what, req := range map[string]kmsg.Request{
		"fence a shard by its name":     begin("belfry.scheduler.0", -1),
		"fence a shard by its producer": begin(own, shard.ProducerID),
		"end a shard's transaction":     &kmsg.EndTxnRequest{TransactionalID: own, ProducerID: shard.ProducerID},
		"write as a shard":              produceOf("belfry.events", shard.ProducerID, 1),
		"move the end back":             produceOf("belfry.events", -1, -5),
		"write half a batch":            produceOf("belfry.events", -1, 2),
		"commit for another cluster":    &kmsg.TxnOffsetCommitRequest{TransactionalID: own, Group: h.p.Names.Group("b", "runs")},
		"make users":                    kmsg.NewPtrAlterUserSCRAMCredentialsRequest(),
		"delete topics":                 kmsg.NewPtrDeleteTopicsRequest(),
		"log in again":                  kmsg.NewPtrSASLHandshakeRequest(),
	} {
		_, err := clientOf(t, h.file).SeedBrokers()[0].Request(t.Context(), req)
		require.Error(t, err, what)
	}
}

func TestHostLogsInOnlyAsItself(t *testing.T) {
	t.Parallel()
	h := newHosting(t)
	other := h.add(t, "db1", "b")
	for want, change := range map[string]func(*host.File){
		"user for host web1":       func(f *host.File) { f.User, f.Password = other.User, other.Password },
		"wrong SASL user for host": func(f *host.File) { f.User, f.Password = broker.User, h.p.Kafka.SASL.Password },
		"hosts must connect to":    func(f *host.File) { f.TLS, f.Brokers = false, h.p.Kafka.Brokers },
		"bad certificate":          func(f *host.File) { f.Certificate, f.Key, _ = host.NewCertificate("web1", "guessed") },
		"TLS key does not match":   func(f *host.File) { f.Trusts = other.Password },
	} {
		f := h.file
		change(&f)
		require.ErrorContains(t, kafka.CheckAccess(t.Context(), clientOf(t, f), "belfry.control"), want)
	}
}

func TestHostIsToldTheAddressThatItUsed(t *testing.T) {
	t.Parallel()
	h := newHosting(t)
	require.Len(t, h.file.Brokers, 2)
	for _, address := range h.file.Brokers {
		f := h.file
		f.Brokers = []string{address}
		cl := kadm.NewClient(clientOf(t, f))
		brokers, err := cl.ListBrokers(t.Context())
		require.NoError(t, err)
		require.Equal(t, address, net.JoinHostPort(brokers[0].Host, strconv.Itoa(int(brokers[0].Port))))
		c := cl.FindGroupCoordinators(t.Context(), h.p.Names.Group("a", "runs")).Sorted()[0]
		require.Equal(t, address, net.JoinHostPort(c.Host, strconv.Itoa(int(c.Port))))
	}
}

func TestEndOfAccessActsOnOpenConnections(t *testing.T) {
	t.Parallel()
	h := newHosting(t)
	cl := clientOf(t, h.file)
	check := func() error { return kafka.CheckAccess(t.Context(), cl, "belfry.control") }
	refusal := func() (err error) {
		require.Eventually(t, func() bool { err = join.Refusal(&h.file, check()); return err != nil }, time.Minute, 10*time.Millisecond)
		return err
	}
	require.NoError(t, check())
	require.NoError(t, h.hosts.Renew(t.Context(), "web1", time.Now()))
	require.ErrorContains(t, refusal(), "expired at")
	require.NoError(t, h.hosts.Renew(t.Context(), "web1", time.Time{}))
	require.Eventually(t, func() bool { return check() == nil }, time.Minute, 10*time.Millisecond)

	newer := h.add(t, "web1", "a")
	require.Error(t, check())
	require.ErrorContains(t, refusal(), "join file was replaced")
	cl = clientOf(t, newer)
	require.NoError(t, check())
	_, err := h.hosts.Remove(t.Context(), "web1", false)
	require.NoError(t, err)
	require.Error(t, check())
}
