package history

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

var errNoRun = errors.New("the record contains no run")

// letter stores a dead letter.
func (b *batch) letter(r *Record) error {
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

func (b *batch) writeLetters(ctx context.Context) error {
	for i := range b.letters {
		l := &b.letters[i]
		body, err := topic.EncodeDeadLetter(l.value)
		if err != nil {
			return fmt.Errorf("storing a dead letter: %w", err)
		}
		letter := admin.NewDeadLetter(b.d.o.Names, l.at.place(), l.value)
		if letter.Closes != nil {
			if err := b.storeSettlement(ctx, letter.Settlement(), letter.At); err != nil {
				return fmt.Errorf("closing a dead letter: %w", err)
			}
			continue
		}
		change, about := Change{Kind: KindDead, Job: letter.Job, Cluster: letter.Cluster, Dead: &letter}, any(nil)
		if r := letter.Run; r != nil {
			change.Run, about = r.ID, keyOf(r.ID).column()
		}
		if err := b.w.exec(ctx, `INSERT INTO dead (id, at, cluster, job, reason, run, place, body) VALUES (?, ?, ?, ?, ?, ?, ?, ?)
			ON CONFLICT DO UPDATE SET at = excluded.at, cluster = excluded.cluster, job = excluded.job, reason = excluded.reason,
			run = excluded.run, place = excluded.place, body = excluded.body
			WHERE (excluded.at, excluded.place) < (at, place)`,
			letter.ID, micros(letter.At), letter.Cluster, letter.Job, letter.Reason, about, l.at.place().String(), body); err != nil {
			return fmt.Errorf("storing a dead letter: %w", err)
		}
		b.publish(change, l.at)
	}
	return nil
}

// entry stores an audit record or a notice, which must be a JSON object.
func (b *batch) entry(r *Record) error {
	if r.Value == nil {
		return nil
	}
	e, err := admin.NewEntry(r.place(), r.At, r.Value)
	if err == nil {
		b.entries = append(b.entries, logged[admin.Entry]{e, r})
	}
	return err
}

func (b *batch) writeEntries(ctx context.Context) error {
	for i := range b.entries {
		e := &b.entries[i]
		kind := KindAudit
		if strings.HasSuffix(e.at.Topic, "notices") {
			kind = KindNotice
			if err := b.w.noteDeadline(ctx, e.value.Record); err != nil {
				return fmt.Errorf("storing a missed deadline: %w", err)
			}
		}
		if err := b.w.exec(ctx, "REPLACE INTO entries (kind, at, id, job, by, body) VALUES (?, ?, ?, ?, ?, ?)",
			string(kind), micros(e.value.At), e.value.ID, e.value.Job, e.value.By, []byte(e.value.Record)); err != nil {
			return fmt.Errorf("storing a record of %s: %w", e.at.Topic, err)
		}
		b.publish(Change{Kind: kind, Job: e.value.Job, Entry: &e.value}, e.at)
	}
	return nil
}
