package fold

import (
	"context"
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/server/history/schema"
)

const (
	// lowSpace is the free space, in bytes, below which fitDisk acts. It is more than
	// the WAL holds between two checkpoints.
	lowSpace = 64 << 20
	// pruneSpace is left free for the WAL of a step of Prune.
	pruneSpace = 1 << 20
)

// fitDisk keeps pruning possible on a disk that is filling up. Deleting writes to the
// WAL, which SQLite reuses only after a checkpoint, and that fails for good if the WAL has
// new pages for which the disk has no room. So with little space left, fitDisk checkpoints
// before every transaction and lets the file grow only by what fits both into it and into the WAL.
func (w *Writer) fitDisk(ctx context.Context) {
	free, known := freeSpace(w.o.Path)
	low := known && free < lowSpace
	if !low && !w.limited {
		return
	}
	most := schema.MaxPages
	if low {
		// If this fails, the transaction may still fit into the WAL.
		_, _ = w.conn.ExecContext(ctx, "PRAGMA wal_checkpoint(PASSIVE)")
		var have, size int64
		w.Query("SELECT page_count, page_size FROM pragma_page_count, pragma_page_size").First(&have, &size)
		if w.Failed() {
			return
		}
		free, _ = freeSpace(w.o.Path)
		most = have + max(0, free-pruneSpace)/2/size
	}
	w.limited = low
	_, err := w.conn.ExecContext(ctx, fmt.Sprintf("PRAGMA max_page_count(%d)", most))
	w.Check(err)
}

// freeSpace returns the free bytes of the disk that contains path.
func freeSpace(path string) (free int64, known bool) {
	var stat unix.Statfs_t
	err := unix.Statfs(path, &stat)
	return int64(stat.Bavail * uint64(stat.Bsize)), err == nil
}
