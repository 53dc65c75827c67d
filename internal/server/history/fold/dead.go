package fold

import (
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// settle stores what an event, which the ledger has folded, decides about dead runs.
func (f *jobFold) settle(e *run.Event) {
	r, _ := f.ledger.Run(e.Run)
	if r.Original == "" && e.Type != run.EventDiscarded && e.Type != run.EventMarked {
		f.loadDead(r.Due)
	}
	for _, s := range f.ledger.Settlements(e) {
		f.storeSettlement(s, e.At)
	}
}

// storeSettlement replaces the row about the same runs. Its column how has the decision,
// and then the ID of the new run if that is known.
func (b *batch) storeSettlement(s ledger.Settlement, at time.Time) {
	dead := model.KeyOf(s.Dead).Column()
	how := func(d ledger.Decision) string { return strings.TrimSpace(string(d) + " " + string(s.Repeat)) }
	if s.Repeat != "" {
		b.w.Exec("DELETE FROM settled WHERE run = ? AND how IN (?, ?)", dead, how(ledger.Requeued), how(ledger.Skipped))
	}
	b.w.Exec("REPLACE INTO settled (run, how, at) VALUES (?, ?, ?)", dead, how(s.Decision), model.Micros(at))
}

// loadDead adds the job's dead runs with that due time to the ledger.
func (f *jobFold) loadDead(due time.Time) {
	for row := range f.w.RunRows("", "job = ? AND due = ? AND state = ?", f.job, model.Micros(due), model.StateColumn(run.StateDead)) {
		if _, known := f.ledger.Run(row.Key.ID()); !known {
			f.ledger.Put(*f.w.RunOf(row))
		}
	}
}

// letter stores a dead letter.
func (b *batch) letter(r *model.Record) error {
	if r.Value == nil {
		return nil // removed by an administrator
	}
	l, err := topic.DecodeDeadLetter(r.Value)
	if err != nil {
		return err
	}
	b.letters = append(b.letters, logged[run.DeadLetter]{l, r})
	return nil
}

func (b *batch) writeLetters() {
	originals := map[int64]map[letterContent]string{} // by their time
	for i := range b.letters {
		l := &b.letters[i]
		body, err := topic.EncodeDeadLetter(l.value)
		b.w.Check(err)
		letter := dead.NewLetter(b.w.o.Names, l.at.Place(), l.value)
		if letter.Closes != nil {
			b.storeSettlement(letter.Settlement(), letter.At)
			continue
		}
		change, about := model.Change{Kind: model.KindDead, Job: letter.Job, Cluster: letter.Cluster, Dead: &letter}, any(nil)
		if r := letter.Run; r != nil {
			change.Run, about = r.ID, model.KeyOf(r.ID).Column()
		}
		if l.at.Moved {
			b.deleteOriginal(&letter, originals)
		}
		b.w.Exec(`INSERT INTO dead (id, at, cluster, job, reason, run, place, body) VALUES (?, ?, ?, ?, ?, ?, ?, ?)
			ON CONFLICT DO UPDATE SET at = excluded.at, cluster = excluded.cluster, job = excluded.job, reason = excluded.reason,
			run = excluded.run, place = excluded.place, body = excluded.body
			WHERE (excluded.at, excluded.place) < (at, place)`,
			letter.ID, model.Micros(letter.At), letter.Cluster, letter.Job, letter.Reason, about, l.at.Place().String(), body)
		b.publish(change, l.at)
	}
}

// letterContent identifies a letter wherever it is stored. Its ID is a position, which a move changes.
type letterContent struct {
	run    run.ID
	digest string
}

func contentOf(d *run.DeadLetter) letterContent {
	content := letterContent{digest: topic.DeadDigest(d)}
	if d.Run != nil {
		content.run = d.Run.ID
	}
	return content
}

// deleteOriginal deletes the letter of which a move has made a copy. A server that keeps its folder
// after a change of shards would otherwise list both. originals caches the IDs of the stored letters,
// because thousands can have the same time.
func (b *batch) deleteOriginal(copied *dead.Letter, originals map[int64]map[letterContent]string) {
	at := model.Micros(copied.At)
	if originals[at] == nil {
		originals[at] = b.lettersAt(at)
	}
	id, found := originals[at][contentOf(&copied.DeadLetter)]
	if found && id != copied.ID {
		b.w.Exec("DELETE FROM dead WHERE id = ?", id)
	}
}

// lettersAt returns the IDs of the stored letters of one instant.
func (b *batch) lettersAt(at int64) map[letterContent]string {
	ids := map[letterContent]string{}
	var id string
	var body []byte
	for range b.w.Query("SELECT id, body FROM dead WHERE at = ?", at).Rows(&id, &body) {
		d, err := topic.DecodeDeadLetter(body)
		b.w.Check(err)
		ids[contentOf(&d)] = id
	}
	return ids
}
