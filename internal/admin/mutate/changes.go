package mutate

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Changes returns the changes that turn the jobs in have into those in want. It
// removes a job that is missing from want only if prune returns true for it.
// The changes are sorted by name.
func Changes(have map[string]topic.Job, want []job.Job, prune func(job.Job) bool) []admin.Change {
	var changes []admin.Change
	changes = slices.Grow(changes, max(len(want)-len(have), 0))
	wanted := make(map[string]bool, len(want))
	for _, j := range want {
		wanted[j.Name] = true
		before, ok := have[j.Name]
		if ok {
			j = withSignature(&before.Job, j)
		}
		switch {
		case !ok:
			changes = append(changes, admin.Change{Kind: admin.Added, Name: j.Name, Job: j})
		case !same(before.Job, j):
			changes = append(changes, admin.Change{
				Kind: admin.Changed, Name: j.Name, Fields: differing(before.Job, j), Job: j, Before: new(before.Job),
				KeepsLegacyWindow: j.HasLegacyWindow() && admin.StoredWithLegacyWindow(&before, &j),
			})
		}
	}
	for name, j := range have {
		if !wanted[name] && prune(j.Job) {
			changes = append(changes, admin.Change{Kind: admin.Removed, Name: name, Job: j.Job, Before: new(j.Job)})
		}
	}
	slices.SortFunc(changes, func(a, b admin.Change) int { return strings.Compare(a.Name, b.Name) })
	return changes
}

// Keep can be passed to Changes to remove no jobs.
func Keep(job.Job) bool { return false }

// Apply implements admin.Writer.
func (s *writer) Apply(ctx context.Context, set admin.JobSet, dryRun bool) ([]admin.Change, error) {
	have, changes, err := s.changes(ctx, set, dryRun)
	if err != nil {
		return nil, err
	}
	s.warnOfStranded(ctx, have, changes)
	warnOfTiming(changes, s.now())
	for i, warning := range s.lockWarnings(have, changes) {
		changes[i].Warning = joinWarnings(changes[i].Warning, warning)
	}
	for i, warning := range s.leftBehind(have, set, changes) {
		changes[i].Warning = joinWarnings(changes[i].Warning, warning)
	}
	timers := s.StateWarnings(ctx, changes...)
	unheld := s.addedBesideHeld(ctx, have, changes)
	machines := s.readMachines(ctx, changes, false)
	for i := range changes {
		c := &changes[i]
		c.Warning = joinWarnings(c.Warning, timers[c.Name])
		c.Warning = joinWarnings(c.Warning, unheld[c.Name])
		c.Warning = joinWarnings(c.Warning, machines.upWarning(c))
		c.Commit, c.Replaces, c.Warning = set.Commit, replaced(have, c), joinWarnings(c.Warning, s.missingTargets(c))
	}
	if dryRun {
		refused := s.refusals(ctx, changes)
		for i := range changes {
			changes[i].Warning = joinWarnings(refused[changes[i].Name], changes[i].Warning)
		}
		return changes, s.refuseUnreadable(ctx, s.inScope(changes))
	}
	// Clusters outside the scope are ignored, because job files can name clusters or use
	// default ones regardless of who applies them.
	clusters := slices.DeleteFunc(slices.Clone(set.Clusters), func(c string) bool { return !s.who.Scope.CoversCluster(c) })
	for i := range set.Jobs {
		clusters = append(clusters, set.Jobs[i].Cluster)
	}
	if err := s.ensureTopics(ctx, s.who, clusters); err != nil {
		return nil, err
	}
	if len(changes) > 0 && s.resultWarnsOfPassive(ctx) {
		changes[0].Warning = joinWarnings(changes[0].Warning, nothingRunsHere)
	}
	if err := s.Write(ctx, s.who, changes); err != nil {
		return changes, err
	}
	unconfirmed := map[string]string{}
	for _, w := range s.AwaitRecalls(ctx, changes...) {
		unconfirmed[w.Job] = w.Text
	}
	for i := range changes {
		changes[i].Warning = joinWarnings(changes[i].Warning, unconfirmed[changes[i].Name])
	}
	return changes, nil
}

// inScope returns the changes whose results the principal can see.
func (s *writer) inScope(changes []admin.Change) []admin.Change {
	return slices.DeleteFunc(slices.Clone(changes), func(c admin.Change) bool { return !s.who.Scope.Covers(c.Job.Cluster, c.Job.Labels) })
}

// changes returns the jobs that the principal can see, and what a set would change. A dry
// run says nothing about hidden jobs and values, because these could be guessed. Otherwise
// the principal must be allowed to write each job of the set, whether or not that differs.
func (s *writer) changes(ctx context.Context, set admin.JobSet, dryRun bool) (map[string]topic.Job, []admin.Change, error) {
	if err := s.who.May(access.Viewer); err != nil {
		return nil, nil, err
	}
	if len(set.Commit) > audit.MaxCommit || strings.ContainsFunc(set.Commit, unicode.IsControl) {
		return nil, nil, &admin.InvalidError{Problems: job.Problems{{Field: "commit", Message: fmt.Sprintf("must be one line of at most %d bytes", audit.MaxCommit)}}}
	}
	have, err := s.topics.Definitions(ctx)
	if err != nil {
		return nil, nil, err
	}
	if !dryRun {
		if err := s.mayWriteAll(have, set.Jobs); err != nil {
			return nil, nil, err
		}
	}
	visible := func(j *job.Job) bool { return s.who.Scope.Covers(j.Cluster, j.Labels) }
	all := have
	if dryRun && !s.who.Scope.Whole() {
		all = withoutNamesakes(have, set.Jobs, visible)
		maps.DeleteFunc(have, func(_ string, j topic.Job) bool { return !visible(&j.Job) })
	}
	if !s.who.Role.Includes(access.Editor) {
		set.Jobs = slices.Clone(set.Jobs)
		for i := range set.Jobs {
			if was, ok := have[set.Jobs[i].Name]; ok {
				keepHidden(&set.Jobs[i].Action, &was.Job.Action)
			}
		}
	}
	prune := FromPaths(set.Prune...)
	changes := Changes(have, set.Jobs, func(j job.Job) bool { return visible(&j) && prune(j) })
	return have, changes, refuseNeeds(all, changes, s.who)
}

// mayWriteAll checks the scope before anything is compared. Otherwise "unchanged", or a problem
// with needs, would confirm a guess about a hidden job.
func (s *writer) mayWriteAll(have map[string]topic.Job, want []job.Job) error {
	if err := s.who.For(access.Editor).May(access.Editor); err != nil || !s.who.For(access.Editor).Scope.LimitsRights() {
		return err
	}
	for i := range want {
		c := admin.Change{Name: want[i].Name, Job: want[i]}
		if stored, exists := have[c.Name]; exists {
			c.Before = &stored.Job
		}
		if err := mayMake(s.who, &c); err != nil {
			return err
		}
	}
	return nil
}

// keepHidden gives a the values of was that viewers may not see.
func keepHidden(a, was *job.Action) {
	stored := was.Sensitive()
	*a = a.MapSensitive(func(path string, sent job.SensitivePart) job.SensitivePart {
		if part, ok := stored[path]; ok {
			return part
		}
		return sent
	})
}

// Write makes the changes and returns when Kafka has acknowledged them all. The
// principal needs the role editor, and a scope that covers each job before and
// after the change, and all live members must be able to read the jobs (ErrOldMembers).
// Otherwise it writes nothing. The caller checks the needs (CheckNeeds).
func (s *Mutator) Write(ctx context.Context, who access.Principal, changes []admin.Change) error {
	records := make([]*kgo.Record, 0, 2*len(changes))
	at := s.instant()
	for i := range changes {
		s.reportProgress(i, len(changes))
		both, err := s.checkedRecords(who, at, &changes[i])
		if err != nil {
			return err
		}
		records = append(records, both...)
	}
	if err := s.refuseUnreadable(ctx, changes); err != nil {
		return err
	}
	s.reportProgress(len(changes), len(changes))
	return s.writeInParts(ctx, records)
}

// jobsPerWrite limits the jobs whose audit records are written before the jobs themselves.
// If the process is killed in between, the audit log is wrong about no more than these.
const jobsPerWrite = 1000

// writeInParts writes the records of jobs, each of which is followed by its audit record.
func (s *Mutator) writeInParts(ctx context.Context, records []*kgo.Record) error {
	if len(records) <= 2*jobsPerWrite {
		return s.write(ctx, records...)
	}
	ctx, done := admin.CompleteChange(ctx, completeWithin)
	defer done()
	stored := 0
	for part := range slices.Chunk(records, 2*jobsPerWrite) {
		err := s.write(ctx, part...)
		if err != nil && stored > 0 {
			return fmt.Errorf("at least %d of %d changes were made; apply again for the rest: %w", stored, len(records)/2, err)
		}
		if err != nil {
			return err
		}
		stored += jobsPerWrite
	}
	return nil
}

func (s *Mutator) reportProgress(prepared, all int) {
	if s.onProgress != nil && all > 1 {
		s.onProgress(prepared, all)
	}
}

// checkedRecords returns the records of a change that the principal may make.
func (s *Mutator) checkedRecords(who access.Principal, at time.Time, c *admin.Change) ([]*kgo.Record, error) {
	if err := mayMake(who, c); err != nil {
		return nil, err
	}
	return s.records(who, at, c, Origin{})
}

func mayMake(who access.Principal, c *admin.Change) error {
	if err := who.MayWith(access.Editor, c.Name, c.Job.Cluster, c.Job.Labels); err != nil {
		return err
	}
	editor := who.For(access.Editor)
	if c.Before != nil && !editor.Scope.Covers(c.Before.Cluster, c.Before.Labels) {
		return &access.DeniedError{Principal: editor, Needed: access.Editor, Job: c.Name, Existing: true}
	}
	return nil
}

// records returns the records of a change: the job and the audit record. overrides is
// zero unless the change is an Override.
func (s *Mutator) records(who access.Principal, at time.Time, c *admin.Change, overrides Origin) ([]*kgo.Record, error) {
	written := &kgo.Record{
		Topic: s.topics.Names.Jobs(), Key: []byte(c.Name), Partition: topic.Partition(c.Name, s.topics.Shards),
		Headers: overrides.headers(),
	}
	change := audit.Record{Action: audit.JobPut, Job: c.Name, Commit: c.Commit}
	after := &c.Job
	if c.Kind == admin.Removed {
		change.Action, after = audit.JobDelete, nil
	} else {
		stated := c.Job.HasLegacyWindow() && !c.KeepsLegacyWindow
		value, err := topic.EncodeJob(topic.Job{AppliedAt: at, AppliedBy: who.Name, Job: c.Job, WindowStated: stated})
		if err != nil {
			return nil, fmt.Errorf("encoding job %s: %w", c.Name, err)
		}
		written.Value = value
	}
	var err error
	was, is := audit.Hide(c.Before, after)
	if change.Before, err = auditSide(was); err != nil {
		return nil, err
	}
	if change.After, err = auditSide(is); err != nil {
		return nil, err
	}
	noted, err := s.auditRecord(who, at, change)
	return []*kgo.Record{written, noted}, err
}

// withSignature returns j with the signature that it has after it replaced before. A
// signature is for one definition: j keeps that of before only if nothing else
// changes.
func withSignature(before *job.Job, j job.Job) job.Job {
	if before.Signature == "" || j.Signature != "" && j.Signature != before.Signature {
		return j
	}
	j.Signature = before.Signature
	if !same(signedPart(*before), signedPart(j)) {
		j.Signature = ""
	}
	return j
}

// signedPart returns j without what a signature leaves out. Signing an edit of only that gives the old signature again.
func signedPart(j job.Job) job.Job {
	j.ClearFinal()
	return j
}

// same reports whether two jobs have the same record.
func same(a, b job.Job) bool {
	if len(a.Command)+len(b.Command) == 0 { // a call has nil in its file, and an empty list in its record
		a.Command = b.Command
	}
	if reflect.DeepEqual(&a, &b) { // much faster, and most jobs of a plan are unchanged
		return true
	}
	left, errLeft := topic.Marshal(&a)
	right, errRight := topic.Marshal(&b)
	return errLeft == nil && errRight == nil && bytes.Equal(left, right)
}

// differing returns the names of the fields in which two jobs differ. If both have the same action
// in place of a command, it names the parts, such as http.url.
func differing(a, b job.Job) []string {
	return differingFields("", reflect.ValueOf(a), reflect.ValueOf(b))
}

func differingFields(prefix string, a, b reflect.Value) (names []string) {
	for _, f := range reflect.VisibleFields(a.Type()) {
		left, right := a.FieldByIndex(f.Index), b.FieldByIndex(f.Index)
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch kind := f.Type.Kind(); {
		case f.Anonymous, reflect.DeepEqual(left.Interface(), right.Interface()):
		case (kind == reflect.Slice || kind == reflect.Map) && left.Len()+right.Len() == 0: // one is nil
		case kind == reflect.Pointer && !left.IsNil() && !right.IsNil():
			names = append(names, differingFields(name+".", left.Elem(), right.Elem())...)
		default:
			names = append(names, prefix+strings.TrimSuffix(name, "_ms"))
		}
	}
	return names
}
