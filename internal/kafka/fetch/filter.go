package fetch

import (
	"encoding/binary"
	"hash/crc32"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Filter reports whether a reader may want the record with a value. It is called from another goroutine
// than the reader's, and must not keep the value.
//
// A filter only saves work. The reader still gets some other records, including the first of each batch,
// so it learns where the log begins.
type Filter func(value []byte) bool

// The layout of a record batch (https://kafka.apache.org/documentation/#recordbatch).
const (
	batchMagic  = 2
	afterLength = 12 // the length counts the bytes from here
	afterCRC    = 21 // the checksum covers the bytes from here
	codecBits   = 0x07
)

// batchFilter removes unwanted records from the batches of an answer, as compaction would. The client
// then handles offsets and transactions as usual. Without it, a search spends most of its time
// on allocating and collecting the records that it does not want.
type batchFilter struct {
	wants        Filter
	decompressor kgo.Decompressor

	mu       sync.Mutex // leaders answer concurrently
	unpacked []byte
}

func newBatchFilter(wants Filter) *batchFilter {
	f := &batchFilter{wants: wants}
	f.decompressor = kgo.DefaultDecompressor(f)
	return f
}

// GetDecompressBytes implements kgo.PoolDecompressBytes.
func (f *batchFilter) GetDecompressBytes([]byte, kgo.CompressionCodecType) []byte { return f.unpacked }

// PutDecompressBytes implements kgo.PoolDecompressBytes.
func (*batchFilter) PutDecompressBytes([]byte) {}

// apply filters the batches that were fetched from an offset. From the first one that is cut off, damaged or
// in another format, it leaves them as they are, for the client to handle.
func (f *batchFilter) apply(batches []byte, from int64) (filtered []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for len(batches) > 0 {
		var b kmsg.RecordBatch
		if b.ReadFrom(batches) != nil || b.Magic != batchMagic {
			break
		}
		end := afterLength + int(b.Length)
		if checksum(batches[:end]) != uint32(b.CRC) {
			break
		}
		records, count, ok := f.wantedRecords(&b, from)
		if !ok {
			break
		}
		b.Length += int32(len(records) - len(b.Records))
		b.Records, b.NumRecords = records, count
		b.Attributes &^= codecBits
		start := len(filtered)
		filtered = b.AppendTo(filtered)
		binary.BigEndian.PutUint32(filtered[start+afterCRC-crc32.Size:], checksum(filtered[start:]))
		batches = batches[end:]
	}
	return append(filtered, batches...)
}

func checksum(batch []byte) uint32 {
	return crc32.Checksum(batch[afterCRC:], crc32.MakeTable(crc32.Castagnoli))
}

// wantedRecords returns them encoded, and not compressed. The marker of a transaction stays, as the first of its batch.
func (f *batchFilter) wantedRecords(b *kmsg.RecordBatch, from int64) (wanted []byte, count int32, ok bool) {
	codec := kgo.CompressionCodecType(b.Attributes & codecBits)
	rest, err := f.decompressor.Decompress(b.Records, codec)
	if err != nil {
		return nil, 0, false
	}
	if codec != kgo.CodecNone {
		f.unpacked = rest
	}
	var r kmsg.Record
	for range b.NumRecords {
		length, n := binary.Varint(rest)
		if n <= 0 || length < 0 || length > int64(len(rest)-n) {
			return nil, 0, false
		}
		record := rest[:n+int(length)]
		rest = rest[len(record):]
		if err := r.UnsafeReadFrom(record); err != nil {
			return nil, 0, false
		}
		if b.FirstOffset+int64(r.OffsetDelta) < from {
			continue
		}
		if count == 0 || f.wants(r.Value) {
			wanted = append(wanted, record...)
			count++
		}
	}
	return wanted, count, b.NumRecords >= 0
}
