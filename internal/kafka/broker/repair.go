package broker

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// windowAge is how long ago a producer may have written for its sequence
// numbers to be restored after a crash.
const windowAge = time.Hour

// repairs says what a repair has done.
type repairs struct {
	committed, aborted int   // transactions
	cut                int64 // bytes of torn batches
	rolledBack         int   // partitions
}

func (r repairs) any() bool { return r != repairs{} }

// transaction identifies a transaction. With the older protocol, an epoch can
// have several transactions, but only one of them is open.
type transaction struct {
	pid   int64
	epoch int16
}

// writer is a producer in one partition.
type writer struct {
	p   *partition
	pid int64
}

// crash is the state of all partitions after a crash.
type crash struct {
	data    string
	now     time.Time
	open    map[transaction][]*partition // the partitions with records but without a marker
	ends    map[*partition]batch         // the last batch of each partition
	commits map[transaction]int64        // time of the last commit marker
	written map[writer]int64             // the offset after the last transactional record
	windows []sequenceWindow
	done    repairs

	rollback *rollback // nil without a commit log
}

// repair prepares data after a crash, so that the broker can load it. It
// removes incomplete batches, completes the index, and ends open transactions.
// After a proper shutdown it does nothing. It can be repeated if it is
// interrupted itself. inspect must have found no damage, because repair cuts
// each file at the first byte that it cannot read.
func repair(data string, onDisk checkpoint, now time.Time) (repairs, error) {
	clean, err := wasClean(data)
	if err != nil || clean {
		return repairs{}, err
	}
	if _, err := os.Stat(data); errors.Is(err, os.ErrNotExist) {
		return repairs{}, nil
	}
	all, size, err := producers(data)
	if err != nil {
		return repairs{}, err
	}
	if _, _, err := stateLog(groupsPath(data)); err != nil {
		return repairs{}, fmt.Errorf("reading the groups' log: %w", err)
	}
	last, err := readJournal(data, size)
	if err != nil {
		return repairs{}, err
	}
	c := &crash{data: data, now: now, open: map[transaction][]*partition{}, ends: map[*partition]batch{}, commits: map[transaction]int64{}, written: map[writer]int64{}}
	if err := c.rollBack(onDisk); err != nil {
		return repairs{}, fmt.Errorf("undoing incomplete commits: %w", err)
	}
	logs, err := partitions(data)
	if err != nil {
		return repairs{}, err
	}
	for i := range logs {
		if err := c.scan(&logs[i]); err != nil {
			return c.done, fmt.Errorf("topic %s, partition %d: %w", logs[i].topic, logs[i].number, err)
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

func (c *crash) rollBack(onDisk checkpoint) error {
	r, err := planRollback(c.data, onDisk)
	if r == nil {
		return err
	}
	c.rollback = r
	c.done.rolledBack = len(r.cuts)
	return r.apply(c.now.UnixMilli())
}

// wasClean reports whether the broker was shut down properly, and removes the
// mark, so that a later crash is recognised. It also forgets the members of
// groups.
func wasClean(data string) (bool, error) {
	err := os.Remove(filepath.Join(data, cleanFile))
	clean := err == nil
	if clean {
		err = syncPath(data) // no file may change while the disk has the mark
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
	return clean && !bytes.Contains(state, []byte(`"inProgressTxns"`)), removeIfExists(session)
}

// scan repairs the files of a partition and collects its transactions.
func (c *crash) scan(p *partition) error {
	open := map[int64]int16{}
	windows := windows{}
	for _, base := range slices.Clone(p.segments) {
		raw, err := os.ReadFile(p.path(base, ".dat"))
		if err != nil {
			return err
		}
		batches, valid := split(raw)
		if valid < len(raw) {
			c.done.cut += int64(len(raw) - valid)
			if err := os.Truncate(p.path(base, ".dat"), int64(valid)); err != nil {
				return err
			}
		}
		if valid == 0 { // a marker must not go into a segment whose name is beyond its offset
			if err := errors.Join(removeIfExists(p.path(base, ".idx")), os.Remove(p.path(base, ".dat"))); err != nil {
				return err
			}
			p.segments = slices.DeleteFunc(p.segments, func(b int64) bool { return b == base })
			continue
		}
		if err := repairIndex(p.path(base, ".idx"), batches); err != nil {
			return err
		}
		for _, b := range batches {
			c.ends[p] = bytes.Clone(b[:batchHeader])
			switch {
			case b.control():
				delete(open, b.pid())
				if b.commits() {
					c.commits[transaction{b.pid(), b.epoch()}] = b.maxTimestamp()
				}
			case b.transactional():
				open[b.pid()] = b.epoch()
				c.written[writer{p, b.pid()}] = b.nextOffset()
			}
			windows.add(b)
		}
	}
	for pid, epoch := range open {
		t := transaction{pid, epoch}
		c.open[t] = append(c.open[t], p)
	}
	c.windows = append(c.windows, windows.recent(p, c.now.Add(-windowAge).UnixMilli())...)
	return nil
}

func repairIndex(path string, batches []batch) error {
	idx, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if err == nil && indexed(idx, batches) {
		return nil
	}
	return replace(path, indexOf(batches))
}

// markerWritten reports whether the commit of the last prepared transaction had
// written any marker. In that case somebody may have read its records.
func (c *crash) markerWritten(last *prepared) bool {
	if last == nil || !last.Commit {
		return false
	}
	at, ok := c.commits[transaction{last.ProducerID, last.Epoch}]
	return ok && at >= last.At
}

// finish ends every open transaction on every partition without a marker.
func (c *crash) finish(last *prepared) error {
	for t, unmarked := range c.open {
		commit := false
		for _, p := range unmarked {
			commit = c.wasCommitting(t, p, last)
			if err := c.mark(p, t, commit); err != nil {
				return fmt.Errorf("ending a transaction on topic %s, partition %d: %w", p.topic, p.number, err)
			}
		}
		if commit {
			c.done.committed++
		} else {
			c.done.aborted++
		}
	}
	if c.rollback != nil || !c.markerWritten(last) {
		return nil
	}
	c.done.committed = 1 // even if only its offsets were missing
	return commitOffsets(c.data, last.Offsets, c.now.UnixMilli())
}

// wasCommitting reports whether the commit of a transaction that is open in p had begun.
// After a power cut, the journal may be older or newer than the partitions, so the commit log comes first.
func (c *crash) wasCommitting(t transaction, p *partition, last *prepared) bool {
	if r := c.rollback; r != nil {
		return r.committed && r.isOfEntry(p, t.pid, c.written[writer{p, t.pid}])
	}
	return c.markerWritten(last) && t == transaction{last.ProducerID, last.Epoch}
}

func (c *crash) mark(p *partition, t transaction, commit bool) error {
	end := c.ends[p]
	m := marker(end.nextOffset(), end.leaderEpoch(), t.pid, t.epoch, commit, c.now.UnixMilli())
	base := p.segments[len(p.segments)-1]
	// If this is interrupted, kfake finds a batch without an index entry, which
	// the next repair adds.
	if err := extend(p.path(base, ".dat"), m); err != nil {
		return err
	}
	c.ends[p] = m
	return extend(p.path(base, ".idx"), indexEntry(m))
}

// fence increases the epoch of every transactional producer. Clients with the
// old epoch then cannot continue a transaction that was ended here, and they
// are not told that an aborted transaction was committed. (kfake answers a
// repeated EndTxn with the outcome of the producer's last transaction.)
func (c *crash) fence(all map[int64]producer, last *prepared) error {
	var entries []byte
	for pid, p := range all {
		if !p.transactional || p.epoch >= math.MaxInt16-1 {
			continue // the highest epoch cannot be increased; kfake assigns a new ID
		}
		committed := c.markerWritten(last) && pid == last.ProducerID && p.epoch == last.Epoch
		entry, err := stateEntry(producerEntry{Type: "endtx", PID: pid, Epoch: p.epoch + 1, Commit: &committed})
		if err != nil {
			return err
		}
		entries = append(entries, entry...)
	}
	return extend(producersPath(c.data), entries)
}

// writeWindows writes the sequence numbers that kfake only saves during a
// proper shutdown. With them, the broker recognises records that a producer
// sends again.
func (c *crash) writeWindows() error {
	content, err := json.Marshal(map[string]any{"version": 1, "windows": c.windows})
	if err != nil {
		return err
	}
	return replace(filepath.Join(c.data, "seq_windows.json"), content)
}
