package repair

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

// Between two syncs, files reach the disk in any order. A power cut can keep the record that dispatches a run,
// and lose the state that the same transaction wrote to another partition. So before each commit, the broker
// appends to the commit log how far everything goes. rollback.go reads that after a crash.

// CommitLogFile has entries in the format of a state log.
const CommitLogFile = "belfry-commits.log"

// SyncedEntryFile has the number of an entry that is known to be on disk. Without it, a log that
// was cut short by damage would look like a power cut, and finished runs would be undone and start again.
const SyncedEntryFile = "belfry-commits.synced"

// MaxCommitLog is the size from which a checkpoint shortens the commit log.
const MaxCommitLog = 256 << 10

// PositionKey names the end of a partition or, with a Group, that group's offset in it.
type PositionKey struct {
	Group     string `json:"g,omitempty"`
	TopicID   string `json:"t"` // in hex; a name may belong to a new topic by now
	Partition int32  `json:"p,omitzero"`
}

// Position is the end of a partition, or the offset of a group.
type Position struct {
	PositionKey
	Offset   int64  `json:"o"`
	Metadata string `json:"m,omitempty"`
	// Bulk means that syncs leave the partition out, so it may be shorter on disk.
	Bulk bool `json:"bulk,omitzero"`
}

// Positions has all partitions with records, and all offsets of groups.
type Positions map[PositionKey]Position

// CommitEntry has the positions before a request, as a change to those of the previous entry.
type CommitEntry struct {
	Number int64         `json:"n"`
	Set    []Position    `json:"set,omitempty"`
	Unset  []PositionKey `json:"unset,omitempty"`

	// Commit is the transaction that the request commits, if any.
	Commit *Prepared `json:"commit,omitzero"`
	// Groups are those whose offsets it changes without a transaction.
	Groups []string `json:"groups,omitempty"`
	// Topics are those from which it deletes records. A partition without records has no end on disk.
	Topics []string `json:"topics,omitempty"`
}

// EntryFor returns the entry for a request that changes positions in a way that could be taken for a power cut.
func EntryFor(request kmsg.Request) (e CommitEntry) {
	switch req := request.(type) {
	case *kmsg.OffsetCommitRequest:
		e.Groups = []string{req.Group}
	case *kmsg.OffsetDeleteRequest:
		e.Groups = []string{req.Group}
	case *kmsg.DeleteGroupsRequest:
		e.Groups = req.Groups
	case *kmsg.DeleteRecordsRequest:
		for _, t := range req.Topics {
			e.Topics = append(e.Topics, t.Topic)
		}
	}
	return e
}

// encode returns the entry in its stored form, with the change from before to now.
func (e CommitEntry) encode(before, now Positions) ([]byte, error) {
	for key, at := range now {
		if before[key] != at {
			e.Set = append(e.Set, at)
		}
	}
	for key := range before {
		if _, remains := now[key]; !remains {
			e.Unset = append(e.Unset, key)
		}
	}
	return disk.StateEntry(e)
}

func (p Positions) apply(e CommitEntry) {
	for _, at := range e.Set {
		p[at.PositionKey] = at
	}
	for _, key := range e.Unset {
		delete(p, key)
	}
}

// CommitLog writes CommitLogFile. The syncer and the checkpoints sync it with the other files.
type CommitLog struct {
	Path string
	// Positions returns nil once the broker has stopped.
	positions func() Positions

	mu  sync.Mutex
	end CommitLogEnd
}

// CommitLogEnd describes the log up to one of its entries.
type CommitLogEnd struct {
	Size      int64
	Entry     CommitEntry
	positions Positions
}

// NewCommitLog begins a log. Everything in data must be on disk, and the log of the last process removed.
func NewCommitLog(data string, now func() Positions) (*CommitLog, error) {
	l := &CommitLog{Path: filepath.Join(data, CommitLogFile), positions: now}
	return l, errors.Join(l.Append(CommitEntry{}), l.NoteSynced(0, disk.Checkpoint{}))
}

// Append adds an entry. It must be called before the broker handles the entry's request.
func (l *CommitLog) Append(e CommitEntry) error {
	now := l.positions()
	if now == nil {
		return ErrStopped
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	e.Number = l.end.Entry.Number + 1
	raw, err := e.encode(l.end.positions, now)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(l.Path, os.O_CREATE|os.O_WRONLY|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return err
	}
	if _, err := f.WriteAt(raw, l.end.Size); err != nil {
		return errors.Join(err, f.Truncate(l.end.Size), f.Close())
	}
	l.end = CommitLogEnd{Size: l.end.Size + int64(len(raw)), Entry: e, positions: now}
	return f.Close()
}

// Paused calls do while nothing else writes or replaces the log's file.
func (l *CommitLog) Paused(do func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	do()
}

// CurrentEnd describes the log up to its last entry.
func (l *CommitLog) CurrentEnd() CommitLogEnd {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.end
}

// NoteSynced records that an entry and those ends are on disk. That needs no sync, because an older note remains true.
func (l *CommitLog) NoteSynced(number int64, ends disk.Checkpoint) error {
	return errors.Join(l.writeNote(SyncedEntryFile, number), l.writeNote(SyncedEndsFile, ends))
}

// writeNote overwrites the start of a file beside the log.
func (l *CommitLog) writeNote(name string, v any) error {
	raw, err := disk.StateEntry(v)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(filepath.Join(filepath.Dir(l.Path), name), os.O_CREATE|os.O_WRONLY|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(raw)
	return errors.Join(err, f.Close())
}

// syncedEntry returns the number in SyncedEntryFile, or 0 if there is none.
func syncedEntry(data string) (number int64) {
	readNote(filepath.Join(data, SyncedEntryFile), &number)
	return number
}

// Shorten merges the entries up to synced into one. All that was written before that entry must be on disk.
func (l *CommitLog) Shorten(synced CommitLogEnd, sync func(path string) error) error {
	first, err := synced.Entry.encode(nil, synced.positions)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	// The syncer may sync the new file while the folder on disk still names the old one.
	if err := sync(l.Path); err != nil {
		return err
	}
	raw, err := os.ReadFile(l.Path)
	if err != nil {
		return err
	}
	if int64(len(raw)) != l.end.Size {
		return errors.New(l.Path + " was changed by another program")
	}
	if err := disk.Replace(l.Path, append(first, raw[synced.Size:]...)); err != nil {
		return err
	}
	l.end.Size += int64(len(first)) - synced.Size
	return sync(filepath.Dir(l.Path))
}

// ErrStopped means that the broker handles no more requests.
var ErrStopped = errors.New("the broker has stopped")

// eachCommitEntry calls see with each sound entry of the commit log, and with the size of the log up to its end.
func eachCommitEntry(data string, see func(e CommitEntry, size int64)) error {
	log, err := os.ReadFile(filepath.Join(data, CommitLogFile))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	entries, _ := disk.SplitEntries(log)
	var size int64
	for _, raw := range entries {
		var e CommitEntry
		if err := disk.Unmarshal(raw, &e); err != nil {
			return fmt.Errorf("reading %s: %w", CommitLogFile, err)
		}
		size += int64(disk.EntryHeader + len(raw))
		see(e, size)
	}
	return nil
}
