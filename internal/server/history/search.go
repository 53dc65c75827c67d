package history

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// maxScanned is the maximum number of rows searched for one page, or for each
	// state if the filter names states.
	maxScanned = 20_000
	// maxScannedOutput is the maximum number of runs whose output is searched for one
	// page.
	maxScannedOutput = 500
)

// SearchRuns returns the matching runs, latest due time first. An invalid cursor
// causes a CursorError.
func (d *DB) SearchRuns(ctx context.Context, f RunSearch) (RunPage, error) {
	page := RunPage{Runs: []RunRow{}}
	after, err := parseRunCursor(f.After)
	if err != nil {
		return page, err
	}
	err = d.view(ctx, func(q *snapshot) error {
		var failed error
		l := &listing{details: detailsOf(q), f: &f, limit: limited(f.Limit), after: after, waits: q.situation(d.now(), &failed)}
		err := l.page(&page)
		return cmp.Or(err, failed)
	})
	return page, err
}

// runCursor is the position of a row in lists.
type runCursor struct {
	due int64
	key key
	any bool // false means before all rows
}

func parseRunCursor(text string) (runCursor, error) {
	if text == "" {
		return runCursor{}, nil
	}
	s := runCursor{any: true}
	var uuid string
	if err := parseCursor(text, &s.due, &s.key.text, &uuid); err != nil {
		return runCursor{}, err
	}
	if s.key.text == "" && copy(s.key.uuid[:], uuid) != len(s.key.uuid) {
		return runCursor{}, &admin.CursorError{Cursor: text}
	}
	return s, nil
}

func (s *runCursor) cursor() string {
	if s.key.text != "" {
		return cursor(s.due, s.key.text, "")
	}
	return cursor(s.due, "", string(s.key.uuid[:]))
}

// listing is a page of runs under construction.
type listing struct {
	*details
	f     *RunSearch
	limit int
	after runCursor
	waits *explain.Situation
}

// found is a row of a list.
type found struct {
	runCursor
	id, job int64
	name    string
	cluster string
	skips   sql.NullInt64
	body    []byte
}

// indexScan is one way to find runs: an index, the conditions that bound the search in
// it, and those that each row found is checked for.
type indexScan struct {
	index       string
	where, rest conditions
}

// scans returns the index scans for a filter, chosen to read as few rows as possible.
func (l *listing) scans() ([]indexScan, error) {
	if l.f.Job != "" {
		if l.visibility != nil && l.visibility.jobs[l.f.Job] == nil {
			return nil, nil
		}
		var id int64
		if _, err := l.first("SELECT id FROM jobs WHERE name = ?", []any{l.f.Job}, &id); err != nil {
			return nil, err
		}
		way := indexScan{index: "runs_job"}
		way.where.and("r.job = ?", id)
		if len(l.f.States) > 0 {
			inStates(&way.where, l.f.States)
		}
		return []indexScan{way}, nil
	}
	if len(l.f.States) == 0 || slices.Contains(l.f.States, run.StateSucceeded) {
		way := indexScan{index: "runs_due"}
		if len(l.f.States) > 0 {
			inStates(&way.rest, l.f.States)
		}
		return []indexScan{way}, nil
	}
	var ways []indexScan
	for _, s := range slices.Compact(slices.Sorted(slices.Values(admin.CandidateStates(l.f.States)))) {
		way := indexScan{index: "runs_state"}
		way.where.and("r.state = ? AND r.state <> 5", stateColumn(s))
		ways = append(ways, way)
	}
	return ways, nil
}

// inStates requires one of the candidates for the states, of which there must be some.
func inStates(where *conditions, states []run.State) {
	var args []any
	for _, s := range admin.CandidateStates(states) {
		args = append(args, stateColumn(s))
	}
	where.and("r.state IN (?"+strings.Repeat(", ?", len(args)-1)+")", args...)
}

// page fills a page by merging the scans, as far back as all of them were
// searched.
func (l *listing) page(page *RunPage) error {
	ways, err := l.scans()
	if err != nil {
		return err
	}
	var rows []found
	var end runCursor // the newest end of a scan that has more rows
	for i := range ways {
		got, until, err := l.scan(&ways[i])
		if err != nil {
			return err
		}
		rows = append(rows, got...)
		if until.any && (!end.any || until.compare(&end) > 0) {
			end = until
		}
	}
	slices.SortFunc(rows, func(a, b found) int { return b.compare(&a.runCursor) })
	var last runCursor
	for i := range rows {
		if end.any && rows[i].compare(&end) < 0 {
			break
		}
		if has, err := l.outputMatches(&rows[i]); err != nil || !has {
			if err != nil {
				return err
			}
			continue
		}
		if len(page.Runs) == l.limit {
			page.Next = last.cursor()
			return nil
		}
		row, err := l.row(&rows[i])
		if err != nil {
			return err
		}
		last = rows[i].runCursor
		page.Runs = append(page.Runs, row)
	}
	if end.any {
		page.Next, page.Until = end.cursor(), instant(end.due)
	}
	return nil
}

// compare is positive if s is newer.
func (s *runCursor) compare(other *runCursor) int {
	if s.due != other.due {
		return cmp.Compare(s.due, other.due)
	}
	return s.key.compare(other.key)
}

// scan reads the next rows of an index scan, newest first. If there may be more, it
// also returns where they end.
func (l *listing) scan(way *indexScan) ([]found, runCursor, error) {
	where := conditions{slices.Clone(way.where.parts), slices.Clone(way.where.args)}
	if l.after.any {
		where.and("(r.due, r.run) < (?, ?)", l.after.due, l.after.key.column())
	}
	if !l.f.To.IsZero() {
		where.and("r.due < ?", micros(l.f.To))
	}
	if !l.f.From.IsZero() {
		where.and("r.due >= ?", micros(l.f.From))
	}
	var end runCursor
	from := " FROM runs r INDEXED BY " + way.index
	const order = " ORDER BY r.due DESC, r.run DESC"
	rest := conditions{slices.Clone(way.rest.parts), slices.Clone(way.rest.args)}
	l.f.more(&rest)
	if v := l.visibility; v != nil {
		jobs := v.ever()
		if len(l.f.Labels) > 0 { // the filter would tell the labels of a job that has left the scope
			jobs = v.current()
		}
		rest.and("+r.job IN (SELECT id FROM jobs WHERE name IN (SELECT key FROM json_each(?)))", jobs)
	}
	byAttempt := admin.SelectsByAttempt(l.f.States)
	if len(rest.parts) > 0 || byAttempt { // otherwise the page is full after as many rows as it has
		var k any
		cut, err := l.first("SELECT r.due, r.run"+from+" WHERE "+where.String()+order+" LIMIT 1 OFFSET ?",
			append(slices.Clone(where.args), maxScanned-1), &end.due, &k)
		if err != nil {
			return nil, runCursor{}, err
		}
		if cut {
			if l.visibility != nil {
				k = " " // before all IDs, so that the cursor names no hidden run
			}
			end.key, end.any = keyFrom(k), true
			where.and("(r.due, r.run) >= (?, ?)", end.due, k)
		}
	}
	if len(rest.parts) > 0 {
		where.and(rest.String(), rest.args...)
	}
	if !l.f.findsChildren() && !byAttempt {
		where.and(notChild)
	}
	most := l.limit + 1
	if l.f.Text != "" {
		most = maxScannedOutput
	}
	limit := l.sqlLimit(most)
	if byAttempt {
		limit = maxScanned
	}
	var rows []found
	err := l.each("SELECT r.id, r.job, j.name, r.run, r.due, r.cluster, r.count, r.body"+from+" JOIN jobs j ON j.id = r.job WHERE "+
		where.String()+order+" LIMIT ?", append(where.args, limit), func(scan func(...any) error) error {
		var r found
		var k any
		if err := scan(&r.id, &r.job, &r.name, &k, &r.due, &r.cluster, &r.skips, &r.body); err != nil {
			return err
		}
		if visible, err := l.rowVisible(r.name, r.id, r.due); !visible {
			return err
		}
		if selected, err := l.stateMatches(&r); !selected {
			return err
		}
		r.key, r.any = keyFrom(k), true
		rows = append(rows, r)
		return enough(len(rows), most)
	})
	if len(rows) == most {
		end = rows[most-1].runCursor
	}
	return rows, end, err
}

func (f *RunSearch) findsChildren() bool { return f.Host+f.Worker+f.Text != "" || f.ExitCode != nil }

// stateMatches checks what the conditions of a scan cannot say about the state of a run.
func (l *listing) stateMatches(f *found) (bool, error) {
	if f.skips.Valid || !admin.SelectsByAttempt(l.f.States) {
		return true, nil
	}
	var r ledger.Run
	if err := l.d.packer.unpack(f.body, &r); err != nil {
		return false, fmt.Errorf("a run of %s: %w", f.name, err)
	}
	listed := !r.IsChild() || l.f.findsChildren()
	inState := listed && slices.Contains(l.f.States, r.State)
	return inState || admin.SelectedByAttempt(l.f.States, &r), nil
}

// more adds the conditions that do not bound the search.
func (f *RunSearch) more(where *conditions) {
	if f.JobPart != "" {
		where.and("+r.job IN (SELECT id FROM jobs WHERE instr(lower(name), lower(?)) > 0)", f.JobPart)
	}
	where.equal("r.cluster", f.Cluster)
	where.equal("r.worker", f.Worker)
	if f.Host != "" {
		where.and("r.worker = ? AND "+isChild, f.Host)
	}
	if f.TimerKey != "" { // as packNeeds writes it
		where.and("instr(r.body, ?) > 0", []byte(`"timer":`+jsonText(f.TimerKey)))
	}
	where.equal("r.trigger", string(f.Trigger))
	if f.ExitCode != nil {
		where.and("r.exit = ?", *f.ExitCode)
	}
	for name, value := range f.Labels {
		where.and("r.job IN (SELECT job FROM labels WHERE name = ? AND value = ?)", name, value)
	}
	if f.Text != "" {
		where.and("EXISTS (SELECT 1 FROM tails t WHERE t.run = r.run)")
	}
	if !f.WithSkips || f.Worker != "" || f.Trigger != "" || f.ExitCode != nil || f.Text != "" {
		where.and("r.count IS NULL")
	}
}

// row returns a row as shown in lists.
func (l *listing) row(f *found) (RunRow, error) {
	if f.skips.Valid {
		s := ledger.Skip{Job: f.name}
		if err := l.d.packer.unpackSkip(f.body, &s); err != nil {
			return RunRow{}, err
		}
		row := skipRow(&s)
		row.Cluster = f.cluster
		return row, nil
	}
	r := ledger.Run{ID: f.key.id(), Job: f.name, Cluster: f.cluster}
	if err := l.d.packer.unpack(f.body, &r); err != nil {
		return RunRow{}, fmt.Errorf("run %s: %w", r.ID, err)
	}
	l.visibility.Conceal(&r)
	row := rowOf(&r)
	def, err := l.ranBy(f.job, &r)
	row.Version, row.Wait = def.digest, l.waits.WaitOf(&r)
	return row, err
}

// outputMatches reports whether the stored output of a run contains the text of the
// filter, if any.
func (l *listing) outputMatches(f *found) (bool, error) {
	if l.f.Text == "" {
		return true, nil
	}
	r := ledger.Run{ID: f.key.id()}
	if err := l.d.packer.unpack(f.body, &r); err != nil {
		return false, fmt.Errorf("run %s: %w", r.ID, err)
	}
	tail, err := l.tail(f.job, &r)
	if err != nil {
		return false, err
	}
	return tail.contains(l.f.Text), nil
}
