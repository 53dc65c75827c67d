package sim

import (
	"errors"
	"time"
)

type txnState string

// The states of a transaction according to its coordinator.
const (
	txnOpen      txnState = "open"
	txnCommitted txnState = "committed"
	txnAborted   txnState = "aborted"
)

// shardTimeout and claimTimeout are the times after which the coordinator
// aborts an open transaction. commitWait is how long a scheduler waits for the
// end of a transaction. It is shorter than for a real scheduler, whose client
// repeats lost requests. Here they stay lost, so the owner must continue
// without an answer.
const (
	shardTimeout = 60 * time.Second
	claimTimeout = 15 * time.Second
	commitWait   = 12 * time.Second
)

var (
	errFenced  = errors.New("fenced by a newer producer")
	errUnknown = errors.New("no answer: the outcome is unknown")
)

// transaction is a transaction of a transactional ID. Its markers reach its
// partitions one after the other, in any order.
type transaction struct {
	id      *transactional
	epoch   int
	state   txnState
	parts   []*partition
	left    int
	offsets []offsetCommit
}

type offsetCommit struct {
	q    *groupPart
	next int64
}

// transactional is the state of a transactional ID at its coordinator.
type transactional struct {
	w       *world
	name    string
	at      *partition // the partition of its coordinator
	timeout time.Duration
	epoch   int
	cur     *transaction // open, or its markers are being written
	wait    []func()     // called when there is no transaction
}

func (w *world) transactional(name string, timeout time.Duration) *transactional {
	t := w.txns[name]
	if t == nil {
		t = &transactional{w: w, name: name, timeout: timeout, at: w.coordinator(name)}
		w.txns[name] = t
	}
	return t
}

// init fences all earlier producers of the ID, aborts their open transaction,
// and returns the new epoch.
func (t *transactional) init(answer func(epoch int)) {
	if t.w.mutant.NoFencing {
		answer(t.epoch)
		return
	}
	t.epoch++
	epoch := t.epoch
	if t.cur != nil && t.cur.state == txnOpen {
		t.decide(t.cur, txnAborted)
	}
	t.whenIdle(func() { answer(epoch) })
}

func (t *transactional) whenIdle(do func()) {
	if t.cur == nil {
		do()
		return
	}
	t.wait = append(t.wait, do)
}

// write appends a batch to each partition within the transaction of the epoch.
// It answers when all batches are replicated.
func (t *transactional) write(n *node, epoch int, batches []batchOf, answer func(error)) {
	t.mayStall("write", t.stallShare(batches), func() { t.append(n, epoch, batches, answer) })
}

func (t *transactional) append(n *node, epoch int, batches []batchOf, answer func(error)) {
	if epoch != t.epoch {
		answer(errFenced)
		return
	}
	if t.cur != nil && t.cur.state != txnOpen {
		t.whenIdle(func() { t.append(n, epoch, batches, answer) })
		return
	}
	if t.cur == nil {
		t.begin(epoch)
	}
	left, txn := len(batches), t.cur
	for _, b := range batches {
		txn.parts = append(txn.parts, b.p)
		t.w.whenReached(n, b.p, func() {
			if txn.state != txnOpen {
				answer(errFenced)
				return
			}
			b.p.append(txn, false, func() {
				if left--; left == 0 {
					answer(nil)
				}
			}, b.recs...)
		})
	}
	if left == 0 {
		answer(nil)
	}
}

type batchOf struct {
	p    *partition
	recs []record
}

func (t *transactional) begin(epoch int) {
	txn := &transaction{id: t, epoch: epoch, state: txnOpen}
	t.cur = txn
	t.w.after(t.timeout, func() {
		if txn.state == txnOpen {
			t.epoch++
			t.decide(txn, txnAborted)
		}
	})
}

// end commits or aborts the transaction of the epoch. It answers when all
// replicas of the coordinator's partition have the decision. The markers follow
// later.
func (t *transactional) end(epoch int, commit bool, answer func(error)) {
	decide := func() { t.at.append(nil, false, func() { t.ended(epoch, commit, answer) }) }
	if o := t.w.cfg.Overload; o != nil {
		t.w.after(o.Commit, decide)
		return
	}
	t.mayStall("commit", rarely, decide)
}

// dropOffsets takes the offsets out of the open transaction, as if a late commit had come before them.
func (t *transactional) dropOffsets() {
	if t.cur == nil {
		return
	}
	for _, o := range t.cur.offsets {
		o.q.resolve(t.cur, o.next)
	}
	t.cur.offsets = nil
}

func (t *transactional) ended(epoch int, commit bool, answer func(error)) {
	if epoch != t.epoch {
		answer(errFenced)
		return
	}
	if t.cur != nil && t.cur.state == txnOpen {
		state := txnAborted
		if commit {
			state = txnCommitted
		}
		t.decide(t.cur, state)
	}
	answer(nil)
}

func (t *transactional) decide(txn *transaction, state txnState) {
	txn.state = state
	txn.left = len(txn.parts) + 1
	for _, p := range txn.parts {
		t.w.after(t.w.markerDelay(), func() {
			t.w.whenReached(nil, p, func() { p.append(txn, true, func() { t.marked(txn) }, record{}) })
		})
	}
	t.w.after(t.w.markerDelay(), func() {
		for _, o := range txn.offsets {
			o.q.resolve(txn, o.next)
		}
		t.marked(txn)
	})
}

func (t *transactional) marked(txn *transaction) {
	if txn.left--; txn.left > 0 || t.cur != txn {
		return
	}
	t.cur = nil
	waiting := t.wait
	t.wait = nil
	for _, do := range waiting {
		t.whenIdle(do)
	}
}
