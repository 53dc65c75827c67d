package sim

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// claimer takes runs from one queue, one transaction after another.
type claimer struct {
	k     *worker
	queue run.Queue

	session *session
	epoch   int
	owned   []*position
	// went means that partitions were revoked since the last transaction ended.
	went    bool
	memory  claim.ClaimedOffsets
	busy    bool
	kicked  bool
	stopped bool
}

// position is an assigned partition with the next offset.
type position struct {
	q      *groupPart
	reader *reader
	next   int64
	safe   int64 // the committed offset, as far as it is known
}

func (c *claimer) txn() *transactional { return c.k.w.claims(c.k.name, c.queue) }

// claims is the transactional ID with which a worker claims the runs of a queue.
func (w *world) claims(worker string, queue run.Queue) *transactional {
	return w.transactional(fmt.Sprintf("worker.%s.%s", worker, queue), claimTimeout)
}

func (c *claimer) group() *group { return c.k.w.group(c.k.cluster, c.queue) }

// begin fences earlier producers of this worker and joins the group.
func (c *claimer) begin() {
	if c.stopped {
		return
	}
	s := &session{c: c, n: c.k.node, bootID: c.k.bootID, name: fmt.Sprintf("%s#%d", c.k.name, c.k.w.serial())}
	c.session = s
	c.k.request(c.txn().at, func(answer func(func())) {
		c.txn().init(func(epoch int) {
			answer(func() {
				if c.stopped {
					return
				}
				c.epoch, c.busy = epoch, false
				c.memory = c.group().recall()
				c.k.request(c.group().at, func(func(func())) { c.group().join(s) })
			})
		})
	})
}

// close forgets the assigned partitions. The coordinator does not learn of it.
func (c *claimer) close() {
	for _, p := range c.owned {
		p.reader.close()
	}
	c.owned = nil
}

// stop leaves the group.
func (c *claimer) stop() {
	c.stopped = true
	c.leave()
}

func (c *claimer) leave() {
	c.close()
	if s := c.session; s != nil {
		s.left = true
		c.k.request(c.group().at, func(func(func())) { s.c.group().remove(s) })
	}
}

// restart begins a new session after an error with an unknown outcome.
func (c *claimer) restart() {
	c.leave()
	c.busy = true
	c.k.after(sessionRetry, c.begin)
}

// rejoin joins the group again after the coordinator has removed the session.
func (c *claimer) rejoin(s *session) {
	switch {
	case s != c.session || s.left || c.stopped:
	case c.busy:
		c.k.after(sessionRetry, func() { c.rejoin(s) })
	default:
		c.restart()
	}
}

func (c *claimer) partitions() []int32 {
	var all []int32
	for _, p := range c.owned {
		all = append(all, p.q.p.id)
	}
	slices.Sort(all)
	return all
}

func (c *claimer) assigned(s *session, q *groupPart, next int64) {
	if s != c.session || s.left {
		return
	}
	c.forget(q)
	pos := &position{q: q, next: next, safe: next}
	committed := !c.k.w.mutant.ClaimUncommitted
	pos.reader = q.p.follow(&reader{n: c.k.node, next: next, committed: committed, deliver: func([]record, int64) { c.wake() }})
	c.owned = append(c.owned, pos)
	c.k.heartbeat()
	c.wake()
}

func (c *claimer) revoked(s *session, q *groupPart) {
	if s != c.session {
		return
	}
	c.went = true
	c.forget(q)
	c.k.heartbeat()
}

func (c *claimer) forget(q *groupPart) {
	c.owned = slices.DeleteFunc(c.owned, func(p *position) bool {
		if p.q == q {
			p.reader.close()
		}
		return p.q == q
	})
}

// wake checks soon whether there is something to claim.
func (c *claimer) wake() {
	if c.kicked || c.busy || c.stopped || len(c.owned) == 0 || !c.available() {
		return
	}
	c.kicked = true
	c.k.after(c.k.w.upTo(2*time.Millisecond), func() {
		c.kicked = false
		if !c.busy && !c.stopped {
			c.claim()
		}
	})
}

// checkLimit asks for the limit. An idle claimer does so all the time.
func (c *claimer) checkLimit() {
	if !c.busy && !c.stopped {
		c.k.st.Limit(c.queue, c.k.now())
	}
}

func (c *claimer) available() bool {
	for _, p := range c.owned {
		if p.next < p.reader.next {
			return true
		}
	}
	return false
}

// poll returns up to limit records, and the next offset of each partition.
func (c *claimer) poll(limit int) ([]claim.Polled, []offsetCommit) {
	var runs []claim.Polled
	var offsets []offsetCommit
	for _, p := range c.owned {
		if len(runs) >= limit || p.next >= p.reader.next {
			continue
		}
		next := p.reader.next
		p.q.p.between(p.next, p.reader.next, p.reader.committed, func(r *record) {
			if len(runs) >= limit {
				next = min(next, r.offset)
				return
			}
			polled := claim.Polled{Run: c.k.w.mutant.Load.polled(r.value.(run.Run)), Doubted: c.memory.Doubts(p.q.p.id, r.offset)}
			polled.InTouchSince = c.k.wall().Add(c.k.inTouch - c.k.w.now)
			runs = append(runs, c.k.w.mutant.polled(polled, c.k.wall()))
		})
		p.next = next
		offsets = append(offsets, offsetCommit{p.q, next})
	}
	return runs, offsets
}

// claim commits the events about the polled runs and the offsets in one
// transaction.
func (c *claimer) claim() {
	k := c.k
	limit := k.st.Limit(c.queue, k.now())
	if limit == 0 {
		// The next input asks again. Only the passing of time needs a timer.
		k.after(100*time.Millisecond, c.wake)
		return
	}
	if k.w.mutant.Load.ClaimFew {
		limit = min(limit, k.slots)
	}
	runs, offsets := c.poll(limit)
	if len(runs) == 0 {
		return
	}
	said := k.st.Decide(c.queue, runs, k.now())
	k.lookUpControl()
	var batches []batchOf
	for i, verdict := range said.Verdicts {
		r := &runs[i].Run
		verdict.Number = k.w.mutant.number(verdict.Number)
		ev, ok := k.author().Decided(verdict, r, k.seq, k.wall())
		if !ok {
			continue
		}
		k.w.trace(k.name, r.Job, r.ID, "polls fence %d: %s %s, confirm %t", r.Fence, ev.Type, ev.Reason, ev.Confirm)
		batches = append(batches, batchOf{k.w.partition("events", r.Shard), []record{{key: r.Job, value: ev}}})
	}
	c.busy, c.went = true, false
	c.transact(merge(batches), offsets, func(committed bool, err error) {
		c.busy = false
		in := claim.Input(claim.Claimed{Queue: said.Queue, Number: said.Number})
		if !committed {
			in = claim.Unclaimed{Queue: said.Queue, Number: said.Number}
			c.lose(runs, err)
		}
		switch {
		case committed:
			for _, p := range c.owned {
				p.safe = p.next
				c.memory.Claimed(p.q.p.id, p.next)
			}
		case err == nil:
			c.rewind()
		}
		k.step(in)
		if errors.Is(err, errFenced) {
			k.w.recordFence()
		}
		if err != nil {
			c.restart()
			return
		}
		c.wake()
	})
}

// lose handles runs whose claim was not committed.
func (c *claimer) lose(runs []claim.Polled, err error) {
	for i := range runs {
		r := &runs[i].Run
		c.k.w.trace(c.k.name, r.Job, r.ID, "fence %d is not ours: %v", r.Fence, err)
	}
}

// merge combines batches for the same partition.
func merge(batches []batchOf) []batchOf {
	var all []batchOf
	for _, b := range batches {
		i := slices.IndexFunc(all, func(o batchOf) bool { return o.p == b.p })
		if i < 0 {
			all = append(all, b)
			continue
		}
		all[i].recs = append(all[i].recs, b.recs...)
	}
	return all
}

// rewind continues from the committed offsets. If the session is no longer a
// member of the group, it begins a new one.
func (c *claimer) rewind() {
	if c.session.gone {
		c.restart()
		return
	}
	for _, p := range c.owned {
		p.next = p.safe
	}
}

// transact writes records, adds the offsets and ends the transaction. If a
// partition was revoked in the meantime, it aborts the transaction.
func (c *claimer) transact(batches []batchOf, offsets []offsetCommit, done func(bool, error)) {
	answered := false
	once := func(ok bool, err error) {
		if !answered {
			answered = true
			done(ok, err)
		}
	}
	s, epoch, id := c.session, c.epoch, c.txn()
	c.k.after(claimTimeout, func() { once(false, errUnknown) })
	lost := c.k.w.loses(c.k.node)
	c.k.request(id.at, func(answer func(func())) {
		id.write(c.k.node, epoch, batches, func(err error) {
			answer(func() {
				switch {
				case err != nil:
					once(false, err)
				case lost && c.k.w.coin():
					c.k.w.trace(c.k.name, "", "", "the end of a claim never arrives")
				default:
					c.end(s, id, epoch, offsets, lost, once)
				}
			})
		})
	})
}

func (c *claimer) end(s *session, id *transactional, epoch int, offsets []offsetCommit, lost bool, once func(bool, error)) {
	commit := !c.went
	c.k.request(id.at, func(answer func(func())) {
		if commit && epoch == id.epoch {
			commit = c.addOffsets(s, id, offsets)
		}
		if commit && c.k.w.misreportsClaim() {
			c.commitAsFailed(id, epoch, answer, once)
			return
		}
		id.end(epoch, commit, func(err error) {
			if lost {
				c.k.w.trace(c.k.name, "", "", "a claim ended, but the answer is lost")
				return
			}
			answer(func() { once(commit && err == nil, err) })
		})
	})
}

// misreportsClaim reports whether the next claim is committed although it seems to fail.
func (w *world) misreportsClaim() bool {
	share := w.cfg.RepeatedClaims
	return share > 0 && w.now < w.cfg.Span && w.chance(share)
}

// commitAsFailed commits the open transaction, and tells the worker that it has failed.
func (c *claimer) commitAsFailed(id *transactional, epoch int, answer func(func()), once func(bool, error)) {
	w := c.k.w
	var failure error
	if w.cfg.TornClaims {
		id.dropOffsets()
		failure = errUnknown
	}
	w.trace("fault", "", "", "a claim of %s is committed, but seems to fail", c.k.name)
	w.recordFault("misreported claim", 0)
	id.end(epoch, true, func(err error) {
		// A client may learn of the failure only after it has repeated the request.
		w.after(w.upTo(4*time.Second), func() {
			answer(func() { once(false, cmp.Or(err, failure)) })
		})
	})
}

// addOffsets adds the offsets to the open transaction, unless the session does
// not own the partitions any more.
func (c *claimer) addOffsets(s *session, id *transactional, offsets []offsetCommit) bool {
	for _, o := range offsets {
		if s.gone || o.q.owner != s {
			return false
		}
	}
	if id.cur == nil || id.cur.state != txnOpen {
		return false
	}
	if c.k.w.mutant.ClaimWithoutOffsets {
		return true
	}
	id.cur.offsets = append(id.cur.offsets, offsets...)
	for _, o := range offsets {
		o.q.pending = append(o.q.pending, id.cur)
	}
	return true
}
