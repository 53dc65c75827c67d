package broker

import (
	"errors"
	"os"
	"path/filepath"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"
)

// Between two syncs, files reach the disk in any order. A power cut can keep the record that dispatches a run,
// and lose the state that the same transaction wrote to another partition. So before each commit, the broker
// appends to the commit log how far everything goes. rollback.go reads that after a crash.

// commitLogFile has entries in the format of a state log.
const commitLogFile = "belfry-commits.log"

// syncedEntryFile has the number of an entry that is known to be on disk. Without it, a log that
// was cut short by damage would look like a power cut, and finished runs would be undone and start again.
const syncedEntryFile = "belfry-commits.synced"

// maxCommitLog is the size from which a checkpoint shortens the commit log.
const maxCommitLog = 256 << 10

// positionKey names the end of a partition or, with a Group, that group's offset in it.
type positionKey struct {
	Group     string `json:"g,omitempty"`
	TopicID   string `json:"t"` // in hex; a name may belong to a new topic by now
	Partition int32  `json:"p,omitempty"`
}

// position is the end of a partition, or the offset of a group.
type position struct {
	positionKey
	Offset   int64  `json:"o"`
	Metadata string `json:"m,omitempty"`
	// Bulk means that syncs leave the partition out, so it may be shorter on disk.
	Bulk bool `json:"bulk,omitempty"`
}

// positions has all partitions with records, and all offsets of groups.
type positions map[positionKey]position

// commitEntry has the positions before a request, as a change to those of the previous entry.
type commitEntry struct {
	Number int64         `json:"n"`
	Set    []position    `json:"set,omitempty"`
	Unset  []positionKey `json:"unset,omitempty"`

	// Commit is the transaction that the request commits, if any.
	Commit *prepared `json:"commit,omitempty"`
	// Groups are those whose offsets it changes without a transaction.
	Groups []string `json:"groups,omitempty"`
	// Topics are those from which it deletes records. A partition without records has no end on disk.
	Topics []string `json:"topics,omitempty"`
}

// entryFor returns the entry for a request that changes positions in a way that could be taken for a power cut.
func entryFor(request kmsg.Request) (e commitEntry) {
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
func (e commitEntry) encode(before, now positions) ([]byte, error) {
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
	return stateEntry(e)
}

func (p positions) apply(e commitEntry) {
	for _, at := range e.Set {
		p[at.positionKey] = at
	}
	for _, key := range e.Unset {
		delete(p, key)
	}
}

// commitLog writes commitLogFile. The syncer and the checkpoints sync it with the other files.
type commitLog struct {
	path string
	// positions returns nil once the broker has stopped.
	positions func() positions

	mu  sync.Mutex
	end commitLogEnd
}

// commitLogEnd describes the log up to one of its entries.
type commitLogEnd struct {
	size      int64
	entry     commitEntry
	positions positions
}

// newCommitLog begins a log. Everything in data must be on disk, and the log of the last process removed.
func newCommitLog(data string, now func() positions) (*commitLog, error) {
	l := &commitLog{path: filepath.Join(data, commitLogFile), positions: now}
	return l, errors.Join(l.append(commitEntry{}), l.noteSynced(0))
}

// append adds an entry. It must be called before the broker handles the entry's request.
func (l *commitLog) append(e commitEntry) error {
	now := l.positions()
	if now == nil {
		return errStopped
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	e.Number = l.end.entry.Number + 1
	raw, err := e.encode(l.end.positions, now)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(l.path, os.O_CREATE|os.O_WRONLY|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return err
	}
	if _, err := f.WriteAt(raw, l.end.size); err != nil {
		return errors.Join(err, f.Truncate(l.end.size), f.Close())
	}
	l.end = commitLogEnd{size: l.end.size + int64(len(raw)), entry: e, positions: now}
	return f.Close()
}

func (l *commitLog) currentEnd() commitLogEnd {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.end
}

// noteSynced writes syncedEntryFile. That needs no sync, because an older number remains true.
func (l *commitLog) noteSynced(number int64) error {
	raw, err := stateEntry(number) // never shorter than the one that it overwrites
	if err != nil {
		return err
	}
	f, err := os.OpenFile(filepath.Join(filepath.Dir(l.path), syncedEntryFile), os.O_CREATE|os.O_WRONLY|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(raw)
	return errors.Join(err, f.Close())
}

// syncedEntry returns the number in syncedEntryFile, or 0 if there is none.
func syncedEntry(data string) (number int64) {
	raw, _ := os.ReadFile(filepath.Join(data, syncedEntryFile))
	readEntry(raw, &number)
	return number
}

// shorten merges the entries up to synced into one. All that was written before that entry must be on disk.
func (l *commitLog) shorten(synced commitLogEnd) error {
	first, err := synced.entry.encode(nil, synced.positions)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	// The syncer may sync the new file while the folder on disk still names the old one.
	if err := syncPath(l.path); err != nil {
		return err
	}
	raw, err := os.ReadFile(l.path)
	if err != nil {
		return err
	}
	if int64(len(raw)) != l.end.size {
		return errors.New(l.path + " was changed by another program")
	}
	if err := replace(l.path, append(first, raw[synced.size:]...)); err != nil {
		return err
	}
	l.end.size += int64(len(first)) - synced.size
	return syncPath(filepath.Dir(l.path))
}
