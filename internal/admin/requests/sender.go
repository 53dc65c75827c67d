package requests

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/recalls"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Sources are where a sender looks up what its requests are about.
type Sources struct {
	Jobs *jobs.Finder
	Runs *runs.Finder
	// State returns the state of a job, for the counts and warnings of receipts. The default is states.One.
	State func(ctx context.Context, name string) (states.At, error)
	// Shards answer the requests for runs at a later time.
	Shards *timers.Shards
}

// Memory is what all senders of a process remember together.
type Memory struct {
	recent   *recent
	timeouts timeouts
	unneeded atomic.Pointer[unneeded]
}

// NewMemory returns an empty Memory.
func NewMemory() *Memory { return &Memory{recent: newRecent()} }

// Sender sends requests to the shards of jobs on behalf of one principal. Its exported parts act for the same
// principal and the same request, so the writers of other nouns use those.
type Sender struct {
	Author   *change.Author
	Jobs     *jobs.Finder
	Timers   *timers.Writer
	Preparer *Preparer
	Advisor  *Advisor

	sources Sources
	memory  *Memory
	// collected is SendOptions.Recalls.
	collected *recalls.Set
}

// NewSender returns the sender of an author.
func NewSender(author *change.Author, sources Sources, memory *Memory) *Sender {
	advisor := &Advisor{author: author, readState: sources.State, timeouts: &memory.timeouts}
	return &Sender{
		Author:   author,
		Jobs:     sources.Jobs,
		Timers:   timers.NewWriter(author, sources.Jobs, sources.Shards),
		Preparer: &Preparer{author: author, jobs: sources.Jobs, runs: sources.Runs, advisor: advisor, recent: memory.recent},
		Advisor:  advisor,
		sources:  sources,
		memory:   memory,
	}
}

// For returns the sender for a request that needs a role. With several grants, it only acts with those that include the role.
func (s *Sender) For(role access.Role) *Sender {
	narrowed := NewSender(s.Author.As(s.Author.Who.For(role)), s.sources, s.memory)
	narrowed.collected = s.collected
	return narrowed
}

// With returns the sender for one request with these options.
func (s *Sender) With(o SendOptions) *Sender {
	own := NewSender(s.Author.With(o.Batch, o.DryRun), s.sources, s.memory)
	own.collected = o.Recalls
	return own
}

// Knowing returns the sender for many requests about jobs whose definitions were just read, so that no request reads them
// again. The entry of a job that does not exist is zero. The result is not safe for concurrent use.
func (s *Sender) Knowing(definitions map[string]topic.Job) *Sender {
	sources := s.sources
	sources.Jobs = s.Jobs.Knowing(definitions)
	knowing := NewSender(s.Author, sources, s.memory)
	knowing.collected = s.collected
	knowing.Preparer.creations = map[string]run.Creation{}
	return knowing
}

// Send checks and sends one request about a run, with its audit record. Its receipt warns of what the sender may not
// expect, such as a hold of the job. A request that repeats an idempotency key is not sent again.
func (s *Sender) Send(ctx context.Context, q Draft) (Receipt, error) {
	j, sent, err := s.Preparer.Complete(ctx, &q)
	if err != nil {
		return sent, err
	}
	if q.Again {
		_, err := s.AwaitDecision(ctx, &q, &j)
		return sent, err
	}
	r := &q.Request
	err = s.Write(ctx, q)
	isDryRun := errors.Is(err, change.ErrWouldSend)
	if err != nil && !isDryRun {
		return Receipt{}, err
	}
	if made, _, _ := r.NewRun(); made != "" {
		sent.Warnings = append(sent.Warnings, s.Advisor.WarnIfHeld(ctx, r.Job)...)
	}
	if isDryRun {
		s.Advisor.describeStart(ctx, r, &j, &sent)
		return sent.Unsent(), err
	}
	undecided, err := s.AwaitDecision(ctx, &q, &j)
	if err != nil {
		return Receipt{}, err
	}
	sent.Warnings = append(sent.Warnings, undecided...)
	if s.Author.ResultWarnsOfPassive(ctx) {
		sent.Warnings = append(sent.Warnings, change.NothingRunsHere)
	}
	sent.Warnings = slices.Concat(sent.Warnings, s.Stranded(ctx, r), s.warnOfSuperseded(ctx, r))
	sent.Warnings = append(sent.Warnings, s.AwaitRecalls(ctx, recalls.OfRequest(r)...)...)
	return sent, nil
}

// Write writes drafts that are complete, with their audit records, and remembers those with an idempotency key.
func (s *Sender) Write(ctx context.Context, drafts ...Draft) error {
	requests := make([]change.Request, len(drafts))
	for i := range drafts {
		requests[i] = change.Request{Record: &drafts[i].Request, Action: drafts[i].Action, Fields: drafts[i].Fields}
	}
	if err := s.Author.WriteRequests(ctx, requests...); err != nil {
		return err
	}
	for i := range drafts {
		if drafts[i].Key != "" {
			s.memory.recent.note(drafts[i].Request)
		}
	}
	return nil
}

// AwaitRecalls waits briefly until workers have given back the runs that a written request stops, and returns warnings
// about the others. If the caller collects recalls (SendOptions.Recalls), it only adds to those.
func (s *Sender) AwaitRecalls(ctx context.Context, all ...recalls.Recall) (warnings []string) {
	own := &recalls.Set{}
	cmp.Or(s.collected, own).Add(recalls.ReaderOf(s.Author.Topics), all...)
	return own.Warnings(ctx)
}
