package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
	"github.com/belfry-cron/belfry/internal/kafka/broker/repair"
)

// SalvageOptions are the options of Salvage.
type SalvageOptions struct {
	// Dir is the data folder.
	Dir string

	// Defaults returns the usual settings of the topics that were found. They are used
	// for topics whose settings are lost. It may be nil.
	Defaults func(found []string) []repair.Topic

	// Settle is called with a broker on the salvaged data, before that replaces the damaged
	// data. It deals with what the loss means to those who wrote the records.
	Settle func(ctx context.Context, b *Broker, damage []repair.Damage) error

	// Log may be nil.
	Log *slog.Logger
}

// Salvage replaces the data of a damaged folder by what is sound in it. It returns the
// damage, and the folder to which it has moved the damaged data, unchanged. Without
// damage it changes nothing. If it fails or is interrupted, it can be repeated.
func Salvage(ctx context.Context, o SalvageOptions) (damage []repair.Damage, kept string, err error) {
	if err := disk.CheckFolder(o.Dir); err != nil {
		return nil, "", err
	}
	l, err := disk.Acquire(o.Dir)
	if err != nil {
		return nil, "", err
	}
	defer func() { err = errors.Join(err, l.Release()) }()
	if err := repair.SyncAfterCrash(disk.DataIn(o.Dir), disk.Synced{}); err != nil {
		return nil, "", err
	}
	found, err := repair.Inspect(o.Dir, "", nil)
	if err != nil || len(found.Damage) == 0 {
		return nil, "", err
	}
	if err := l.Sign(); err != nil {
		return nil, "", err
	}
	if damage, err = o.build(ctx); err != nil {
		return nil, "", errors.Join(fmt.Errorf("salvaging %s: %w", o.Dir, err), os.RemoveAll(disk.SalvagingIn(o.Dir)))
	}
	kept = disk.DataIn(o.Dir) + ".damaged-" + time.Now().UTC().Format("20060102T150405.000Z")
	if err := os.Rename(disk.DataIn(o.Dir), kept); err != nil {
		return nil, "", err
	}
	return damage, kept, errors.Join(disk.RecoverSalvage(o.Dir), disk.StampFormat(o.Dir))
}

// build writes the salvaged data beside the damaged data.
func (o *SalvageOptions) build(ctx context.Context) ([]repair.Damage, error) {
	work := disk.SalvagingIn(o.Dir)
	if err := os.RemoveAll(work); err != nil {
		return nil, err
	}
	found, err := repair.Inspect(o.Dir, disk.DataIn(work), o.Defaults)
	if err != nil {
		return nil, err
	}
	b, err := Start(ctx, Options{Dir: work, Log: o.Log})
	if err != nil {
		return nil, err
	}
	return found.Damage, errors.Join(o.Settle(ctx, b, found.Damage), b.Close())
}
