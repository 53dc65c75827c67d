package jobsource

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// apply writes the jobs of set whose definitions have changed. It removes missing jobs only if remove is set, and never
// those of a skipped file. It returns the dependencies between jobs that the changes would break. The files that cause
// those are left out, and no job is removed then.
func (s *Source) apply(ctx context.Context, set jobfile.Set, skipped []Skipped, remove bool) ([]job.EditProblem, error) {
	if err := s.prepare(ctx, set.Clusters); err != nil {
		return nil, err
	}
	s.logZones(&set)
	own, err := s.absolute()
	if err := errors.Join(err, Locate(set.Jobs)); err != nil {
		return nil, err
	}
	have, err := jobs.Definitions(ctx, s.topics)
	if err != nil {
		return nil, err
	}
	overrides, err := edits.Overrides(ctx, s.topics)
	if err != nil {
		return nil, err
	}
	s.keepLegacyWindows(&set, have, overrides)
	origins := make(map[string]edits.Origin, len(set.Jobs))
	for i := range set.Jobs {
		origins[set.Jobs[i].Name] = edits.OriginOf(set.Jobs[i])
	}
	isOwn := edits.FromPaths(s.depth.Owned(own)...)
	wanted := s.changes(have, overrides, set.Jobs, origins, func(j job.Job) bool {
		return isOwn(j) && !slices.ContainsFunc(skipped, func(e Skipped) bool {
			entry, err := filepath.Abs(e.Name)
			return err != nil || IsSkipped(j, entry, own)
		})
	})
	changes, refused, missing := wanted, checkNeeds(have, wanted), countKinds(wanted)[edits.Removed]
	s.removalPending = missing > 0 && !remove && len(refused) == 0
	if s.removalPending {
		s.log.Info("jobs are missing from the job files. They will be deleted soon, unless you restore them. Nothing is deleted while a job file has an error", "path", s.name(),
			"jobs", missing, "seconds", int(time.Duration(max(pollsToRemove-s.samePolls, 0))*pollEvery/time.Second))
	}
	if s.removalPending || len(refused) > 0 {
		waiting := renamed(wanted)
		changes = slices.DeleteFunc(slices.Clone(wanted), func(c edits.Change) bool { return c.Kind == edits.Removed || waiting[c.Name] })
		changes = withoutBrokenNeeds(have, changes, refused)
		s.postpone(origins, wanted, changes)
	}
	timers := edits.StateWarnings(ctx, s.mutator().Author(s.principal()), changes...)
	if err := s.mutator().Editor(s.principal()).Write(ctx, changes); err != nil {
		return nil, err
	}
	s.recalls.Go(func() { s.warnOfOldRuns(ctx, changes) })
	for name, warning := range timers {
		s.log.Warn("a job change affects pending timers or failed runs. Check them with belfry timer list and belfry dead list", "job", name, "what", warning)
	}
	s.applied = origins
	s.metrics.writes.Add(float64(len(changes)))
	for i := range changes {
		if warning := edits.TimingWarning(&changes[i], time.Now()); warning != "" {
			s.log.Warn("a job may not run when you expect it", "job", changes[i].Name, "what", warning)
		}
	}
	if counts := countKinds(changes); len(refused) == 0 || len(changes) > 0 {
		s.log.Info("job files applied", "path", s.name(), "jobs", len(set.Jobs),
			"added", counts[edits.Added], "changed", counts[edits.Changed], "removed", counts[edits.Removed])
	}
	return refused, nil
}

// warnOfOldRuns waits for workers to give back the runs that they hold with the old definitions of changed jobs, and
// warns if they do not in time. It must run in the background, because a scheduler that starts only recalls those runs
// once the source has settled.
func (s *Source) warnOfOldRuns(ctx context.Context, changes []edits.Change) {
	warnings := edits.AwaitRecalls(ctx, s.mutator().Author(s.principal()), changes...)
	if len(warnings) > 0 && ctx.Err() == nil {
		s.log.Warn("a change of the job files has not reached all workers in time", "jobs", len(warnings), "first", warnings[0].Text)
	}
}

// countKinds returns how many of the changes add, change and remove a job, by their kind.
func countKinds(changes []edits.Change) map[edits.ChangeKind]int {
	counts := map[edits.ChangeKind]int{}
	for i := range changes {
		counts[changes[i].Kind]++
	}
	return counts
}

// postpone makes sure that a later poll tries again the changes that were wanted but not made. origins is about to
// become s.applied, so postpone resets the entries of those jobs to what was last applied.
func (s *Source) postpone(origins map[string]edits.Origin, wanted, made []edits.Change) {
	for i := range wanted { // made is a subset of wanted, in the same order
		name := wanted[i].Name
		if len(made) > 0 && made[0].Name == name {
			made = made[1:]
			continue
		}
		delete(origins, name)
		if earlier, ok := s.applied[name]; ok && wanted[i].Kind != edits.Removed {
			origins[name] = earlier
		}
	}
}

// changes returns what must be written to bring the stored jobs in have in line with those of the files. prune says
// which missing jobs may be removed. A job is left alone while its entry in the files is the one that was last applied
// or overridden, so that an edit made elsewhere lasts.
func (s *Source) changes(
	have map[string]topic.Job, overrides map[string]edits.Override, jobs []job.Job, origins map[string]edits.Origin, prune func(job.Job) bool,
) []edits.Change {
	return slices.DeleteFunc(edits.Diff(have, jobs, prune), func(c edits.Change) bool {
		origin := origins[c.Name]
		switch {
		case c.Kind == edits.Removed:
			return false
		case origin == s.applied[c.Name]:
			return true
		case origin.Digest == overrides[c.Name].Digest:
			s.log.Info("a job was edited or deleted outside its file. That change stays until the job's entry in the file changes", "job", c.Name, "file", origin.File)
			return true
		}
		return false
	})
}

// keepLegacyWindows gives each job of set that an older release has stored the default catch-up window of that release,
// as long as its entry is unchanged. An upgrade then changes no job. Unlike edits.KeepLegacyWindows, it also recognises
// a job that was edited or deleted elsewhere, so that this override lasts.
func (s *Source) keepLegacyWindows(set *jobfile.Set, have map[string]topic.Job, overrides map[string]edits.Override) {
	kept := map[string]string{}
	for i := range set.Jobs {
		j := &set.Jobs[i]
		if !set.ImpliesWindow(j) {
			continue
		}
		legacy, stored := j.WithLegacyWindow(), have[j.Name]
		digest := edits.OriginOf(legacy).Digest
		if edits.StoredWithLegacyWindow(&stored, j) || digest == overrides[j.Name].Digest || digest == s.legacy[j.Name] {
			*j = legacy
			kept[j.Name] = digest
		}
	}
	s.legacy = kept
}

// renew maintains the overrides, which record that a job was edited or deleted outside its file. It removes the
// overrides of jobs that are no longer in the files. It writes those of deleted jobs again, because Kafka would
// otherwise drop them, and the jobs would come back. It acts once the files have settled, and then daily.
func (s *Source) renew(ctx context.Context) {
	if s.samePolls < s.renewAt || s.applied == nil {
		return
	}
	own, err := s.absolute()
	if s.status.Problem() != nil {
		own = nil // a job that is missing from the files may be in a broken one
	}
	if err == nil {
		err = s.mutator().Editor(s.principal()).RenewOverrides(ctx, s.depth.Owned(own), s.applied)
	}
	s.renewAt = s.samePolls + pollsToRenew
	if err != nil && ctx.Err() == nil {
		s.renewAt = s.samePolls + pollsToWarn
		s.log.Warn("cannot save the list of jobs that were edited or deleted outside their files; retrying", "error", err)
	}
}

// mutator returns the object through which the source checks and writes jobs, as belfry apply does.
func (s *Source) mutator() *direct.Writers {
	// A scheduler only has the right to transactional IDs that begin with "scheduler.".
	return direct.NewWriters(direct.WriterOptions{Topics: s.topics, Edits: edits.Options{ApplyID: "scheduler.job-files"}})
}

// principal returns the identity with which the source makes changes. It is an admin with the name of the process, and
// the audit log shows that the change came from a file.
func (s *Source) principal() access.Principal {
	return access.Principal{Name: s.by, Role: access.Admin, Via: access.File}
}

// renamed returns the names of the new jobs that have the schedule of a job missing from the same file. They must wait
// until that job is removed, or the same due times would run twice. In a crontab, a job is renamed when its command
// changes.
func renamed(changes []edits.Change) map[string]bool {
	type origin struct{ source, schedule, zone string }
	of := func(c edits.Change) origin { return origin{c.Job.Source, c.Job.Schedule, c.Job.Timezone} }
	missing, names := map[origin]bool{}, map[string]bool{}
	for _, c := range changes {
		if c.Kind == edits.Removed {
			missing[of(c)] = true
		}
	}
	for _, c := range changes {
		if c.Kind == edits.Added && missing[of(c)] {
			names[c.Name] = true
		}
	}
	return names
}

// logZones warns of each crontab that names no time zone, and whose jobs would therefore run at other times than under
// cron. It does not repeat a warning that it gave for the previous content of the files.
func (s *Source) logZones(set *jobfile.Set) {
	notes := set.ZoneNotes(time.Now())
	for _, note := range notes {
		if !slices.Contains(s.zones, note) {
			s.log.Warn("a crontab names no time zone", "what", note)
		}
	}
	s.zones = notes
}
