package timers

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// Shards is what the writers of a process share: the connections on which shards answer, and whether the topics for timers exist.
type Shards struct {
	answers     answers
	topicsExist atomic.Bool
}

// NewShards returns a Shards that has no connection yet.
func NewShards(t *scan.Topics) *Shards { return &Shards{answers: answers{topics: t}} }

// Writer sets and cancels timers on behalf of one principal.
type Writer struct {
	author *change.Author
	jobs   *jobs.Finder
	shards *Shards
}

// NewWriter returns the writer of an author.
func NewWriter(author *change.Author, finder *jobs.Finder, shards *Shards) *Writer {
	return &Writer{author: author, jobs: finder, shards: shards}
}

// ChangeTimers sets and cancels timers of a job, in order and without audit records, and waits up to five seconds for the
// shard's results. A request without an answer is reported as accepted. If one request is invalid, none is sent.
func (w *Writer) ChangeTimers(ctx context.Context, name string, requests []run.TimerRequest) ([]Result, error) {
	if err := w.author.Who.MayTimers(access.Operator, name); err != nil {
		return nil, err
	}
	if len(requests) == 0 || len(requests) > MaxBatch {
		return nil, change.Invalid("", "requests", fmt.Sprintf("has %d entries", len(requests)), fmt.Sprintf("from 1 to %d", MaxBatch))
	}
	if exists, err := w.Prepare(ctx, name, requests); err != nil || !exists {
		return resultsOf(requests, timer.NotFound), err
	}
	return w.AskShard(ctx, name, requests, AnswerWait, func(sent []run.TimerRequest) error { return w.Write(ctx, sent) })
}

// Prepare checks requests for timers against the definition of their job and the principal's scope. It reports
// whether the topics for timers exist. If they do not, there is no timer to cancel.
func (w *Writer) Prepare(ctx context.Context, name string, requests []run.TimerRequest) (bool, error) {
	j, err := w.checkTimers(ctx, w.jobs.Quick, name, requests)
	if errors.As(err, new(*change.InvalidError)) { // a history may lack an edit of a moment ago
		j, err = w.checkTimers(ctx, w.jobs.Current, name, requests)
	}
	if err != nil {
		return false, err
	}
	return w.awaitTimerTopics(ctx, j)
}

// Write writes requests for timers to their topic, and returns when Kafka has them. It does not
// check them, writes no audit record, and does not wait for the shard.
func (w *Writer) Write(ctx context.Context, requests []run.TimerRequest) error {
	records := make([]*kgo.Record, len(requests))
	for i, r := range requests {
		value, err := topic.EncodeTimerRequest(r)
		if err != nil {
			return fmt.Errorf("encoding the timer %q: %w", r.Key, err)
		}
		records[i] = &kgo.Record{Topic: w.author.Topics.Names.Timers(), Key: []byte(r.Job), Value: value}
	}
	return w.author.Produce(ctx, records)
}

// checkTimers returns the job's definition, as find has it, if the principal's scope covers the job, the
// job accepts timers, and all requests have valid keys, times and parameters.
func (w *Writer) checkTimers(ctx context.Context, find jobs.Lookup, name string, requests []run.TimerRequest) (*job.Job, error) {
	found, err := find(ctx, name)
	j := &found.Job
	if err != nil {
		return nil, err
	}
	if !w.author.Who.Scope.Covers(j.Cluster, j.Labels) {
		return nil, jobs.OutOfScope(w.author.Who, access.Operator, j)
	}
	for i, r := range requests {
		if r.Job = name; r.Type == run.TimerSet && j.Timers == nil {
			return nil, change.Invalid("", "", name+" does not accept timers", `add "timers: {}" to the job's definition, or use "belfry run --at"`)
		}
		if err := r.Check(j.Params, w.author.Now()); err != nil && len(requests) > 1 {
			return nil, change.Invalid("", fmt.Sprintf("requests[%d]", i), err.Error(), "")
		} else if err != nil {
			return nil, change.Invalid("", "", err.Error(), "")
		}
	}
	return j, nil
}

// awaitTimerTopics reports whether the topics for timers exist. A scheduler creates them when it sees the
// first job with timers, so for such a job it waits up to five seconds, and then fails.
func (w *Writer) awaitTimerTopics(ctx context.Context, j *job.Job) (bool, error) {
	for limit := time.Now().Add(AnswerWait); !w.shards.topicsExist.Load(); {
		_, err := fetch.HighWatermark(ctx, w.author.Topics.Client, w.author.Topics.Names.Timers(), 0)
		switch {
		case err == nil:
			w.shards.topicsExist.Store(true)
		case j.Timers == nil && kafka.Classify(err) == kafka.ClassTopicGone:
			return false, nil
		case time.Now().After(limit) || !pause(ctx):
			return false, fmt.Errorf(`%w; a scheduler creates the topic if it is authorized to, or you can run "belfry topics create --timers"`, err)
		}
	}
	return true, nil
}

// CheckTopics returns an error if the topics for timers are missing, and the schedulers report that
// they may not create them. A run for a later time would then never start.
func (w *Writer) CheckTopics(ctx context.Context) error {
	if _, err := fetch.HighWatermark(ctx, w.author.Topics.Client, w.author.Topics.Names.Timers(), 0); kafka.Classify(err) != kafka.ClassTopicGone {
		return nil
	}
	roster, err := members.Read(ctx, w.author.Topics, members.Filter{})
	if slices.ContainsFunc(roster.Members, func(m member.Listed) bool { return m.Status == member.StatusLive && m.NoTimerTopics }) {
		return change.Invalid("", "at", "a run for a later time needs the Kafka topics for timers, which do not exist, and the schedulers are not allowed to create them", `run "belfry topics create --timers"`)
	}
	return err
}

// resultsOf returns the same result for each of the requests, for when no shard has answered them.
func resultsOf(requests []run.TimerRequest, result timer.Result) []Result {
	results := make([]Result, len(requests))
	for i, r := range requests {
		results[i] = Result{Key: r.Key, Result: result, At: r.At}
	}
	return results
}

// AskShard gives each request a reply address, calls send to write them, and waits at most for wait until the
// job's shard has answered all. Requests without an answer have the result Accepted.
func (w *Writer) AskShard(ctx context.Context, name string, requests []run.TimerRequest, wait time.Duration, send func([]run.TimerRequest) error) ([]Result, error) {
	caller, answers, sent := rand.Text(), make(chan timer.Answer, len(requests)), make([]run.TimerRequest, len(requests))
	for i, r := range requests {
		r.Job, r.Reply = name, caller+"."+strconv.Itoa(i)
		sent[i] = r
	}
	unsubscribe, err := w.shards.answers.subscribe(ctx, topic.Partition(name, w.author.Topics.Shards), caller, answers)
	if err != nil {
		return nil, err
	}
	defer unsubscribe()
	if err := send(sent); err != nil {
		return nil, err
	}
	results := resultsOf(requests, Accepted)
	waiting, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	for range results {
		select {
		case <-waiting.Done():
			if w.author.ResultWarnsOfPassive(ctx) {
				results[0].Warning = change.NothingRunsHere
			}
			return results, nil
		case a := <-answers:
			if i, err := strconv.Atoi(strings.TrimPrefix(a.Reply, caller+".")); err == nil && i >= 0 && i < len(results) {
				results[i] = Result{Key: requests[i].Key, Result: a.Result, Why: a.Why, State: a.State, At: a.At, Run: a.Run, Paused: a.Paused, Held: a.Held}
			}
		}
	}
	return results, nil
}
