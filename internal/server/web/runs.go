package web

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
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
}

func runRowOf(r *history.RunRow, c clock) runRow {
	row := runRow{
		ID: r.ID, Job: r.Job, Due: c.moment(r.Due), Mark: markOf(r.State), Worker: r.Worker, Cluster: r.Cluster,
		Attempts: r.Attempts, Trigger: triggerWords(r.Trigger),
	}
	if s := r.Skip; s != nil {
		row.Count, row.Why = s.Count, run.Words(s.Reason)
		if s.Through.After(s.Due) {
			row.Through = c.moment(s.Through)
		}
		return row
	}
	if r.Duration > 0 {
		row.Took = lasting(r.Duration)
	} else if r.State == run.StateStarted && !r.StartedAt.IsZero() {
		row.Took = "for " + lasting(max(0, c.now.Sub(r.StartedAt)))
	}
	if r.Lateness >= time.Second {
		row.Late = lasting(r.Lateness)
	}
	if row.Exit = r.Status; r.ExitCode != nil && *r.ExitCode != 0 {
		row.Exit = strconv.Itoa(*r.ExitCode)
	}
	if toneOf(r.State) != good {
		row.Why = cmp.Or(r.Why, run.Words(r.Reason))
	}
	if len(r.WaitsFor) > 0 {
		row.Why = "waits for " + run.JobList(r.WaitsFor)
	}
	if r.Marked {
		row.Why = strings.TrimSuffix("marked as succeeded; "+row.Why, "; ")
	}
	return row
}

func triggerWords(t run.Trigger) string {
	switch t {
	case run.TriggerSchedule:
		return ""
	case run.TriggerCatchUp:
		return "caught up"
	case run.TriggerManual:
		return "asked for"
	case run.TriggerRequeue:
		return "requeued"
	case run.TriggerReplay:
		return "replayed"
	case run.TriggerBackfill:
		return "backfilled"
	}
	return string(t)
}

// runQuery is a filter of runs as it appears in the address.
type runQuery struct {
	Job, Cluster, Worker, Label, State, Exit, Trigger, Text, From, To, After string
}

func runQueryOf(v url.Values) runQuery {
	return runQuery{
		Job: v.Get("job"), Cluster: v.Get("cluster"), Worker: v.Get("worker"), Label: v.Get("label"), State: v.Get("state"),
		Exit: v.Get("exit"), Trigger: v.Get("trigger"), Text: v.Get("text"), From: v.Get("from"), To: v.Get("to"), After: v.Get("after"),
	}
}

// address returns the address of the list with that filter.
func (q runQuery) address() string {
	v := url.Values{}
	for key, value := range map[string]string{
		"job": q.Job, "cluster": q.Cluster, "worker": q.Worker, "label": q.Label, "state": q.State, "exit": q.Exit,
		"trigger": q.Trigger, "text": q.Text, "from": q.From, "to": q.To, "after": q.After,
	} {
		if value != "" {
			v.Set(key, value)
		}
	}
	if len(v) == 0 {
		return "/runs"
	}
	return "/runs?" + v.Encode()
}

// filter converts the query for history. Days are in the reader's zone.
func (q runQuery) filter(c clock) (history.RunSearch, error) {
	f := history.RunSearch{
		Job: q.Job, Cluster: q.Cluster, Worker: q.Worker, Trigger: run.Trigger(q.Trigger), Text: q.Text, After: q.After, Limit: pageRows,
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
			return f, &badRequestError{fmt.Sprintf("An exit code is a number; %q is none.", q.Exit)}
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
	Period string // the instants of the filter, if it has any
	Rows   []runRow
	Next   string
	First  string
	Until  moment // how far back runs were searched, if the search stopped early
	States []choice
	Wide   bool // one of the filters under "More filters" is in use
}

func (s *Site) runs(ctx context.Context, r *http.Request, rd reader) (frame, error) {
	q := runQueryOf(r.URL.Query())
	filter, err := q.filter(rd.clock)
	if err != nil {
		return frame{}, err
	}
	page, err := s.runPage(ctx, filter)
	if err != nil {
		return frame{}, err
	}
	b := runsBody{Filter: q, Until: rd.clock.moment(page.Until), Wide: q.Worker+q.Label+q.Exit+q.Trigger+q.From+q.To+q.Cluster != ""}
	if q.From+q.To != "" {
		b.Period = admin.NewPeriod(filter.From, filter.To, rd.clock.zone).String()
	}
	for i := range page.Runs {
		b.Rows = append(b.Rows, runRowOf(&page.Runs[i], rd.clock))
	}
	if page.Next != "" {
		next := q
		next.After = page.Next
		b.Next = next.address()
	}
	if q.After != "" {
		first := q
		first.After = ""
		b.First = first.address()
	}
	for _, word := range []string{"", "running", "unfinished", "failed", "succeeded", "skipped", "cancelled"} {
		one := q
		one.State, one.After = word, ""
		c := choice{Word: word, Href: one.address(), On: q.State == word}
		if word == "" {
			c.Word = "all"
		}
		b.States = append(b.States, c)
	}
	f := frame{Page: "runs", Title: "Runs", Nav: "/runs", Body: b}
	if q.After == "" {
		f.Live = "all=1"
	}
	return f, nil
}
