package admin

import (
	"context"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// DeadLetter is a run that was given up or a record that could not be read.
type DeadLetter struct {
	run.DeadLetter
	ID      string `json:"id"`                // a position in the log
	Job     string `json:"job,omitempty"`     // empty for records
	Cluster string `json:"cluster,omitempty"` // empty for records without a cluster
	ledger.Marks
	// Expired says that the letter has no marks, but Kafka has deleted events that may
	// have settled it.
	Expired bool `json:"expired,omitzero"`
}

// NewDeadLetter returns the letter at a place of the log, without its marks. If several
// members reported the same record, their letters have the same ID, and the earliest
// counts. A notice has a letter for each target.
func NewDeadLetter(names topic.Names, at topic.Position, d run.DeadLetter) DeadLetter {
	l := DeadLetter{DeadLetter: d, ID: at.String()}
	l.Cluster, _ = names.Cluster(at.Topic)
	if d.Topic != "" && d.Topic != names.Notices() {
		l.ID = topic.DeadPosition(&d).String()
	}
	if d.Run != nil {
		l.Job = d.Run.Job
	}
	return l
}

func (l DeadLetter) cursor() Cursor { return Cursor{l.At.UnixMicro(), l.ID} }

// Open reports whether the letter waits for somebody to requeue or discard it.
func (l DeadLetter) Open() bool { return !l.Requeued && !l.Discarded && !l.Marked && !l.Expired }

// Ref returns the run of a letter that has one.
func (l DeadLetter) Ref() RunRef { return RunRef{l.Run.ID, l.Run.Job, l.Run.Due, l.Run.Cluster} }

// LetterOf returns the letter of a dead run. If the reader does not have it yet, the
// result is an open one that only names the run.
func LetterOf(ctx context.Context, from Reader, r RunRef) (DeadLetter, error) {
	page, err := from.DeadLetters(ctx, DeadFilter{Job: r.Job, Run: r.ID, Page: Page{Limit: 1}})
	if err == nil && len(page.Letters) > 0 {
		return page.Letters[0], nil
	}
	return DeadLetter{DeadLetter: run.DeadLetter{Run: &run.Run{ID: r.ID, Job: r.Job, Due: r.Due, Cluster: r.Cluster}}}, err
}

// DeadFilter selects dead letters. Zero fields match everything.
type DeadFilter struct {
	Job     string
	Run     run.ID
	Cluster string
	Reason  string    // a substring; ignores the case of ASCII letters
	Since   time.Time // written at this time or later
	Waiting bool      // only open letters
	Page
}

// Match reports whether the filter selects a letter.
func (f *DeadFilter) Match(l *DeadLetter) bool {
	return (f.Job == "" || l.Job == f.Job) && (f.Run == "" || l.Run != nil && l.Run.ID == f.Run) &&
		(f.Cluster == "" || l.Cluster == f.Cluster) && strings.Contains(strings.ToLower(l.Reason), strings.ToLower(f.Reason)) &&
		!l.At.Before(f.Since) && (!f.Waiting || l.Open())
}

// MaxTotal is how far DeadPage.Total counts.
const MaxTotal = 10_000

// DeadPage is a page of dead letters, newest first. Next is empty on the last page.
// Total is the number of matches on all pages.
type DeadPage struct {
	Letters []DeadLetter `json:"letters"`
	Next    string       `json:"next,omitempty"`
	Total   int          `json:"total"`
}
