package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// DeadLetter is a run that was given up, a timer that was refused or deleted, or a record that could not be read.
type DeadLetter struct {
	run.DeadLetter
	ID      string `json:"id"`                // a position in the log
	Job     string `json:"job,omitempty"`     // empty for records, except those about timers
	Cluster string `json:"cluster,omitempty"` // empty for records without a cluster
	// Timer is the request that a requeue sends, if the letter is about a timer that has not fired.
	Timer *run.TimerRequest `json:"timer,omitzero"`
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
	l.Identify()
	return l
}

// Identify sets Job and Timer from the record.
func (l *DeadLetter) Identify() {
	switch {
	case l.Run != nil:
		l.Job = l.Run.Job
	case strings.HasPrefix(l.Reason, run.ReasonTimerRefused), l.Reason == run.ReasonTimerDeleted:
		if r, err := topic.DecodeTimerRequest(l.Value); err == nil {
			r.V, r.Reply = 0, ""
			l.Job, l.Timer = r.Job, &r
		}
	}
}

// TimerKey returns the key of the letter's timer, or "".
func (l DeadLetter) TimerKey() string {
	if l.Run != nil {
		return l.Run.TimerKey
	}
	return cmp.Or(l.Timer, &run.TimerRequest{}).Key
}

// Name returns the ID by which people name the letter: that of its run, if it has one.
func (l DeadLetter) Name() string {
	if l.Run != nil {
		return string(l.Run.ID)
	}
	return l.ID
}

// Subject returns what the settlements of the letter name as dead. Without a run, it includes the time,
// because a copy of a topic has other records at the same positions.
func (l DeadLetter) Subject() run.ID {
	if l.Run != nil {
		return l.Run.ID
	}
	return run.ID(fmt.Sprintf("%s@%d", l.ID, l.At.UnixMicro()))
}

// Settlement returns what a record with Closes decides.
func (l DeadLetter) Settlement() ledger.Settlement {
	if l.At = l.Closes.Written; l.Closes.Requeued {
		return ledger.Settlement{Dead: l.Subject(), Decision: ledger.Requeued}
	}
	return ledger.Settlement{Dead: l.Subject(), Decision: ledger.Discarded}
}

// MaxSettled is how many letters one request to a server requeues or discards.
const MaxSettled = 1000

// SettleOptions say what becomes of dead letters. The zero value requeues them.
type SettleOptions struct {
	Discard bool
	// IgnoreNeeds lets the new runs start without their needs.
	IgnoreNeeds bool
	// To is the job that gets the timers which have not fired, in place of their own.
	To string
	// DryRun writes nothing. SettleDead then returns the results that it would have, or ErrWouldSend.
	DryRun bool
}

// Settled is the result for one letter. Err is a *RerunError, a *SettledError or a *NoJobError.
type Settled struct {
	Receipt
	Err error
}

// Why returns why the letter was left as it is, or "".
func (s *Settled) Why() string {
	switch refused, ok := errors.AsType[*RerunError](s.Err); {
	case ok:
		return refused.Reason
	case errors.As(s.Err, new(*NoJobError)):
		return "its job has been deleted"
	case s.Err != nil:
		return s.Err.Error()
	}
	return ""
}

// ConcernsOneLetter reports whether an error belongs into a Settled.
func ConcernsOneLetter(err error) bool {
	return errors.As(err, new(*RerunError)) || errors.As(err, new(*SettledError)) || errors.As(err, new(*NoJobError))
}

// identity is the ID, except for the letter of a run. After a move, the history and Kafka can have that at different positions.
func (l DeadLetter) identity() string {
	if l.Run == nil {
		return l.ID
	}
	return fmt.Sprintf("%s@%d", l.Run.ID, l.At.UnixMicro())
}

func (l DeadLetter) cursor() Cursor { return Cursor{l.At.UnixMicro(), l.ID} }

// Open reports whether the letter waits for somebody to requeue or discard it.
func (l DeadLetter) Open() bool { return !l.Settled() && !l.Expired }

// Settled reports whether the letter is known to have been requeued, discarded or marked.
func (l DeadLetter) Settled() bool { return l.Requeued || l.Discarded || l.Marked }

// Ref returns the run of a letter that has one.
func (l DeadLetter) Ref() RunRef {
	return RunRef{ID: l.Run.ID, Job: l.Run.Job, Due: l.Run.Due, Cluster: l.Run.Cluster}
}

// LetterOf returns the letter of a dead run. If the reader does not have it yet, the
// result is an open one that only names the run.
func LetterOf(ctx context.Context, from Reader, r RunRef) (DeadLetter, error) {
	page, err := from.DeadLetters(ctx, DeadFilter{Job: r.Job, Run: r.ID, Page: Page{Limit: 1}})
	if err == nil && len(page.Letters) > 0 {
		return page.Letters[0], nil
	}
	return DeadLetter{DeadLetter: run.DeadLetter{Run: &run.Run{ID: r.ID, Job: r.Job, Due: r.Due, Cluster: r.Cluster}}}, err
}

// LetterWithRepeat is like LetterOf, but also finds the repeat of a run that has no letter, such as
// one that has missed some hosts. Its first repeat has the ID that everybody derives.
func LetterWithRepeat(ctx context.Context, from Reader, r RunRef) (DeadLetter, error) {
	l, err := LetterOf(ctx, from, r)
	if err != nil || l.ID != "" {
		return l, err
	}
	l.Job = r.Job
	for ; ; l.SkippedRequeues++ {
		id := run.NewID(r.Job, r.Due, run.RequeueID(r.ID, l.SkippedRequeues))
		repeat, err := from.Run(ctx, string(id))
		switch {
		case errors.As(err, new(*NoRunError)):
			return l, nil
		case err != nil:
			return l, err
		case repeat.State != run.StateSkipped:
			l.Requeued, l.RequeuedAs = true, id
			return l, nil
		}
	}
}

// DeadFilter selects dead letters. Zero fields match everything.
type DeadFilter struct {
	Job      string
	Run      run.ID
	TimerKey string
	// JobPart, IDs and OnlyRuns are not sent to a server.
	JobPart  string // a search, as in HasWords
	IDs      []string
	OnlyRuns bool
	Cluster  string
	Reason   string    // a substring; ignores the case of ASCII letters
	Since    time.Time // written at this time or later
	Waiting  bool      // only open letters
	// WithoutMarks allows a backend to leave out the marks, for which it would read the events.
	WithoutMarks bool
	Page
}

// Match reports whether the filter selects a letter.
func (f *DeadFilter) Match(l *DeadLetter) bool {
	return HasWords(l.Job, f.JobPart) && (f.Job == "" || l.Job == f.Job) && (f.Run == "" || l.Run != nil && l.Run.ID == f.Run) &&
		(f.Cluster == "" || l.Cluster == f.Cluster) && strings.Contains(strings.ToLower(l.Reason), strings.ToLower(f.Reason)) &&
		(f.TimerKey == "" || l.TimerKey() == f.TimerKey) && (f.IDs == nil || slices.Contains(f.IDs, l.ID)) && (!f.OnlyRuns || l.Run != nil) &&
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

// CompleteLetters adds the letters that Kafka has deleted to its page, from the history's answer to the same filter.
// completed is false if the history has nothing to add.
func CompleteLetters(inKafka, kept DeadPage, p Page) (page DeadPage, completed bool, err error) {
	byID := map[string]DeadLetter{}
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
	page.Letters, page.Next, err = Cut(slices.Collect(maps.Values(byID)), p)
	moreFollow := inKafka.Next != "" || kept.Next != ""
	if err == nil && page.Next == "" && moreFollow {
		page.Next = page.Letters[len(page.Letters)-1].cursor().encode()
	}
	return page, true, err
}
