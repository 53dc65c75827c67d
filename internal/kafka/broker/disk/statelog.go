package disk

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
)

// The state logs of kfake.
const (
	ProducersFile = "pids.log"
	GroupsFile    = "groups.log"
)

// ReadStateLog reads one of kfake's append-only logs ([length][CRC][version][JSON],
// little endian). It removes an incomplete entry at the end, because kfake
// would append after it, and could not read these entries later.
func ReadStateLog(path string) (entries [][]byte, size int64, err error) {
	raw, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, 0, nil
	}
	if err != nil {
		return nil, 0, err
	}
	entries, at := SplitEntries(raw)
	if at < len(raw) {
		if err := os.Truncate(path, int64(at)); err != nil {
			return nil, 0, err
		}
	}
	return entries, int64(at), nil
}

// EntryHeader is the number of bytes of an entry before its JSON.
const EntryHeader = 10

// IntactEntry reports whether e matches its CRC, which does not cover its length.
func IntactEntry(e []byte) bool {
	return len(e) >= EntryHeader && Castagnoli(e[8:]) == binary.LittleEndian.Uint32(e[4:])
}

// DeclaredEntry is like DeclaredBatch, for an entry of such a log.
func DeclaredEntry(raw []byte) int {
	if len(raw) < EntryHeader {
		return EntryHeader
	}
	return 8 + int(binary.LittleEndian.Uint32(raw))
}

// SoundEntry is like SoundBatch, for an entry of such a log.
func SoundEntry(raw []byte) int {
	n := DeclaredEntry(raw)
	if n > len(raw) || !IntactEntry(raw[:n]) {
		return 0
	}
	return n
}

// StateEntry encodes v as an entry of such a log.
func StateEntry(v any) ([]byte, error) {
	content, err := Marshal(v)
	if err != nil {
		return nil, err
	}
	return FrameEntry(content), nil
}

// FrameEntry returns the entry with that JSON.
func FrameEntry(content []byte) []byte {
	entry := make([]byte, EntryHeader, EntryHeader+len(content))
	binary.LittleEndian.PutUint32(entry, uint32(2+len(content)))
	binary.LittleEndian.PutUint16(entry[8:], 1)
	entry = append(entry, content...)
	binary.LittleEndian.PutUint32(entry[4:], Castagnoli(entry[8:]))
	return entry
}

// WriteEntry replaces a file by one entry in the format of a state log.
func WriteEntry(path string, v any) error {
	entry, err := StateEntry(v)
	if err != nil {
		return err
	}
	return Replace(path, entry)
}

// ReadEntry decodes what WriteEntry wrote, and reports whether it is sound.
func ReadEntry(raw []byte, v any) bool {
	return len(raw) > 0 && SoundEntry(raw) == len(raw) && Unmarshal(raw[EntryHeader:], v) == nil
}

// SplitEntries returns the JSON of a state log's entries, up to the first that is not sound. valid is their total length.
func SplitEntries(raw []byte) (entries [][]byte, valid int) {
	for n := SoundEntry(raw); n > 0; n = SoundEntry(raw[valid:]) {
		entries = append(entries, raw[valid+EntryHeader:valid+n])
		valid += n
	}
	return entries, valid
}

// StateLogSizes returns the sizes of kfake's state logs, by name.
func StateLogSizes(data string) map[string]int64 {
	sizes := map[string]int64{}
	for _, name := range []string{ProducersFile, GroupsFile} {
		if info, err := os.Stat(filepath.Join(data, name)); err == nil {
			sizes[name] = info.Size()
		}
	}
	return sizes
}
