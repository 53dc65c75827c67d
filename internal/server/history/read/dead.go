package read

import (
	"context"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// DeadLetters implements admin.Reader.
func (d *Reader) DeadLetters(ctx context.Context, f admin.DeadFilter) (page admin.DeadPage, err error) {
	start, err := f.Start()
	if err != nil {
		return page, err
	}
	var letters []admin.DeadLetter
	err = d.view(ctx, func(q *snapshot) error {
		if page.Total, err = q.countDead(&f); err != nil {
			return err
		}
		where := deadConditions(&f)
		where.and("(d.at, d.id) < (?, ?)", start.Micros, start.ID)
		err := q.eachLetter(where, f.TimerKey, f.Rows()+1, func(l admin.DeadLetter) { letters = append(letters, l) })
		for i := range letters {
			if err == nil {
				err = q.mark(&letters[i])
			}
		}
		return err
	})
	if err == nil {
		page.Letters, page.Next, err = admin.Cut(letters, f.Page)
	}
	return page, err
}

// eachLetter calls f for the newest visible letters d that match the conditions, and timerKey unless it is empty.
func (q *snapshot) eachLetter(where *conditions, timerKey string, most int, f func(admin.DeadLetter)) error {
	q.everVisible(where, "d.job")
	n, limit := 0, q.sqlLimit(most)
	if timerKey != "" {
		limit = -1
	}
	return q.each("SELECT d.id, d.cluster, d.job, d.body, "+expired+" FROM dead d WHERE "+where.String()+" ORDER BY d.at DESC, d.id DESC LIMIT ?",
		append(where.args, limit), func(scan func(...any) error) error {
			var l admin.DeadLetter
			var body []byte
			err := scan(&l.ID, &l.Cluster, &l.Job, &body, &l.Expired)
			if err == nil {
				l.DeadLetter, err = topic.DecodeDeadLetter(body)
			}
			if err != nil {
				return err
			}
			l.Identify()
			if visible, err := q.letterVisible(&l); !visible || timerKey != "" && l.TimerKey() != timerKey {
				return err
			}
			f(l)
			n++
			return enough(n, most)
		})
}

// countDead counts the matching letters up to admin.MaxTotal.
func (q *snapshot) countDead(f *admin.DeadFilter) (n int, err error) {
	where := deadConditions(f)
	if q.visibility != nil || f.TimerKey != "" {
		err = q.eachLetter(where, f.TimerKey, admin.MaxTotal, func(admin.DeadLetter) { n++ })
		return n, err
	}
	_, err = q.first("SELECT count(*) FROM (SELECT 1 FROM dead d WHERE "+where.String()+" LIMIT ?)", append(where.args, admin.MaxTotal), &n)
	return n, err
}

// mark sets the marks of a letter.
func (q *snapshot) mark(l *admin.DeadLetter) error {
	var all []ledger.Settlement
	err := q.each("SELECT how FROM settled WHERE run = ?", []any{model.KeyOf(l.Subject()).Column()}, func(scan func(...any) error) error {
		var how string
		err := scan(&how)
		decision, repeat, _ := strings.Cut(how, " ")
		all = append(all, ledger.Settlement{Repeat: run.ID(repeat), Decision: ledger.Decision(decision)})
		return err
	})
	l.Marks = ledger.MarksOf(l.Run, all)
	return err
}

// Conditions on dead letters d. The Subject of a settled one was requeued, discarded or marked. An
// expired one is not settled, but Kafka had deleted the events of its run before the file
// read them (the row horizon of sums).
const (
	settled = "EXISTS (SELECT 1 FROM settled s WHERE s.run = coalesce(d.run, d.id || '@' || d.at) AND s.how NOT GLOB '" + string(ledger.Skipped) + "*')"
	expired = `(d.run IS NOT NULL AND EXISTS (SELECT 1 FROM sums WHERE name = 'horizon' AND n > d.at)
		AND NOT EXISTS (SELECT 1 FROM runs WHERE run = d.run) AND NOT ` + settled + ")"
)

func deadConditions(f *admin.DeadFilter) *conditions {
	where := &conditions{}
	where.equal("d.job", f.Job)
	where.equal("d.cluster", f.Cluster)
	if f.Run != "" {
		where.and("d.run = ?", model.KeyOf(f.Run).Column())
	}
	if f.IDs != nil {
		where.and("d.id IN (SELECT value FROM json_each(?))", model.JSONText(f.IDs))
	}
	if f.OnlyRuns {
		where.and("+d.run IS NOT NULL")
	}
	if f.TimerKey != "" { // the key of a request is within its value, so eachLetter checks that
		where.and("(d.run IS NULL OR CAST(d.body AS TEXT) ->> '$.run_record.timer_key' = ?)", f.TimerKey)
	}
	if f.Reason != "" {
		where.and("instr(lower(d.reason), lower(?)) > 0", f.Reason)
	}
	where.and("d.at >= ?", model.Micros(f.Since))
	if f.Waiting {
		where.and("NOT " + settled + " AND NOT " + expired)
	}
	return where
}
