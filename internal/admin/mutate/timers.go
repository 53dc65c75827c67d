package mutate

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// ChangeTimers implements admin.Writer.
func (s *writer) ChangeTimers(ctx context.Context, name string, requests []run.TimerRequest) ([]admin.TimerResult, error) {
	if err := s.who.MayTimers(access.Operator, name); err != nil {
		return nil, err
	}
	if len(requests) == 0 || len(requests) > admin.MaxTimerBatch {
		return nil, invalid("", "requests", fmt.Sprintf("has %d entries", len(requests)), fmt.Sprintf("from 1 to %d", admin.MaxTimerBatch))
	}
	if exists, err := s.prepareTimers(ctx, name, requests); err != nil || !exists {
		return resultsOf(requests, timer.NotFound), err
	}
	return s.askShard(ctx, name, requests, answerWait, func(sent []run.TimerRequest) error { return s.writeTimers(ctx, sent) })
}

// maxWaitingHooks is how many webhooks wait for their shards at a time. While no scheduler answers, they would
// otherwise take all places of the server, which would refuse further ones.
const maxWaitingHooks = 128

// SendTimer checks and sends the request of a webhook. It waits only briefly for the shard, because senders do.
func (s *Mutator) SendTimer(ctx context.Context, r run.TimerRequest) (admin.TimerResult, error) {
	const wait = 2 * time.Second
	requests := []run.TimerRequest{r}
	if _, err := (&writer{Mutator: s}).prepareTimers(ctx, r.Job, requests); err != nil {
		return admin.TimerResult{}, err
	}
	written := false
	write := func(sent []run.TimerRequest) error {
		written = true
		if err := s.writeTimers(ctx, sent); err != nil {
			return err
		}
		s.accepted.note(&r)
		return nil
	}
	underWay := s.hooksUnderWay.Add(1)
	defer s.hooksUnderWay.Add(-1)
	if underWay <= maxWaitingHooks {
		asking, cancel := context.WithTimeout(ctx, 2*wait) // a slow write shortens the wait
		defer cancel()
		results, err := s.askShard(asking, r.Job, requests, wait, write)
		if err == nil {
			return results[0], nil
		}
		if written {
			return admin.TimerResult{}, err
		}
	}
	// A delivery counts even if its answer cannot be read.
	return admin.TimerResult{Key: r.Key, Result: admin.TimerAccepted}, write(requests)
}

// RefuseTimer writes the dead letter of a webhook for a job. Without a request, that can only be discarded.
func (s *Mutator) RefuseTimer(ctx context.Context, name string, request *run.TimerRequest, why string) (err error) {
	var content []byte
	if request != nil {
		if content, err = json.Marshal(request, jsontext.AllowInvalidUTF8(true)); err != nil {
			return fmt.Errorf("encoding the timer %q: %w", request.Key, err)
		}
	}
	reason := fmt.Errorf("%s: %s", run.ReasonTimerRefused, strings.ToValidUTF8(strings.ReplaceAll(why, "\n", "; "), "?"))
	letter := topic.Unreadable(s.instant(), byServer, reason, topic.Position{}, []byte(name), content)
	value, err := topic.EncodeDeadLetter(letter)
	if err != nil {
		return fmt.Errorf("encoding the dead letter: %w", err)
	}
	records := []*kgo.Record{{Topic: s.topics.Names.Dead(), Key: []byte(name), Value: value}}
	if s.hasOpenLetter(ctx, letter) {
		return s.refuseIfMoved(ctx, records)
	}
	return s.write(ctx, records...)
}

// hasOpenLetter reports whether the same delivery is known to have an open letter of the last day, with the same reason.
func (s *Mutator) hasOpenLetter(ctx context.Context, d run.DeadLetter) bool {
	if s.letters == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	letter := admin.DeadLetter{DeadLetter: d}
	letter.Identify()
	filter := admin.DeadFilter{Job: letter.Job, Reason: d.Reason, Since: d.At.Add(-24 * time.Hour), Waiting: true}
	page, _ := s.letters(ctx, filter) // a second letter is better than none
	return slices.ContainsFunc(page.Letters, func(l admin.DeadLetter) bool {
		return l.Reason == d.Reason && sameDelivery(&l, letter.Timer)
	})
}

// prepareTimers checks requests, and reports whether their topic exists.
func (s *writer) prepareTimers(ctx context.Context, name string, requests []run.TimerRequest) (bool, error) {
	j, err := s.checkTimers(ctx, s.job, name, requests)
	if errors.As(err, new(*admin.InvalidError)) { // a history may lack an edit of a moment ago
		j, err = s.checkTimers(ctx, s.topics.Job, name, requests)
	}
	if err != nil {
		return false, err
	}
	return s.awaitTimerTopics(ctx, j)
}

func (s *Mutator) writeTimers(ctx context.Context, requests []run.TimerRequest) error {
	records := make([]*kgo.Record, len(requests))
	for i, r := range requests {
		value, err := topic.EncodeTimerRequest(r)
		if err != nil {
			return fmt.Errorf("encoding the timer %q: %w", r.Key, err)
		}
		records[i] = &kgo.Record{Topic: s.topics.Names.Timers(), Key: []byte(r.Job), Value: value}
	}
	return s.produce(ctx, s.writer, records)
}

// checkTimers holds requests against the definition that find returns.
func (s *writer) checkTimers(ctx context.Context, find func(context.Context, string) (topic.Job, error), name string, requests []run.TimerRequest) (*job.Job, error) {
	found, err := s.find(ctx, find, name)
	j := &found.Job
	if err != nil {
		return nil, err
	}
	if !s.who.Scope.Covers(j.Cluster, j.Labels) {
		return nil, outOfScope(s.who, access.Operator, j)
	}
	for i, r := range requests {
		if r.Job = name; r.Type == run.TimerSet && j.Timers == nil {
			return nil, invalid("", "", name+" does not accept timers", `add "timers: {}" to the job's definition, or use "belfry run --at"`)
		}
		if err := r.Check(j.Params, s.now()); err != nil && len(requests) > 1 {
			return nil, invalid("", fmt.Sprintf("requests[%d]", i), err.Error(), "")
		} else if err != nil {
			return nil, invalid("", "", err.Error(), "")
		}
	}
	return j, nil
}

// awaitTimerTopics reports whether the topics for timers exist. For a job with timers it waits until a
// scheduler has created them, or fails.
func (s *Mutator) awaitTimerTopics(ctx context.Context, j *job.Job) (bool, error) {
	for limit := time.Now().Add(answerWait); !s.timerTopics.Load(); {
		_, err := fetch.HighWatermark(ctx, s.topics.Client, s.topics.Names.Timers(), 0)
		switch {
		case err == nil:
			s.timerTopics.Store(true)
		case j.Timers == nil && kafka.Classify(err) == kafka.ClassTopicGone:
			return false, nil
		case time.Now().After(limit) || !pause(ctx):
			return false, fmt.Errorf(`%w; a scheduler creates the topic if it is authorized to, or you can run "belfry topics create --timers"`, err)
		}
	}
	return true, nil
}

// checkTimersWork returns an error if the topics for timers are missing, and the schedulers cannot create them.
func (s *Mutator) checkTimersWork(ctx context.Context) error {
	if _, err := fetch.HighWatermark(ctx, s.topics.Client, s.topics.Names.Timers(), 0); kafka.Classify(err) != kafka.ClassTopicGone {
		return nil
	}
	roster, err := s.topics.Members(ctx, admin.MemberFilter{})
	if slices.ContainsFunc(roster.Members, func(m member.Listed) bool { return m.Status == member.StatusLive && m.NoTimerTopics }) {
		return invalid("", "at", "a run for a later time needs the Kafka topics for timers, which do not exist, and the schedulers are not allowed to create them", `run "belfry topics create --timers"`)
	}
	return err
}

func resultsOf(requests []run.TimerRequest, result timer.Result) []admin.TimerResult {
	results := make([]admin.TimerResult, len(requests))
	for i, r := range requests {
		results[i] = admin.TimerResult{Key: r.Key, Result: result, At: r.At}
	}
	return results
}

// askShard lets send write the requests of a job, and waits for their answers.
func (s *Mutator) askShard(ctx context.Context, name string, requests []run.TimerRequest, wait time.Duration, send func([]run.TimerRequest) error) ([]admin.TimerResult, error) {
	caller, answers, sent := rand.Text(), make(chan timer.Answer, len(requests)), make([]run.TimerRequest, len(requests))
	for i, r := range requests {
		r.Job, r.Reply = name, caller+"."+strconv.Itoa(i)
		sent[i] = r
	}
	unsubscribe, err := s.answers.subscribe(ctx, topic.Partition(name, s.topics.Shards), caller, answers)
	if err != nil {
		return nil, err
	}
	defer unsubscribe()
	if err := send(sent); err != nil {
		return nil, err
	}
	results := resultsOf(requests, admin.TimerAccepted)
	waiting, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	for range results {
		select {
		case <-waiting.Done():
			if s.resultWarnsOfPassive(ctx) {
				results[0].Warning = nothingRunsHere
			}
			return results, nil
		case a := <-answers:
			if i, err := strconv.Atoi(strings.TrimPrefix(a.Reply, caller+".")); err == nil && i >= 0 && i < len(results) {
				results[i] = admin.TimerResult{Key: requests[i].Key, Result: a.Result, Why: a.Why, State: a.State, At: a.At, Run: a.Run, Paused: a.Paused, Held: a.Held}
			}
		}
	}
	return results, nil
}

// triggerAt sets a timer of any job. Its request goes through the commands topic, which applications may not write.
func (s *writer) triggerAt(ctx context.Context, name string, o *admin.RunOptions) (admin.Receipt, error) {
	const keyLength = 12
	if len(o.Env)+len(o.Hosts) > 0 || o.NeedsOptions != (admin.NeedsOptions{}) {
		return admin.Receipt{}, invalid("", "at", "a run for a later time cannot have --env, --host or options for dependencies", "pass values with --param instead")
	}
	q := draft{action: audit.JobRun, request: run.Request{Type: run.RequestTimer, ID: rand.Text(), Job: name, At: s.instant(), By: s.who.Name}}
	j, err := s.prepare(ctx, &q)
	if err != nil {
		return admin.Receipt{}, err
	}
	declared, err := s.declaredParams(ctx, &j, o.Params)
	if err != nil {
		return admin.Receipt{}, err
	}
	id := keyed(s.who.Name, &q.request, cmp.Or(o.Key, q.request.ID))
	r := run.TimerRequest{Job: name, Type: run.TimerSet, Key: "at-" + id[len(id)-keyLength:], At: o.At.UTC(), Params: o.Params, ID: id}
	if err := r.Check(declared, s.now()); err != nil {
		return admin.Receipt{}, invalid("", "", err.Error(), "")
	}
	if err := s.checkTimersWork(ctx); err != nil {
		return admin.Receipt{}, err
	}
	results, err := s.askShard(ctx, name, []run.TimerRequest{r}, answerWait, func(sent []run.TimerRequest) error {
		q.request.Timer, q.fields = &sent[0], map[string]any{"at": r.At, "timer": r.Key, "params": r.Params}
		return s.writeRequests(ctx, q)
	})
	if errors.Is(err, admin.ErrWouldSend) {
		return admin.Receipt{Job: name, Params: r.Params, Warnings: s.warnIfHeld(ctx, name)}, err
	} else if err != nil {
		return admin.Receipt{}, err
	}
	if results[0].Why != "" {
		return admin.Receipt{}, invalid("", "", results[0].Why, "")
	}
	sent := admin.Receipt{Job: name, Request: id, Again: results[0].Result == timer.Repeated, Timer: &results[0]}
	if s.now().Sub(o.At) > time.Minute && !sent.Again {
		sent.Warnings = []string{"that time has passed, so " + name + " runs now"}
	}
	return sent, nil
}

// firedTimers says what a pause does to the runs of timers, if it can tell.
func (s *Mutator) firedTimers(ctx context.Context, name string) []string {
	ctx, cancel := context.WithTimeout(ctx, countWait)
	defer cancel()
	st, _ := s.state(ctx, name)
	if n := st.UnstartedTimers(); n > 0 {
		return []string{fmt.Sprintf("%d of the timers of %s have fired already; their first attempts wait for the resume, but retries and requeues still start", n, name)}
	}
	return nil
}
