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

// NewLetter returns the letter for a record that was read at a position of the log. It has no marks yet. If
// several schedulers or workers have reported the same unreadable record, their letters get the same ID, so
// that it is listed once. A notice has a letter for each target.
func NewLetter(names topic.Names, at topic.Position, d run.DeadLetter) Letter {
	l := Letter{DeadLetter: d, ID: at.String()}
	l.Cluster, _ = names.Cluster(at.Topic)
	if d.Topic != "" && d.Topic != names.Notices() {
		l.ID = topic.DeadPosition(&d).String()
	}
	l.Identify()
	return l
}

// Identify fills in Job, and Timer if the letter is about a refused or deleted timer.
// Such a letter only has them inside the request that it quotes.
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

// TimerKey returns the key of the timer that the letter is about, whether that has fired or not, or "" if there is none.
func (l Letter) TimerKey() string {
	if l.Run != nil {
		return l.Run.TimerKey
	}
	return cmp.Or(l.Timer, &run.TimerRequest{}).Key
}

// Name returns the ID by which people name the letter in commands: that of its
// run, or its position in the log if it has no run.
func (l Letter) Name() string {
	if l.Run != nil {
		return string(l.Run.ID)
	}
	return l.ID
}

// Subject returns the ID under which a requeue or a discard of the letter is recorded: that of its run. Without a run, it is
// the position with the time, because a copy of a topic has other records at the same positions.
func (l Letter) Subject() run.ID {
	if l.Run != nil {
		return l.Run.ID
	}
	return run.ID(fmt.Sprintf("%s@%d", l.ID, l.At.UnixMicro()))
}

// Settlement is for a record that closes another letter. It returns which letter
// that is, and whether it was requeued or discarded.
func (l Letter) Settlement() ledger.Settlement {
	if l.At = l.Closes.Written; l.Closes.Requeued {
		return ledger.Settlement{Dead: l.Subject(), Decision: ledger.Requeued}
	}
	return ledger.Settlement{Dead: l.Subject(), Decision: ledger.Discarded}
}

// identity returns the key by which a letter from Kafka and one from the history are found to be the same. For
// a run it is not the position, which changes when the jobs move to another Kafka.
func (l Letter) identity() string {
	if l.Run == nil {
		return l.ID
	}
	return fmt.Sprintf("%s@%d", l.Run.ID, l.At.UnixMicro())
}

// Cursor returns the position of the letter in a list that is sorted by time, for paging.
func (l Letter) Cursor() paging.Cursor { return paging.Cursor{Micros: l.At.UnixMicro(), ID: l.ID} }

// Open reports whether the letter waits for somebody to requeue or discard it.
func (l Letter) Open() bool { return !l.Settled() && !l.Expired }

// Settled reports whether the letter is known to have been requeued, discarded or marked.
func (l Letter) Settled() bool { return l.Requeued || l.Discarded || l.Marked }

// Ref returns the run of a letter that has one.
func (l Letter) Ref() runs.Ref {
	return runs.Ref{ID: l.Run.ID, Job: l.Run.Job, Due: l.Run.Due, Cluster: l.Run.Cluster}
}

// LetterOf returns the dead letter of a run. If the reader does not have it, as just after the
// failure, the result is an open letter without an ID that only names the run.
func LetterOf(ctx context.Context, from Reader, r runs.Ref) (Letter, error) {
	page, err := from.DeadLetters(ctx, Filter{Job: r.Job, Run: r.ID, Page: paging.Page{Limit: 1}})
	if err == nil && len(page.Letters) > 0 {
		return page.Letters[0], nil
	}
	return Letter{DeadLetter: run.DeadLetter{Run: &run.Run{ID: r.ID, Job: r.Job, Due: r.Due, Cluster: r.Cluster}}}, err
}

// LetterWithRepeat is like LetterOf, but also finds out whether a run without a letter was requeued, such as one that has
// missed some hosts. Everybody derives the same ID for such a requeue, so it looks for the run with that ID.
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
