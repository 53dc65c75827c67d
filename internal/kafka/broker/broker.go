package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/clock"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
	"github.com/belfry-cron/belfry/internal/kafka/broker/front"
	"github.com/belfry-cron/belfry/internal/kafka/broker/repair"
)

const (
	// segmentBytes is the size of a segment. A partition keeps at most that
	// much more than its retention requires.
	segmentBytes = "16777216"

	// never is the interval of the background compaction, which must not run.
	never = "9000000000"

	retentionEvery = time.Hour
	expireLaterBy  = 45 * time.Second
	defaultReserve = 32 << 20
)

// User and Mechanism are what clients authenticate with; the secret is the
// password. SCRAM does not reveal the secret, not even to another process that
// takes the broker's address while the broker is down.
const (
	User      = "belfry"
	Mechanism = "SCRAM-SHA-256"
)

// Options are the options of a broker.
type Options struct {
	// Dir is the data folder, which is created if necessary. If it is empty,
	// everything stays in memory.
	Dir string

	// Listen is the address to listen on, by default "127.0.0.1:0". Clients
	// must authenticate, but connections are not encrypted, so use the loopback
	// interface.
	Listen string

	// Durable, if set, selects the writes that must survive a power cut. Before the broker
	// acknowledges such a write, or the commit of its transaction, it syncs everything that it has written so far.
	// That leaves out the topics for which Bulk is true. Bulk may be nil.
	Durable func(Write) bool
	Bulk    func(topic string) bool
	// SyncSoon, if set, selects the writes after which such a sync begins, although nobody waits for it.
	SyncSoon func(Write) bool

	// ExpireLater are the topics whose expired records stay for expireLaterBy after a start, so that
	// clients can still read what happened before a long stop.
	ExpireLater []string

	// HeartbeatTopics are the topics that grow even while nothing happens. Their records
	// alone are left to the kernel to write, until the next checkpoint.
	HeartbeatTopics []string

	// HostUsers is the prefix of the users that can only log in through ListenForHosts. If it is set,
	// ACLs apply to all users but User.
	HostUsers string

	// Reserve is how much disk space must remain free, in bytes, by default 32
	// MiB. With less, the broker accepts no records.
	Reserve uint64
	// Dispensable, if set, selects the topics that can be done without. With less than Reserve, the broker then
	// only refuses those, and stores the others in space that it has set aside.
	Dispensable func(topic string) bool

	// Registry gets the metrics of the connections. It may be nil.
	Registry prometheus.Registerer

	// Log may be nil.
	Log *slog.Logger

	limits   front.Limits            // smaller in tests
	syncFile func(path string) error // replaces fsync in tests
}

// Broker is a running embedded broker.
type Broker struct {
	o       Options
	cluster *kfake.Cluster
	front   *front.Front
	secret  string
	lock    *disk.Lock
	commits *repair.CommitLog
	space   *space
	synced  disk.Synced
	stop    context.CancelFunc
	done    sync.WaitGroup
	close   sync.Once
	addrs   []string

	durability   *durability
	transactions repair.OpenTransactions
	unlogged     failureTime // the commit log cannot be written
	failure      diskFailure
	files        fileSyncs
	closing      chan struct{}
	retention    *clock.Retention

	endsAtStart    Offsets
	lastCheckpoint atomic.Pointer[disk.Checkpoint]
	// checkpointing is locked while one is written, which the cleaner does too.
	checkpointing sync.Mutex
	cleaning      sync.Mutex       // held during a step
	erased        map[string]int64 // bounds.erased by the partition's folder; guarded by cleaning
	idle          idleProducers
	moving        sync.Mutex // held while movingFile is in use
}

// Start repairs what a crash has left in the data folder and starts the broker.
// If another process uses the folder, it fails at once with an error that names
// the process. If the folder is damaged, it changes nothing and returns ErrDamaged.
func Start(ctx context.Context, o Options) (*Broker, error) {
	if o.Listen == "" {
		o.Listen = "127.0.0.1:0"
	}
	if o.Reserve == 0 {
		o.Reserve = defaultReserve
	}
	if o.limits == (front.Limits{}) {
		o.limits = front.DefaultLimits()
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Bulk == nil {
		o.Bulk = func(string) bool { return false }
	}
	none := func(Write) bool { return false }
	if o.Durable == nil {
		o.Durable = none
	}
	if o.SyncSoon == nil {
		o.SyncSoon = none
	}
	if o.syncFile == nil {
		o.syncFile = fsync
	}
	b := &Broker{o: o, transactions: repair.OpenTransactions{}, closing: make(chan struct{}), idle: idleProducers{since: map[int64]time.Time{}}}
	b.failure.failed = make(chan struct{})
	b.files = fileSyncs{failure: &b.failure, busy: map[string]chan struct{}{}}
	err := b.failure.check(b.start(ctx))
	if err != nil {
		return nil, errors.Join(cmp.Or(b.Err(), err), b.release())
	}
	return b, nil
}

func (b *Broker) start(ctx context.Context) error {
	if err := b.open(); err != nil {
		return err
	}
	opts := []kfake.Opt{
		kfake.NumBrokers(1),
		kfake.WithLogger(logger{b.o.Log, &b.failure, b.beforeTimeout}),
		kfake.ListenFn(b.listen),
		kfake.EnableSASL(),
		kfake.Superuser(Mechanism, User, b.secret),
		kfake.MaxVersions(answeredVersions()),
		kfake.SleepOutOfOrder(),
		kfake.GroupMinSessionTimeout(time.Second),
		kfake.BrokerConfigs(map[string]string{
			"log.cleaner.backoff.ms":           never,
			"log.segment.bytes":                segmentBytes,
			"group.initial.rebalance.delay.ms": "0",
		}),
	}
	if b.o.HostUsers != "" {
		opts = append(opts, kfake.EnableACLs())
	}
	if b.o.Dir != "" {
		opts = append(opts, kfake.DataDir(b.data()))
	}
	cluster, err := kfake.NewCluster(opts...)
	if err != nil {
		return fmt.Errorf("starting the embedded broker on %s: %w", b.o.Listen, err)
	}
	b.cluster, b.addrs = cluster, cluster.ListenAddrs()
	var hold front.Hold
	if b.o.Dir != "" {
		if err := b.beginWriting(); err != nil {
			cluster.Close()
			return fmt.Errorf("preparing %s: %w", b.data(), err)
		}
		hold = b.durability.hold
	}
	b.guard()
	if err := b.front.Serve(hold); err != nil {
		cluster.Close()
		return fmt.Errorf("starting the embedded broker on %s: %w", b.o.Listen, err)
	}
	ctx, b.stop = context.WithCancel(context.WithoutCancel(ctx))
	if b.o.Dir != "" {
		b.done.Go(func() { b.durability.syncWhenWanted(ctx) })
		b.done.Go(func() { b.retain(ctx) })
		b.done.Go(func() { b.checkpoints(ctx) })
	}
	return nil
}

// answeredVersions returns the request versions of the latest Kafka, except for
// produce requests with topic IDs. kfake panics if two topics of such a request
// do not exist.
func answeredVersions() *kversion.Versions {
	v := kversion.Stable()
	v.SetMaxKeyVersion(kmsg.Produce.Int16(), 12)
	return v
}

// data returns the folder that kfake manages.
func (b *Broker) data() string { return disk.DataIn(b.o.Dir) }

// listen returns the front as kfake's listener.
func (b *Broker) listen(network, _ string) (net.Listener, error) {
	l, err := net.Listen(network, b.o.Listen)
	if err != nil {
		return nil, err
	}
	b.front = front.New(l, front.Options{
		Mechanism: Mechanism, Login: b.login(l.Addr()), HostUsers: b.o.HostUsers,
		Limits: b.o.limits, Registry: b.o.Registry, Log: b.o.Log, Failure: b.Err, TransactionOf: b.transactionOf,
	})
	return b.front, nil
}

// login explains how to authenticate. Clients that fail to authenticate get
// this text.
func (b *Broker) login(addr net.Addr) string {
	at := "only in the memory of that process"
	if path := b.SecretFile(); path != "" {
		at = "in " + path
	}
	return fmt.Sprintf("the broker at %s belongs to \"belfry up\". Log in as user %s with %s. The password is %s",
		addr, User, Mechanism, at)
}

// guard registers functions that see requests before the broker does. They run
// on the broker's goroutine.
func (b *Broker) guard() {
	observe := func(key kmsg.Key, see func(kmsg.Request) kmsg.Response) {
		b.cluster.ControlKey(key.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			b.cluster.KeepControl()
			resp := see(req)
			return resp, nil, resp != nil
		})
	}
	observe(kmsg.CreateTopics, boundTopics)
	observe(kmsg.CreatePartitions, boundPartitions)
	observe(kmsg.Fetch, keepAbortedTransactions)
	if b.o.Dir == "" {
		return
	}
	observe(kmsg.Produce, func(req kmsg.Request) kmsg.Response {
		b.idle.produce(req)
		produce := req.(*kmsg.ProduceRequest)
		isNeeded := func(t kmsg.ProduceRequestTopic) bool { return b.o.Dispensable == nil || !b.o.Dispensable(t.Topic) }
		return b.space.produce(produce, !slices.ContainsFunc(produce.Topics, isNeeded))
	})
	observe(kmsg.CreateTopics, b.space.createTopics)
	observe(kmsg.DescribeLogDirs, b.space.describeLogDirs)
	observe(kmsg.DescribeConfigs, b.files.describe)
	for _, key := range []kmsg.Key{kmsg.InitProducerID, kmsg.EndTxn, kmsg.JoinGroup, kmsg.OffsetCommit} {
		observe(key, b.space.coordinate)
	}
	observe(kmsg.TxnOffsetCommit, b.transactions.Offsets)
	observe(kmsg.EndTxn, b.prepareEnd)
	for _, key := range []kmsg.Key{kmsg.OffsetCommit, kmsg.OffsetDelete, kmsg.DeleteGroups, kmsg.DeleteRecords} {
		observe(key, b.prepareChange)
	}
}

// Addrs returns the addresses to connect to.
func (b *Broker) Addrs() []string { return b.addrs }

// EndsAtStart returns where the partitions of the data folder ended before the first request.
func (b *Broker) EndsAtStart() Offsets { return b.endsAtStart }

// Secret returns the password with which clients authenticate as User.
func (b *Broker) Secret() string { return b.secret }

// SecretFile returns the file that contains the secret, or "" if everything is
// in memory.
func (b *Broker) SecretFile() string {
	if b.o.Dir == "" {
		return ""
	}
	path := SecretIn(b.o.Dir)
	if abs, err := filepath.Abs(path); err == nil {
		path = abs
	}
	return path
}

// Accepting reports whether clients can connect. They cannot while the process
// has too many open files.
func (b *Broker) Accepting() bool { return b.front.Accepting() }

// ListenForHosts opens the listener for hosts. The broker must have Options.HostUsers.
func (b *Broker) ListenForHosts(ctx context.Context, o front.HostsOptions) (*front.HostListener, error) {
	return b.front.ListenForHosts(ctx, o)
}

// Close stops the broker and saves what it needs to start quickly. Further
// calls do nothing. After a failure of the disk, it saves nothing and returns that error.
func (b *Broker) Close() error {
	var err error
	b.close.Do(func() {
		close(b.closing)
		b.stop()
		b.done.Wait()
		if b.o.Dir != "" {
			b.checkpoint()
			b.restoreSizes()
		}
		for !b.tryCloseCluster() {
			clock.Sleep(context.Background(), time.Millisecond)
		}
		if b.o.Dir != "" {
			err = b.failure.check(b.markClean())
		}
		err = errors.Join(cmp.Or(b.Err(), err), b.release())
	})
	return err
}

func (b *Broker) release() error {
	if b.space != nil {
		b.space.aside.close()
	}
	if b.lock == nil {
		return nil
	}
	return b.lock.Release()
}

// logger passes on kfake's warnings and errors. Other messages are logged as
// debug.
type logger struct {
	log     *slog.Logger
	failure *diskFailure
	// beforeTimeout is called when a transaction has timed out. kfake has no other hook for that.
	beforeTimeout func()
}

// Logf implements kfake.Logger.
func (l logger) Logf(level kfake.LogLevel, format string, args ...any) {
	if strings.HasPrefix(format, "txn timeout abort") {
		l.beforeTimeout()
	}
	if l.failure.err() != nil { // every write repeats that error
		return
	}
	at := slog.LevelDebug
	switch level {
	case kfake.LogLevelError:
		at = slog.LevelError
	case kfake.LogLevelWarn:
		// kfake warns about a delay of a few milliseconds, which does not
		// matter here.
		if !strings.HasPrefix(format, "txn: EndTxn slow") {
			at = slog.LevelWarn
		}
	}
	if l.log.Enabled(context.Background(), at) {
		l.log.Log(context.Background(), at, "embedded broker: "+fmt.Sprintf(format, args...))
	}
}

// SecretIn returns the file in a data folder that contains the secret.
func SecretIn(dir string) string { return filepath.Join(dir, disk.SecretFile) }
