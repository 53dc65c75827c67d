package broker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/belfry-cron/belfry/internal/kafka/broker/archive"
	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

// ErrHasData means that a restore would replace the data of a folder.
var ErrHasData = errors.New("the data folder already has data")

// RestoreOptions are the options of Restore.
type RestoreOptions struct {
	// Dir is the data folder, which is created if necessary.
	Dir string
	// Replace allows Dir to have data.
	Replace bool

	// Settle is called with a broker on the restored data, before that gets its place in Dir,
	// and with the instant of the backup. It deals with what has happened since.
	Settle func(ctx context.Context, b *Broker, at time.Time) error
}

// Restore makes a data folder from a backup. It returns the folder to which it has moved
// the data that was there, or "". It moves nothing before it has checked the whole backup
// and Settle has succeeded. If it fails or is interrupted, it can be repeated.
func Restore(ctx context.Context, backup io.Reader, o RestoreOptions) (kept string, err error) {
	l, err := disk.Acquire(o.Dir)
	if err != nil {
		return "", err
	}
	work := filepath.Join(o.Dir, "restoring")
	defer func() { err = errors.Join(err, os.RemoveAll(work), l.Release()) }()
	if disk.Exists(disk.DataIn(o.Dir)) && !o.Replace {
		return "", fmt.Errorf("%w: choose a folder other than %s with --dir, or add --replace", ErrHasData, o.Dir)
	}
	if err := errors.Join(l.Sign(), os.RemoveAll(work)); err != nil {
		return "", err
	}
	header, err := archive.Unpack(ctx, backup, work)
	if err == nil && header.MaxSize > 0 {
		err = disk.WriteEntry(filepath.Join(work, disk.MaxSizeFile), header.MaxSize)
	}
	if err != nil {
		return "", err
	}
	b, err := Start(ctx, Options{Dir: work})
	if errors.Is(err, disk.ErrDamaged) {
		return "", fmt.Errorf("%w: its segments are damaged", archive.ErrBadBackup)
	}
	if err != nil {
		return "", err
	}
	if err = b.commitOffsets(ctx, header.Offsets); err == nil {
		err = o.Settle(ctx, b, header.At)
	}
	if err := errors.Join(err, b.Close()); err != nil {
		return "", err
	}
	return archive.Install(work, o.Dir)
}

// commitOffsets sets the offsets of groups that have no members.
func (b *Broker) commitOffsets(ctx context.Context, all []archive.GroupOffset) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addrs()...), kgo.DisableClientMetrics(), kgo.SASL(scram.Auth{User: User, Pass: b.Secret()}.AsSha256Mechanism()))
	if err != nil {
		return err
	}
	defer cl.Close()
	byGroup := map[string]kadm.OffsetsList{}
	for _, o := range all {
		byGroup[o.Group] = append(byGroup[o.Group], kadm.Offset{Topic: o.Topic, Partition: o.Partition, At: o.Offset, LeaderEpoch: -1, Metadata: o.Metadata})
	}
	for group, offsets := range byGroup {
		if err := kadm.NewClient(cl).CommitAllOffsets(ctx, group, offsets.Offsets()); err != nil {
			return fmt.Errorf("restoring the offsets of group %.100q: %w", group, err)
		}
	}
	return nil
}
