package repair

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

// WindowAge is how long ago a producer may have written for its sequence
// numbers to be restored after a crash.
const WindowAge = time.Hour

// Result says what a repair has done.
type Result struct {
	Committed, Aborted int   // transactions
	Cut                int64 // bytes of torn batches
	RolledBack         int   // partitions
}

// Any reports whether anything was repaired.
func (r Result) Any() bool { return r != Result{} }

// transaction identifies a transaction. With the older protocol, an epoch can
// have several transactions, but only one of them is open.
type transaction struct {
	pid   int64
	epoch int16
}

// writer is a producer in one partition.
type writer struct {
	p   *disk.Partition
	pid int64
}

// crash is the state of all partitions after a crash.
type crash struct {
	data    string
	now     time.Time
	open    map[transaction][]*disk.Partition // the partitions with records but without a marker
	ends    map[*disk.Partition]disk.Batch    // the last batch of each partition
	commits map[transaction]int64             // time of the last commit marker
	written map[writer]int64                  // the offset after the last transactional record
	windows []sequenceWindow
	done    Result

	rollback *rollback // nil without a commit log
}

// Run prepares data after a crash, so that the broker can load it. It
// removes incomplete batches, completes the index, and ends open transactions.
// After a proper shutdown it does nothing. It can be repeated if it is
// interrupted itself. Inspect must have found no damage, because Run cuts
// each file at the first byte that it cannot read.
func Run(found *Inspection, now time.Time) (Result, error) {
	data := found.data
	clean, err := wasClean(data)
	if err != nil {
		return Result{}, err
	}
	for name, content := range found.rewritten {
		if err := disk.Replace(filepath.Join(data, name), content); err != nil {
			return Result{}, err
		}
	}
	if clean {
		return Result{}, nil
	}
	if _, err := os.Stat(data); errors.Is(err, os.ErrNotExist) {
		return Result{}, nil
	}
	if err := completeNewFolder(data); err != nil {
		return Result{}, err
	}
	for _, c := range found.cuts {
		if err := c.apply(); err != nil {
			return Result{}, err
		}
	}
	done, err := afterCrash(data, found.Checkpoint, now)
	done.RolledBack += len(found.cuts)
	return done, err
}

// completeNewFolder follows a first start that has failed. kfake writes its MetaFile first, and then takes the folder for complete.
func completeNewFolder(data string) error {
	if !disk.Exists(filepath.Join(data, disk.TopicsFile)) {
		return disk.RemoveIfExists(filepath.Join(data, disk.MetaFile))
	}
	return disk.Extend(groupsPath(data), nil)
}

func afterCrash(data string, onDisk disk.Checkpoint, now time.Time) (Result, error) {
	all, size, err := producers(data)
	if err != nil {
		return Result{}, err
	}
	if _, _, err := disk.ReadStateLog(groupsPath(data)); err != nil {
		return Result{}, fmt.Errorf("reading the groups' log: %w", err)
	}
	last, err := interruptedCommit(data, size)
	if err != nil {
		return Result{}, err
	}
	c := &crash{data: data, now: now, open: map[transaction][]*disk.Partition{}, ends: map[*disk.Partition]disk.Batch{}, commits: map[transaction]int64{}, written: map[writer]int64{}}
	if err := c.rollBack(onDisk); err != nil {
		return Result{}, fmt.Errorf("undoing incomplete commits: %w", err)
	}
	logs, err := disk.Partitions(data)
	if err != nil {
		return Result{}, err
	}
	for i := range logs {
		if err := c.scan(&logs[i]); err != nil {
			return c.done, fmt.Errorf("topic %s, partition %d: %w", logs[i].Topic, logs[i].Number, err)
		}
	}
	// The order makes another crash harmless. The markers, which decide the
	// outcome, are written first. The producers' log, which says that
	// everything is done, is written last.
	if err := c.finish(last); err != nil {
		return c.done, err
	}
	if err := c.fence(all, last); err != nil {
		return c.done, err
	}
	return c.done, c.writeWindows()
}

func (c *crash) rollBack(onDisk disk.Checkpoint) error {
	r, err := planRollback(c.data, onDisk)
	if r == nil {
		return err
	}
	c.rollback = r
	c.done.RolledBack = len(r.cuts)
	return r.apply(c.now.UnixMilli())
}

// wasClean reports whether the broker was shut down properly, and removes the
// mark, so that a later crash is recognised. It also forgets the members of
// groups.
func wasClean(data string) (bool, error) {
	err := os.Remove(filepath.Join(data, disk.CleanFile))
	clean := err == nil
	if clean {
		err = disk.SyncPath(data) // no file may change while the disk has the mark
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return false, err
	}
	session := filepath.Join(data, "session_state.json")
	state, err := os.ReadFile(session)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return false, err
	}
	// Nobody will continue a transaction that was open at that time.
	return clean && !bytes.Contains(state, []byte(`"inProgressTxns"`)), disk.RemoveIfExists(session)
}

// scan repairs the files of a partition and collects its transactions.
func (c *crash) scan(p *disk.Partition) error {
	open := map[int64]int16{}
	windows := windows{}
	for _, base := range slices.Clone(p.Segments) {
		raw, err := os.ReadFile(p.Path(base, ".dat"))
		if err != nil {
			return err
		}
		batches, valid := disk.Split(raw)
		if valid < len(raw) {
			c.done.Cut += int64(len(raw) - valid)
			if err := os.Truncate(p.Path(base, ".dat"), int64(valid)); err != nil {
				return err
			}
		}
		if valid == 0 { // a marker must not go into a segment whose name is beyond its offset
			if err := errors.Join(disk.RemoveIfExists(p.Path(base, ".idx")), os.Remove(p.Path(base, ".dat"))); err != nil {
				return err
			}
			p.Segments = slices.DeleteFunc(p.Segments, func(b int64) bool { return b == base })
			continue
		}
		if err := repairIndex(p.Path(base, ".idx"), batches); err != nil {
			return err
		}
		for _, b := range batches {
			c.ends[p] = bytes.Clone(b[:disk.BatchHeader])
			switch {
			case b.Control():
				delete(open, b.PID())
				if b.Commits() {
					c.commits[transaction{b.PID(), b.Epoch()}] = b.MaxTimestamp()
				}
			case b.Transactional():
				open[b.PID()] = b.Epoch()
				c.written[writer{p, b.PID()}] = b.NextOffset()
			}
			windows.add(b)
		}
	}
	for pid, epoch := range open {
		t := transaction{pid, epoch}
		c.open[t] = append(c.open[t], p)
	}
	c.windows = append(c.windows, windows.recent(p, c.now.Add(-WindowAge).UnixMilli())...)
	return nil
}

func repairIndex(path string, batches []disk.Batch) error {
	idx, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if err == nil && disk.Indexed(idx, batches) {
		return nil
	}
	return disk.Replace(path, disk.IndexOf(batches))
}

// markerWritten reports whether the commit of the last prepared transaction had
// written any marker. In that case somebody may have read its records.
func (c *crash) markerWritten(last *Prepared) bool {
	if last == nil || !last.Commit {
		return false
	}
	at, ok := c.commits[transaction{last.ProducerID, last.Epoch}]
	return ok && at >= last.At
}

// finish ends every open transaction on every partition without a marker.
func (c *crash) finish(last *Prepared) error {
	for t, unmarked := range c.open {
		commit := false
		for _, p := range unmarked {
			commit = c.wasCommitting(t, p, last)
			if err := c.mark(p, t, commit); err != nil {
				return fmt.Errorf("ending a transaction on topic %s, partition %d: %w", p.Topic, p.Number, err)
			}
		}
		if commit {
			c.done.Committed++
		} else {
			c.done.Aborted++
		}
	}
	if c.rollback != nil || !c.markerWritten(last) {
		return nil
	}
	c.done.Committed = 1 // even if only its offsets were missing
	return commitOffsets(c.data, last.Offsets, c.now.UnixMilli())
}

// wasCommitting reports whether the commit of a transaction that is open in p had begun.
// After a power cut, last may be older or newer than the partitions, so the rollback comes first.
func (c *crash) wasCommitting(t transaction, p *disk.Partition, last *Prepared) bool {
	if r := c.rollback; r != nil {
		return r.committed && r.isOfEntry(p, t.pid, c.written[writer{p, t.pid}])
	}
	return c.markerWritten(last) && t == transaction{last.ProducerID, last.Epoch}
}

func (c *crash) mark(p *disk.Partition, t transaction, commit bool) error {
	end := c.ends[p]
	m := disk.Marker(end.NextOffset(), end.LeaderEpoch(), t.pid, t.epoch, commit, c.now.UnixMilli())
	base := p.Segments[len(p.Segments)-1]
	// If this is interrupted, kfake finds a batch without an index entry, which
	// the next repair adds.
	if err := disk.Extend(p.Path(base, ".dat"), m); err != nil {
		return err
	}
	c.ends[p] = m
	return disk.Extend(p.Path(base, ".idx"), disk.IndexEntry(m))
}

// fence increases the epoch of every transactional producer. Clients with the
// old epoch then cannot continue a transaction that was ended here, and they
// are not told that an aborted transaction was committed. (kfake answers a
// repeated EndTxn with the outcome of the producer's last transaction.)
func (c *crash) fence(all map[int64]producer, last *Prepared) error {
	var entries []byte
	for t := range c.open { // the log may lack the latest epoch
		if p, known := all[t.pid]; known && p.epoch < t.epoch {
			all[t.pid] = producer{epoch: t.epoch, transactional: true}
		}
	}
	for pid, p := range all {
		if !p.transactional || p.epoch == math.MaxInt16 {
			continue // only an earlier repair sets that epoch, so no client has it
		}
		committed := c.markerWritten(last) && pid == last.ProducerID && p.epoch == last.Epoch
		entry, err := disk.StateEntry(producerEntry{Type: "endtx", PID: pid, Epoch: p.epoch + 1, Commit: &committed})
		if err != nil {
			return err
		}
		entries = append(entries, entry...)
	}
	return disk.Extend(producersPath(c.data), entries)
}

// writeWindows writes the sequence numbers that kfake only saves during a
// proper shutdown. With them, the broker recognises records that a producer
// sends again.
func (c *crash) writeWindows() error {
	content, err := disk.Marshal(map[string]any{"version": 1, "windows": c.windows})
	if err != nil {
		return err
	}
	return disk.Replace(filepath.Join(c.data, "seq_windows.json"), content)
}
