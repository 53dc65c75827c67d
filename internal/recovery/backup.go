package recovery

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/internal/kafka/broker/archive"
	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// BackedUp describes a backup.
type BackedUp struct {
	File  string    `json:"file"`
	Bytes int64     `json:"bytes"`
	At    time.Time `json:"at"`
}

// Backup writes the data folder of an Up into a file that only its owner can read. If the Up is
// running, its broker is at one of the addresses. An earlier backup of that name stays until the
// new one is complete.
func Backup(ctx context.Context, dir string, addresses []string, file string) (done BackedUp, err error) {
	if err := errors.Join(disk.CheckFolder(dir), checkReplaceable(file)); err != nil {
		return done, err
	}
	o := kafka.Options{SASL: kafka.SASL{Mechanism: broker.Mechanism, User: broker.User, PasswordFile: broker.SecretIn(dir)}}
	switch b, started := broker.Start(ctx, broker.Options{Dir: dir}); {
	case started == nil:
		defer func() { err = errors.Join(err, b.Close()) }()
		o = OptionsFor(b)
	case !errors.Is(started, disk.ErrInUse):
		return done, started
	default:
		if o.Brokers, err = firstAnswering(ctx, o, addresses); err != nil {
			// The advice for an unreachable Kafka does not apply.
			return done, fmt.Errorf("%s is in use, but its broker does not answer at %s; pass the --listen of \"belfry up\": %s", dir, strings.Join(addresses, " or "), err.Error())
		}
	}
	return writeBackup(ctx, o, dir, file)
}

// firstAnswering returns the first address at which a broker accepts the login of o. It tries one at a time,
// because another Kafka at one of them would refuse the login.
func firstAnswering(ctx context.Context, o kafka.Options, addresses []string) (brokers []string, err error) {
	for _, address := range addresses {
		o.Brokers = []string{address}
		err = kafka.Await(ctx, o, runningWait, slog.New(slog.DiscardHandler))
		if err == nil {
			break
		}
	}
	return o.Brokers, err
}

// runningWait is how long Backup waits for the broker of a running Up.
const runningWait = 5 * time.Second

// checkReplaceable refuses a file that exists and is neither empty nor a backup.
func checkReplaceable(file string) error {
	info, err := os.Lstat(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if info.Mode().IsRegular() {
		f, err := os.Open(file)
		if err != nil {
			return err
		}
		defer func() { _ = f.Close() }()
		if info.Size() == 0 || archive.IsBackup(f) {
			return nil
		}
	}
	return fmt.Errorf("%s exists and is not a backup; choose another name", file)
}

// writeBackup copies the history before the topics, so that it has read nothing that they lack.
func writeBackup(ctx context.Context, o kafka.Options, dir, file string) (done BackedUp, err error) {
	resume, err := broker.PauseCleaner(dir)
	if err != nil {
		return done, err
	}
	defer resume()
	f, remove, err := newPartial(file)
	if err != nil {
		return done, fmt.Errorf("writing beside %s: %w", file, err)
	}
	defer remove()
	original, copied := filepath.Join(dir, archive.HistoryFile), ""
	if _, err := os.Stat(original); !errors.Is(err, fs.ErrNotExist) {
		copied = f.Name() + historySuffix
		if err := os.WriteFile(copied, nil, 0o600); err != nil {
			return done, err
		}
		if err := history.Copy(ctx, original, copied); err != nil {
			return done, err
		}
	}
	cl, err := o.Client()
	if err != nil {
		return done, err
	}
	defer cl.Close()
	at, err := archive.Backup(ctx, cl, dir, copied, f)
	if err != nil {
		return done, fmt.Errorf("writing %s: %w", file, err)
	}
	info, err := f.Stat()
	if err != nil {
		return done, err
	}
	return BackedUp{File: file, Bytes: info.Size(), At: at}, publish(f, file)
}

// publish gives a complete file its name, durably.
func publish(f *os.File, name string) error {
	if err := f.Sync(); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), name); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(name))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// Restored says what Restore has decided.
type Restored struct {
	// At is the instant of the backup. No due time up to ResetAt runs any more.
	At      time.Time `json:"at"`
	ResetAt time.Time `json:"reset_at"`
	// Copy is the folder with the data that was replaced.
	Copy string `json:"copy,omitempty"`
	// Topics are the users' own, and Groups the consumer groups that have offsets in them.
	Topics []string `json:"own_topics,omitempty"`
	Groups []string `json:"own_groups,omitempty"`
	// MaxSize is the limit of the folder in bytes, or 0 if it has none yet.
	MaxSize int64 `json:"max_bytes,omitzero"`
	ResetReport
}

// Restore makes the data folder of an Up from a backup, in such a way that no run is repeated.
func Restore(ctx context.Context, file, dir string, replace bool) (done Restored, err error) {
	switch m, err := ReadMove(dir); {
	case err != nil:
		return done, err
	case m != nil:
		return done, fmt.Errorf("the jobs of %s have moved to %s, and would run in both places; "+
			"if they run there no longer, restore into another folder", dir, m.To)
	}
	f, err := os.Open(file)
	if err != nil {
		return done, err
	}
	defer func() { _ = f.Close() }()
	done.Copy, err = broker.Restore(ctx, f, broker.RestoreOptions{Dir: dir, Replace: replace, Settle: done.settle})
	done.MaxSize = disk.MaxSizeOf(dir)
	if errors.Is(err, archive.ErrBadBackup) {
		err = fmt.Errorf("%s: %w\nNo data in %s was changed; use another backup", file, err, dir)
	}
	return done, err
}

// settle is the Settle of broker.RestoreOptions.
func (r *Restored) settle(ctx context.Context, b *broker.Broker, at time.Time) error {
	r.At, r.ResetAt = at, time.Now().UTC()
	if r.ResetAt.Before(at) {
		return fmt.Errorf("the backup is from %s, and the clock of this host says %s, so due times would run again; set the clock",
			at.Format(time.RFC3339), r.ResetAt.Format(time.RFC3339))
	}
	o := OptionsFor(b)
	cl, all, err := openInstallations(ctx, o)
	if err != nil {
		return err
	}
	defer cl.Close()
	admin := kadm.NewClient(cl)
	ends, err := admin.ListEndOffsets(ctx)
	if err != nil {
		return err
	}
	for _, names := range all {
		if err := Reset(ctx, ResetOptions{Kafka: o, Names: names, Cause: CauseRestored, Now: r.ResetAt}, &r.ResetReport); err != nil {
			return err
		}
		// The notices of a backup were delivered after it at the latest.
		if notices, ok := ends.Offsets()[names.Notices()]; ok {
			if err := admin.CommitAllOffsets(ctx, names.NoticesGroup(), kadm.Offsets{names.Notices(): notices}); err != nil {
				return fmt.Errorf("skipping the notices: %w", err)
			}
		}
	}
	r.Topics, r.Groups, err = foreign(ctx, cl, all...)
	return err
}
