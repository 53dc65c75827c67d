package dead

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Conditions are the part of a filter that the API, its client and the page have as parameters of a URL, as in runs.Conditions.
type Conditions struct {
	Job      string `query:"job" maxLength:"200" doc:"Only runs of this job."`
	Run      run.ID `query:"run" maxLength:"64" doc:"Only the dead letter of the run with this ID."`
	Cluster  string `query:"cluster" maxLength:"100" doc:"Only dead letters of this cluster."`
	Reason   string `query:"reason" maxLength:"200" doc:"Only dead letters with this reason."` // a substring; ignores the case of ASCII letters
	TimerKey string `query:"timer_key" maxLength:"200" doc:"Only entries for the timer with this key."`
}

// Filter selects dead letters. Zero fields match everything.
type Filter struct {
	Conditions
	// JobPart, IDs and OnlyRuns are not sent to a server.
	JobPart  string // a search, as in phrase.HasWords
	IDs      []string
	OnlyRuns bool
	Since    time.Time // written at this time or later
	Waiting  bool      // only open letters
	// WithoutDeletedJobs leaves out the failed runs of jobs that no longer exist, also if another job has the name now.
	// It is not sent to a server.
	WithoutDeletedJobs bool
	// WithoutMarks allows a backend to leave out the marks, for which it would read the events.
	WithoutMarks bool
	paging.Page
}

// NeedingAttention returns the filter for the letters that a status counts: the open ones of the last 24 hours.
// The failures of deleted jobs are left out, because there is no job left to fix.
func NeedingAttention(now time.Time) Filter {
	return Filter{Since: now.Add(-24 * time.Hour), Waiting: true, WithoutDeletedJobs: true}
}

// Match reports whether a letter meets all conditions of the filter. It ignores the page and WithoutDeletedJobs.
func (f *Filter) Match(l *Letter) bool {
	ofTheRun := l.Run != nil && l.Run.ID == f.Run
	switch {
	case !phrase.HasWords(l.Job, f.JobPart):
	case f.Job != "" && l.Job != f.Job:
	case f.Run != "" && !ofTheRun:
	case f.Cluster != "" && l.Cluster != f.Cluster:
	case !strings.Contains(strings.ToLower(l.Reason), strings.ToLower(f.Reason)):
	case f.TimerKey != "" && l.TimerKey() != f.TimerKey:
	case f.IDs != nil && !slices.Contains(f.IDs, l.ID):
	case f.OnlyRuns && l.Run == nil:
	case l.At.Before(f.Since):
	case f.Waiting && !l.Open():
	default:
		return true
	}
	return false
}

// MaxTotal is how far Page.Total counts.
const MaxTotal = 10_000

// Page is a page of dead letters, newest first. Next is empty on the last page.
// Total is the number of matches on all pages.
type Page struct {
	Letters []Letter `json:"letters"`
	Next    string   `json:"next,omitempty"`
	Total   int      `json:"total"`
}

// CompletePage merges a page of dead letters from Kafka with the history's answer to the same filter,
// which has the letters that Kafka has deleted. If only the history knows whether a letter was closed,
// its version counts. completed is false if the history adds nothing.
func CompletePage(inKafka, kept Page, p paging.Page) (page Page, completed bool, err error) {
	byID := map[string]Letter{}
	for _, l := range inKafka.Letters {
		byID[l.identity()] = l
	}
	for _, l := range kept.Letters {
		id := l.identity()
		known, found := byID[id]
		lacksMarks := known.Expired && !l.Expired
		if !found || lacksMarks {
			byID[id], completed = l, true
		}
	}
	if !completed {
		return inKafka, false, nil
	}
	page.Total = max(inKafka.Total, kept.Total)
	page.Letters, page.Next, err = paging.Cut(slices.Collect(maps.Values(byID)), p)
	moreFollow := inKafka.Next != "" || kept.Next != ""
	if err == nil && page.Next == "" && moreFollow {
		page.Next = page.Letters[len(page.Letters)-1].Cursor().Encode()
	}
	return page, true, err
}
