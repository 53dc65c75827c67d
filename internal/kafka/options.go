package kafka

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
)

// The defaults and bounds of Options.ConnectTimeout and RequestTimeout. With the
// defaults, a client recovers from an unreachable broker in about three seconds,
// as measured with killed and frozen brokers. Transactions have separate limits
// (package txn).
const (
	defaultConnectTimeout = time.Second
	// DefaultRequestTimeout and MaxTimeout are the basis of the limits of transactions.
	DefaultRequestTimeout = 1500 * time.Millisecond

	minTimeout = time.Second
	MaxTimeout = 30 * time.Second // a request must end before its transaction is given up
)

const (
	// handshakeTrips is how many times the connect timeout a TLS handshake may take.
	handshakeTrips = 3

	// RetryBackoff is the pause before a request is repeated.
	RetryBackoff = 100 * time.Millisecond

	// TransactionalExtra is how much longer a transactional client waits for an
	// answer than other clients, because a late answer closes the connection and
	// thereby fails all its other requests. The price is that a frozen broker
	// is also noticed later.
	TransactionalExtra = 1500 * time.Millisecond

	// MetadataMinAge limits how long a transaction waits when the broker
	// answers CONCURRENT_TRANSACTIONS. In that case franz-go waits for new
	// metadata, and its default would delay that by five seconds.
	MetadataMinAge = 50 * time.Millisecond

	// metadataMaxAge is how long it takes at most to notice that a topic was
	// resized.
	metadataMaxAge = 10 * time.Second

	// unknownTopicRetries allows writing to a new topic before every broker
	// knows it (about 5 s with RetryBackoff).
	unknownTopicRetries = 50
)

// The bounds of Options.MaxRequestBytes. A request must have room for a batch of 1,000,012 bytes, and the client accepts at most 1 GiB.
const minRequestLimit, maxRequestLimit = 1_010_000, 1 << 30

// Options says how to connect to a Kafka cluster. Only Brokers is required. The
// default is a connection without encryption and authentication.
type Options struct {
	Brokers  []string // "host:port", at least one
	ClientID string   // shown in broker logs; "belfry" if empty
	TLS      TLS
	SASL     SASL

	// ConnectTimeout limits a connection attempt to one address. RequestTimeout is
	// how long a broker may take to replicate records, and how long the client waits
	// for any answer beyond the time that its request allows. Zero means the default.
	ConnectTimeout time.Duration `json:"connect_timeout_ms"`
	RequestTimeout time.Duration `json:"request_timeout_ms"`

	// Compression is the codec of the records that clients write: none, gzip, snappy, lz4 or
	// zstd. It is snappy if empty.
	Compression string `json:"compression,omitempty"`

	// MaxRequestBytes limits the size of a request. Zero means Kafka's default, 100 MiB.
	MaxRequestBytes int32 `json:"max_request_bytes,omitzero"`

	// Environment has the variables with which the libraries find credentials, as
	// NAME=value. A process that gets these options but not the environment sets them.
	Environment []string

	// Credentials is shared by all clients. If it is nil, each fetches its own tokens.
	Credentials *CredentialCache `json:"-"`

	// FetchWait is how long a broker may hold the fetch of a consumer that waits for new records.
	// The defaults are short, because other partitions may have to wait for that fetch. See LongFetchWait.
	FetchWait time.Duration `json:"-"`

	// Dialer replaces the network in tests. TLS is added on top of it.
	Dialer func(ctx context.Context, network, host string) (net.Conn, error) `json:"-"`

	// DNSCache is shared by all clients. If it is nil, each has its own.
	DNSCache *DNSCache `json:"-"`

	// DialLimiter is shared by all clients. If it is nil, each has its own.
	DialLimiter *DialLimiter `json:"-"`

	// MetadataClient looks for new partitions and leaders on behalf of all clients, which
	// saves each of them a connection to every broker. If it is nil, each looks for itself.
	MetadataClient *kgo.Client `json:"-"`

	// Expiring, if set, returns the certificates and keys of the member that its heartbeats warn of.
	Expiring func() []expiry.End `json:"-"`
	// Down, if set, returns the optional parts of the member that its heartbeats report as down.
	Down func() []member.DownPart `json:"-"`

	// Refusals is told by all Writers what Kafka refuses. It may be nil.
	Refusals *Refusals `json:"-"`

	// Metrics counts for all clients. It may be nil.
	Metrics *Metrics `json:"-"`

	// Log receives the client's messages. It may be nil.
	Log *slog.Logger `json:"-"`
}

// TLS contains the encryption settings. CertFile and KeyFile are a client
// certificate. If ServerName is set, it is checked instead of the broker's host
// name.
type TLS struct {
	Enabled                   bool
	CAFile, CertFile, KeyFile string
	ServerName                string
	Insecure                  bool // accept any certificate

	// CA, Cert and Key are PEM text in place of the files. Pin, if set, is the fingerprint of the only
	// key that is trusted, under any name.
	CA, Cert, Key, Pin string
}

// Check returns an error if options contradict each other, are out of bounds or
// would reveal the password.
func (o Options) Check() error {
	for _, t := range []struct {
		name  string
		value time.Duration
	}{{"connect_timeout", o.connectTimeout()}, {"request_timeout", o.requestTimeout()}} {
		if t.value < minTimeout || t.value > MaxTimeout {
			return fmt.Errorf("%s must be between %s and %s", t.name, minTimeout, MaxTimeout)
		}
	}
	if _, known := o.codec(); !known {
		return errors.New("compression must be none, gzip, snappy, lz4 or zstd")
	}
	requestLimitFits := o.MaxRequestBytes >= minRequestLimit && o.MaxRequestBytes <= maxRequestLimit
	if o.MaxRequestBytes != 0 && !requestLimitFits {
		return fmt.Errorf("max_request_bytes must be between %d and %d", minRequestLimit, maxRequestLimit)
	}
	if err := o.SASL.check(); err != nil {
		return err
	}
	for _, broker := range o.Brokers {
		if err := o.checkPlaintext(broker); err != nil {
			return err
		}
	}
	return nil
}

func (o Options) codec() (codec kgo.CompressionCodec, known bool) {
	codec, known = map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}[strings.ToLower(cmp.Or(o.Compression, "snappy"))]
	return codec, known
}

func (o Options) connectTimeout() time.Duration {
	return cmp.Or(o.ConnectTimeout, defaultConnectTimeout)
}

func (o Options) requestTimeout() time.Duration {
	return cmp.Or(o.RequestTimeout, DefaultRequestTimeout)
}

// PasswordInClear reports whether the password or token is sent to other hosts without
// encryption.
func (o Options) PasswordInClear() bool {
	return o.SASL.cleartext() && !o.TLS.Enabled && slices.ContainsFunc(o.Brokers, func(b string) bool { return !loopback(b) })
}

// checkPlaintext refuses to send a password or token to other hosts without TLS. It is
// called for every broker, because a configured broker may advertise others.
func (o Options) checkPlaintext(broker string) error {
	if !o.SASL.cleartext() || o.TLS.Enabled || o.SASL.Plaintext || loopback(broker) {
		return nil
	}
	if !o.SASL.is(mechanismPlain) {
		return fmt.Errorf("%s without TLS would send a token unencrypted to %s; use TLS (--tls), or allow it with --sasl-plaintext",
			o.SASL.Mechanism, broker)
	}
	return fmt.Errorf("PLAIN without TLS would send the password unencrypted to %s; use TLS (--tls) or SCRAM-SHA-512, "+
		"or allow it with --sasl-plaintext", broker)
}

// loopback reports whether the broker's address is on this host. It does not
// resolve names, because the answer could come from an attacker.
func loopback(broker string) bool {
	host, _, err := net.SplitHostPort(broker)
	if err != nil {
		host = broker
	}
	ip := net.ParseIP(host)
	return strings.EqualFold(host, "localhost") || ip != nil && ip.IsLoopback()
}

// Client returns an idempotent client without transactions. It does not choose
// partitions; every record must contain its own (topic.Partition).
func (o Options) Client(extra ...kgo.Opt) (*kgo.Client, error) {
	base, err := o.base(false)
	if err != nil {
		return nil, err
	}
	cl, err := kgo.NewClient(append(base, extra...)...)
	if err != nil {
		return nil, fmt.Errorf("setting up the Kafka client: %w", err)
	}
	return cl, nil
}

// TransactionalOptions returns the settings on which package txn builds its clients.
func (o Options) TransactionalOptions() ([]kgo.Opt, error) {
	base, err := o.base(true)
	return append(base, kgo.RequestTimeoutOverhead(o.requestTimeout()+TransactionalExtra)), err
}

// base returns the settings that all clients share.
func (o Options) base(transactional bool) ([]kgo.Opt, error) {
	if len(o.Brokers) == 0 {
		return nil, errors.New("no Kafka brokers given: set --brokers or BELFRY_BROKERS to host:port,host:port")
	}
	if err := o.Check(); err != nil {
		return nil, err
	}
	dial, err := o.dialer()
	if err != nil {
		return nil, err
	}
	id := o.ClientID
	if id == "" {
		id = "belfry"
	}
	codec, _ := o.codec() // Check has refused others
	opts := []kgo.Opt{
		kgo.SeedBrokers(o.Brokers...),
		kgo.ClientID(id),
		kgo.Dialer(dial),
		kgo.ProduceRequestTimeout(o.requestTimeout()),
		kgo.RequestTimeoutOverhead(o.requestTimeout()),
		kgo.RetryBackoffFn(func(int) time.Duration { return RetryBackoff }),
		kgo.MetadataMinAge(MetadataMinAge),
		kgo.MetadataMaxAge(metadataMaxAge),
		kgo.UnknownTopicRetries(unknownTopicRetries),
		kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(codec),
		kgo.DisableClientMetrics(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(o.fetchWait()),
	}
	if o.MaxRequestBytes != 0 {
		opts = append(opts, kgo.BrokerMaxWriteBytes(o.MaxRequestBytes))
	}
	watch := &metadataWatch{via: o.MetadataClient}
	opts = append(opts, watch.options()...)
	if o.Metrics != nil {
		opts = append(opts, kgo.WithHooks(o.Metrics.hook(transactional)))
	}
	if o.Log != nil {
		opts = append(opts, kgo.WithLogger(newQuietLogger(o.Log)))
	}
	login, err := o.saslOptions()
	return append(opts, login...), err
}

// dialer returns a dial function that limits the time for the connection and
// for the TLS handshake, so that an unresponsive broker costs at most the connect timeout per address.
func (o Options) dialer() (dialFunc, error) {
	dial := o.Dialer
	if dial == nil {
		names := cmp.Or(o.DNSCache, NewDNSCache())
		dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			return names.connect(ctx, network, addr, o.connectTimeout())
		}
	}
	dial = cmp.Or(o.DialLimiter, new(DialLimiter)).wrap(withDialBackoff(dial), o.connectTimeout())
	if _, err := o.TLS.config(); err != nil {
		return nil, err
	}
	return func(ctx context.Context, network, host string) (net.Conn, error) {
		if err := o.checkPlaintext(host); err != nil {
			return nil, err
		}
		conn, err := dial(ctx, network, host)
		if err != nil || !o.TLS.Enabled {
			return conn, err
		}
		config, err := o.TLS.config() // the certificate may have been renewed
		if err != nil {
			return nil, errors.Join(err, conn.Close())
		}
		ctx, cancel := context.WithTimeout(ctx, handshakeTrips*o.connectTimeout())
		defer cancel()
		return handshake(ctx, conn, config, host)
	}, nil
}

// connect limits the time for each address, but not for the look-up of the name: if
// the first name server is down, that takes some seconds. Each error is a dial error,
// because franz-go only then looks for another coordinator.
func (a *DNSCache) connect(ctx context.Context, network, addr string, timeout time.Duration) (net.Conn, error) {
	host, port, err := net.SplitHostPort(addr)
	ips := []string{host}
	if err == nil && host != "" {
		ips, err = a.lookup(ctx, host)
	}
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	var first error
	for _, ip := range ips {
		conn, err := (&net.Dialer{Timeout: timeout}).DialContext(ctx, network, net.JoinHostPort(ip, port))
		if err == nil {
			return conn, nil
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}

func handshake(ctx context.Context, conn net.Conn, config *tls.Config, host string) (net.Conn, error) {
	config = config.Clone()
	if config.ServerName == "" {
		name, _, err := net.SplitHostPort(host)
		if err != nil {
			name = host
		}
		config.ServerName = name
	}
	secure := tls.Client(conn, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("TLS handshake with %s: %w", host, err), conn.Close())
	}
	return secure, nil
}

// config returns the TLS configuration, or nil without TLS.
func (t TLS) config() (*tls.Config, error) {
	if !t.Enabled {
		return nil, nil
	}
	config := &tls.Config{
		MinVersion:         tls.VersionTLS12,
		ServerName:         t.ServerName,
		InsecureSkipVerify: t.Insecure,
	}
	if t.Pin != "" {
		config.InsecureSkipVerify, config.VerifyConnection = true, t.verifyPin
	}
	if t.CA != "" {
		config.RootCAs = x509.NewCertPool()
		config.RootCAs.AppendCertsFromPEM([]byte(t.CA)) // an empty pool trusts nobody
	}
	if t.Cert != "" {
		pair, err := tls.X509KeyPair([]byte(t.Cert), []byte(t.Key))
		if err != nil {
			return nil, fmt.Errorf("loading the TLS client certificate: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	if t.CAFile != "" {
		pem, err := textfile.Load(os.Open, t.CAFile)
		if err != nil {
			return nil, fmt.Errorf("reading the CA certificates: %w", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("%s contains no PEM certificate", t.CAFile)
		}
	}
	if (t.CertFile == "") != (t.KeyFile == "") {
		return nil, errors.New("a TLS client certificate needs both a certificate file and a key file")
	}
	if t.CertFile != "" {
		pair, err := tls.LoadX509KeyPair(t.CertFile, t.KeyFile)
		if err != nil {
			return nil, fmt.Errorf("loading the TLS client certificate: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

// CertificateExpiry returns when the client certificate expires, or the zero time if there is
// none.
func (t TLS) CertificateExpiry() (time.Time, error) {
	if t.CertFile == "" {
		return time.Time{}, nil
	}
	pair, err := tls.LoadX509KeyPair(t.CertFile, t.KeyFile)
	if err != nil {
		return time.Time{}, fmt.Errorf("loading the TLS client certificate: %w", err)
	}
	return pair.Leaf.NotAfter, nil
}
