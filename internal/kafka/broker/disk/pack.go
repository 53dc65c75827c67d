package disk

import (
	"bytes"
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/topic"
)

// packedBatchBytes is the size of the records, before compression, at which a packed batch
// ends. A reader decompresses a whole batch for one record, and damage loses a whole batch.
const packedBatchBytes = 128 << 10

// Packer writes records into large compressed batches without a producer. The batches
// cover every offset, also those without a record, so that inspect finds no gap.
type Packer struct {
	Compressor kgo.Compressor
	Content    []byte

	Next      int64            // the first offset after content
	open      kmsg.RecordBatch // the batch that begins at next
	epoch     int32            // the leader epoch of new batches
	timestamp int64            // the time of new fillers
}

// Add appends a record. Its offset must be after those of earlier records.
func (k *Packer) Add(r *kgo.Record) {
	if len(k.open.Records) >= packedBatchBytes || r.Offset-k.Next >= math.MaxInt32 {
		k.Cover(r.Offset)
	}
	b, at := &k.open, r.Timestamp.UnixMilli()
	if b.NumRecords == 0 {
		b.FirstTimestamp, b.MaxTimestamp = at, at
	}
	record := kmsg.Record{TimestampDelta64: at - b.FirstTimestamp, OffsetDelta: int32(r.Offset - k.Next), Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		record.Headers = append(record.Headers, kmsg.Header{Key: h.Key, Value: h.Value})
	}
	b.Records, b.NumRecords, b.MaxTimestamp = AppendRecord(b.Records, record), b.NumRecords+1, max(b.MaxTimestamp, at)
}

// Cover ends the open batch, and adds fillers if that does not reach the offset end.
func (k *Packer) Cover(end int64) {
	for k.Next < end {
		n := int32(min(end-k.Next, math.MaxInt32))
		b := k.open
		if b.NumRecords == 0 {
			b = unsealedFiller(k.Next, n)
			b.FirstTimestamp, b.MaxTimestamp = k.timestamp, k.timestamp
		} else {
			records, codec := k.Compressor.Compress(new(bytes.Buffer), b.Records)
			b.FirstOffset, b.LastOffsetDelta, b.Records, b.Attributes = k.Next, n-1, records, int16(codec)
			b.ProducerID, b.ProducerEpoch, b.FirstSequence = -1, -1, -1
		}
		b.PartitionLeaderEpoch = k.epoch
		k.Content, k.Next = append(k.Content, Seal(b)...), k.Next+int64(n)
		k.open = kmsg.RecordBatch{Records: k.open.Records[:0]}
	}
}

// packed reports whether a packer with that codec may have written the batch.
func (b Batch) packed(codec kgo.CompressionCodecType) bool {
	return b.PID() < 0 && (b.Control() || kgo.CompressionCodecType(b.Attributes()&AttrCodec) == codec)
}

// packedWith returns the codec of a topic's packed batches. Topics that may hold the messages
// of jobs get gzip, the only one that all clients read as they are installed.
func (t *TopicEntry) packedWith() (kgo.CompressionCodec, kgo.CompressionCodecType) {
	if strings.HasPrefix(t.Name, topic.DefaultPrefix) {
		return kgo.ZstdCompression(), kgo.CodecZstd
	}
	return kgo.GzipCompression(), kgo.CodecGzip
}
