package edits

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/recalls"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
)

// CheckPut returns the error with which PutJob would refuse a valid job because of the principal's scope, other jobs or
// older members, so that an editor can show it before saving. before is the job's current definition, or nil. It writes
// nothing.
func (ed *Editor) CheckPut(ctx context.Context, before *job.Job, j job.Job) error {
	j = j.WithDefaults()
	if err := ed.author.Who.MayWith(access.Editor, j.Name, j.Cluster, j.Labels); err != nil {
		return err
	}
	c := Change{Kind: Added, Name: j.Name, Job: j}
	if before != nil {
		c.Kind, c.Fields, c.Before = Changed, differing(*before, j), before
	}
	e := edit{editor: ed, who: ed.author.Who, name: j.Name}
	if err := e.refuseNeeds(ctx, &c); err != nil {
		return err
	}
	return ed.refuseUnreadable(ctx, []Change{c})
}

// PutJob creates or replaces one job, together with its audit record in one transaction, if its current version is seen. It
// writes nothing if nothing changes. It then waits briefly until workers have given back runs with the old settings.
func (ed *Editor) PutJob(ctx context.Context, j job.Job, seen string) (Put, error) {
	if err := ed.author.Who.May(access.Editor); err != nil {
		return Put{}, err
	}
	j = j.WithDefaults()
	if problems := j.Validate(); len(problems) > 0 {
		return Put{}, &change.InvalidError{Job: j.Name, Problems: problems}
	}
	if err := ed.author.Who.MayWith(access.Editor, j.Name, j.Cluster, j.Labels); err != nil { // before its topics are created
		return Put{}, err
	}
	if err := ed.ensureTopics(ctx, []string{j.Cluster}); err != nil {
		return Put{}, err
	}
	var put Put
	var made Change
	err := ed.edit(ctx, j.Name, seen, func(have *topic.Job) *Change {
		c := &Change{Kind: Added, Name: j.Name, Job: j}
		if have != nil {
			c.Job = withSignature(&have.Job, j)
			c.Kind, c.Fields, c.Before = Changed, differing(have.Job, c.Job), &have.Job
		}
		put = Put{Version: c.Job.Digest(), Created: have == nil, Fields: c.Fields, Warning: TimingWarning(c, ed.author.Now())}
		put.Warning = joinWarnings(put.Warning, StateWarnings(ctx, ed.author, *c)[j.Name])
		made = *c
		return c
	})
	if err != nil {
		return put, err
	}
	machines := readMachines(ctx, ed.author.Topics, []Change{made}, false)
	put.Warning = joinWarnings(put.Warning, machines.upWarning(&made))
	if ed.author.ResultWarnsOfPassive(ctx) {
		put.Warning = joinWarnings(put.Warning, change.NothingRunsHere)
	}
	for _, warning := range AwaitRecalls(ctx, ed.author, made) {
		put.Warning = joinWarnings(put.Warning, warning.Text)
	}
	return put, nil
}

// DeleteJob deletes one job if its current version is seen. It does not wait until workers have
// given back the job's runs. That wait is added to pending, which may be nil.
func (ed *Editor) DeleteJob(ctx context.Context, name, seen string, pending *recalls.Set) error {
	ed = NewEditor(ed.author.As(ed.author.Who.For(access.Editor)), ed.options, ed.turns)
	if err := ed.author.Who.May(access.Editor); err != nil {
		return err
	}
	err := ed.edit(ctx, name, seen, func(have *topic.Job) *Change {
		if have == nil {
			return nil
		}
		return &Change{Kind: Removed, Name: name, Job: have.Job, Before: &have.Job}
	})
	if err == nil {
		pending.Add(recalls.ReaderOf(ed.author.Topics), recalls.Recall{Job: name, Cause: recalls.ByDeletion})
	}
	return err
}

// ensureTopics creates the missing topics of clusters before their jobs are written, if Options.Ensure is
// set. The principal needs the role editor and a scope that includes the clusters.
func (ed *Editor) ensureTopics(ctx context.Context, clusters []string) error {
	if err := ed.author.Who.May(access.Editor); err != nil {
		return err
	}
	for _, c := range clusters {
		if !ed.author.Who.Scope.CoversCluster(c) {
			return fmt.Errorf("cluster %q is outside of the scope: %w", c, &access.DeniedError{Principal: ed.author.Who, Needed: access.Editor, Limited: true})
		}
	}
	if ed.options.Ensure == nil {
		return nil
	}
	return ed.options.Ensure(ctx, slices.Compact(slices.Sorted(slices.Values(clusters))))
}

// edit makes the change that a function derives from the job's current definition, if that has the version
// seen. It tries again while editors in other processes fence it, so that of several concurrent edits exactly
// one wins. If the function returns nil, the error is a *jobs.NotFoundError.
func (ed *Editor) edit(ctx context.Context, name, seen string, change func(have *topic.Job) *Change) error {
	shard := topic.Partition(name, ed.author.Topics.Shards)
	release, err := ed.turns.take(ctx, shard)
	if err != nil {
		return err
	}
	defer release()
	e := &edit{editor: ed, who: ed.author.Who, name: name, seen: seen, shard: shard, at: ed.author.Instant(), change: change}
	return e.explain(retryIfFenced(ctx, func() error { return e.try(ctx) }))
}

// edit is one call of PutJob or DeleteJob, with what its attempts have found out.
type edit struct {
	editor     *Editor
	who        access.Principal
	name, seen string
	shard      int32
	at         time.Time
	change     func(have *topic.Job) *Change
	// made is the version that the last try attempted to write. unsure says that it may have been committed.
	made   string
	unsure bool
}

// try makes one attempt at the edit: it fences all other editors of the shard, reads the job, checks the change, and commits
// it. If an earlier attempt did not learn whether its commit worked, it first looks for that result.
func (e *edit) try(ctx context.Context) error {
	id := e.editor.author.Topics.Names.Prefix + "editor." + strconv.Itoa(int(e.shard))
	producer, err := txn.Open(ctx, e.editor.author.Topics.Kafka, id)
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
	var missing error = &jobs.NotFoundError{Job: e.name}
	if hidden {
		have, missing = nil, jobs.OutOfScope(e.who, access.Editor, &have.Job)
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
	if c.Before != nil && c.Kind != Removed && same(*c.Before, c.Job) {
		return nil
	}
	if err := e.refuseNeeds(ctx, c); err != nil {
		return err
	}
	if err := e.editor.refuseUnreadable(ctx, []Change{*c}); err != nil {
		return err
	}
	overrides, err := e.overridden(ctx, have)
	if err != nil {
		return err
	}
	records, err := e.editor.records(e.who, e.at, c, overrides)
	if err != nil {
		return err
	}
	e.made = NoVersion
	if c.Kind != Removed {
		e.made = c.Job.Digest()
	}
	outcome, err := e.editor.commit(ctx, producer, records)
	e.unsure = outcome == txn.Unknown
	return err
}

// current reads the job's definition from Kafka, or returns nil if there is no such job.
func (e *edit) current(ctx context.Context) (*topic.Job, error) {
	have, err := jobs.Definition(ctx, e.editor.author.Topics, e.name)
	switch {
	case errors.As(err, new(*jobs.NotFoundError)):
		return nil, nil
	case err != nil:
		return nil, err
	}
	return &have, nil
}

// tookEffect reports whether the stored job is what the last attempt tried to
// write. That settles a commit whose answer was lost.
func (e *edit) tookEffect(have *topic.Job) bool {
	if have == nil {
		return e.made == NoVersion
	}
	return have.Job.Digest() == e.made && have.AppliedAt.Equal(e.at) && have.AppliedBy == e.who.Name
}

// explain wraps an error in an *UnsureError if the last commit may have worked
// nevertheless, so that the user checks before trying again.
func (e *edit) explain(err error) error {
	if err != nil && e.unsure {
		return &UnsureError{Job: e.name, Cause: err}
	}
	return err
}

// check returns a *VersionError unless the stored job has the version that the caller has
// seen, so that nobody overwrites another's edit unknowingly.
func (e *edit) check(have *topic.Job) error {
	current, by := NoVersion, ""
	if have != nil {
		current, by = have.Job.Digest(), have.AppliedBy
	}
	if e.seen != AnyVersion && e.seen != current {
		return &VersionError{Job: e.name, Seen: e.seen, Current: current, By: by}
	}
	return nil
}
