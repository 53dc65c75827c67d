package kafka

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

// TestPlainRefusedForAdvertisedBroker covers a broker on this host that
// advertises one on another host.
func TestPlainRefusedForAdvertisedBroker(t *testing.T) {
	o := Options{Brokers: []string{"localhost:9092"}, SASL: SASL{Mechanism: "PLAIN", User: "bob", Password: "abc"}}
	o.Dialer = func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("dialled") }
	require.NoError(t, o.Check())
	dial, err := o.dialer()
	require.NoError(t, err)
	_, err = dial(t.Context(), "tcp", "192.0.2.1:9092")
	require.ErrorContains(t, err, "would send the password unencrypted to 192.0.2.1:9092")
}

// TestSASLRejectsContradictions checks that contradictory settings are refused.
func TestSASLRejectsContradictions(t *testing.T) {
	for want, given := range map[string]SASL{
		"a SASL user is given but no mechanism":            {User: "bob"},
		"a SASL password is given but no mechanism":        {Password: "abc"},
		"both a SASL password and a file with one are set": {Mechanism: "PLAIN", User: "bob", Password: "abc", PasswordFile: "f"},
		"PLAIN without TLS would send the password unencr": {Mechanism: "PLAIN", User: "bob", Password: "abc"},
		"AWS_MSK_IAM without TLS would send a token":       {Mechanism: "AWS_MSK_IAM"},
		"AWS_MSK_IAM uses no user and no password":         {Mechanism: "AWS_MSK_IAM", User: "bob"},
		"settings need sasl_mechanism OAUTHBEARER":         {OAuth: OAuth{TokenFile: "f"}},
	} {
		require.ErrorContains(t, Options{Brokers: []string{"kafka:9092"}, SASL: given}.Check(), want)
	}
}

func TestRequestTimeoutAppliesToAllClients(t *testing.T) {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1))
	require.NoError(t, err)
	defer broker.Close()
	for given, want := range map[time.Duration][]any{
		0:                {1500 * time.Millisecond, 1500 * time.Millisecond, 1500 * time.Millisecond, 3 * time.Second},
		30 * time.Second: {30 * time.Second, 30 * time.Second, 30 * time.Second, 31500 * time.Millisecond},
	} {
		o := Options{Brokers: broker.ListenAddrs(), RequestTimeout: given}
		plain, err := o.Client()
		require.NoError(t, err)
		opts, err := o.TransactionalOptions()
		require.NoError(t, err)
		transactional, err := kgo.NewClient(opts...)
		require.NoError(t, err)
		var got []any
		for _, cl := range []*kgo.Client{plain, transactional} {
			got = append(got, cl.OptValue(kgo.ProduceRequestTimeout), cl.OptValue(kgo.RequestTimeoutOverhead))
			cl.Close()
		}
		require.Equal(t, want, got)
	}
	require.EqualError(t, Options{RequestTimeout: time.Minute}.Check(), "request_timeout must be between 1s and 30s")
	require.EqualError(t, Options{ConnectTimeout: -time.Second}.Check(), "connect_timeout must be between 1s and 30s")
}

func TestConnectTimeoutLimitsTheHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, silent := net.Pipe()
		defer func() { _ = silent.Close() }()
		dial, err := Options{
			TLS: TLS{Enabled: true}, ConnectTimeout: 10 * time.Second,
			Dialer: func(context.Context, string, string) (net.Conn, error) { return ours, nil },
		}.dialer()
		require.NoError(t, err)
		begin := time.Now()
		_, err = dial(t.Context(), "tcp", "kafka.invalid:9092")
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, 30*time.Second, time.Since(begin))
	})
}

func TestCompression(t *testing.T) {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	require.NoError(t, err)
	defer broker.Close()
	for name, want := range map[string]kgo.CompressionCodecType{"": kgo.CodecSnappy, "none": kgo.CodecNone, "GZIP": kgo.CodecGzip, "lz4": kgo.CodecLz4, "zstd": kgo.CodecZstd} {
		cl, err := Options{Brokers: broker.ListenAddrs(), Compression: name}.Client(kgo.ConsumeTopics("t"))
		require.NoError(t, err)
		sent, err := cl.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: make([]byte, 1000)}).First()
		require.NoError(t, err)
		var read []*kgo.Record
		for int64(len(read)) <= sent.Offset {
			read = append(read, cl.PollFetches(t.Context()).Records()...)
		}
		cl.Close()
		require.EqualValues(t, want, read[sent.Offset].Attrs.CompressionType(), name)
	}
	require.ErrorContains(t, Options{Compression: "zip"}.Check(), "compression must be none, gzip")
}

func TestACLsAreNotAdvisedForIAM(t *testing.T) {
	require.ErrorContains(t, SASL{Mechanism: mechanismIAM}.WriteDenied("ticks"), "kafka-cluster:WriteData on topic ticks")
	require.ErrorContains(t, SASL{}.WriteDenied("ticks"), "belfry acls")
}

// limitedConn fails like Event Hubs, which closes the connection of a request that is too large.
type limitedConn struct {
	net.Conn
	limit int
}

func (c limitedConn) Write(request []byte) (int, error) {
	if len(request) > c.limit {
		return 0, errors.Join(errors.New("the request is too large"), c.Close())
	}
	return c.Conn.Write(request)
}

func TestRequestsStayWithinTheLimit(t *testing.T) {
	const limit, partitions = 1_046_528, 8
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(partitions, "jobs"))
	require.NoError(t, err)
	defer broker.Close()
	o := Options{Brokers: broker.ListenAddrs(), Compression: "none", MaxRequestBytes: limit, RequestTimeout: MaxTimeout}
	o.Dialer = func(ctx context.Context, network, host string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, host)
		return limitedConn{conn, limit}, err
	}
	cl, err := o.Client(kgo.ManualFlushing())
	require.NoError(t, err)
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	written := kgo.AbortingFirstErrPromise(cl)
	for p := range int32(partitions) {
		cl.Produce(ctx, &kgo.Record{Topic: "jobs", Partition: p, Value: make([]byte, 900_000)}, written.Promise())
	}
	require.NoError(t, cl.Flush(ctx))
	require.NoError(t, written.Err())

	o.MaxRequestBytes = 1000
	require.ErrorContains(t, o.Check(), "max_request_bytes must be between")
}
