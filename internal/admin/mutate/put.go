package mutate

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
)

const (
	// editTries is how often an edit is tried again after another editor of the
	// same shard has fenced it.
	editTries = 8
	// editPause is the longest wait before the second try. It doubles with each
	// try.
	editPause = 50 * time.Millisecond
	// abortWait is how long a failed edit tries to abort its transaction.
	abortWait = 3 * time.Second
)

// PutJob implements admin.Writer.
func (s *writer) PutJob(ctx context.Context, j job.Job, seen string) (admin.Put, error) {
	if err := s.who.May(access.Editor); err != nil {
		return admin.Put{}, err
	}
	j = j.WithDefaults()
	if problems := j.Validate(); len(problems) > 0 {
		return admin.Put{}, &admin.InvalidError{Job: j.Name, Problems: problems}
	}
	if err := s.who.MayWith(access.Editor, j.Name, j.Cluster, j.Labels); err != nil { // before its topics are created
		return admin.Put{}, err
	}
	if err := s.ensureTopics(ctx, s.who, []string{j.Cluster}); err != nil {
		return admin.Put{}, err
	}
	var put admin.Put
	var made admin.Change
	err := s.edit(ctx, s.who, j.Name, seen, func(have *topic.Job) *admin.Change {
		c := &admin.Change{Kind: admin.Added, Name: j.Name, Job: j}
		if have != nil {
			c.Job = withSignature(&have.Job, j)
			c.Kind, c.Fields, c.Before = admin.Changed, differing(have.Job, c.Job), &have.Job
		}
		put = admin.Put{Version: c.Job.Digest(), Created: have == nil, Fields: c.Fields, Warning: TimingWarning(c, s.now())}
		put.Warning = joinWarnings(put.Warning, s.StateWarnings(ctx, *c)[j.Name])
		made = *c
		return c
	})
	if err != nil {
		return put, err
	}
	machines := s.readMachines(ctx, []admin.Change{made}, false)
	put.Warning = joinWarnings(put.Warning, machines.upWarning(&made))
	if s.resultWarnsOfPassive(ctx) {
		put.Warning = joinWarnings(put.Warning, nothingRunsHere)
	}
	for _, warning := range s.AwaitRecalls(ctx, made) {
		put.Warning = joinWarnings(put.Warning, warning.Text)
	}
	return put, nil
}

// DeleteJob implements admin.Writer.
func (s *writer) DeleteJob(ctx context.Context, name, seen string, recalls *admin.Recalls) error {
	s = s.as(access.Editor)
	if err := s.who.May(access.Editor); err != nil {
		return err
	}
	err := s.edit(ctx, s.who, name, seen, func(have *topic.Job) *admin.Change {
		if have == nil {
			return nil
		}
		return &admin.Change{Kind: admin.Removed, Name: name, Job: have.Job, Before: &have.Job}
	})
	if err == nil {
		recalls.Add(s.recalledRuns, admin.Recall{Job: name, Cause: admin.ByDeletion})
	}
	return err
}

// ensureTopics creates missing topics of clusters, if allowed, before their jobs are
// applied. The principal needs the role editor and a scope that includes the
// clusters.
func (s *Mutator) ensureTopics(ctx context.Context, who access.Principal, clusters []string) error {
	if err := who.May(access.Editor); err != nil {
		return err
	}
	for _, c := range clusters {
		if !who.Scope.CoversCluster(c) {
			return fmt.Errorf("cluster %q is outside of the scope: %w", c, &access.DeniedError{Principal: who, Needed: access.Editor, Limited: true})
		}
	}
	if s.ensure == nil {
		return nil
	}
	return s.ensure(ctx, slices.Compact(slices.Sorted(slices.Values(clusters))))
}

// edit changes a job if its current version is seen. If change returns nil,
// edit returns a *admin.NoJobError.
func (s *Mutator) edit(ctx context.Context, who access.Principal, name, seen string, change func(have *topic.Job) *admin.Change) error {
	shard := topic.Partition(name, s.topics.Shards)
	release, err := s.holdShard(ctx, shard)
	if err != nil {
		return err
	}
	defer release()
	e := &edit{s: s, who: who, name: name, seen: seen, shard: shard, at: s.instant(), change: change}
	wait := editPause
	for range editTries {
		err = e.try(ctx)
		if kafka.Classify(err) != kafka.ClassFenced {
			return e.explain(err)
		}
		select {
		case <-ctx.Done():
			return e.explain(ctx.Err())
		case <-time.After(rand.N(wait)):
			wait *= 2
		}
	}
	return e.explain(fmt.Errorf("changing job %s: too many other changes at the same time: %w", name, err))
}

// holdShard waits until no other editor in this process edits the shard.
// Otherwise they would fence each other.
func (s *Mutator) holdShard(ctx context.Context, shard int32) (release func(), err error) {
	s.mu.Lock()
	turn, ok := s.editing[shard]
	if !ok {
		turn = make(chan struct{}, 1)
		s.editing[shard] = turn
	}
	s.mu.Unlock()
	select {
	case turn <- struct{}{}:
		return func() { <-turn }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// edit is the state of an edit.
type edit struct {
	s          *Mutator
	who        access.Principal
	name, seen string
	shard      int32
	at         time.Time
	change     func(have *topic.Job) *admin.Change
	// made is the version that the last try attempted to write. unsure says that it may have been committed.
	made   string
	unsure bool
}

// try fences all other editors of the shard, reads the job and commits the
// change. If it is fenced itself, the next try finds out whether the change was made.
func (e *edit) try(ctx context.Context) error {
	id := e.s.topics.Names.Prefix + "editor." + strconv.Itoa(int(e.shard))
	producer, err := txn.Open(ctx, e.s.topics.Kafka, id)
	if err != nil {
		return fmt.Errorf("becoming the editor of shard %d: %w", e.shard, err)
	}
	defer producer.Close()
	have, err := e.current(ctx)
	if err != nil {
		return err
	}
	if e.unsure && e.tookEffect(have) {
		return nil
	}
	e.unsure = false
	// A hidden job counts as missing, except that its name is taken.
	hidden := have != nil && !e.who.Scope.Covers(have.Job.Cluster, have.Job.Labels)
	var missing error = &admin.NoJobError{Job: e.name}
	if hidden {
		have, missing = nil, outOfScope(e.who, access.Editor, &have.Job)
	}
	c := e.change(have)
	if c == nil {
		return missing
	}
	if err := mayMake(e.who, c); err != nil {
		return err
	}
	if err := e.check(have); err != nil {
		return err
	}
	if hidden {
		return &access.DeniedError{Principal: e.who, Needed: access.Editor, Job: e.name, Existing: true}
	}
	if c.Before != nil && c.Kind != admin.Removed && same(*c.Before, c.Job) {
		return nil
	}
	if err := e.refuseNeeds(ctx, c); err != nil {
		return err
	}
	if err := e.s.refuseUnreadable(ctx, []admin.Change{*c}); err != nil {
		return err
	}
	overrides, err := e.overridden(ctx, have)
	if err != nil {
		return err
	}
	records, err := e.s.records(e.who, e.at, c, overrides)
	if err != nil {
		return err
	}
	e.made = admin.NoVersion
	if c.Kind != admin.Removed {
		e.made = c.Job.Digest()
	}
	return e.commit(ctx, producer, records)
}

// current returns the current job, or nil.
func (e *edit) current(ctx context.Context) (*topic.Job, error) {
	have, err := e.s.topics.Job(ctx, e.name)
	switch {
	case errors.As(err, new(*admin.NoJobError)):
		return nil, nil
	case err != nil:
		return nil, err
	}
	return &have, nil
}

// tookEffect reports whether the current version is the one that the last try has written.
func (e *edit) tookEffect(have *topic.Job) bool {
	if have == nil {
		return e.made == admin.NoVersion
	}
	return have.Job.Digest() == e.made && have.AppliedAt.Equal(e.at) && have.AppliedBy == e.who.Name
}

// explain adds to an error that the change may have been made, if that is so.
func (e *edit) explain(err error) error {
	if err != nil && e.unsure {
		return &admin.UnsureError{Job: e.name, Cause: err}
	}
	return err
}

// check compares the current version with the expected one.
func (e *edit) check(have *topic.Job) error {
	current, by := admin.NoVersion, ""
	if have != nil {
		current, by = have.Job.Digest(), have.AppliedBy
	}
	if e.seen != admin.AnyVersion && e.seen != current {
		return &admin.VersionError{Job: e.name, Seen: e.seen, Current: current, By: by}
	}
	return nil
}

// commit writes all records in one transaction. A caller that goes away does not interrupt its end.
func (e *edit) commit(ctx context.Context, producer *txn.Producer, records []*kgo.Record) error {
	lasting := context.WithoutCancel(ctx)
	outcome, err := producer.Transact(lasting, func() error { return e.s.produce(ctx, producer.Client(), records) })
	switch outcome {
	case txn.Committed:
		e.s.onWritten(ctx, records)
	case txn.Aborted:
		ending, cancel := context.WithTimeout(lasting, abortWait)
		defer cancel()
		producer.Abort(ending)
	case txn.Unknown:
		e.unsure = true
	}
	return err
}
