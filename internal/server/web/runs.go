package web

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// runRow is a run or a range of skipped due times in a list.
type runRow struct {
	ID       run.ID // empty of skips
	Job      string
	Due      moment
	Through  moment // the last of several skipped due times
	Count    int    // how many were skipped; 0 if unknown
	Mark     mark
	Why      string
	Trigger  string
	Took     string
	Late     string
	Attempts int
	Exit     string
	Worker   string
	Cluster  string
	TimerKey string
	Hosts    string // of a parent, which has no worker

	// The actions in the row's menu.
	Cancels, Requeues, Replays bool

	took, late time.Duration // for sorting
}

func runRowOf(r *history.RunRow, c clock) runRow {
	row := runRow{
		ID: r.ID, Job: r.Job, Due: c.moment(r.Due), Mark: markAt(r, c.now), Worker: r.Worker, Cluster: r.Cluster,
		Attempts: r.Attempts, Hosts: admin.HostsText(r.Hosts), Trigger: triggerWords(r.Trigger), TimerKey: r.TimerKey,
	}
	if r.TimerKey != "" && r.Trigger == run.TriggerManual {
		row.Trigger = "" // nobody has requested it
	}
	if s := r.Skip; s != nil {
		row.Count, row.Why = s.Count, run.Words(s.Reason)
		if s.Through.After(s.Due) {
			row.Through = c.moment(s.Through)
		}
		return row
	}
	if r.Duration > 0 {
		row.took, row.Took = r.Duration, lasting(r.Duration)
	} else if r.State == run.StateStarted && r.Wait == nil && !r.StartedAt.IsZero() {
		row.took = max(0, c.now.Sub(r.StartedAt))
		row.Took = lasting(row.took) + " so far"
	}
	if row.late = r.Lateness; row.Mark.Tone == wait {
		row.late = c.now.Sub(cmp.Or(r.NotBefore, r.Due))
	}
	if row.late >= time.Second {
		row.Late = lasting(row.late)
	}
	if row.Exit = r.Status; r.ExitCode != nil && *r.ExitCode != 0 {
		row.Exit = strconv.Itoa(*r.ExitCode)
	}
	if toneOf(r.State) != good || r.HostResults != nil {
		row.Why = cmp.Or(r.Why, run.Words(r.Reason))
	}
	if r.Wait != nil && r.Wait.For != run.WaitTime {
		row.Why = r.Wait.Text
	}
	if r.Marked {
		row.Why = strings.TrimSuffix("marked as succeeded; "+row.Why, "; ")
	}
	return row
}

// runRows returns the rows of a list, with the actions that the reader may use.
func (s *Site) runRows(runs []history.RunRow, rd reader) (rows []runRow) {
	for i := range runs {
		r := &runs[i]
		row := runRowOf(r, rd.clock)
		if s.o.Writer != nil && rd.Operates() && r.ID != "" {
			row.Cancels, row.Requeues, row.Replays = !r.State.Final(), r.State == run.StateDead, r.State.Final() && r.Version != ""
		}
		rows = append(rows, row)
	}
	return rows
}

func triggerWords(t run.Trigger) string {
	switch t {
	case run.TriggerSchedule:
		return ""
	case run.TriggerCatchUp:
		return "catch-up"
	case run.TriggerManual:
		return "manual"
	case run.TriggerRequeue:
		return "requeued"
	case run.TriggerReplay:
		return "replayed"
	case run.TriggerBackfill:
		return "backfill"
	}
	return string(t)
}

// runQuery is a filter of runs as it appears in the address.
type runQuery struct {
	Job, Cluster, Worker, Host, Label, State, Exit, Trigger, TimerKey, Text, From, To, After string
}

func runQueryOf(v url.Values) runQuery {
	return runQuery{
		Job: v.Get("job"), Cluster: v.Get("cluster"), Worker: v.Get("worker"), Host: v.Get("host"), TimerKey: v.Get("timer_key"), Label: v.Get("label"), State: v.Get("state"),
		Exit: v.Get("exit"), Trigger: v.Get("trigger"), Text: v.Get("text"), From: v.Get("from"), To: v.Get("to"), After: v.Get("after"),
	}
}

// address returns the address of the list with that filter.
func (q runQuery) address() string {
	return address("/runs", url.Values{
		"job": {q.Job}, "cluster": {q.Cluster}, "worker": {q.Worker}, "host": {q.Host}, "timer_key": {q.TimerKey}, "label": {q.Label}, "state": {q.State}, "exit": {q.Exit},
		"trigger": {q.Trigger}, "text": {q.Text}, "from": {q.From}, "to": {q.To}, "after": {q.After},
	})
}

// filter converts the query for history. Days are in the reader's zone.
func (q runQuery) filter(c clock) (history.RunSearch, error) {
	f := history.RunSearch{
		Job: q.Job, Cluster: q.Cluster, Worker: q.Worker, Host: q.Host, TimerKey: q.TimerKey, Trigger: run.Trigger(q.Trigger), Text: q.Text, After: q.After, Limit: pageRows,
		WithSkips: q.State == "" || q.State == "skipped",
	}
	var err error
	if f.States, err = admin.ParseStates(strings.Fields(q.State)...); err != nil {
		return f, &badRequestError{"The filter is not valid: " + err.Error() + "."}
	}
	if f.Labels, err = labelsOf(q.Label); err != nil {
		return f, err
	}
	if q.Exit != "" {
		code, err := strconv.Atoi(q.Exit)
		if err != nil {
			return f, &badRequestError{fmt.Sprintf("The exit code must be a number, not %q.", q.Exit)}
		}
		f.ExitCode = &code
	}
	from, err := boundOf(q.From, c)
	if err != nil {
		return f, err
	}
	to, err := boundOf(q.To, c)
	f.From, f.To = from.First, to.Before
	return f, err
}

// boundOf reads a bound of a period in the reader's zone. It is zero for an empty text.
func boundOf(text string, c clock) (admin.Bound, error) {
	b, err := admin.ParseBound(text, c.zone, c.now)
	if err != nil && text != "" {
		return b, &badRequestError{err.Error() + "."}
	}
	return b, nil
}

// runPage asks history for runs.
func (s *Site) runPage(ctx context.Context, f history.RunSearch) (history.RunPage, error) {
	page, err := s.o.History.SearchRuns(ctx, f)
	if err != nil {
		return page, fmt.Errorf("reading the runs: %w", err)
	}
	return page, nil
}

// runsBody is the list of runs.
type runsBody struct {
	Filter runQuery
	List   listing
	Period string // the instants of the filter, if it has any
	Limits string // what a search in the output leaves out
	Rows   []runRow
	Until  moment // how far back runs were searched, if the search stopped early
	States []choice
	Wide   bool // one of the filters under "More filters" is in use

	Clusters, Workers, Hosts, Labels picker
}

func (s *Site) runs(ctx context.Context, r *http.Request, rd reader) (frame, error) {
	q := runQueryOf(r.URL.Query())
	b := runsBody{Filter: q, List: listingOf(r, "-due"), Wide: q.Worker+q.Host+q.TimerKey+q.Label+q.Exit+q.Trigger+q.From+q.To+q.Cluster != ""}
	filter, err := q.filter(rd.clock)
	if err == nil {
		err = s.matchJob(ctx, &filter)
	}
	if err == nil {
		err = s.listRuns(ctx, rd, &b, filter)
	}
	if err == nil {
		err = s.addRunFilters(ctx, &b)
	}
	if q.Text != "" {
		b.Limits = history.TextSearchLimits()
	}
	if q.From+q.To != "" {
		b.Period = admin.NewPeriod(filter.From, filter.To, rd.clock.zone).String()
	}
	f := frame{Page: "runs", Title: "Runs", Nav: "/runs", Body: b}
	if q.After == "" && !b.List.reordered() {
		f.Live = "all=1"
	}
	return f, err
}

// matchJob makes the filter's job a part of a name, unless the reader knows a job with that name.
func (s *Site) matchJob(ctx context.Context, f *history.RunSearch) error {
	if f.Job == "" {
		return nil
	}
	known, err := s.o.History.Definitions(ctx, f.Job)
	if err != nil {
		return fmt.Errorf("reading the definitions of %.60s: %w", f.Job, err)
	}
	if len(known) == 0 {
		f.Job, f.JobPart = "", strings.TrimSpace(f.Job)
	}
	return nil
}

func (s *Site) listRuns(ctx context.Context, rd reader, b *runsBody, f history.RunSearch) error {
	if b.List.reordered() {
		f.Limit = sortedRows
	}
	page, err := s.runPage(ctx, f)
	if err != nil {
		return err
	}
	b.Rows = s.runRows(page.Runs, rd)
	if !b.List.reordered() {
		b.Until = rd.clock.moment(page.Until)
		b.List.continues(page.Next)
		return nil
	}
	b.List.onlyLatest(len(b.Rows), "run", page.Next)
	b.Rows, err = sortPage(&b.List, b.Rows, orders[runRow]{
		"job":    func(x, y runRow) int { return strings.Compare(x.Job, y.Job) },
		"due":    func(x, y runRow) int { return x.Due.At.Compare(y.Due.At) },
		"state":  func(x, y runRow) int { return strings.Compare(x.Mark.Word, y.Mark.Word) },
		"took":   func(x, y runRow) int { return cmp.Compare(x.took, y.took) },
		"late":   func(x, y runRow) int { return cmp.Compare(x.late, y.late) },
		"worker": func(x, y runRow) int { return strings.Compare(x.Worker, y.Worker) },
	})
	return err
}

// addRunFilters adds the values that the filters offer.
func (s *Site) addRunFilters(ctx context.Context, b *runsBody) error {
	ahead, err := s.forecast(ctx)
	if err != nil {
		return err
	}
	roster, err := s.o.Reader.Members(ctx, admin.MemberFilter{All: true})
	if err != nil {
		return fmt.Errorf("reading the members: %w", err)
	}
	var workers []string
	for i := range roster.Members {
		if m := &roster.Members[i]; m.Role == member.RoleWorker {
			workers = append(workers, m.ID)
		}
	}
	for i := range b.Rows {
		workers = append(workers, b.Rows[i].Worker)
	}
	b.Clusters, b.Labels = ahead.clusterPicker(b.Filter.Cluster), ahead.labelPicker(b.Filter.Label)
	b.Hosts = pickerOf("Host (for jobs that run on every worker)", "host", b.Filter.Host, slices.Clone(workers))
	b.Workers = pickerOf("Worker", "worker", b.Filter.Worker, workers)
	b.States = b.List.choices("state", option{"", "all"}, option{"unstarted", "not started"}, option{Value: "running"},
		option{Value: "failed"}, option{Value: "succeeded"}, option{Value: "skipped"}, option{Value: "cancelled"})
	return nil
}
