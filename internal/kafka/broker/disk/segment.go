package disk

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The format in which kfake stores a partition (persist.go at the pinned
// commit). <base>.dat contains record batches as in the protocol, and
// <base>.idx an entry of 15 bytes for each. kfake uses the index to find
// batches of transactions, although it writes the index after the batch.
const (
	IndexEntrySize = 15
	BatchHeader    = 61 // bytes of a batch before its records
	AttrCodec      = 0x07
	attrControl    = 0x20
	AttrTxn        = 0x10
)

// Castagnoli returns the CRC that batches and entries use.
func Castagnoli(p []byte) uint32 { return crc32.Checksum(p, crc32.MakeTable(crc32.Castagnoli)) }

// Batch is a record batch with its header.
type Batch []byte

// FirstOffset returns the offset at which the batch begins.
func (b Batch) FirstOffset() int64 { return int64(binary.BigEndian.Uint64(b)) }

// LeaderEpoch returns the epoch of the partition's leader.
func (b Batch) LeaderEpoch() int32 { return int32(binary.BigEndian.Uint32(b[12:])) }

// Attributes returns the codec and the flags.
func (b Batch) Attributes() int16 { return int16(binary.BigEndian.Uint16(b[21:])) }

// NextOffset returns the offset after the batch.
func (b Batch) NextOffset() int64 {
	return b.FirstOffset() + int64(binary.BigEndian.Uint32(b[23:])) + 1
}

// FirstTimestamp returns the time of the first record, in milliseconds since 1970.
func (b Batch) FirstTimestamp() int64 { return int64(binary.BigEndian.Uint64(b[27:])) }

// MaxTimestamp returns the latest time of a record, in milliseconds since 1970.
func (b Batch) MaxTimestamp() int64 { return int64(binary.BigEndian.Uint64(b[35:])) }

// PID returns the ID of the producer, or -1.
func (b Batch) PID() int64 { return int64(binary.BigEndian.Uint64(b[43:])) }

// Epoch returns the epoch of the producer.
func (b Batch) Epoch() int16 { return int16(binary.BigEndian.Uint16(b[51:])) }

// FirstSequence returns the producer's number of the first record, or -1.
func (b Batch) FirstSequence() int32 {
	return int32(binary.BigEndian.Uint32(b[53:]))
}

// Records returns the number of records.
func (b Batch) Records() int32 { return int32(binary.BigEndian.Uint32(b[57:])) }

// Control reports whether the batch is the marker of a transaction.
func (b Batch) Control() bool { return b.Attributes()&attrControl != 0 }

// Transactional reports whether the batch depends on a transaction marker.
func (b Batch) Transactional() bool { return b.Attributes()&AttrTxn != 0 && !b.Control() }

// Commits reports whether a control batch is a commit marker.
func (b Batch) Commits() bool {
	var r kmsg.Record
	if err := r.ReadFrom(b[BatchHeader:]); err != nil || len(r.Key) < 4 {
		return false
	}
	return binary.BigEndian.Uint16(r.Key[2:]) == 1
}

// Intact reports whether b matches its CRC. That does not cover the offset, the
// length, the leader epoch and the magic byte.
func (b Batch) Intact() bool {
	return len(b) >= BatchHeader && Castagnoli(b[21:]) == binary.BigEndian.Uint32(b[17:])
}

// DeclaredBatch returns the size of the batch that raw begins with, according to
// its header. It is more than len(raw) if raw is too short.
func DeclaredBatch(raw []byte) int {
	if len(raw) < BatchHeader {
		return BatchHeader
	}
	return 12 + int(binary.BigEndian.Uint32(raw[8:]))
}

// SoundBatch returns the size of the batch that raw begins with, or 0 if there
// is no sound one.
func SoundBatch(raw []byte) int {
	n := DeclaredBatch(raw)
	if n > len(raw) || raw[16] != 2 || !Batch(raw[:n]).Intact() {
		return 0
	}
	return n
}

// Split splits a segment into its batches, up to the first that is not sound.
// valid is their total length.
func Split(raw []byte) (batches []Batch, valid int) {
	for n := SoundBatch(raw); n > 0; n = SoundBatch(raw[valid:]) {
		batches = append(batches, raw[valid:valid+n])
		valid += n
	}
	return batches, valid
}

// IndexEntry returns the index entry of b. It differs from kfake's only in the
// running maximum of timestamps, which kfake computes again when it loads the
// file.
func IndexEntry(b Batch) []byte {
	e := make([]byte, IndexEntrySize)
	e[0] = 1 // version
	binary.LittleEndian.PutUint32(e[2:], uint32(b.LeaderEpoch()))
	binary.LittleEndian.PutUint64(e[6:], uint64(b.MaxTimestamp()))
	if b.Transactional() {
		e[14] = 1
	}
	e[1] = byte(Castagnoli(e[2:]))
	return e
}

// IndexedBy reports whether e is a valid index entry of b.
func (b Batch) IndexedBy(e []byte) bool {
	return ValidEntry(e) && EntryEpoch(e) == b.LeaderEpoch() && b.Transactional() == entryTransactional(e)
}

// ValidEntry reports whether an index entry matches its checksum.
func ValidEntry(e []byte) bool {
	return len(e) == IndexEntrySize && e[0] == 1 && byte(Castagnoli(e[2:])) == e[1]
}

// EntryEpoch returns the leader epoch in an index entry.
func EntryEpoch(e []byte) int32 { return int32(binary.LittleEndian.Uint32(e[2:])) }

// EntryTimestamp returns the time in an index entry, in milliseconds since 1970.
func EntryTimestamp(e []byte) int64 { return int64(binary.LittleEndian.Uint64(e[6:])) }

func entryTransactional(e []byte) bool { return e[14] == 1 }

// IndexOf returns the index of a segment.
func IndexOf(batches []Batch) (idx []byte) {
	for _, b := range batches {
		idx = append(idx, IndexEntry(b)...)
	}
	return idx
}

// EntryAt returns entry i of an index, or nil if the index ends before.
func EntryAt(idx []byte, i int) []byte {
	if i < 0 || len(idx) < (i+1)*IndexEntrySize {
		return nil
	}
	return idx[i*IndexEntrySize:][:IndexEntrySize]
}

// Indexed reports whether idx is a valid index of the batches.
func Indexed(idx []byte, batches []Batch) bool {
	for i, b := range batches {
		if !b.IndexedBy(EntryAt(idx, i)) {
			return false
		}
	}
	return len(idx) == len(batches)*IndexEntrySize
}

// Partition is the folder of a partition.
type Partition struct {
	Topic    string
	Number   int32
	Dir      string
	Segments []int64 // base offsets, ascending
}

// Path returns the path of a segment (".dat") or of its index (".idx").
func (p *Partition) Path(base int64, extension string) string {
	return filepath.Join(p.Dir, strconv.FormatInt(base, 10)+extension)
}

// PartitionName returns the path of a partition's folder below kfake's.
func PartitionName(topic string, number int32) string {
	return filepath.Join("partitions", fmt.Sprintf("%s-%d", url.PathEscape(topic), number))
}

// Partitions lists the folders in data/partitions.
func Partitions(data string) ([]Partition, error) {
	root := filepath.Join(data, "partitions")
	dirs, err := os.ReadDir(root)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var all []Partition
	for _, d := range dirs {
		at := strings.LastIndexByte(d.Name(), '-')
		if !d.IsDir() || at < 0 {
			continue
		}
		topic, err := url.PathUnescape(d.Name()[:at])
		if err != nil {
			return nil, fmt.Errorf("folder %s: %w", d.Name(), err)
		}
		number, err := strconv.ParseInt(d.Name()[at+1:], 10, 32)
		if err != nil {
			return nil, fmt.Errorf("folder %s: %w", d.Name(), err)
		}
		p := Partition{Topic: topic, Number: int32(number), Dir: filepath.Join(root, d.Name())}
		if p.Segments, err = Segments(p.Dir, ".dat"); err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	return all, nil
}

// Segments returns the base offsets of the files in dir with an extension, ascending.
func Segments(dir, extension string) ([]int64, error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var bases []int64
	for _, f := range files {
		name, ok := strings.CutSuffix(f.Name(), extension)
		if !ok {
			continue
		}
		if base, err := strconv.ParseInt(name, 10, 64); err == nil {
			bases = append(bases, base)
		}
	}
	slices.SortFunc(bases, cmp.Compare[int64])
	return bases, nil
}

// Seal computes the length and the CRC of b and returns its bytes.
func Seal(b kmsg.RecordBatch) Batch {
	b.Magic = 2
	raw := b.AppendTo(nil)
	binary.BigEndian.PutUint32(raw[8:], uint32(len(raw)-12))
	binary.BigEndian.PutUint32(raw[17:], Castagnoli(raw[21:]))
	return raw
}

// AppendRecord appends r in the format of a batch, with its length.
func AppendRecord(to []byte, r kmsg.Record) []byte {
	r.Length = 0
	r.Length = int32(len(r.AppendTo(nil)) - 1) // the length 0 is encoded in one byte
	return r.AppendTo(to)
}

// Marker returns the control batch that ends a transaction.
func Marker(offset int64, leaderEpoch int32, pid int64, epoch int16, commit bool, at int64) Batch {
	key := kmsg.ControlRecordKey{Type: kmsg.ControlRecordKeyTypeAbort}
	if commit {
		key.Type = kmsg.ControlRecordKeyTypeCommit
	}
	end := kmsg.EndTxnMarker{}
	return Seal(kmsg.RecordBatch{
		FirstOffset: offset, PartitionLeaderEpoch: leaderEpoch, Attributes: attrControl | AttrTxn,
		FirstTimestamp: at, MaxTimestamp: at, ProducerID: pid, ProducerEpoch: epoch, FirstSequence: -1, NumRecords: 1,
		Records: AppendRecord(nil, kmsg.Record{Key: key.AppendTo(nil), Value: end.AppendTo(nil)}),
	})
}

// Filler returns a batch that takes the place of n offsets, so that none is used
// again and the next inspection finds no gap. It is an abort marker without a producer,
// which readers pass over like any other.
func Filler(offset int64, n int32) Batch { return Seal(unsealedFiller(offset, n)) }

func unsealedFiller(offset int64, n int32) kmsg.RecordBatch {
	key := kmsg.ControlRecordKey{Type: kmsg.ControlRecordKeyTypeAbort}
	return kmsg.RecordBatch{
		FirstOffset: offset, Attributes: attrControl | AttrTxn, LastOffsetDelta: n - 1,
		ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: 1,
		Records: AppendRecord(nil, kmsg.Record{OffsetDelta: n - 1, Key: key.AppendTo(nil), Value: new(kmsg.EndTxnMarker).AppendTo(nil)}),
	}
}
