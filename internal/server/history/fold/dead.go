package fold

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// settle stores what an event, which the ledger has folded, decides about dead runs.
func (f *jobFold) settle(ctx context.Context, e *run.Event) error {
	r, _ := f.ledger.Run(e.Run)
	if r.Original == "" && e.Type != run.EventDiscarded && e.Type != run.EventMarked {
		if err := f.loadDead(ctx, r.Due); err != nil {
			return err
		}
	}
	for _, s := range f.ledger.Settlements(e) {
		if err := f.storeSettlement(ctx, s, e.At); err != nil {
			return err
		}
	}
	return nil
}

// storeSettlement replaces the row about the same runs. Its column how has the decision,
// and then the ID of the new run if that is known.
func (b *batch) storeSettlement(ctx context.Context, s ledger.Settlement, at time.Time) error {
	dead := model.KeyOf(s.Dead).Column()
	how := func(d ledger.Decision) string { return strings.TrimSpace(string(d) + " " + string(s.Repeat)) }
	if s.Repeat != "" {
		if err := b.w.Exec(ctx, "DELETE FROM settled WHERE run = ? AND how IN (?, ?)", dead, how(ledger.Requeued), how(ledger.Skipped)); err != nil {
			return err
		}
	}
	return b.w.Exec(ctx, "REPLACE INTO settled (run, how, at) VALUES (?, ?, ?)", dead, how(s.Decision), model.Micros(at))
}

// loadDead adds the job's dead runs with that due time to the ledger.
func (f *jobFold) loadDead(ctx context.Context, due time.Time) error {
	return f.w.Each(ctx, "SELECT run, cluster, body FROM runs WHERE job = ? AND due = ? AND state = ?",
		[]any{f.job, model.Micros(due), model.StateColumn(run.StateDead)}, func(scan func(...any) error) error {
			var k any
			var body []byte
			r := ledger.Run{Job: f.name}
			if err := scan(&k, &r.Cluster, &body); err != nil {
				return err
			}
			r.ID = model.KeyFrom(k).ID()
			if _, known := f.ledger.Run(r.ID); known {
				return nil
			}
			err := f.w.packer.Unpack(body, &r)
			f.ledger.Put(r)
			return err
		})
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

func (b *batch) writeLetters(ctx context.Context) error {
	for i := range b.letters {
		l := &b.letters[i]
		body, err := topic.EncodeDeadLetter(l.value)
		if err != nil {
			return fmt.Errorf("storing a dead letter: %w", err)
		}
		letter := admin.NewDeadLetter(b.w.o.Names, l.at.Place(), l.value)
		if letter.Closes != nil {
			if err := b.storeSettlement(ctx, letter.Settlement(), letter.At); err != nil {
				return fmt.Errorf("closing a dead letter: %w", err)
			}
			continue
		}
		change, about := model.Change{Kind: model.KindDead, Job: letter.Job, Cluster: letter.Cluster, Dead: &letter}, any(nil)
		if r := letter.Run; r != nil {
			change.Run, about = r.ID, model.KeyOf(r.ID).Column()
		}
		if err := b.w.Exec(ctx, `INSERT INTO dead (id, at, cluster, job, reason, run, place, body) VALUES (?, ?, ?, ?, ?, ?, ?, ?)
			ON CONFLICT DO UPDATE SET at = excluded.at, cluster = excluded.cluster, job = excluded.job, reason = excluded.reason,
			run = excluded.run, place = excluded.place, body = excluded.body
			WHERE (excluded.at, excluded.place) < (at, place)`,
			letter.ID, model.Micros(letter.At), letter.Cluster, letter.Job, letter.Reason, about, l.at.Place().String(), body); err != nil {
			return fmt.Errorf("storing a dead letter: %w", err)
		}
		b.publish(change, l.at)
	}
	return nil
}
