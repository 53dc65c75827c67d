package read

import (
	"context"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
	"github.com/belfry-cron/belfry/internal/server/history/schema"
)

// DeadLetters implements admin.Reader.
func (d *Reader) DeadLetters(ctx context.Context, f dead.Filter) (page dead.Page, err error) {
	start, err := f.Start()
	if err != nil {
		return page, err
	}
	where := deadConditions(&f)
	where.and("d.at <= ? AND (d.at, length(d.id), d.id) < (?, ?, ?)", start.Micros, start.Micros, len(start.ID), start.ID)
	var letters []dead.Letter
	err = d.view(ctx, func(q *snapshot) {
		page.Total = q.countDead(&f)
		q.eachLetter(where, &f, f.Rows()+1, func(l dead.Letter) {
			q.mark(&l)
			letters = append(letters, l)
		})
	})
	if err == nil {
		page.Letters, page.Next, err = paging.Cut(letters, f.Page)
	}
	return page, err
}

// eachLetter calls f for the newest visible letters d that match the conditions, and the parts of the filter that SQL cannot check.
func (q *snapshot) eachLetter(where *conditions, filter *dead.Filter, most int, f func(dead.Letter)) {
	timerKey := filter.TimerKey
	q.everVisible(where, "d.job")
	limit := q.sqlLimit(most)
	if timerKey != "" {
		limit = -1
	}
	query := "SELECT d.id, d.cluster, d.job, d.run IS NOT NULL, d.body, " + expired + " FROM dead d WHERE " + where.String() +
		" ORDER BY d.at DESC, length(d.id) DESC, d.id DESC LIMIT ?"
	var columns dead.Letter
	var isRun bool
	var body []byte
	for range q.Query(query, append(where.args, limit)...).Rows(&columns.ID, &columns.Cluster, &columns.Job, &isRun, &body, &columns.Expired) {
		if isRun && !topic.MayContain(body, timerKey) { // other letters have the key within an encoded value
			continue
		}
		l := columns
		var err error
		l.DeadLetter, err = topic.DecodeDeadLetter(body)
		q.Check(err)
		l.Identify()
		otherTimer := timerKey != "" && l.TimerKey() != timerKey
		// A job that has left the reader's scope must look like a deleted one.
		looksDeleted := filter.WithoutDeletedJobs && isRun && !q.visibility.Job(l.Job)
		if otherTimer || looksDeleted || !q.letterVisible(&l) {
			continue
		}
		f(l)
		most--
		if most == 0 {
			return
		}
	}
}

// countDead counts the matching letters up to dead.MaxTotal.
func (q *snapshot) countDead(f *dead.Filter) (n int) {
	where := deadConditions(f)
	if q.visibility != nil || f.TimerKey != "" {
		q.eachLetter(where, f, dead.MaxTotal, func(dead.Letter) { n++ })
		return n
	}
	q.Query("SELECT count(*) FROM (SELECT 1 FROM dead d WHERE "+where.String()+" LIMIT ?)", append(where.args, dead.MaxTotal)...).First(&n)
	return n
}

// mark sets the marks of a letter.
func (q *snapshot) mark(l *dead.Letter) {
	var all []ledger.Settlement
	for _, how := range schema.Column[string](q.Query("SELECT how FROM settled WHERE run = ?", model.KeyOf(l.Subject()).Column())) {
		decision, repeat, _ := strings.Cut(how, " ")
		all = append(all, ledger.Settlement{Repeat: run.ID(repeat), Decision: ledger.Decision(decision)})
	}
	l.Marks = ledger.MarksOf(l.Run, all)
}

// Conditions on dead letters d. The Subject of a settled one was requeued, discarded or marked. An
// expired one is not settled, but Kafka had deleted the events of its run before the file
// read them (the row horizon of sums).
const (
	settled = "EXISTS (SELECT 1 FROM settled s WHERE s.run = coalesce(d.run, d.id || '@' || d.at) AND s.how NOT GLOB '" + string(ledger.Skipped) + "*')"
	expired = `(d.run IS NOT NULL AND EXISTS (SELECT 1 FROM sums WHERE name = 'horizon' AND n > d.at)
		AND NOT EXISTS (SELECT 1 FROM runs WHERE run = d.run) AND NOT ` + settled + ")"
)

// ofNamesake is the condition that a letter d about a run is of a deleted job whose name another has taken. It is the
// negation of run.Creation.Owns. Most names had no run before their job, and their letters need not be decoded.
const ofNamesake = `EXISTS (SELECT 1 FROM creations c WHERE c.name = d.job AND (c.fence > 0 OR d.at < c.at)
	AND coalesce(nullif(json_extract(CAST(d.body AS TEXT), '$.run_record.fence'), 0) <= c.fence, d.at < c.at))`

func deadConditions(f *dead.Filter) *conditions {
	where := &conditions{}
	where.equal("d.job", f.Job)
	where.hasWords("lower(d.job)", f.JobPart)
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
	if f.Reason != "" {
		where.and("instr(lower(d.reason), lower(?)) > 0", f.Reason)
	}
	if f.WithoutDeletedJobs {
		where.and("(+d.run IS NULL OR EXISTS (SELECT 1 FROM jobs j WHERE j.name = d.job AND j.digest IS NOT NULL) AND NOT " + ofNamesake + ")")
	}
	where.and("d.at >= ?", model.Micros(f.Since))
	if f.Waiting {
		where.and("NOT " + settled + " AND NOT " + expired)
	}
	return where
}
