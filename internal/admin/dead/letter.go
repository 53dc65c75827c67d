package dead

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Letter is a run that was given up, a timer that was refused or deleted, or a record that could not be read.
type Letter struct {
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

// NewLetter returns the letter at a place of the log, without its marks. If several
// members reported the same record, their letters have the same ID, and the earliest
// counts. A notice has a letter for each target.
func NewLetter(names topic.Names, at topic.Position, d run.DeadLetter) Letter {
	l := Letter{DeadLetter: d, ID: at.String()}
	l.Cluster, _ = names.Cluster(at.Topic)
	if d.Topic != "" && d.Topic != names.Notices() {
		l.ID = topic.DeadPosition(&d).String()
	}
	l.Identify()
	return l
}

// Identify sets Job and Timer from the record.
func (l *Letter) Identify() {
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
func (l Letter) TimerKey() string {
	if l.Run != nil {
		return l.Run.TimerKey
	}
	return cmp.Or(l.Timer, &run.TimerRequest{}).Key
}

// Name returns the ID by which people name the letter: that of its run, if it has one.
func (l Letter) Name() string {
	if l.Run != nil {
		return string(l.Run.ID)
	}
	return l.ID
}

// Subject returns what the settlements of the letter name as dead. Without a run, it includes the time,
// because a copy of a topic has other records at the same positions.
func (l Letter) Subject() run.ID {
	if l.Run != nil {
		return l.Run.ID
	}
	return run.ID(fmt.Sprintf("%s@%d", l.ID, l.At.UnixMicro()))
}

// Settlement returns what a record with Closes decides.
func (l Letter) Settlement() ledger.Settlement {
	if l.At = l.Closes.Written; l.Closes.Requeued {
		return ledger.Settlement{Dead: l.Subject(), Decision: ledger.Requeued}
	}
	return ledger.Settlement{Dead: l.Subject(), Decision: ledger.Discarded}
}

// identity is the ID, except for the letter of a run. After a move, the history and Kafka can have that at different positions.
func (l Letter) identity() string {
	if l.Run == nil {
		return l.ID
	}
	return fmt.Sprintf("%s@%d", l.Run.ID, l.At.UnixMicro())
}

func (l Letter) Cursor() paging.Cursor { return paging.Cursor{l.At.UnixMicro(), l.ID} }

// Open reports whether the letter waits for somebody to requeue or discard it.
func (l Letter) Open() bool { return !l.Settled() && !l.Expired }

// Settled reports whether the letter is known to have been requeued, discarded or marked.
func (l Letter) Settled() bool { return l.Requeued || l.Discarded || l.Marked }

// Ref returns the run of a letter that has one.
func (l Letter) Ref() runs.Ref {
	return runs.Ref{ID: l.Run.ID, Job: l.Run.Job, Due: l.Run.Due, Cluster: l.Run.Cluster}
}

// LetterOf returns the letter of a dead run. If the reader does not have it yet, the
// result is an open one that only names the run.
func LetterOf(ctx context.Context, from Reader, r runs.Ref) (Letter, error) {
	page, err := from.DeadLetters(ctx, Filter{Job: r.Job, Run: r.ID, Page: paging.Page{Limit: 1}})
	if err == nil && len(page.Letters) > 0 {
		return page.Letters[0], nil
	}
	return Letter{DeadLetter: run.DeadLetter{Run: &run.Run{ID: r.ID, Job: r.Job, Due: r.Due, Cluster: r.Cluster}}}, err
}

// LetterWithRepeat is like LetterOf, but also finds the repeat of a run that has no letter, such as
// one that has missed some hosts. Its first repeat has the ID that everybody derives.
func LetterWithRepeat(ctx context.Context, from runsAndLetters, r runs.Ref) (Letter, error) {
	l, err := LetterOf(ctx, from, r)
	if err != nil || l.ID != "" {
		return l, err
	}
	l.Job = r.Job
	for ; ; l.SkippedRequeues++ {
		id := run.NewID(r.Job, r.Due, run.RequeueID(r.ID, l.SkippedRequeues))
		repeat, err := from.Run(ctx, string(id))
		switch {
		case errors.As(err, new(*runs.NotFoundError)):
			return l, nil
		case err != nil:
			return l, err
		case repeat.State != run.StateSkipped:
			l.Requeued, l.RequeuedAs = true, id
			return l, nil
		}
	}
}
