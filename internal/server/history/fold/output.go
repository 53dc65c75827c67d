package fold

import (
	"cmp"
	"errors"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// spareTail is how much output beyond TailBytes is kept before the oldest is
// removed.
const spareTail = 64 << 10

// chunk adds a chunk of output.
func (b *batch) chunk(r *model.Record) error {
	o, err := topic.DecodeOutput(r.Value)
	if err == nil && o.Run == "" {
		err = errNoRun
	}
	if err != nil {
		return err
	}
	if b.output[o.Run] == nil {
		b.outputs = append(b.outputs, o.Run)
	}
	b.output[o.Run] = append(b.output[o.Run], logged[run.Output]{o, r})
	return nil
}

func (b *batch) writeOutput() {
	for _, id := range b.outputs {
		b.append(id, b.output[id])
	}
}

// append adds to the stored output of a run. Chunks are only removed if
// TailBytes or more follow them, so the time of removal does not matter.
func (b *batch) append(id run.ID, chunks []logged[run.Output]) {
	var written, at int64
	for i := range chunks {
		o := &chunks[i]
		written += int64(len(o.value.Data)) + o.value.CutBytes
		at = max(at, model.Micros(o.at.At))
		b.publish(model.Change{Kind: model.KindOutput, Run: id, Output: &o.value}, o.at)
	}
	var tail, kept int64
	b.w.Query(`INSERT INTO tails (run, bytes, kept, at) VALUES (?, ?, 0, ?)
		ON CONFLICT DO UPDATE SET bytes = bytes + excluded.bytes, at = max(at, excluded.at) RETURNING id, kept`,
		model.KeyOf(id).Column(), written, at).First(&tail, &kept)
	for _, o := range last(chunks) {
		changed := b.w.Exec(`INSERT OR IGNORE INTO chunks (tail, fence, seq, attempt, at, stream, cut, last, data)
			VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)`, tail, o.Fence, o.Seq, o.Attempt, model.Micros(o.At), o.Stream, o.CutBytes, o.Last, bytesOf(o.Data))
		if changed > 0 {
			kept += int64(len(o.Data))
		}
	}
	if kept > model.TailBytes+spareTail {
		kept = b.trim(tail)
	}
	b.w.Exec("UPDATE tails SET kept = ? WHERE id = ?", kept, tail)
}

// last returns the chunks that are followed by less than TailBytes.
func last(chunks []logged[run.Output]) []run.Output {
	all := make([]run.Output, 0, len(chunks))
	for i := range chunks {
		all = append(all, chunks[i].value)
	}
	slices.SortStableFunc(all, inOrder)
	behind := 0
	for i, o := range slices.Backward(all) {
		if behind >= model.TailBytes {
			return all[i+1:]
		}
		behind += len(o.Data)
	}
	return all
}

// inOrder compares chunks by the order in which they were written. Those of
// later handovers come later.
func inOrder(a, b run.Output) int {
	return cmp.Or(cmp.Compare(a.Fence, b.Fence), cmp.Compare(a.Seq, b.Seq))
}

// trim removes the chunks that are followed by TailBytes or more, and returns the number of bytes left.
func (b *batch) trim(tail int64) (left int64) {
	var fence, seq, size int64
	for range b.w.Query("SELECT fence, seq, length(data) FROM chunks WHERE tail = ? ORDER BY fence DESC, seq DESC", tail).Rows(&fence, &seq, &size) {
		left += size
		if left >= model.TailBytes {
			break
		}
	}
	b.w.Exec("DELETE FROM chunks WHERE tail = ? AND (fence, seq) < (?, ?)", tail, fence, seq)
	return left
}

// bytesOf returns data as an SQL argument that is never NULL.
func bytesOf(data []byte) []byte {
	if data == nil {
		return []byte{}
	}
	return data
}

// RemoveTail removes the stored output of a run.
func (w *Writer) RemoveTail(key model.Key) {
	w.Exec("DELETE FROM chunks WHERE tail = (SELECT id FROM tails WHERE run = ?)", key.Column())
	w.Exec("DELETE FROM tails WHERE run = ?", key.Column())
}

var errNoRun = errors.New("the record contains no run")
