package client

import (
	"context"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/tokens"
	"github.com/belfry-cron/belfry/internal/admin/topics"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Job asks the server for the definition of a job, or returns a *jobs.NotFoundError.
func (c Reader) Job(ctx context.Context, name string) (topic.Job, error) {
	var row jobRow
	err := c.client.do(ctx, callTo(routes.GetJob, name), &row)
	return row.Definition, ifMissing(err, &jobs.NotFoundError{Job: name})
}

// jobRow is the part of a job in the API that the client reads.
type jobRow struct {
	Definition  topic.Job            `json:"definition"`
	Next        time.Time            `json:"next"`
	Paused      bool                 `json:"paused"`
	Pause       *jobs.Pause          `json:"pause"`
	Adjustments jobstate.Adjustments `json:"holds"`
	Held        []jobstate.NamedHold `json:"held"`
	Aside       string               `json:"set_aside"`
	Inherited   *job.Timing          `json:"inherited"`
	Earlier     []past.Period        `json:"earlier_schedules"`
	Blocked     *jobstate.Blocked    `json:"blocked"`
	Stall       *jobstate.Stall      `json:"stalled"`
	Deadline    *jobstate.Deadline   `json:"missed_deadline"`
	Failures    int                  `json:"failures_in_row"`
	Late        bool                 `json:"late"`
	NotInTime   bool                 `json:"not_in_time"`
	Wait        *waits.Wait          `json:"wait"`
	Timers      int                  `json:"pending_timers"`

	LostCommands  jobs.LostCommands `json:"lost_commands"`
	CalendarEnded string            `json:"calendar_ended"`
}

// status returns the fields of the API's row that make up a jobs.JobStatus.
func (j *jobRow) status() jobs.JobStatus {
	return jobs.JobStatus{
		Job: j.Definition, Next: j.Next, Paused: j.Paused, Pause: j.Pause, Adjustments: j.Adjustments, NamedHolds: j.Held, Aside: j.Aside,
		Inherited: j.Inherited, Earlier: j.Earlier, Blocked: j.Blocked, Stall: j.Stall, LostCommands: j.LostCommands, CalendarEnded: j.CalendarEnded,
	}
}

// Jobs asks the server for the jobs of a filter, sorted by name. It asks for a few
// named jobs one by one, and otherwise reads all pages.
func (c Reader) Jobs(ctx context.Context, f jobs.Filter) ([]jobs.JobStatus, error) {
	if asksByName(f) {
		named, err := c.namedJobs(ctx, f)
		if !isInvalid(err) { // the API refuses a name that no job can have
			return named, err
		}
	}
	all, wanted := []jobs.JobStatus{}, f.Matcher()
	q := given("cluster", f.Cluster)
	if len(f.Among.Labels) <= maxLabels && !f.WithLinked {
		for name, value := range f.Among.Labels {
			q.Add("label", name+"="+value)
		}
	}
	_, err := pages(ctx, c.client, routes.ListJobs, q, "", math.MaxInt, func(p *struct {
		Jobs []jobRow `json:"jobs"`
		Next string   `json:"next"`
	},
	) (int, string) {
		for _, j := range p.Jobs {
			if wanted(j.Definition.Job.Name) {
				all = append(all, j.status())
			}
		}
		return len(p.Jobs), p.Next
	})
	return all, err
}

// maxLabels is how many labels the API accepts in a filter.
const maxLabels = 20

// maxNamedJobs is for how many jobs the client asks by name. For more, it reads all.
const maxNamedJobs = 20

// asksByName reports whether a filter names so few jobs that asking for them is faster than reading all.
func asksByName(f jobs.Filter) bool {
	return len(f.Names) > 0 && len(f.Names) <= maxNamedJobs && !f.WithLinked
}

// namedJobs sends one request for each job that the filter names. It leaves
// out those that are missing, or in another cluster.
func (c Reader) namedJobs(ctx context.Context, f jobs.Filter) ([]jobs.JobStatus, error) {
	all := []jobs.JobStatus{}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(f.Names))) {
		var row jobRow
		missing := &jobs.NotFoundError{Job: name}
		err := ifMissing(c.client.do(ctx, callTo(routes.GetJob, name), &row), missing)
		switch {
		case errors.Is(err, missing):
		case err != nil:
			return nil, err
		case f.Cluster == "" || f.Cluster == row.Definition.Job.Cluster:
			all = append(all, row.status())
		}
	}
	return all, nil
}

// minPrefix is the minimum length of an ID prefix in the API.
const minPrefix = 4

// Run asks the server for the run whose ID begins with prefix, which needs at least four characters. It
// returns a *runs.NotFoundError or a *runs.AmbiguousError unless there is exactly one.
func (c Reader) Run(ctx context.Context, prefix string) (ledger.Run, error) {
	var detail struct {
		Ledger ledger.Run `json:"ledger"`
	}
	if len(prefix) < minPrefix {
		return ledger.Run{}, &ProblemError{Status: http.StatusNotFound, Detail: "use at least four characters of the run's ID"}
	}
	err := c.client.do(ctx, callTo(routes.GetRun, prefix), &detail)
	if p := problemWith(err, http.StatusNotFound); p != nil && p.Code == routes.CodeAmbiguousRun {
		several := &runs.AmbiguousError{Prefix: prefix}
		for _, e := range p.Errors {
			var r runs.Ref
			if topic.Unmarshal(e.Value, &r) == nil {
				several.Runs = append(several.Runs, r)
			}
		}
		return ledger.Run{}, several
	}
	return detail.Ledger, ifMissing(err, &runs.NotFoundError{Prefix: prefix})
}

// DeadLetters asks the server for dead letters, newest first. It reads as many
// of the API's pages as the filter's limit needs.
func (c Reader) DeadLetters(ctx context.Context, f dead.Filter) (all dead.Page, err error) {
	all.Letters = []dead.Letter{}
	q := routes.EncodeQuery(f.Conditions)
	q.Set("since", instant(f.Since))
	q.Set("waiting", strconv.FormatBool(f.Waiting))
	all.Next, err = pages(ctx, c.client, routes.ListDead, q, f.After, f.Rows(), func(p *dead.Page) (int, string) {
		all.Letters, all.Total = append(all.Letters, p.Letters...), p.Total
		return len(p.Letters), p.Next
	})
	return all, err
}

// Members asks the server for the schedulers and workers.
func (c Reader) Members(ctx context.Context, f members.Filter) (member.Roster, error) {
	var m member.Roster
	err := c.client.do(ctx, callTo(routes.ListMembers).withQuery(given("all", strconv.FormatBool(f.All))), &m)
	for i := range m.Closed {
		m.Closed[i].Why = run.Words(m.Closed[i].Reason)
	}
	return m, err
}

// Notices asks the server for the records about notices, newest first.
func (c Reader) Notices(ctx context.Context, f auditlog.Filter) (auditlog.Page, error) {
	return c.entries(ctx, routes.ListNotices, &f)
}

// Audit asks the server for the changes that users have made, newest first.
func (c Reader) Audit(ctx context.Context, f auditlog.Filter) (auditlog.Page, error) {
	return c.entries(ctx, routes.ListAudit, &f)
}

// entries reads the audit log or the notices, which have the same filter and the same pages, up to the filter's limit.
func (c Reader) entries(ctx context.Context, route routes.Route, f *auditlog.Filter) (all auditlog.Page, err error) {
	all.Entries = []auditlog.Entry{}
	q := given("job", f.Job, "by", f.By, "since", instant(f.Since))
	all.Next, err = pages(ctx, c.client, route, q, f.After, f.Rows(), func(p *auditlog.Page) (int, string) {
		all.Entries = append(all.Entries, p.Entries...)
		return len(p.Entries), p.Next
	})
	return all, err
}

// Definitions asks the server for the definitions of all jobs, by name. It takes them from the
// states, which the server reads from Kafka and not from its history.
func (c Reader) Definitions(ctx context.Context) (map[string]topic.Job, error) {
	states, err := c.JobStates(ctx, jobs.Filter{})
	records := make(map[string]topic.Job, len(states.Jobs))
	for i := range states.Jobs {
		record := &states.Jobs[i].Job
		records[record.Job.Name] = *record
	}
	return records, err
}

// JobStates asks the server for the jobs of a filter with their unfinished runs and their
// health. For more than a few names, it reads all jobs and selects here.
func (c Reader) JobStates(ctx context.Context, f jobs.Filter) (jobs.JobStates, error) {
	if asksByName(f) {
		q := given("cluster", f.Cluster)
		q["job"] = f.Names
		named, err := c.states(ctx, q)
		if !isInvalid(err) { // the API refuses a name that no job can have
			return named, err
		}
	}
	all, err := c.states(ctx, given("cluster", f.Cluster))
	wanted := f.Matcher()
	all.Jobs = slices.DeleteFunc(all.Jobs, func(j jobs.JobState) bool { return !wanted(j.Job.Job.Name) })
	return all, err
}

// states asks for the states of jobs, and decodes them into a list of the exact length. A decoded job takes
// three times the memory of its text, and a growing list would be copied many times.
func (c Reader) states(ctx context.Context, q url.Values) (jobs.JobStates, error) {
	var encoded struct {
		Jobs     []jsontext.Value `json:"jobs"`
		Unlisted int              `json:"unlisted"`
	}
	if err := c.client.do(ctx, callTo(routes.ListStates).withQuery(q), &encoded); err != nil {
		return jobs.JobStates{}, err
	}
	all := jobs.JobStates{Jobs: make([]jobs.JobState, len(encoded.Jobs)), Unlisted: encoded.Unlisted}
	for i := range all.Jobs {
		if err := topic.Unmarshal(encoded.Jobs[i], &all.Jobs[i]); err != nil {
			return jobs.JobStates{}, fmt.Errorf("reading the response of %s: %w", c.client.o.URL, err)
		}
		encoded.Jobs[i] = nil
	}
	return all, nil
}

// Explain asks the server what has happened to the due times of a job in a span.
func (c Reader) Explain(ctx context.Context, name string, s explain.Span) (explain.Explained, error) {
	var x explain.Explained
	q := given("from", instant(s.From), "to", instant(s.To), "limit", strconv.Itoa(s.Limit))
	err := c.client.do(ctx, callTo(routes.ExplainJob, name).withQuery(q), &x)
	return x, ifMissing(err, &jobs.NotFoundError{Job: name, Since: s.From})
}

// Backfills asks the server for the unfinished backfills of a job, or of all jobs if the name is empty.
func (c Reader) Backfills(ctx context.Context, name string) ([]chains.Backfill, error) {
	var all []chains.Backfill
	err := c.client.do(ctx, callTo(routes.ListBackfills).withQuery(given("job", name)), &all)
	return all, err
}

// Tokens asks the server for the tokens that are not revoked.
func (c Reader) Tokens(ctx context.Context) ([]tokens.Token, error) {
	var all struct {
		Tokens []tokens.Token `json:"tokens"`
	}
	err := c.client.do(ctx, callTo(routes.ListTokens), &all)
	for i := range all.Tokens {
		all.Tokens[i].V = topic.Version // the API leaves out the version of the record
	}
	return all.Tokens, err
}

// ListTopics asks the server for Belfry's topics and their backlogs.
func (c Reader) ListTopics(ctx context.Context) ([]topics.Topic, error) {
	var all struct {
		Topics []topics.Topic `json:"topics"`
	}
	err := c.client.do(ctx, callTo(routes.ListTopics), &all)
	return all.Topics, err
}

// maxPage is the maximum number of rows on a page of the API, and maxPages that of the pages
// of a list, enough for a million jobs.
const maxPage, maxPages = 500, 2000

// pages reads the pages of a list from the cursor after, until it has that many rows or the list
// ends, and returns the cursor for the next call. take gets each page, and returns the number of
// its rows and its cursor. A list that never ends is an error.
func pages[P any](ctx context.Context, c *Client, route routes.Route, q url.Values, after string, rows int, take func(*P) (int, string)) (string, error) {
	for range maxPages {
		q.Set("limit", strconv.Itoa(min(rows, maxPage)))
		if after != "" {
			q.Set("after", after)
		}
		var page P
		err := c.do(ctx, callTo(route).withQuery(q), &page)
		if p, ok := errors.AsType[*ProblemError](err); ok && p.concerns("query.after") {
			err = &paging.CursorError{Cursor: after}
		}
		if err != nil {
			return "", err
		}
		n, next := take(&page)
		if n > maxPage || next != "" && next == after {
			break
		}
		if rows, after = rows-n, next; rows <= 0 || after == "" {
			return after, nil
		}
	}
	return "", fmt.Errorf("the list %s of %s does not end within %d pages of %d rows", route.Pattern(), c.o.URL, maxPages, maxPage)
}
