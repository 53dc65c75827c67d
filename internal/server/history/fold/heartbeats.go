package fold

import (
	"context"
	"maps"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

const (
	// ringHeartbeats is how many of the latest heartbeats of a scheduler are kept:
	// enough to decide that a member is gone, and a few more in case they arrived
	// in a burst.
	ringHeartbeats = 2 * member.WorkerGone

	// MaxUnwritten is how many heartbeats may wait for a transaction. An idle `belfry up` sends that many
	// in 11 minutes. With a transaction for each, it wrote 3 GB a day.
	MaxUnwritten = 2000
)

// heartbeatRow identifies a row of the table beats.
type heartbeatRow struct {
	member string
	lane   int32
	slot   int64
}

// unwritten contains the heartbeats that the view of the members has and the file lacks. A later
// transaction writes them with their offsets. After a crash, they are read from Kafka again.
type unwritten struct {
	rows    map[heartbeatRow]*model.Record
	offsets map[topicPartition]int64
	count   int
}

func newUnwritten() unwritten {
	return unwritten{rows: map[heartbeatRow]*model.Record{}, offsets: map[topicPartition]int64{}}
}

// add takes the postponed heartbeats of a batch.
func (u *unwritten) add(b *batch) {
	for row, r := range b.heartbeatRows {
		u.rows[row] = new(*r) // copy it, so that the batch can be freed
	}
	maps.Copy(u.offsets, b.postponed)
	u.count += len(b.heartbeats)
}

// heartbeat stores a heartbeat. Tombstones are ignored.
func (b *batch) heartbeat(r *model.Record) error {
	if r.Value == nil {
		return nil
	}
	m, err := topic.DecodeHeartbeat(r.Value)
	if err == nil {
		err = topic.CheckHeartbeatPlace(r.Key, &m)
	}
	if err != nil {
		return err
	}
	b.heartbeats = append(b.heartbeats, logged[member.Heartbeat]{m, r})
	return nil
}

// selectHeartbeats finds the heartbeats that the file keeps, and publishes the newest of each member.
func (b *batch) selectHeartbeats() {
	b.heartbeatRows = map[heartbeatRow]*model.Record{}
	newest := map[string]*logged[member.Heartbeat]{} // by member
	news := b.w.members.News()
	for i := range b.heartbeats {
		m := &b.heartbeats[i]
		if !news.Follows(m.at.Partition, &m.value) {
			continue
		}
		row := heartbeatRow{member: m.value.ID, lane: m.at.Partition}
		if m.value.Role == member.RoleScheduler {
			row.slot = m.value.Seq % ringHeartbeats
		}
		b.heartbeatRows[row] = m.at
		if last := newest[row.member]; last == nil || model.IsNewer(&m.value, &last.value) {
			newest[row.member] = m
		}
	}
	for _, m := range newest {
		b.publish(model.Change{Kind: model.KindMember, Cluster: m.value.Cluster, Heartbeat: &m.value}, m.at)
	}
}

// postponeHeartbeats keeps heartbeats out of the batch's transaction, unless too many have waited. Those of
// one minute fill more pages than a run. An unreadable record is stored at once, so that it is not counted twice.
func (b *batch) postponeHeartbeats() {
	if len(b.unreadable) > 0 || b.w.unwritten.count+len(b.heartbeats) >= MaxUnwritten {
		return
	}
	b.postponed = map[topicPartition]int64{}
	for p, next := range b.offsets {
		if p.topic == b.w.o.Names.Members() {
			b.postponed[p] = next
			delete(b.offsets, p)
		}
	}
}

func (b *batch) writeHeartbeats() {
	if b.postponed != nil {
		return
	}
	rows := maps.Clone(b.w.unwritten.rows)
	maps.Copy(rows, b.heartbeatRows)
	for row, r := range rows {
		b.w.Exec("REPLACE INTO beats (member, lane, slot, offset, body) VALUES (?, ?, ?, ?, ?)",
			row.member, row.lane, row.slot, r.Offset, r.Value)
	}
}

// FlushHeartbeats writes the unwritten heartbeats before the file is closed. A failure loses nothing.
func (w *Writer) FlushHeartbeats() {
	if len(w.unwritten.offsets) == 0 {
		return
	}
	if err := w.newBatch().commit(context.Background()); err != nil {
		w.o.Log.Debug("storing the latest heartbeats failed", "error", err)
	}
}

// loadMembers restores the view of the members from the heartbeats in the file, in the order of each partition.
func (w *Writer) loadMembers() {
	w.members.Forget()
	var lane int32
	var body []byte
	for range w.Query("SELECT lane, body FROM beats ORDER BY lane, offset").Rows(&lane, &body) {
		b, err := topic.DecodeHeartbeat(body)
		w.Check(err)
		if err == nil {
			w.members.Observe(lane, b)
		}
	}
}
