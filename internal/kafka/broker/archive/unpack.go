package archive

import (
	"archive/tar"
	"context"
	"crypto/rand"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

// ErrBadBackup means that a file is no backup, or is cut off or damaged.
var ErrBadBackup = errors.New("the file is truncated, damaged, or not a Belfry backup")

// The limits of files in a backup that are read into memory, in bytes. A damaged backup can claim any size.
const (
	maxBackupHeader  = 16 << 20
	maxBackupSegment = 2*BackupFetch + 100<<20 // the largest request
)

// IsBackup reports whether a file begins like a backup.
func IsBackup(file io.Reader) bool {
	r, err := openBackup(file)
	if err == nil {
		r.frame.Close()
	}
	return err == nil
}

// backupReader reads a backup. All its errors wrap ErrBadBackup.
type backupReader struct {
	frame   *zstd.Decoder
	archive *tar.Reader
	header  Header
}

// badBackup does not wrap its cause, because an unexpected EOF would pass for an error of the network.
func badBackup(cause error) error { return fmt.Errorf("%w: %s", ErrBadBackup, cause.Error()) }

// openBackup reads the header. The caller must close the frame.
func openBackup(file io.Reader) (*backupReader, error) {
	frame, err := zstd.NewReader(file, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(backupWindow))
	if err != nil {
		return nil, badBackup(err)
	}
	r := &backupReader{frame: frame, archive: tar.NewReader(frame)}
	first, err := r.archive.Next()
	if err == nil && (first.Name != backupHeaderFile || first.Size > maxBackupHeader) {
		err = fmt.Errorf("it does not begin with %s", backupHeaderFile)
	}
	if err == nil {
		err = json.UnmarshalRead(r.archive, &r.header)
	}
	if err != nil {
		frame.Close()
		return nil, badBackup(err)
	}
	return r, nil
}

// Read reads the current file of the archive.
func (r *backupReader) Read(p []byte) (int, error) {
	n, err := r.archive.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = badBackup(err)
	}
	return n, err
}

// Unpack writes the files of a backup into the folder work, as a crash would leave them.
func Unpack(ctx context.Context, backup io.Reader, work string) (*Header, error) {
	r, err := openBackup(backup)
	if err != nil {
		return nil, err
	}
	defer r.frame.Close()
	if r.header.Format > disk.Format {
		return nil, fmt.Errorf("the backup has format %d, and this release reads up to %d; restore it with the release that wrote it", r.header.Format, disk.Format)
	}
	for ctx.Err() == nil {
		file, err := r.archive.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, badBackup(err)
		}
		name, err := filepath.Localize(file.Name)
		if err != nil || !r.header.allows(file) {
			return nil, badBackup(fmt.Errorf("it contains %.100q", file.Name))
		}
		if err := WritePrivate(filepath.Join(work, name), r); err != nil {
			return nil, err
		}
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	// The checksum follows the end of the archive.
	if _, err := io.ReadFull(r.frame, make([]byte, 1)); !errors.Is(err, io.EOF) {
		return nil, badBackup(errors.Join(errors.New("it does not end properly"), err))
	}
	return &r.header, writeCoordinator(disk.DataIn(work), r.header.Topics)
}

// allows reports whether Backup can have written a file.
func (h *Header) allows(file *tar.Header) bool {
	if file.Typeflag != tar.TypeReg {
		return false
	}
	if file.Name == disk.SecretFile || file.Name == HistoryFile {
		return true
	}
	dir := filepath.Dir(file.Name)
	number, err := strconv.ParseInt(dir[strings.LastIndexByte(dir, '-')+1:], 10, 32)
	return err == nil && file.Size <= maxBackupSegment && filepath.Ext(file.Name) == ".dat" && slices.ContainsFunc(h.Topics, func(t disk.TopicEntry) bool {
		return dir == disk.FileOf(disk.PartitionName(t.Name, int32(number)))
	})
}

// WritePrivate creates a private file and syncs it to disk.
func WritePrivate(path string, content io.Reader) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	if _, err = io.Copy(f, content); err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// writeCoordinator writes what kfake needs beside the segments: the topics, and no producers
// and groups. The topics get new IDs, so that nobody takes the copy for the original.
func writeCoordinator(data string, topics []disk.TopicEntry) error {
	for i := range topics {
		if topics[i].Partitions > disk.MaxPartitions {
			return badBackup(fmt.Errorf("topic %.100q has %d partitions", topics[i].Name, topics[i].Partitions))
		}
		topics[i].ID = make([]byte, 16)
		_, _ = rand.Read(topics[i].ID) // never fails
	}
	list, err := disk.Marshal(disk.TopicList{Version: 1, Topics: topics})
	for name, content := range map[string]string{disk.TopicsFile: string(list), disk.MetaFile: disk.NewMeta, disk.ProducersFile: "", disk.GroupsFile: ""} {
		err = errors.Join(err, WritePrivate(filepath.Join(data, name), strings.NewReader(content)))
	}
	return err
}

// Install moves the restored files from work into dir, and those in their way into a new folder,
// which it returns. After each step dir is usable: it has the old topics or, by RecoverSalvage,
// the new ones, and no history that belongs to the others.
func Install(work, dir string) (kept string, err error) {
	history := filepath.Dir(HistoryFile)
	if disk.Exists(disk.DataIn(dir)) || disk.Exists(filepath.Join(dir, history)) {
		kept = filepath.Join(dir, "replaced-"+time.Now().UTC().Format("20060102T150405.000Z"))
	}
	move := func(name, from, to string) {
		if err != nil || to == "" {
			return
		}
		if err = os.MkdirAll(to, 0o700); err == nil {
			err = os.Rename(filepath.Join(from, name), filepath.Join(to, name))
		}
		if errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
	}
	err = os.RemoveAll(disk.SalvagingIn(dir))
	move(history, dir, kept)
	move(disk.DataIn(""), work, disk.SalvagingIn(dir))
	move(disk.DataIn(""), dir, kept)
	if err == nil {
		err = errors.Join(disk.RecoverSalvage(dir), disk.StampFormat(dir))
	}
	disk.IgnoreInGit(dir)
	move(history, work, dir)
	move(disk.MaxSizeFile, work, dir)
	move(disk.SecretFile, dir, kept)
	move(disk.SecretFile, work, dir)
	return kept, errors.Join(err, disk.SyncPath(dir))
}
