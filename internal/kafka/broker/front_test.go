package broker

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/kafka/broker/front"
)

// counted returns the value of a metric. series contains the name and the
// values of the labels, separated by spaces.
func counted(t *testing.T, reg *prometheus.Registry, series string) int {
	t.Helper()
	families, err := reg.Gather()
	require.NoError(t, err)
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if strings.Join(append([]string{f.GetName()}, labels(m)...), " ") == series {
				return int(m.GetCounter().GetValue() + m.GetGauge().GetValue())
			}
		}
	}
	require.Fail(t, "no such series", series)
	return 0
}

func labels(m *dto.Metric) []string {
	var all []string
	for _, l := range m.GetLabel() {
		all = append(all, l.GetValue())
	}
	return all
}

func eventually(t *testing.T, why string, is func() bool) {
	t.Helper()
	require.Eventually(t, is, 2*time.Minute, time.Millisecond, why)
}

func TestBadFrameEndsItsConnectionOnly(t *testing.T) {
	reg := prometheus.NewRegistry()
	b := start(t, Options{Registry: reg})
	witness := member(t, b)
	unknownKey := []byte{0, 0, 0, 10, 0x7f, 0x7f, 0, 0, 0, 0, 0, 1, 0xff, 0xff}
	refused := 0
	for _, raw := range [][]byte{
		unknownKey,
		{0, 0, 0, 11, 0x7f, 0x7f, 0, 0, 0, 0, 0, 1, 0xff, 0xff, 0}, // an unknown request in the newer format
		{0, 0, 0, 10, 0, 3, 0x7f, 0xff, 0, 0, 0, 1, 0xff, 0xff},    // an unknown version
		{0, 0, 0, 10, 0, 3, 0xff, 0xff, 0, 0, 0, 1, 0xff, 0xff},    // a version that is too low
		{0, 0, 0, 10, 0, 18, 0xff, 0xff, 0, 0, 0, 1, 0xff, 0xff},   // the same for ApiVersions
		{0, 0, 0, 9, 0, 3, 0, 1, 0, 0, 0, 1, 0xff},                 // shorter than a header
		{0, 0, 0, 0},             // an empty frame
		{0xff, 0xff, 0xff, 0xff}, // a negative length
		{0x7f, 0xff, 0xff, 0xff}, // larger than the limit
		{0, 0, 0, 10, 0, 3, 0, 1, 0, 0, 0, 1, 0x7f, 0xff},                                                // a name longer than the frame
		{0, 0, 0, 15, 0, 3, 0, 12, 0, 0, 0, 1, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x0f},                 // four billion tags
		[]byte("GET / HTTP/1.1\r\nHost: belfry\r\n\r\n"),                                                 // another protocol
		{0x16, 0x03, 0x01, 0x02, 0x00, 0x01, 0x00, 0x01, 0xfc, 0x03, 0x03, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}, // TLS
	} {
		for _, c := range []*rawClient{dial(t, b), member(t, b)} {
			c.send(raw)
			c.requireClosed(string(raw))
			refused++
			require.Equal(t, refused, counted(t, reg, "belfry_broker_refused_total frame"))
		}
	}
	require.Zero(t, witness.ask(kmsg.NewPtrListGroupsRequest()).(*kmsg.ListGroupsResponse).ErrorCode)
	eventually(t, "only the witness is left", func() bool { return counted(t, reg, "belfry_broker_connections") == 1 })
}

// TestStrangersMayOnlyAuthenticate checks that the broker answers no other
// requests before authentication, and that clients must wait for each answer.
func TestStrangersMayOnlyAuthenticate(t *testing.T) {
	reg := prometheus.NewRegistry()
	b := start(t, Options{Dir: t.TempDir(), Registry: reg})
	for key, v := range b.front.Requests {
		req := kmsg.RequestForKey(key)
		req.SetVersion(v.Max)
		c := dial(t, b)
		c.send(frame(req))
		switch kmsg.Key(key) {
		case kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate:
			_, err := c.answer()
			require.NoError(t, err, kmsg.NameForKey(key))
		default:
			c.requireClosed(kmsg.NameForKey(key))
		}
	}
	require.Equal(t, len(b.front.Requests)-3, counted(t, reg, "belfry_broker_refused_total early"))

	c := dial(t, b)
	hello := kmsg.NewPtrSASLHandshakeRequest()
	hello.Version, hello.Mechanism = 1, Mechanism
	c.send(append(frame(hello), frame(kmsg.NewPtrListGroupsRequest())...))
	_, _ = c.answer() // the answer may or may not arrive
	c.requireClosed("a request behind the handshake")
}

// TestStrangerLeavesNoTraceInTheCommitLog checks that a client that is not
// authenticated cannot write the end of a transaction to the commit log, which is
// written before the broker sees a request.
func TestStrangerLeavesNoTraceInTheCommitLog(t *testing.T) {
	b := start(t, Options{Dir: t.TempDir()})
	before, err := os.ReadFile(b.commits.Path)
	require.NoError(t, err)
	c := dial(t, b)
	req := kmsg.NewPtrEndTxnRequest()
	req.TransactionalID, req.ProducerID, req.Commit = "shard", 1, true
	c.send(frame(req))
	c.requireClosed("EndTxn")
	member(t, b).ask(kmsg.NewPtrListGroupsRequest()) // the answer shows that the broker has handled the earlier request
	content, err := os.ReadFile(b.commits.Path)
	require.NoError(t, err)
	require.Equal(t, before, content)
}

func TestWrongSecretIsToldWhereTheRightOneIs(t *testing.T) {
	reg := prometheus.NewRegistry()
	b := start(t, Options{Dir: t.TempDir(), Registry: reg})
	c := dial(t, b)
	resp := c.authenticate("guessed")
	require.Equal(t, kerr.SaslAuthenticationFailed.Code, resp.ErrorCode)
	require.Contains(t, *resp.ErrorMessage, b.SecretFile())
	require.Contains(t, *resp.ErrorMessage, User)
	c.requireClosed("after a wrong secret")
	require.Equal(t, 1, counted(t, reg, "belfry_broker_refused_total secret"))
}

func TestNumberOfConnectionsIsBounded(t *testing.T) {
	reg := prometheus.NewRegistry()
	b := start(t, Options{Registry: reg, limits: front.Limits{Conns: 3, Unauthenticated: 2, Auth: time.Minute, Frame: time.Minute, Idle: time.Minute}})
	one := member(t, b)
	first, second := dial(t, b), dial(t, b)
	first.ask(kmsg.NewPtrApiVersionsRequest())
	second.ask(kmsg.NewPtrApiVersionsRequest())
	dial(t, b).requireClosed("one above all bounds")
	require.Equal(t, 1, counted(t, reg, "belfry_broker_refused_total full"))

	require.NoError(t, one.conn.Close())
	eventually(t, "one has left", func() bool { return counted(t, reg, "belfry_broker_connections") == 2 })
	dial(t, b).requireClosed("one stranger too many")
	require.Equal(t, 1, counted(t, reg, "belfry_broker_refused_total strangers"))

	first.authenticate(b.Secret())
	member(t, b) // the number of unauthenticated connections has decreased again
	require.Equal(t, 3, counted(t, reg, "belfry_broker_connections"))
}

func TestTimeOfConnectionsIsBounded(t *testing.T) {
	short := 50 * time.Millisecond
	slow := func(reg *prometheus.Registry) int { return counted(t, reg, "belfry_broker_refused_total slow") }
	t.Run("authentication", func(t *testing.T) {
		reg := prometheus.NewRegistry()
		b := start(t, Options{Registry: reg, limits: front.Limits{Conns: 9, Unauthenticated: 9, Auth: short, Frame: time.Minute, Idle: time.Minute}})
		dial(t, b).requireClosed("it says nothing")
		require.Equal(t, 1, slow(reg))
	})
	t.Run("request", func(t *testing.T) {
		reg := prometheus.NewRegistry()
		b := start(t, Options{Registry: reg, limits: front.Limits{Conns: 9, Unauthenticated: 9, Auth: time.Minute, Frame: short, Idle: time.Minute}})
		c := member(t, b)
		raw := frame(kmsg.NewPtrListGroupsRequest())
		c.send(raw[:len(raw)-1])
		c.requireClosed("its last byte never comes")
		require.Equal(t, 1, slow(reg))
		large := frame(&kmsg.ProduceRequest{Version: 3, Topics: []kmsg.ProduceRequestTopic{{Partitions: []kmsg.ProduceRequestTopicPartition{{Records: make([]byte, 1<<20)}}}}})
		c = member(t, b)
		c.send(large[:1<<19])
		c.requireClosed("half of it never comes")
		require.Equal(t, 2, slow(reg))
	})
	t.Run("idle", func(t *testing.T) {
		reg := prometheus.NewRegistry()
		b := start(t, Options{Registry: reg, limits: front.Limits{Conns: 9, Unauthenticated: 9, Auth: time.Minute, Frame: time.Minute, Idle: short}})
		member(t, b).requireClosed("it has nothing to ask")
		require.Equal(t, 1, counted(t, reg, "belfry_broker_refused_total idle"))
	})
}

func TestLoginIsOfferedAsByKafka(t *testing.T) {
	t.Parallel()
	c := dial(t, start(t, Options{}))
	for _, version := range []int16{0, 3} {
		resp := c.ask(&kmsg.ApiVersionsRequest{Version: version, ClientSoftwareName: "test", ClientSoftwareVersion: "1"})
		require.Contains(t, resp.(*kmsg.ApiVersionsResponse).ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: kmsg.SASLHandshake.Int16(), MaxVersion: 1})
	}
	resp := c.ask(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: Mechanism})
	require.Equal(t, []string{Mechanism}, resp.(*kmsg.SASLHandshakeResponse).SupportedMechanisms)
}
