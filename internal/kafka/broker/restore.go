package broker

import (
	"archive/tar"
	"context"
	"crypto/rand"
	"encoding/json"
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
)

// ErrBadBackup means that a file is no backup, or is cut off or damaged.
var ErrBadBackup = errors.New("the file is truncated, damaged, or not a Belfry backup")

// ErrHasData means that a restore would replace the data of a folder.
var ErrHasData = errors.New("the data folder already has data")

// The limits of files in a backup that are read into memory, in bytes.
const (
	maxBackupHeader  = 16 << 20
	maxBackupSegment = 2*backupFetch + maxFrame
)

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
	l, err := acquire(o.Dir)
	if err != nil {
		return "", err
	}
	work := filepath.Join(o.Dir, "restoring")
	defer func() { err = errors.Join(err, os.RemoveAll(work), l.release()) }()
	if exists(dataIn(o.Dir)) && !o.Replace {
		return "", fmt.Errorf("%w: choose a folder other than %s with --dir, or add --replace", ErrHasData, o.Dir)
	}
	if err := errors.Join(l.sign(), os.RemoveAll(work)); err != nil {
		return "", err
	}
	header, err := unpack(ctx, backup, work)
	if err == nil && header.MaxSize > 0 {
		err = writeEntry(filepath.Join(work, maxSizeFile), header.MaxSize)
	}
	if err != nil {
		return "", err
	}
	b, err := Start(ctx, Options{Dir: work})
	if errors.Is(err, ErrDamaged) {
		return "", fmt.Errorf("%w: its segments are damaged", ErrBadBackup)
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
	return install(work, o.Dir)
}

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
	header  backupHeader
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
		err = json.NewDecoder(r.archive).Decode(&r.header)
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

// unpack writes the files of a backup into the folder work, as a crash would leave them.
func unpack(ctx context.Context, backup io.Reader, work string) (*backupHeader, error) {
	r, err := openBackup(backup)
	if err != nil {
		return nil, err
	}
	defer r.frame.Close()
	if r.header.Format > format {
		return nil, fmt.Errorf("the backup has format %d, and this release reads up to %d; restore it with the release that wrote it", r.header.Format, format)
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
		if err := writePrivate(filepath.Join(work, name), r); err != nil {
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
	return &r.header, writeCoordinator(dataIn(work), r.header.Topics)
}

// allows reports whether Backup can have written a file.
func (h *backupHeader) allows(file *tar.Header) bool {
	if file.Typeflag != tar.TypeReg {
		return false
	}
	if file.Name == secretFile || file.Name == HistoryFile {
		return true
	}
	dir := filepath.Dir(file.Name)
	number, err := strconv.ParseInt(dir[strings.LastIndexByte(dir, '-')+1:], 10, 32)
	return err == nil && file.Size <= maxBackupSegment && filepath.Ext(file.Name) == ".dat" && slices.ContainsFunc(h.Topics, func(t topicEntry) bool {
		return dir == fileOf(partitionName(t.Name, int32(number)))
	})
}

// writePrivate creates a private file and syncs it to disk.
func writePrivate(path string, content io.Reader) error {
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
func writeCoordinator(data string, topics []topicEntry) error {
	for i := range topics {
		if topics[i].Partitions > maxPartitions {
			return badBackup(fmt.Errorf("topic %.100q has %d partitions", topics[i].Name, topics[i].Partitions))
		}
		topics[i].ID = make([]byte, 16)
		_, _ = rand.Read(topics[i].ID) // never fails
	}
	list, err := json.Marshal(topicList{Version: 1, Topics: topics})
	for name, content := range map[string]string{topicsFile: string(list), metaFile: newMeta, producersFile: "", groupsFile: ""} {
		err = errors.Join(err, writePrivate(filepath.Join(data, name), strings.NewReader(content)))
	}
	return err
}

// install moves the restored files from work into dir, and those in their way into a new folder,
// which it returns. After each step dir is usable: it has the old topics or, by recoverSalvage,
// the new ones, and no history that belongs to the others.
func install(work, dir string) (kept string, err error) {
	history := filepath.Dir(HistoryFile)
	if exists(dataIn(dir)) || exists(filepath.Join(dir, history)) {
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
	err = os.RemoveAll(salvagingIn(dir))
	move(history, dir, kept)
	move(dataIn(""), work, salvagingIn(dir))
	move(dataIn(""), dir, kept)
	if err == nil {
		err = errors.Join(recoverSalvage(dir), stampFormat(dir))
	}
	IgnoreInGit(dir)
	move(history, work, dir)
	move(maxSizeFile, work, dir)
	move(secretFile, dir, kept)
	move(secretFile, work, dir)
	return kept, errors.Join(err, syncPath(dir))
}
