package broker

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/clock"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
	"github.com/belfry-cron/belfry/internal/kafka/broker/repair"
)

// A record is of little use on disk without those before it. The start of a run, for example, needs the
// transactions that dispatched and claimed the run, their markers, and the epochs of their producers. So a
// sync covers everything that the broker has written so far. It leaves out the indexes, which repair rebuilds.

// syncSoonAfter is how long a result waits for others, with which it shares a sync.
const syncSoonAfter = 200 * time.Millisecond

// logEnd says how far kfake has written a partition.
type logEnd struct {
	topic  string
	number int32
	next   int64   // the next offset
	bases  []int64 // of its segments
}

// logEnds has the partitions with segments. A topic that was created again has other keys.
type logEnds map[any]logEnd

// syncer syncs the data folder on demand. Callers that wait at the same time share one sync.
type syncer struct {
	data string
	log  *slog.Logger
	// ends is called between two requests, so that it sees no half of a commit. It returns nil once the broker has stopped.
	ends     func() logEnds
	skip     func(topic string) bool
	syncFile func(path string) error
	commits  *repair.CommitLog
	failure  *diskFailure
	failing  failureTime   // files cannot be opened
	wanted   chan struct{} // has a value after syncSoon

	mu   sync.Mutex
	next *syncRound // the round that has not begun yet, or nil

	turn  sync.Mutex // held during a round; it guards the fields below
	logs  logEnds
	files disk.Synced
}

// syncRound is one sync, and its result.
type syncRound struct {
	done chan struct{}
	err  error
}

// sync returns when everything that was written before the call is on disk.
func (s *syncer) sync() error {
	s.mu.Lock()
	round := s.next
	leads := round == nil
	if leads {
		round = &syncRound{done: make(chan struct{})}
		s.next = round
	}
	s.mu.Unlock()
	if leads {
		s.lead(round)
	}
	<-round.done
	return round.err
}

// syncSoon asks for a sync, and does not wait for it.
func (s *syncer) syncSoon() {
	select {
	case s.wanted <- struct{}{}:
	default:
	}
}

// syncWhenWanted carries out syncSoon until ctx ends.
func (s *syncer) syncWhenWanted(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.wanted:
		}
		if clock.Sleep(ctx, syncSoonAfter) {
			_ = s.sync() // lead reports errors
		}
	}
}

// lead carries out a round after the one in progress, which may have missed the caller's records.
func (s *syncer) lead(round *syncRound) {
	defer close(round.done)
	s.turn.Lock()
	defer s.turn.Unlock()
	s.mu.Lock()
	s.next = nil
	s.mu.Unlock()

	round.err = s.failure.check(s.syncChanges())
	if round.err == nil || errors.Is(round.err, repair.ErrStopped) || s.failure.err() != nil {
		s.failing.end()
		return
	}
	if s.failing.get().IsZero() {
		s.log.Error("cannot sync the data folder to disk, so runs do not start and changes are not accepted. Check the disk", "error", round.err)
	}
	s.failing.begin(time.Now())
}

// syncChanges syncs what has changed since the last round that succeeded.
func (s *syncer) syncChanges() error {
	lastEntry := s.commits.CurrentEnd().Entry.Number
	reached := disk.Checkpoint{Ends: map[string]int64{}, Sizes: disk.StateLogSizes(s.data)}
	logs := s.ends()
	if logs == nil {
		return repair.ErrStopped
	}
	files, names, err := s.changedFiles()
	if err != nil {
		return err
	}
	changed := len(names) > 0
	var all errgroup.Group
	all.SetLimit(disk.SyncsAtOnce)
	for _, name := range names {
		all.Go(func() error { return s.syncInOrder(name) })
	}
	for key, now := range logs {
		if s.skip(now.topic) {
			continue
		}
		reached.Ends[disk.PartitionName(now.topic, now.number)] = now.next
		if was := s.logs[key]; now.next != was.next {
			changed = true
			all.Go(func() error { return s.syncInOrder(now.changedSince(was)...) })
		}
	}
	if err := all.Wait(); err != nil || !changed {
		return err
	}
	if runtime.GOOS == "darwin" { // see fsync
		if err := disk.SyncPath(s.data); err != nil {
			return err
		}
	}
	s.logs, s.files = logs, files
	if err := s.failure.err(); err != nil { // kfake's ends may include a write that has failed
		return err
	}
	_ = s.failure.check(s.commits.NoteSynced(lastEntry, reached)) // on a full disk, the older note remains true
	return nil
}

// changedFiles returns the state of the files beside the partitions, and the names of those that have
// changed. The folder itself changes when kfake replaces the list of topics, or compacts a state log.
func (s *syncer) changedFiles() (now disk.Synced, changed []string, err error) {
	now = disk.Synced{}
	for _, name := range []string{disk.ProducersFile, disk.GroupsFile, repair.CommitLogFile, "."} {
		info, err := os.Stat(filepath.Join(s.data, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, nil, err
		}
		now[name] = disk.StateOf(info)
		if now[name] != s.files[name] {
			changed = append(changed, name)
		}
	}
	return now, changed, nil
}

// changedSince returns the segments that have grown, oldest first, and then the folders with new entries.
// A start would take a newer segment after an incomplete one for damage.
func (e logEnd) changedSince(was logEnd) (names []string) {
	p := disk.Partition{Dir: disk.PartitionName(e.topic, e.number)}
	var wasActive int64
	isNew := len(was.bases) == 0
	if !isNew {
		wasActive = was.bases[len(was.bases)-1]
	}
	for _, base := range e.bases {
		if base >= wasActive {
			names = append(names, p.Path(base, ".dat"))
		}
	}
	if isNew {
		return append(names, p.Dir, filepath.Dir(p.Dir))
	}
	if e.bases[len(e.bases)-1] != wasActive {
		return append(names, p.Dir)
	}
	return names
}

// syncInOrder syncs paths within the data folder. The cleaner or a client may have deleted some.
func (s *syncer) syncInOrder(names ...string) error {
	for _, name := range names {
		err := s.syncFile(filepath.Join(s.data, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// fsync is like SyncPath, except on macOS. There, SyncPath also empties the cache of the drive, which is slow
// and only needed once for all files.
func fsync(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	err = unix.Fsync(int(f.Fd()))
	if err != nil {
		err = &fs.PathError{Op: "sync", Path: path, Err: err}
	}
	return errors.Join(err, f.Close())
}
