package read

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/text/terminal"
	"github.com/belfry-cron/belfry/internal/server/history/model"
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
func (d *Reader) SearchRuns(ctx context.Context, f RunSearch) (RunPage, error) {
	after, err := parseRunCursor(f.After)
	if err != nil {
		return RunPage{}, err
	}
	return view(ctx, d, func(q *snapshot) RunPage {
		l := &listing{
			snapshot: q, f: &f, filter: f.filter(), limit: limited(f.Limit), after: after,
			waits: q.situation(d.o.Now()), definitions: map[string][]applied{},
		}
		return l.page()
	})
}

// runCursor is the position of a row in lists.
type runCursor struct {
	due int64
	key model.Key
	any bool // false means before all rows
}

func cursorAt(row model.Row) runCursor { return runCursor{row.Due, row.Key, true} }

func parseRunCursor(text string) (runCursor, error) {
	if text == "" {
		return runCursor{}, nil
	}
	s := runCursor{any: true}
	var uuid string
	if err := model.ParseCursor(text, &s.due, &s.key.Text, &uuid); err != nil {
		return runCursor{}, err
	}
	if s.key.Text == "" && copy(s.key.Uuid[:], uuid) != len(s.key.Uuid) {
		return runCursor{}, &paging.CursorError{Cursor: text}
	}
	return s, nil
}

func (s runCursor) cursor() string {
	if s.key.Text != "" {
		return model.Cursor(s.due, s.key.Text, "")
	}
	return model.Cursor(s.due, "", string(s.key.Uuid[:]))
}

// listing is a page of runs under construction.
type listing struct {
	*snapshot
	f           *RunSearch
	filter      *runs.Filter
	limit       int
	after       runCursor
	waits       *waits.Situation
	definitions map[string][]applied // by job
}

// page fills a page by merging the scans, as far back as all of them were
// searched.
func (l *listing) page() RunPage {
	page := RunPage{Runs: []model.RunRow{}}
	var jobs []int64
	if l.f.Job != "" {
		if !l.visibility.Past(l.f.Job) {
			return page
		}
		jobs = []int64{l.JobID(l.f.Job)}
	}
	var rows []model.Row
	var end runCursor // the newest end of a scan that has more rows
	for _, scan := range scansFor(jobs, l.filter) {
		got, until := l.scan(scan)
		rows = append(rows, got...)
		newest := !end.any || until.compare(end) > 0
		if until.any && newest {
			end = until
		}
	}
	slices.SortFunc(rows, func(a, b model.Row) int { return cursorAt(b).compare(cursorAt(a)) })
	var last runCursor
	for _, row := range rows {
		if end.any && cursorAt(row).compare(end) < 0 {
			break
		}
		if l.f.Text != "" && !l.hasText(l.RunOf(row)) {
			continue
		}
		if len(page.Runs) == l.limit {
			page.Next = last.cursor()
			return page
		}
		last = cursorAt(row)
		page.Runs = append(page.Runs, l.shown(row))
	}
	if end.any {
		page.Next, page.Until = end.cursor(), model.Instant(end.due)
	}
	return page
}

// compare is positive if s is newer.
func (s runCursor) compare(other runCursor) int {
	if s.due != other.due {
		return cmp.Compare(s.due, other.due)
	}
	return s.key.Compare(other.key)
}

// scan reads the next rows of an index scan, newest first. If there may be more, it
// also returns where they end.
func (l *listing) scan(scan indexScan) (rows []model.Row, end runCursor) {
	where := scan.where
	if l.after.any {
		where.and("(r.due, r.run) < (?, ?)", l.after.due, l.after.key.Column())
	}
	if !l.f.To.IsZero() {
		where.and("r.due < ?", model.Micros(l.f.To))
	}
	if !l.f.From.IsZero() {
		where.and("r.due >= ?", model.Micros(l.f.From))
	}
	const order = " ORDER BY r.due DESC, r.run DESC"
	if l.mayPassOver(scan) {
		lastSearched := "SELECT r.due, r.run FROM runs r INDEXED BY " + scan.index + " WHERE " + where.String() + order + " LIMIT 1 OFFSET ?"
		end.any = l.Query(lastSearched, append(where.args, maxScanned-1)...).First(&end.due, &end.key)
	}
	if end.any {
		if l.visibility != nil {
			end.key = model.Key{Text: " "} // before all IDs, so that the cursor names no hidden run
		}
		where.and("(r.due, r.run) >= (?, ?)", end.due, end.key.Column())
	}
	l.narrow(where)
	most := l.limit + 1
	if l.f.Text != "" {
		most = maxScannedOutput
	}
	for row := range l.RunRows(scan.index, where.String()+order, where.args...) {
		if !l.matches(row) {
			continue
		}
		rows = append(rows, row)
		if len(rows) == most {
			return rows, cursorAt(row)
		}
	}
	return rows, end
}

// mayPassOver reports whether a filter can reject rows of the scan. Otherwise the page is full after as many rows as it has.
func (l *listing) mayPassOver(scan indexScan) bool {
	f := l.f
	answeredByIndex := RunSearch{Job: f.Job, From: f.From, To: f.To, After: f.After, Limit: f.Limit, WithSkips: true, States: f.States, Labels: f.Labels}
	checksStates := len(f.States) > 0 && scan.index == "runs_due"
	checksJobs := len(f.Labels) > 0 || l.visibility != nil
	return checksStates || checksJobs || runs.SelectsByAttempt(f.States) || !reflect.DeepEqual(*f, answeredByIndex)
}

func (l *listing) matches(row model.Row) bool {
	if !l.visibility.seesAllDueAt(row.Job, row.Due) && !l.rowVisible(row) {
		return false
	}
	if row.IsSkip {
		return l.filter.Matches(&ledger.Run{State: run.StateSkipped, Cluster: row.Cluster})
	}
	return l.filter.Matches(l.RunOf(row))
}

// filter returns what the search shares with a list. Its Worker differs: it also finds a child that still waits for its host.
func (f *RunSearch) filter() *runs.Filter {
	filter := &runs.Filter{States: f.States, Conditions: f.Conditions}
	filter.Worker = ""
	findsChildren := f.Worker != "" || f.Text != "" || f.ExitCode != ""
	if findsChildren && f.Host == "" {
		filter.Host = runs.AllHosts
	}
	return filter
}

// narrow adds the conditions that do not bound the search.
func (l *listing) narrow(where *conditions) {
	f := l.f
	where.equal("r.worker", f.Worker)
	narrow(where, l.filter)
	for _, word := range phrase.SearchWords(f.JobPart) {
		where.and("+r.job IN (SELECT id FROM jobs WHERE instr(lower(name), ?) > 0)", word)
	}
	for name, value := range f.Labels {
		where.and("r.job IN (SELECT job FROM labels WHERE name = ? AND value = ?)", name, value)
	}
	if f.Text != "" {
		where.and("(r.state IN (?, ?) OR EXISTS (SELECT 1 FROM tails t WHERE t.run = r.run))", model.StateColumn(run.StateDead), model.StateColumn(run.StateCancelled))
	}
	if !f.WithSkips || f.Text != "" {
		where.and("r.count IS NULL")
	}
	if v := l.visibility; v != nil {
		jobs := v.ever()
		if len(f.Labels) > 0 { // the filter would tell the labels of a job that has left the scope
			jobs = v.current()
		}
		where.and("+r.job IN (SELECT id FROM jobs WHERE name IN (SELECT key FROM json_each(?)))", jobs)
	}
}

// shown returns a row as shown in lists.
func (l *listing) shown(stored model.Row) model.RunRow {
	if stored.IsSkip {
		row := model.SkipRow(l.SkipOf(stored))
		row.Cluster = stored.Cluster
		return row
	}
	r := l.RunOf(stored)
	l.visibility.Conceal(r)
	if l.definitions[r.Job] == nil {
		l.definitions[r.Job] = l.appliedTo(r.Job)
	}
	row := model.RowOf(r)
	row.Version, row.Wait = ranBy(l.definitions[r.Job], r).digest, l.waits.WaitOf(r)
	if r.State == run.StateDead {
		letter := dead.Letter{DeadLetter: run.DeadLetter{Run: &run.Run{ID: r.ID, Job: r.Job, Due: r.Due}}}
		l.mark(&letter)
		row.Requeued = letter.Requeued
	}
	return row
}

// hasText reports whether the searched text is in the stored output of a run, or in what its attempts quote. The
// line that lists show as the cause of a failure can be long before the end of the output.
func (l *listing) hasText(r *ledger.Run) bool {
	quotes := func(a ledger.Attempt) bool {
		return a.Outcome != nil && strings.Contains(searchable(a.Outcome.Cause()), searchable(l.f.Text))
	}
	return slices.ContainsFunc(r.Attempts, quotes) || new(l.keptTail(r)).contains(l.f.Text)
}

// contains reports whether a stream of the output contains text, ignoring case and
// control sequences. It also finds what a carriage return has overwritten.
func (t *Tail) contains(text string) bool {
	streams := map[string][]byte{}
	for i := range t.Chunks {
		chunk := &t.Chunks[i]
		streams[chunk.Stream] = append(streams[chunk.Stream], chunk.Data...)
	}
	for _, data := range streams {
		if strings.Contains(searchable(string(data)), searchable(text)) {
			return true
		}
	}
	return false
}

func searchable(text string) string {
	return folded(terminal.Plain(strings.ReplaceAll(text, "\r", "\n")))
}

// RunSearch selects runs by more than a runs.Filter can. Zero fields match everything.
type RunSearch struct {
	Job      string
	JobPart  string            // a search in the job's name, as in phrase.HasWords
	Labels   map[string]string // all must match the current labels of the job
	States   []run.State
	From, To time.Time // due at From or later, and before To, in microseconds
	Text     string    // a substring of the stored output; ignores case
	// Without a Host, only Worker, ExitCode and Text find children.
	runs.Conditions
	// WithSkips includes due times that were skipped together, unless the
	// filter has a worker, trigger, exit code or text. Their state is skipped.
	WithSkips bool
	After     string // RunPage.Next of the previous page
	Limit     int    // at most 500; default: 100
}

// RunPage is a page of runs, latest due time first. Next is empty on the last
// page. A page can contain fewer rows than requested, or none, and still have a
// Next, because the number of searched runs is limited. Until is how far back
// the search went.
type RunPage struct {
	Runs  []model.RunRow `json:"runs"`
	Next  string         `json:"next,omitempty"`
	Until time.Time      `json:"until,omitzero"`
	// Warning is set by the API, if the request has a text.
	Warning string `json:"warning,omitempty" doc:"Says which output a search for text does not cover."`
	// Period is set by the API, if the request has one.
	Period periods.Period `json:"period,omitzero" doc:"The time range, which excludes its end."`
}

// Tail is the end of the output of a run, over all attempts.
type Tail struct {
	// Chunks are in the order of the attempts, with at most TailBytes in total.
	Chunks []run.Output `json:"chunks"`
	// Before is the number of bytes before them.
	Before int64 `json:"before,omitzero"`
}

// RunDetail is everything known about a run.
type RunDetail struct {
	Row model.RunRow `json:"row"`
	Run ledger.Run   `json:"ledger"`
	// Definition is the definition that the run used, or nil if unknown.
	Definition *Definition `json:"definition,omitempty"`
	// Tail is empty for successful runs that are not among the last 20 of their
	// job.
	Tail Tail `json:"tail"`
	// Hosts has the children of a parent.
	Hosts []model.RunRow `json:"hosts,omitempty"`
}
