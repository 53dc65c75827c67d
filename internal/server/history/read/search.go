package read

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/explain"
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
	page := RunPage{Runs: []model.RunRow{}}
	after, err := parseRunCursor(f.After)
	if err != nil {
		return page, err
	}
	err = d.view(ctx, func(q *snapshot) error {
		var failed error
		l := &listing{details: detailsOf(q), f: &f, limit: limited(f.Limit), after: after, waits: q.situation(d.o.Now(), &failed)}
		err := l.page(&page)
		return cmp.Or(err, failed)
	})
	return page, err
}

// runCursor is the position of a row in lists.
type runCursor struct {
	due int64
	key model.Key
	any bool // false means before all rows
}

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
		return runCursor{}, &admin.CursorError{Cursor: text}
	}
	return s, nil
}

func (s *runCursor) cursor() string {
	if s.key.Text != "" {
		return model.Cursor(s.due, s.key.Text, "")
	}
	return model.Cursor(s.due, "", string(s.key.Uuid[:]))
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
		way.where.and("r.state = ? AND r.state <> 5", model.StateColumn(s))
		ways = append(ways, way)
	}
	return ways, nil
}

// inStates requires one of the candidates for the states, of which there must be some.
func inStates(where *conditions, states []run.State) {
	var args []any
	for _, s := range admin.CandidateStates(states) {
		args = append(args, model.StateColumn(s))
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
		page.Next, page.Until = end.cursor(), model.Instant(end.due)
	}
	return nil
}

// compare is positive if s is newer.
func (s *runCursor) compare(other *runCursor) int {
	if s.due != other.due {
		return cmp.Compare(s.due, other.due)
	}
	return s.key.Compare(other.key)
}

// scan reads the next rows of an index scan, newest first. If there may be more, it
// also returns where they end.
func (l *listing) scan(way *indexScan) ([]found, runCursor, error) {
	where := conditions{slices.Clone(way.where.parts), slices.Clone(way.where.args)}
	if l.after.any {
		where.and("(r.due, r.run) < (?, ?)", l.after.due, l.after.key.Column())
	}
	if !l.f.To.IsZero() {
		where.and("r.due < ?", model.Micros(l.f.To))
	}
	if !l.f.From.IsZero() {
		where.and("r.due >= ?", model.Micros(l.f.From))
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
			end.key, end.any = model.KeyFrom(k), true
			where.and("(r.due, r.run) >= (?, ?)", end.due, k)
		}
	}
	if len(rest.parts) > 0 {
		where.and(rest.String(), rest.args...)
	}
	if !l.f.findsChildren() && !byAttempt {
		where.and(model.NotChild)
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
		r.key, r.any = model.KeyFrom(k), true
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
	if err := l.d.packer.Unpack(f.body, &r); err != nil {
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
		where.and("r.worker = ? AND "+model.IsChild, f.Host)
	}
	if f.TimerKey != "" { // as packNeeds writes it
		where.and("instr(r.body, ?) > 0", []byte(`"timer":`+model.JSONText(f.TimerKey)))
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
func (l *listing) row(f *found) (model.RunRow, error) {
	if f.skips.Valid {
		s := ledger.Skip{Job: f.name}
		if err := l.d.packer.UnpackSkip(f.body, &s); err != nil {
			return model.RunRow{}, err
		}
		row := model.SkipRow(&s)
		row.Cluster = f.cluster
		return row, nil
	}
	r := ledger.Run{ID: f.key.ID(), Job: f.name, Cluster: f.cluster}
	if err := l.d.packer.Unpack(f.body, &r); err != nil {
		return model.RunRow{}, fmt.Errorf("run %s: %w", r.ID, err)
	}
	l.visibility.Conceal(&r)
	row := model.RowOf(&r)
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
	r := ledger.Run{ID: f.key.ID()}
	if err := l.d.packer.Unpack(f.body, &r); err != nil {
		return false, fmt.Errorf("run %s: %w", r.ID, err)
	}
	tail, err := l.tail(f.job, &r)
	if err != nil {
		return false, err
	}
	return tail.contains(l.f.Text), nil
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

// RunSearch selects runs by more than an admin.RunFilter can. Zero fields match everything.
type RunSearch struct {
	Job, Cluster string
	JobPart      string            // a substring of the job's name; ignores the case of ASCII letters
	Worker       string            // of the last attempt
	Labels       map[string]string // all must match the current labels of the job
	States       []run.State
	Trigger      run.Trigger
	ExitCode     *int      // of the last attempt
	From, To     time.Time // due at From or later, and before To, in microseconds
	Text         string    // a substring of the stored output; ignores case
	TimerKey     string
	// Host selects the children on that host. Otherwise only Worker, ExitCode and Text find children.
	Host string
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
	Period admin.Period `json:"period,omitzero" doc:"The time range, which excludes its end."`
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
