package archive

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

// A backup is a tar archive in one Zstandard frame, whose checksum covers all of it. Its first
// file is backupHeaderFile. The others have their paths in a data folder: the secret, the
// segments, and the history.
const (
	backupHeaderFile = "belfry-backup.json"
	// HistoryFile is the path of the server's history within a data folder.
	HistoryFile = "server/history.db"

	// BackupFetch is how much of a partition goes into one segment of a backup, in bytes.
	BackupFetch = 16 << 20
	// backupWindow is the window of the compression, and so the memory that reading needs.
	backupWindow = 8 << 20
)

// Header is the content of backupHeaderFile.
type Header struct {
	Format int               `json:"format"` // of the data folder
	At     time.Time         `json:"at"`
	Topics []disk.TopicEntry `json:"topics"`
	// Backups of release 0.3 lack these two, and that release ignores them.
	Offsets []GroupOffset `json:"offsets,omitempty"`
	MaxSize int64         `json:"max_bytes,omitzero"`
}

// Backup writes a backup of the data folder dir, to whose running broker cl is connected, and
// returns the instant that it shows. history is a copy of the history from before this call, or "".
// The caller must have called PauseCleaner.
//
// It fetches the batches like any consumer, because the files change under a reader. The broker
// answers one request at a time, so the end offsets of one answer are what a crash at that instant
// would leave. As after a crash, Restore aborts the transactions that were open.
func Backup(ctx context.Context, cl *kgo.Client, dir, history string, to io.Writer) (at time.Time, err error) {
	topics, err := disk.ReadTopics(disk.DataIn(dir))
	if err != nil {
		return at, err
	}
	offsets, err := GroupOffsets(ctx, cl) // before the ends, so that none is beyond them
	if err != nil {
		return at, err
	}
	offsets = slices.DeleteFunc(offsets, func(o GroupOffset) bool {
		return !slices.ContainsFunc(topics, func(t disk.TopicEntry) bool { return t.Name == o.Topic && o.Partition < t.Partitions })
	})
	admin := kadm.NewClient(cl)
	starts, err := admin.ListStartOffsets(ctx)
	if err != nil {
		return at, fmt.Errorf("finding the starts of the topics: %w", err)
	}
	ends, err := admin.ListEndOffsets(ctx)
	if err = errors.Join(err, starts.Error(), ends.Error()); err != nil {
		return at, fmt.Errorf("finding the ends of the topics: %w", err)
	}
	compressor, err := zstd.NewWriter(to, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(backupWindow), zstd.WithEncoderConcurrency(1))
	if err != nil {
		return at, err
	}
	w := &backupWriter{cl: cl, archive: tar.NewWriter(compressor), at: time.Now().UTC(), starts: starts, ends: ends}
	header, err := disk.Marshal(Header{Format: disk.Format, At: w.at, Topics: topics, Offsets: offsets, MaxSize: disk.MaxSizeOf(dir)})
	if err != nil {
		return at, err
	}
	if len(header) > maxBackupHeader {
		return at, fmt.Errorf("the list of topics and offsets has %d bytes, and at most %d can be restored; delete unused consumer groups", len(header), maxBackupHeader)
	}
	if err := errors.Join(w.add(backupHeaderFile, header), w.addFile(disk.SecretFile, filepath.Join(dir, disk.SecretFile))); err != nil {
		return at, err
	}
	for _, t := range topics {
		for number := range t.Partitions {
			if err := w.addPartition(ctx, &t, number); err != nil {
				return at, fmt.Errorf("topic %s, partition %d: %w", t.Name, number, err)
			}
		}
	}
	if history != "" {
		if err := w.addFile(HistoryFile, history); err != nil {
			return at, err
		}
	}
	return w.at, errors.Join(w.archive.Close(), compressor.Close())
}

// backupWriter writes the files of one backup.
type backupWriter struct {
	cl           *kgo.Client
	archive      *tar.Writer
	at           time.Time
	starts, ends kadm.ListedOffsets
}

func (w *backupWriter) begin(name string, size int64) error {
	return w.archive.WriteHeader(&tar.Header{Name: name, Size: size, Mode: 0o600, ModTime: w.at})
}

func (w *backupWriter) add(name string, content []byte) error {
	if err := w.begin(name, int64(len(content))); err != nil {
		return err
	}
	_, err := w.archive.Write(content)
	return err
}

func (w *backupWriter) addFile(name, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if err := w.begin(name, info.Size()); err != nil {
		return err
	}
	_, err = io.Copy(w.archive, f)
	return err
}

// addPartition writes a segment for each fetch. Fillers take the place of offsets that
// were compacted or have expired, so that no segment begins after a gap.
func (w *backupWriter) addPartition(ctx context.Context, t *disk.TopicEntry, number int32) error {
	start, _ := w.starts.Lookup(t.Name, number)
	end, ok := w.ends.Lookup(t.Name, number)
	if !ok {
		return ErrOtherBroker
	}
	p := disk.Partition{Dir: disk.FileOf(disk.PartitionName(t.Name, number))}
	// Without a batch, the offsets of the partition would start again at 0.
	for next := max(0, min(start.Offset, end.Offset-1)); next < end.Offset; {
		fetched, err := w.fetch(ctx, t, number, next)
		if err != nil {
			return err
		}
		var segment []disk.Batch
		fill := func(until int64) {
			for next < until {
				segment = append(segment, disk.Filler(next, int32(min(until-next, math.MaxInt32))))
				next = segment[len(segment)-1].NextOffset()
			}
		}
		batches, _ := disk.Split(fetched.RecordBatches)
		for _, b := range batches {
			if fill(min(b.FirstOffset(), end.Offset)); next < end.Offset {
				segment, next = append(segment, b), b.NextOffset()
			}
		}
		if len(batches) == 0 {
			fill(min(fetched.LogStartOffset, end.Offset))
		}
		if len(segment) == 0 {
			return fmt.Errorf("offset %d is unreadable; stop \"belfry up\" and run \"belfry salvage\"", next)
		}
		if err := w.add(filepath.ToSlash(p.Path(segment[0].FirstOffset(), ".dat")), slices.Concat(segment...)); err != nil {
			return err
		}
	}
	return nil
}

// ErrOtherBroker is possible because a restored folder has the secret of its original.
var ErrOtherBroker = errors.New("the broker belongs to another data folder; check --listen")

// fetch returns the batches of a partition from an offset on, or none if that has expired.
func (w *backupWriter) fetch(ctx context.Context, t *disk.TopicEntry, number int32, offset int64) (*kmsg.FetchResponseTopicPartition, error) {
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.Partition, partition.FetchOffset, partition.PartitionMaxBytes = number, offset, BackupFetch
	req := kmsg.NewPtrFetchRequest()
	req.MaxBytes = BackupFetch
	req.MaxWaitMillis = int32(time.Minute.Milliseconds()) // without MinBytes, only the client's timeout
	req.Topics = []kmsg.FetchRequestTopic{{Topic: t.Name, TopicID: [16]byte(t.ID), Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	resp, err := req.RequestWith(ctx, w.cl.SeedBrokers()[0])
	if err != nil {
		return nil, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return nil, errors.Join(errors.New("the broker's answer lacks the partition"), kerr.ErrorForCode(resp.ErrorCode))
	}
	fetched := &resp.Topics[0].Partitions[0]
	switch err := kerr.ErrorForCode(fetched.ErrorCode); {
	case errors.Is(err, kerr.UnknownTopicID):
		return nil, ErrOtherBroker
	case err != nil && !errors.Is(err, kerr.OffsetOutOfRange):
		return nil, err
	}
	return fetched, nil
}
