package repair

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"io"
	"slices"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

// In releases up to 0.8, a full disk could take the first part of an entry, up to the end of a block. kfake
// appended behind that part when there was space again. The entries in between are missing, which is harmless in
// these files:
//
//   - An index loses nothing, because kfake had removed the batches of those entries.
//   - The producers' log loses epochs. A repair fences every open transaction by the epoch in its records.
//   - The groups' log loses offsets. A rollback sets all of them from the commit log, if there is one.

// cutByFullDisk reports whether s, which is not sound, is the first part of an entry of a state log.
func (s span) cutByFullDisk() bool {
	endsWithBlock := (s.at+len(s.bytes))%Sector == 0
	if !endsWithBlock || disk.DeclaredEntry(s.bytes) <= len(s.bytes) {
		return false
	}
	if len(s.bytes) <= disk.EntryHeader {
		return true
	}
	_, err := jsontext.NewDecoder(bytes.NewReader(s.bytes[disk.EntryHeader:]), jsontext.AllowInvalidUTF8(true)).ReadValue()
	return errors.Is(err, io.ErrUnexpectedEOF)
}

// mayLackEntries reports whether a repair makes up for entries that are missing from a state log.
func (in *Inspection) mayLackEntries(name string) bool {
	if name != disk.GroupsFile {
		return name == disk.ProducersFile
	}
	r, _ := planRollback(in.data, in.Checkpoint) // the other checks report what makes this fail
	return r != nil
}

// padded returns an entry that is n bytes longer. A log must keep its size, to which Prepared.Producers refers.
func padded(entry []byte, n int) []byte {
	return disk.FrameEntry(slices.Concat(entry[disk.EntryHeader:], bytes.Repeat([]byte{' '}, n)))
}

// withoutPartialEntries returns an index without the parts of entries that a full disk has left in it.
// The caller must check each remaining entry against its batch.
func withoutPartialEntries(idx []byte) []byte {
	const size = disk.IndexEntrySize
	validAt := func(at int) bool {
		return at == len(idx) || disk.ValidEntry(idx[min(at, len(idx)):min(at+size, len(idx))])
	}
	whole := make([]byte, 0, len(idx))
	for at := 0; at < len(idx); {
		blockEnd := at + Sector - at%Sector
		// The checksum has one byte, so a part and the bytes after it match it once in 256 times.
		aligned := validAt(at) && validAt(at+size)
		if blockEnd < at+size && !aligned && validAt(blockEnd) {
			at = blockEnd
			continue
		}
		whole = append(whole, idx[at:min(at+size, len(idx))]...)
		at += size
	}
	return whole
}
