package broker

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka/broker/archive"
	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
)

func settleNever(context.Context, *Broker, time.Time) error { return errors.New("settled") }

func settleAtOnce(context.Context, *Broker, time.Time) error { return nil }

// onFirstWrite calls a function before it passes the first bytes on.
type onFirstWrite struct {
	io.Writer
	call func()
}

func (w *onFirstWrite) Write(p []byte) (int, error) {
	if w.call != nil {
		w.call()
		w.call = nil
	}
	return w.Writer.Write(p)
}

func backupOf(t *testing.T, b *Broker, history string) []byte {
	t.Helper()
	var file bytes.Buffer
	_, err := archive.Backup(limited(t), client(t, b), b.o.Dir, history, &file)
	require.NoError(t, err)
	return file.Bytes()
}

func restored(t *testing.T, file []byte) *Broker {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "data")
	kept, err := Restore(limited(t), bytes.NewReader(file), RestoreOptions{Dir: dir, Settle: settleAtOnce})
	require.NoError(t, err)
	require.Empty(t, kept)
	return start(t, Options{Dir: dir})
}

func TestBackupShowsOneInstant(t *testing.T) {
	b := start(t, Options{Dir: t.TempDir()})
	cl := client(t, b)
	names := []string{"x", "y", "z"}
	producer, err := txn.NewClient(options(b), "open")
	require.NoError(t, err)
	defer producer.Close()
	require.NoError(t, producer.BeginTransaction())
	for _, name := range names {
		create(t, cl, name, 1, nil)
		produce(t, cl, name, "a="+strings.Repeat("1", 100_000))
		produce(t, producer, name, "open=1")
		produce(t, cl, name, "b=2")
	}
	// The first bytes are written before the last topic is fetched.
	var file bytes.Buffer
	_, err = archive.Backup(limited(t), cl, b.o.Dir, "", &onFirstWrite{&file, func() {
		require.NoError(t, producer.EndTransaction(limited(t), kgo.TryCommit))
		for _, name := range names {
			produce(t, cl, name, "later=3")
		}
	}})
	require.NoError(t, err)

	again := restored(t, file.Bytes())
	require.Equal(t, b.Secret(), again.Secret())
	for _, name := range names {
		require.Len(t, contents(t, b, name), 4)
		produce(t, client(t, again), name, "new=4")
		require.Equal(t, []string{"2:b=2", "4:new=4"}, contents(t, again, name)[1:])
	}
}

func TestBackupKeepsOffsets(t *testing.T) {
	dir := t.TempDir()
	b := start(t, Options{Dir: dir})
	cl := client(t, b)
	create(t, cl, "compacted", 1, map[string]string{"cleanup.policy": "compact", "segment.bytes": "1"})
	create(t, cl, "expired", 1, nil)
	create(t, cl, "empty", 2, nil)
	create(t, cl, "large", 1, nil)
	plain, err := options(b).Client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	require.NoError(t, err)
	defer plain.Close()
	large := "k=" + strings.Repeat("v", 900_000)
	produce(t, plain, "compacted", "kept=1", large, large, "k=2", "last=3")
	for range archive.BackupFetch/len(large) + 2 {
		produce(t, plain, "large", large)
	}
	produce(t, cl, "expired", "a=1", "b=2")
	require.NoError(t, b.Close())
	b = start(t, Options{Dir: dir})
	require.Equal(t, []string{"0:kept=1", "3:k=2", "4:last=3"}, contents(t, b, "compacted"))
	_, err = kadm.NewClient(client(t, b)).DeleteRecords(limited(t), kadm.Offsets{"expired": {0: {Topic: "expired", At: 2}}})
	require.NoError(t, err)

	again := restored(t, backupOf(t, b, ""))
	for _, name := range []string{"compacted", "empty", "large"} {
		require.Equal(t, contents(t, b, name), contents(t, again, name), name)
	}
	produce(t, client(t, again), "expired", "c=3")
	require.Equal(t, []string{"2:c=3"}, contents(t, again, "expired"))

	_, err = archive.Backup(limited(t), client(t, again), dir, "", io.Discard)
	require.ErrorIs(t, err, archive.ErrOtherBroker)
}

// stoppedWithBackup returns a data folder with a history, and a backup of it without the last record.
func stoppedWithBackup(t *testing.T) (dir string, file []byte) {
	t.Helper()
	dir = t.TempDir()
	b := start(t, Options{Dir: dir})
	cl := client(t, b)
	create(t, cl, "x", 1, nil)
	produce(t, cl, "x", "a=1")
	history := filepath.Join(dir, archive.HistoryFile)
	require.NoError(t, archive.WritePrivate(history, strings.NewReader("earlier")))
	file = backupOf(t, b, history)
	produce(t, cl, "x", "b=2")
	require.NoError(t, os.WriteFile(history, []byte("later"), 0o600))
	require.NoError(t, b.Close())
	return dir, file
}

// rewritten returns a backup with a sound checksum in which change has had its way with each file.
func rewritten(t *testing.T, file []byte, change func(h *tar.Header, content []byte) []byte) []byte {
	t.Helper()
	frame, err := zstd.NewReader(bytes.NewReader(file))
	require.NoError(t, err)
	defer frame.Close()
	var out bytes.Buffer
	compressor, err := zstd.NewWriter(&out)
	require.NoError(t, err)
	from, to := tar.NewReader(frame), tar.NewWriter(compressor)
	for h, err := from.Next(); err == nil; h, err = from.Next() {
		content, err := io.ReadAll(from)
		require.NoError(t, err)
		content = change(h, content)
		h.Size = int64(len(content))
		require.NoError(t, to.WriteHeader(h))
		_, err = to.Write(content)
		require.NoError(t, err)
	}
	require.NoError(t, errors.Join(to.Close(), compressor.Close()))
	return out.Bytes()
}

func TestRestoreRefusesBadBackups(t *testing.T) {
	dir, file := stoppedWithBackup(t)
	before := filesOf(t, dir)
	restore := func(file []byte) error {
		_, err := Restore(limited(t), bytes.NewReader(file), RestoreOptions{Dir: dir, Replace: true, Settle: settleNever})
		return err
	}
	require.EqualError(t, restore(file), "settled")
	frame, err := zstd.NewReader(nil)
	require.NoError(t, err)
	defer frame.Close()
	tarball, err := frame.DecodeAll(file, nil)
	require.NoError(t, err)
	for at := range file {
		if at%16 != 0 && at < len(file)-8 {
			continue
		}
		require.ErrorIs(t, restore(file[:at]), archive.ErrBadBackup, "cut at %d", at)
		damaged := []byte(flipped(string(file), at, 3))
		// A match may point to other zeros, which changes nothing.
		if content, err := frame.DecodeAll(damaged, nil); err != nil || !bytes.Equal(content, tarball) {
			require.ErrorIs(t, restore(damaged), archive.ErrBadBackup, "damaged at %d", at)
		}
	}
	require.ErrorIs(t, restore(append(bytes.Clone(file), file...)), archive.ErrBadBackup)
	for _, name := range []string{"../outside", "/outside", "FORMAT", "kafka/partitions/x-0/../../../../0.dat", "kafka/partitions/y-0/0.dat"} {
		require.ErrorIs(t, restore(rewritten(t, file, func(h *tar.Header, content []byte) []byte {
			h.Name = strings.Replace(h.Name, archive.HistoryFile, name, 1)
			return content
		})), archive.ErrBadBackup, name)
	}
	require.ErrorContains(t, restore(rewritten(t, file, func(_ *tar.Header, content []byte) []byte {
		return bytes.Replace(content, []byte(`"format":`), []byte(`"format":99`), 1)
	})), "restore it with the release that wrote it")
	require.Equal(t, before, filesOf(t, dir))
}

func TestRestoreKeepsReplacedData(t *testing.T) {
	dir, file := stoppedWithBackup(t)
	o := RestoreOptions{Dir: dir, Settle: settleAtOnce}
	_, err := Restore(limited(t), bytes.NewReader(file), o)
	require.ErrorIs(t, err, ErrHasData)
	o.Replace = true
	kept, err := Restore(limited(t), bytes.NewReader(file), o)
	require.NoError(t, err)
	for folder, want := range map[string][]string{dir: {"earlier", "0:a=1"}, kept: {"later", "0:a=1", "1:b=2"}} {
		history, err := os.ReadFile(filepath.Join(folder, archive.HistoryFile))
		require.NoError(t, err)
		require.Equal(t, os.FileMode(0o600), mode(t, filepath.Join(folder, archive.HistoryFile)))
		b := start(t, Options{Dir: folder})
		require.Equal(t, want, append([]string{string(history)}, contents(t, b, "x")...))
		require.NoError(t, b.Close())
	}
}

func TestBackupKeepsGroupsAndMaxSize(t *testing.T) {
	b := start(t, Options{Dir: t.TempDir()})
	cl := client(t, b)
	create(t, cl, "ticks", 1, nil)
	produce(t, cl, "ticks", "a=1", "b=2")
	require.NoError(t, kadm.NewClient(cl).CommitAllOffsets(limited(t), "billing", kadm.Offsets{"ticks": {0: {Topic: "ticks", At: 1, Metadata: "mine"}}}))
	require.NoError(t, disk.WriteEntry(filepath.Join(b.o.Dir, disk.MaxSizeFile), 200<<20))

	again := restored(t, backupOf(t, b, ""))
	offsets, err := archive.GroupOffsets(limited(t), client(t, again))
	require.NoError(t, err)
	require.Equal(t, []archive.GroupOffset{{Group: "billing", Topic: "ticks", Offset: 1, Metadata: "mine"}}, offsets)
	require.EqualValues(t, 200<<20, disk.MaxSizeOf(again.o.Dir))
}
