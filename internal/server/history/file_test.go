package history

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/test/harness/platform"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// TestDamagedLayoutIsRebuilt flips bits that SQLite does not report as corruption.
func TestDamagedLayoutIsRebuilt(t *testing.T) {
	records := runsThat(t, "a", 10, run.StateSucceeded, 0)
	for name, flip := range map[string]func(raw []byte){
		"the file format":    func(raw []byte) { raw[47] ^= 0x10 },
		"a negative version": func(raw []byte) { raw[60] ^= 0x80 },
		"a lower version":    func(raw []byte) { raw[63] = 1 },
		"a column's name": func(raw []byte) {
			copy(raw, bytes.ReplaceAll(raw, []byte("n INTEGER NOT NULL) W"), []byte("o INTEGER NOT NULL) W")))
		},
	} {
		t.Run(name, func(t *testing.T) {
			o := Options{Path: filepath.Join(t.TempDir(), "h.db")}
			require.NoError(t, opened(t, o).Close())
			raw, err := os.ReadFile(o.Path)
			require.NoError(t, err)
			flip(raw)
			require.NoError(t, os.WriteFile(o.Path, raw, 0o600))

			d := opened(t, o)
			_, err = d.Fold(t.Context(), records)
			require.NoError(t, err)
			require.Equal(t, 10, count(t, d, "runs"))
			aside, err := filepath.Glob(o.Path + ".damaged-*")
			require.NoError(t, err)
			require.Len(t, aside, 1)
		})
	}
}

// TestPruningFreesAFullDisk fills a real disk, on which deleting needs space in the WAL too.
func TestPruningFreesAFullDisk(t *testing.T) {
	repo.Slow(t, "it fills a disk")
	dir, resize := platform.SmallDisk(t, "8m")
	d := opened(t, Options{Path: filepath.Join(dir, "h.db"), KeepFor: time.Hour})
	records := runsThat(t, "a", 6000, run.StateSucceeded, 0)
	_, err := d.Fold(t.Context(), records[:2000])
	require.NoError(t, err)
	_, err = d.Fold(t.Context(), records[2000:2002])
	require.NoError(t, err)
	require.ErrorIs(t, os.WriteFile(filepath.Join(dir, "other"), make([]byte, 8<<20), 0o600), unix.ENOSPC)
	for records = records[2002:]; err == nil; records = records[100:] {
		_, err = d.Fold(t.Context(), records[:100])
	}
	require.Contains(t, d.LastError(), "is full")

	pruneAll(t, d, day().AddDate(0, 1, 0))
	require.Zero(t, count(t, d, "runs"))
	_, err = d.Fold(t.Context(), records[:100])
	require.NoError(t, err)

	resize("100m")
	_, err = d.Fold(t.Context(), records)
	require.NoError(t, err, "with space, the file grows again")
}
