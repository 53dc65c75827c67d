package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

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

	// SyncWrites makes the broker sync every record to disk before it
	// acknowledges it. The data then survives a power cut. This costs two
	// fsyncs per batch.
	SyncWrites bool

	// Durable, if set, selects the writes that must survive a power cut even without SyncWrites. Before the broker
	// acknowledges such a write, or the commit of its transaction, it syncs everything that it has written so far.
	// That leaves out the topics for which Bulk is true. Bulk may be nil.
	Durable func(Write) bool
	Bulk    func(topic string) bool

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
	journal *repair.Journal
	commits *repair.CommitLog // nil unless only durable writes are synced
	space   *space
	synced  disk.Synced
	stop    context.CancelFunc
	done    sync.WaitGroup
	close   sync.Once
	addrs   []string

	durability  *durability
	unjournaled failureTime

	lastCheckpoint atomic.Pointer[disk.Checkpoint]
	cleaning       sync.Mutex       // held during a step
	erased         map[string]int64 // bounds.erased by the partition's folder; guarded by cleaning
	idle           idleProducers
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
	b := &Broker{o: o, idle: idleProducers{since: map[int64]time.Time{}}}
	if err := b.start(ctx); err != nil {
		return nil, errors.Join(err, b.release())
	}
	return b, nil
}

func (b *Broker) start(ctx context.Context) error {
	if err := b.open(); err != nil {
		return err
	}
	opts := []kfake.Opt{
		kfake.NumBrokers(1),
		kfake.WithLogger(logger{b.o.Log}),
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
		if b.o.SyncWrites {
			opts = append(opts, kfake.SyncWrites())
		}
	}
	cluster, err := kfake.NewCluster(opts...)
	if err != nil {
		return fmt.Errorf("starting the embedded broker on %s: %w", b.o.Listen, err)
	}
	b.cluster, b.addrs = cluster, cluster.ListenAddrs()
	var hold front.Hold
	if b.o.Dir != "" && b.o.Durable != nil && !b.o.SyncWrites {
		b.commits, err = repair.NewCommitLog(b.data(), b.positions)
		if err != nil {
			cluster.Close()
			return fmt.Errorf("preparing %s: %w", b.data(), err)
		}
		b.durability = newDurability(b)
		hold = b.durability.examine
	}
	b.guard()
	if err := b.front.Serve(hold); err != nil {
		cluster.Close()
		return fmt.Errorf("starting the embedded broker on %s: %w", b.o.Listen, err)
	}
	ctx, b.stop = context.WithCancel(context.WithoutCancel(ctx))
	if b.o.Dir != "" {
		b.checkpoint()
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
		Limits: b.o.limits, Registry: b.o.Registry, Log: b.o.Log, TransactionOf: b.transactionOf,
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

// open locks the data folder and prepares it.
func (b *Broker) open() error {
	var err error
	if b.o.Dir == "" {
		b.secret, err = disk.NewSecret()
		return err
	}
	if b.lock, err = disk.Acquire(b.o.Dir); err != nil {
		return err
	}
	found, err := repair.Inspect(b.o.Dir, "", nil)
	if err != nil {
		return err
	}
	if len(found.Damage) > 0 {
		return repair.Damaged(b.o.Dir, found.Damage)
	}
	if err := errors.Join(b.lock.Sign(), disk.StampFormat(b.o.Dir)); err != nil {
		return err
	}
	disk.IgnoreInGit(b.o.Dir)
	if b.secret, err = disk.OpenSecret(b.o.Dir); err != nil {
		return err
	}
	b.synced = disk.Synced{}
	if found.Manifest != nil {
		if err := b.synced.Update(b.data(), func(string) error { return nil }); err != nil {
			return err
		}
	} else if err := disk.RemoveSnapshots(b.data()); err != nil {
		return err
	}
	begin := time.Now()
	repaired, err := repair.Run(b.data(), found.Checkpoint, time.Now())
	if err != nil {
		return fmt.Errorf("repairing %s: %w", b.data(), err)
	}
	if repaired.Any() {
		b.o.Log.Warn("the broker was not shut down properly; its data has been repaired", "committed", repaired.Committed,
			"aborted", repaired.Aborted, "bytes_cut", repaired.Cut, "partitions_rolled_back", repaired.RolledBack, "took", time.Since(begin))
	}
	// Otherwise the broker would use the previous secret.
	if err := disk.RemoveIfExists(filepath.Join(b.data(), "sasl.json")); err != nil {
		return err
	}
	if err := b.prepareLogs(); err != nil {
		return fmt.Errorf("preparing %s: %w", b.data(), err)
	}
	// The space counts only now, since compacting may have made some.
	if b.space, err = newSpace(b.o.Dir, b.o.Reserve, b.o.Log); err != nil {
		return err
	}
	b.journal, err = repair.OpenJournal(b.data(), b.o.SyncWrites)
	return err
}

// prepareLogs keeps the memory low with which kfake loads the repaired partitions.
func (b *Broker) prepareLogs() error {
	if err := b.synced.Update(b.data(), disk.SyncPath); err != nil {
		return err
	}
	for _, name := range []string{repair.CommitLogFile, repair.SyncedEntryFile} {
		if err := disk.RemoveIfExists(filepath.Join(b.data(), name)); err != nil {
			return err
		}
	}
	if err := disk.Compact(b.data(), time.Now(), b.o.Log); err != nil {
		return err
	}
	if err := disk.EachLog(b.data(), func(_ *disk.TopicEntry, p *disk.Partition) error { return p.WriteSnapshot() }); err != nil {
		b.o.Log.Warn("cannot index the data folder, so this start takes more memory than usual", "error", err)
	}
	return nil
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
		return b.space.produce(req)
	})
	observe(kmsg.CreateTopics, b.space.createTopics)
	observe(kmsg.DescribeLogDirs, b.space.describeLogDirs)
	observe(kmsg.TxnOffsetCommit, b.journal.Offsets)
	observe(kmsg.EndTxn, b.prepareEnd)
	if b.commits == nil {
		return
	}
	for _, key := range []kmsg.Key{kmsg.OffsetCommit, kmsg.OffsetDelete, kmsg.DeleteGroups, kmsg.DeleteRecords} {
		observe(key, func(req kmsg.Request) kmsg.Response {
			_ = b.commits.Append(repair.EntryFor(req)) // deleting must work on a full disk; the next commit reports the error
			return nil
		})
	}
}

// Addrs returns the addresses to connect to.
func (b *Broker) Addrs() []string { return b.addrs }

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
// calls do nothing.
func (b *Broker) Close() error {
	var err error
	b.close.Do(func() {
		b.stop()
		b.done.Wait()
		if b.o.Dir != "" {
			b.checkpoint()
			b.restoreSizes()
		}
		b.cluster.Close()
		if b.o.Dir != "" {
			err = b.markClean()
		}
		err = errors.Join(err, b.release())
	})
	return err
}

func (b *Broker) release() error {
	var errs []error
	if b.journal != nil {
		errs = append(errs, b.journal.Close())
	}
	if b.lock != nil {
		errs = append(errs, b.lock.Release())
	}
	return errors.Join(errs...)
}

// logger passes on kfake's warnings and errors. Other messages are logged as
// debug.
type logger struct{ log *slog.Logger }

// Logf implements kfake.Logger.
func (l logger) Logf(level kfake.LogLevel, format string, args ...any) {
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
