package repair

import (
	"bytes"
	"encoding/binary"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

// Releases up to 0.8 write each Prepared to a journal, which a repair of their folders needs. Now the commit
// log has them, and the journal only tells those releases to use that.

// journalEntry is the content of the journal.
type journalEntry struct {
	Prepared
	// KnowsCommitLog is false for releases up to 0.7.
	KnowsCommitLog bool `json:"knows_commit_log,omitzero"`
}

// JournalFile is the name of the journal.
const JournalFile = "belfry-transaction.journal"

// JournalPath returns the path of JournalFile.
func JournalPath(data string) string { return filepath.Join(data, JournalFile) }

func producersPath(data string) string { return filepath.Join(data, disk.ProducersFile) }

// inCommitLog is the Producers of a journal without a transaction. No log has that length, so every release takes it for completed.
const inCommitLog = -1

// ResetJournal writes a journal without a transaction, as [length][CRC][JSON]. The folder must have been repaired.
func ResetJournal(data string) error {
	body, err := disk.Marshal(journalEntry{Prepared: Prepared{Producers: inCommitLog}, KnowsCommitLog: true})
	if err != nil {
		return err
	}
	if err := os.MkdirAll(data, 0o700); err != nil {
		return err
	}
	header := binary.LittleEndian.AppendUint32(nil, uint32(len(body)))
	header = binary.LittleEndian.AppendUint32(header, crc32.ChecksumIEEE(body))
	return disk.Replace(JournalPath(data), append(header, body...))
}

// journalDamaged reports whether a journal is unreadable although no write of it can
// have been interrupted: only its length is wrong, or it fits into a sector, which
// disks write as a whole.
func journalDamaged(raw []byte) bool {
	if len(raw) < 8 || written(raw) == 0 {
		return false
	}
	length := int(binary.LittleEndian.Uint32(raw))
	body, err := jsontext.NewDecoder(bytes.NewReader(raw[8:])).ReadValue() // the rest of a longer entry may follow
	if err == nil && crc32.ChecksumIEEE(body) == binary.LittleEndian.Uint32(raw[4:]) {
		return length != len(body)
	}
	return 8+length <= min(len(raw), Sector)
}

// usedByEarlierRelease reports whether the last process did not know the commit log, which then lacks its commits.
// The oldest releases leave the checkpoint as it is, but every release empties the journal when it starts.
func usedByEarlierRelease(data string) (bool, error) {
	info, err := os.Stat(JournalPath(data))
	if err == nil && info.Size() == 0 {
		return true, nil
	}
	e, err := readJournalEntry(data)
	return e != nil && !e.KnowsCommitLog, err
}

// readJournalEntry returns nil if the journal is empty, or a crash has interrupted its write.
func readJournalEntry(data string) (*journalEntry, error) {
	raw, err := os.ReadFile(JournalPath(data))
	if errors.Is(err, os.ErrNotExist) || err == nil && len(raw) < 8 {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading the transaction journal: %w", err)
	}
	length := int64(binary.LittleEndian.Uint32(raw))
	if length > int64(len(raw)-8) {
		return nil, nil
	}
	body := raw[8 : 8+length]
	if crc32.ChecksumIEEE(body) != binary.LittleEndian.Uint32(raw[4:]) {
		return nil, nil
	}
	var e journalEntry
	if err := disk.Unmarshal(body, &e); err != nil {
		return nil, fmt.Errorf("reading the transaction journal: %w", err)
	}
	return &e, nil
}
