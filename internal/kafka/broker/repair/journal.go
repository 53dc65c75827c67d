package repair

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

// Prepared is what a coordinator writes before it ends a transaction, so that
// it can continue after a crash. The broker handles one request at a time, so a
// crash can only interrupt the last transaction.
type Prepared struct {
	ProducerID int64     `json:"pid"`
	Epoch      int16     `json:"epoch"`
	Commit     bool      `json:"commit"`
	At         int64     `json:"at"` // in milliseconds since 1970; the transaction's markers are not older
	Producers  int64     `json:"producers"`
	Offsets    []pending `json:"offsets,omitempty"`
}

// Producers, above, is the length of the producers' log. That log grows in the
// last step of ending a transaction.

// journalEntry is the content of the journal.
type journalEntry struct {
	Prepared
	// KnowsCommitLog is false for releases up to 0.7.
	KnowsCommitLog bool `json:"knows_commit_log,omitempty"`
}

// pending is an offset that a transaction commits.
type pending struct {
	Group     string  `json:"group"`
	Topic     string  `json:"topic,omitempty"` // or its ID, depending on the client
	TopicID   []byte  `json:"topic_id,omitempty"`
	Partition int32   `json:"partition"`
	Offset    int64   `json:"offset"`
	Epoch     int32   `json:"epoch"`
	Metadata  *string `json:"metadata,omitempty"`
}

// Journal stores the last prepared transaction in a file. Only the broker's
// goroutine uses it.
type Journal struct {
	file      *os.File
	producers string
	sync      bool
	Open      map[string]*openOffsets // by transactional ID
}

// openOffsets contains the offsets that an open transaction will commit.
type openOffsets struct {
	pid     int64
	epoch   int16
	offsets []pending
}

// JournalFile is the name of the journal.
const JournalFile = "belfry-transaction.journal"

// JournalPath returns the path of JournalFile.
func JournalPath(data string) string { return filepath.Join(data, JournalFile) }

func producersPath(data string) string { return filepath.Join(data, disk.ProducersFile) }

// OpenJournal begins an empty journal.
func OpenJournal(data string, sync bool) (*Journal, error) {
	if err := os.MkdirAll(data, 0o700); err != nil {
		return nil, err
	}
	// Transactions that an earlier process prepared have been completed by now.
	f, err := os.OpenFile(JournalPath(data), os.O_CREATE|os.O_TRUNC|os.O_RDWR|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, fmt.Errorf("opening the transaction journal: %w", err)
	}
	j := &Journal{file: f, producers: producersPath(data), sync: sync, Open: map[string]*openOffsets{}}
	// This entry is for usedByEarlierRelease. No log has that length, so every release takes it for completed.
	if err := j.store(Prepared{Producers: -1}); err != nil {
		return nil, errors.Join(fmt.Errorf("writing the transaction journal: %w", err), f.Close())
	}
	return j, nil
}

// Close closes the file.
func (j *Journal) Close() error { return j.file.Close() }

// Offsets records the offsets of a TxnOffsetCommit. If the broker refuses the
// request, a correct client does not commit the transaction.
func (j *Journal) Offsets(request kmsg.Request) kmsg.Response {
	req := request.(*kmsg.TxnOffsetCommitRequest)
	open := j.Open[req.TransactionalID]
	if open == nil || open.pid != req.ProducerID || open.epoch != req.ProducerEpoch {
		open = &openOffsets{pid: req.ProducerID, epoch: req.ProducerEpoch}
		j.Open[req.TransactionalID] = open
	}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			open.offsets = append(open.offsets, pending{
				Group: req.Group, Topic: t.Topic, TopicID: t.TopicID[:], Partition: p.Partition,
				Offset: p.Offset, Epoch: p.LeaderEpoch, Metadata: p.Metadata,
			})
		}
	}
	return nil
}

// Prepare describes the transaction that req ends.
func (j *Journal) Prepare(req *kmsg.EndTxnRequest, now time.Time) Prepared {
	p := Prepared{ProducerID: req.ProducerID, Epoch: req.ProducerEpoch, Commit: req.Commit, At: now.UnixMilli()}
	open := j.Open[req.TransactionalID]
	if open != nil && open.pid == req.ProducerID && open.epoch == req.ProducerEpoch && req.Commit {
		p.Offsets = open.offsets
	}
	return p
}

// Write replaces the prepared transaction by p, as [length][CRC][JSON]. If a
// crash interrupts it, the journal is unreadable, which means that the broker
// had not begun to end p.
func (j *Journal) Write(p Prepared) error {
	info, err := os.Stat(j.producers)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if err == nil {
		p.Producers = info.Size()
	}
	return j.store(p)
}

func (j *Journal) store(p Prepared) error {
	body, err := json.Marshal(journalEntry{Prepared: p, KnowsCommitLog: true})
	if err != nil {
		return err
	}
	entry := make([]byte, 8, 8+len(body))
	binary.LittleEndian.PutUint32(entry, uint32(len(body)))
	binary.LittleEndian.PutUint32(entry[4:], crc32.ChecksumIEEE(body))
	if _, err := j.file.WriteAt(append(entry, body...), 0); err != nil {
		return err
	}
	if j.sync {
		return j.file.Sync()
	}
	return nil
}

// journalDamaged reports whether a journal is unreadable although no write of it can
// have been interrupted: only its length is wrong, or it fits into a sector, which
// disks write as a whole.
func journalDamaged(raw []byte) bool {
	if len(raw) < 8 || written(raw) == 0 {
		return false
	}
	length := int(binary.LittleEndian.Uint32(raw))
	var body json.RawMessage // the rest of a longer entry may follow
	if json.NewDecoder(bytes.NewReader(raw[8:])).Decode(&body) == nil && crc32.ChecksumIEEE(body) == binary.LittleEndian.Uint32(raw[4:]) {
		return length != len(body)
	}
	return 8+length <= min(len(raw), Sector)
}

// readJournal returns the last prepared transaction if a crash may have
// interrupted it, or nil.
func readJournal(data string, producers int64) (*Prepared, error) {
	e, err := readJournalEntry(data)
	if e == nil {
		return nil, err
	}
	if e.Producers != producers {
		return nil, nil // the log has grown since then, so the transaction was completed
	}
	return &e.Prepared, nil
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
	if err := json.Unmarshal(body, &e); err != nil {
		return nil, fmt.Errorf("reading the transaction journal: %w", err)
	}
	return &e, nil
}
