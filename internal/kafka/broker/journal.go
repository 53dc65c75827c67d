package broker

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

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"
)

// prepared is what a coordinator writes before it ends a transaction, so that
// it can continue after a crash. The broker handles one request at a time, so a
// crash can only interrupt the last transaction.
type prepared struct {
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
	prepared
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

// journal stores the last prepared transaction in a file. Only the broker's
// goroutine uses it.
type journal struct {
	file      *os.File
	producers string
	sync      bool
	open      map[string]*openOffsets // by transactional ID
}

// openOffsets contains the offsets that an open transaction will commit.
type openOffsets struct {
	pid     int64
	epoch   int16
	offsets []pending
}

const journalFile = "belfry-transaction.journal"

func journalPath(data string) string { return filepath.Join(data, journalFile) }

func producersPath(data string) string { return filepath.Join(data, producersFile) }

func openJournal(data string, sync bool) (*journal, error) {
	if err := os.MkdirAll(data, 0o700); err != nil {
		return nil, err
	}
	// Transactions that an earlier process prepared have been completed by now.
	f, err := os.OpenFile(journalPath(data), os.O_CREATE|os.O_TRUNC|os.O_RDWR|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, fmt.Errorf("opening the transaction journal: %w", err)
	}
	j := &journal{file: f, producers: producersPath(data), sync: sync, open: map[string]*openOffsets{}}
	// This entry is for usedByEarlierRelease. No log has that length, so every release takes it for completed.
	if err := j.store(prepared{Producers: -1}); err != nil {
		return nil, errors.Join(fmt.Errorf("writing the transaction journal: %w", err), f.Close())
	}
	return j, nil
}

func (j *journal) close() error { return j.file.Close() }

// offsets records the offsets of a TxnOffsetCommit. If the broker refuses the
// request, a correct client does not commit the transaction.
func (j *journal) offsets(request kmsg.Request) kmsg.Response {
	req := request.(*kmsg.TxnOffsetCommitRequest)
	open := j.open[req.TransactionalID]
	if open == nil || open.pid != req.ProducerID || open.epoch != req.ProducerEpoch {
		open = &openOffsets{pid: req.ProducerID, epoch: req.ProducerEpoch}
		j.open[req.TransactionalID] = open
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

// prepareEnd writes the journal and the commit log before the broker ends a transaction.
// If that fails, it returns an answer that makes clients retry.
func (b *Broker) prepareEnd(request kmsg.Request) kmsg.Response {
	req := request.(*kmsg.EndTxnRequest)
	p := b.journal.prepare(req, time.Now())
	err := b.journal.write(p)
	if err == nil && p.Commit && b.commits != nil {
		err = b.commits.append(commitEntry{Commit: &p})
	}
	if err == nil {
		delete(b.journal.open, req.TransactionalID)
		b.unjournaled.end()
		return nil
	}
	if !errors.Is(err, errStopped) {
		b.unjournaled.begin(time.Now())
		b.o.Log.Error("cannot write to the data folder, so transactions do not finish and runs do not start. Check its disk", "error", err)
	}
	resp := req.ResponseKind().(*kmsg.EndTxnResponse)
	resp.ErrorCode = kerr.CoordinatorNotAvailable.Code
	return resp
}

// prepare describes the transaction that req ends.
func (j *journal) prepare(req *kmsg.EndTxnRequest, now time.Time) prepared {
	p := prepared{ProducerID: req.ProducerID, Epoch: req.ProducerEpoch, Commit: req.Commit, At: now.UnixMilli()}
	open := j.open[req.TransactionalID]
	if open != nil && open.pid == req.ProducerID && open.epoch == req.ProducerEpoch && req.Commit {
		p.Offsets = open.offsets
	}
	return p
}

// write replaces the prepared transaction by p, as [length][CRC][JSON]. If a
// crash interrupts it, the journal is unreadable, which means that the broker
// had not begun to end p.
func (j *journal) write(p prepared) error {
	info, err := os.Stat(j.producers)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if err == nil {
		p.Producers = info.Size()
	}
	return j.store(p)
}

func (j *journal) store(p prepared) error {
	body, err := json.Marshal(journalEntry{prepared: p, KnowsCommitLog: true})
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
	return 8+length <= min(len(raw), sector)
}

// readJournal returns the last prepared transaction if a crash may have
// interrupted it, or nil.
func readJournal(data string, producers int64) (*prepared, error) {
	e, err := readJournalEntry(data)
	if e == nil {
		return nil, err
	}
	if e.Producers != producers {
		return nil, nil // the log has grown since then, so the transaction was completed
	}
	return &e.prepared, nil
}

// usedByEarlierRelease reports whether the last process did not know the commit log, which then lacks its commits.
// The oldest releases leave the checkpoint as it is, but every release empties the journal when it starts.
func usedByEarlierRelease(data string) (bool, error) {
	info, err := os.Stat(journalPath(data))
	if err == nil && info.Size() == 0 {
		return true, nil
	}
	e, err := readJournalEntry(data)
	return e != nil && !e.KnowsCommitLog, err
}

// readJournalEntry returns nil if the journal is empty, or a crash has interrupted its write.
func readJournalEntry(data string) (*journalEntry, error) {
	raw, err := os.ReadFile(journalPath(data))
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
