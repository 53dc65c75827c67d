package fetch

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kgo"
)

// txnBuffer holds back the records of a transaction until it sees the
// transaction's marker. The zero resolver returns all records at once.
type txnBuffer struct {
	open map[producer][]*kgo.Record
}

// producer identifies a producer in a partition. It can have one open
// transaction at a time.
type producer struct {
	partition int32
	id        int64
}

// committed returns those of the given and earlier records that are now known to
// be committed.
func (v *txnBuffer) committed(records []*kgo.Record) []*kgo.Record {
	if v.open == nil {
		return records
	}
	var known []*kgo.Record
	for _, r := range records {
		p := producer{r.Partition, r.ProducerID}
		switch {
		case r.Attrs.IsControl():
			if IsCommitMarker(r) {
				known = append(known, v.open[p]...)
			}
			delete(v.open, p)
		case r.Attrs.IsTransactional():
			v.open[p] = append(v.open[p], r)
		default:
			known = append(known, r)
		}
	}
	return known
}

// IsCommitMarker reports whether a control record marks a commit. Its key consists of
// a version and a type with two bytes each, and type 1 is a commit
// (org.apache.kafka.common.record.ControlRecordType).
func IsCommitMarker(r *kgo.Record) bool {
	return len(r.Key) >= 4 && binary.BigEndian.Uint16(r.Key[2:]) == 1
}
