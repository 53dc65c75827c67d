package app

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/mutate"
	"github.com/belfry-cron/belfry/internal/admin/query"
	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

const (
	// sourceEvery is how often the source looks at the job files. untilRead is
	// how many looks in a row must find the same content, because a file that
	// is being written may be incomplete. A change takes effect within three
	// seconds.
	sourceEvery = time.Second
	untilRead   = 2
	// untilGone is how many looks in a row must find that a job is missing
	// before the source removes it, with its pause and its history. A file that
	// ends within a line must also look the same that often. This is longer
	// than a slow write, or than moving a file away and back, usually takes.
	untilGone = 10
	// startWait is how long a scheduler waits for its job files at the most, at its start and after a freeze.
	// It checks every settledEvery.
	startWait, settledEvery = (untilGone + 5) * sourceEvery, 20 * time.Millisecond
	// untilSaid is after how many consecutive changes the source logs that
	// nothing takes effect.
	untilSaid = 30
	// upgradeEvery is after how many looks the source checks again whether older members are
	// gone, or whether jobs outside the files allow its needs. That may take hours, and each check reads all jobs.
	upgradeEvery = 5
	// renewEvery is after how many looks the source renews the overrides: a day.
	renewEvery = int(24 * time.Hour / sourceEvery)
)

// source applies the jobs of files and folders. It writes a job when its
// definition in the files changes, and removes missing ones. An edit or a
// deletion (mutate.Override) lasts until then. It only acts on content that has
// stopped changing. parseUsable says what happens while a file is broken.
//
// Two sources with the same content do not conflict: each one acts only when
// its own files change, and writes only jobs that differ from the topic.
type source struct {
	paths []string
	depth Depth
	by    string
	// prepare creates the topics of the clusters.
	topics  *query.Topics
	prepare func(ctx context.Context, clusters []string) error
	log     *slog.Logger
	metrics *sourceMetrics
	// status is nil while all files are applied.
	status *atomic.Pointer[member.JobFiles]
	// settled is the beginning of the last look that has left nothing to apply, or has reported why it cannot.
	settled *atomic.Pointer[time.Time]
	// recalls has the calls of warnOfOldRuns.
	recalls sync.WaitGroup
	// reads and lastSlow belong to scan.
	reads    blocking.Guard
	lastSlow bool

	seen    uint64             // the fingerprint at the last look
	stood   int                // how many looks in a row found it
	restful bool               // everything is applied, except perhaps removing jobs
	held    bool               // there are jobs to remove
	moved   int                // how many looks in a row found a change
	waiting member.FilesReason // what was logged to be missing outside the files, or ""
	renewAt int                // at which value of stood the overrides are renewed

	good    map[string]jobfile.File  // the files as last applied, by name; nil before the first time
	applied map[string]mutate.Origin // their jobs, by name
	legacy  map[string]string        // the digests of those that keep a legacy window
	skipped map[string]bool          // the entries of the folder that were logged as skipped
	zones   []string                 // the notes about time zones that were logged for the last files
}

type sourceMetrics struct {
	maker  *metric.Factory
	errors prometheus.Counter
	valid  prometheus.Gauge
	writes prometheus.Counter
}

func newSourceMetrics(reg prometheus.Registerer) *sourceMetrics {
	k := metric.NewFactory(reg)
	return &sourceMetrics{
		maker: k,
		errors: k.Counter(metric.Errors, "belfry_jobs_file_errors_total",
			"Versions of the job files that could not be used."),
		valid: k.Gauge(metric.Errors, "belfry_jobs_file_valid",
			"1 if the current job files are used, 0 if they contain an error."),
		writes: k.Counter(metric.Traffic, "belfry_jobs_file_changes_total",
			"Jobs added, changed or removed because of the job files."),
	}
}

// name returns the paths for the log.
func (s *source) name() string { return strings.Join(s.paths, ", ") }

func (s *source) absolute() (all []string, err error) {
	all = make([]string, len(s.paths))
	for i := 0; i < len(all) && err == nil; i++ {
		all[i], err = filepath.Abs(s.paths[i])
	}
	return all, err
}

// principal returns the principal for the audit log.
func (s *source) principal() access.Principal {
	return access.Principal{Name: s.by, Role: access.Admin, Via: access.File}
}

// run watches the files until ctx ends.
func (s *source) run(ctx context.Context) error {
	tick := time.NewTicker(sourceEvery)
	defer tick.Stop()
	defer s.recalls.Wait()
	for {
		began := time.Now()
		s.poll(ctx)
		applied := s.restful && !s.held
		if applied || s.status.Load() != nil {
			s.settled.Store(&began)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
}

// poll reads the files and applies them if they have stopped changing. If that
// fails for a reason outside the files, the next look tries again.
func (s *source) poll(ctx context.Context) {
	files, err := s.scan(ctx)
	if ctx.Err() != nil {
		return
	}
	s.note(fingerprint(&files, err))
	if s.stood < untilRead {
		return
	}
	s.logSkipped(&files)
	settled := s.stood >= untilGone
	switch {
	case s.restful && (!s.held || !settled):
		s.renew(ctx)
	case !settled && slices.ContainsFunc(files.Read, s.mayBeIncomplete):
		if s.stood == untilRead {
			s.log.Info("a job file ends in the middle of a line; waiting for the rest", "path", s.name())
		}
	case err != nil:
		s.restful, s.held = true, false
		s.failed(unreadable(err), err)
	case s.waiting == member.FilesOldMembers && s.stood%upgradeEvery != 0:
	case s.waiting == member.FilesBroken && s.stood%upgradeEvery != 0:
		s.renew(ctx)
	default:
		s.update(ctx, &files, settled)
	}
}

// update applies what can be used of the files, and reports the rest.
func (s *source) update(ctx context.Context, files *Files, settled bool) {
	set, used, problems := parseUsable(files, s.good)
	if used != nil {
		// A missing job may have moved into a broken file.
		refused, err := s.apply(ctx, set, files.Skipped, settled && len(problems) == 0)
		if err != nil {
			s.notApplied(ctx, err)
			return
		}
		s.good = used
		if len(refused) > 0 { // jobs outside the files can put that right, so later looks try again
			if s.waiting != member.FilesBroken {
				s.waiting, problems = member.FilesBroken, append(problems, placed(refused, used)...)
				s.failed(brokenFiles(s.paths, problems, true), problems)
			}
			return
		}
	}
	s.restful, s.waiting = true, ""
	if len(problems) > 0 {
		s.held = false
		s.failed(brokenFiles(s.paths, problems, used != nil), problems)
		return
	}
	s.status.Store(nil)
	s.metrics.valid.Set(1)
}

// notApplied reports once why valid files could not be applied.
func (s *source) notApplied(ctx context.Context, err error) {
	reason := member.FilesUnwritten
	if errors.Is(err, mutate.ErrOldMembers) {
		reason = member.FilesOldMembers
	}
	if ctx.Err() == nil && s.waiting != reason {
		s.waiting = reason
		s.failed(member.JobFiles{Reason: reason}, err)
	}
}

// note counts for how many looks the content has been the same, or has changed.
func (s *source) note(sum uint64) {
	if sum == s.seen {
		s.stood, s.moved = s.stood+1, 0
		return
	}
	s.seen, s.stood, s.restful, s.held, s.waiting, s.renewAt = sum, 1, false, false, "", untilGone
	if s.moved++; s.moved == untilSaid {
		s.failed(member.JobFiles{Reason: member.FilesChanging}, errors.New("the files kept changing while they were read"))
	}
}

// mayBeIncomplete reports whether a file has just changed and ends within a line. JSON that is cut
// off is invalid, so it needs no line end.
func (s *source) mayBeIncomplete(f jobfile.File) bool {
	text := bytes.TrimSuffix(f.Data, []byte{0}) // the second byte of a line end in UTF-16
	if len(text) == 0 || strings.EqualFold(filepath.Ext(f.Name), ".json") || bytes.Equal(f.Data, s.good[f.Name].Data) {
		return false
	}
	if last := text[len(text)-1]; last == '\n' || last == '\r' {
		return false
	}
	if s.good != nil {
		return true
	}
	info, err := os.Stat(f.Name) // at the start, there is nothing to compare it with
	return err != nil || time.Since(info.ModTime()) < untilGone*sourceEvery
}

// logSkipped names each skipped entry of the folder once.
func (s *source) logSkipped(files *Files) {
	skipped := map[string]bool{}
	for _, e := range files.Skipped {
		if skipped[e.Name] = true; !s.skipped[e.Name] {
			s.log.Warn("skipped a file in the jobs folder", "name", e.Name, "why", e.Why)
		}
	}
	if files.MoreSkipped > 0 {
		if skipped[s.name()] = true; !s.skipped[s.name()] {
			s.log.Warn("skipped more files in the jobs folder than this log lists", "path", s.name(), "entries", files.MoreSkipped)
		}
	}
	s.skipped = skipped
}

// failed reports that files are not applied: in the log with the error, and in heartbeats without.
func (s *source) failed(status member.JobFiles, err error) {
	s.setStatus(status)
	s.metrics.errors.Inc()
	s.log.Error("job files were not applied. The previous jobs keep running",
		"why", status.Reason, "others_applied", status.Partial, "path", s.name(), "error", err)
}

// apply writes the jobs whose definitions have changed. It removes missing jobs only if remove
// is set, and never those of a skipped file. It returns the problems between jobs; the files that
// cause them are left out, and no job is removed then.
func (s *source) apply(ctx context.Context, set jobfile.Set, skipped []Skipped, remove bool) ([]job.EditProblem, error) {
	if err := s.prepare(ctx, set.Clusters); err != nil {
		return nil, err
	}
	s.logZones(&set)
	own, err := s.absolute()
	if err := errors.Join(err, Locate(set.Jobs)); err != nil {
		return nil, err
	}
	have, err := s.topics.Definitions(ctx)
	if err != nil {
		return nil, err
	}
	overrides, err := s.mutator().Overrides(ctx)
	if err != nil {
		return nil, err
	}
	s.keepLegacyWindows(&set, have, overrides)
	origins := make(map[string]mutate.Origin, len(set.Jobs))
	for i := range set.Jobs {
		origins[set.Jobs[i].Name] = mutate.OriginOf(set.Jobs[i])
	}
	isOwn := mutate.FromPaths(s.depth.Owned(own)...)
	wanted := s.changes(have, overrides, set.Jobs, origins, func(j job.Job) bool {
		return isOwn(j) && !slices.ContainsFunc(skipped, func(e Skipped) bool {
			entry, err := filepath.Abs(e.Name)
			return err != nil || IsSkipped(j, entry, own)
		})
	})
	changes, refused, missing := wanted, checkNeeds(have, wanted), countKinds(wanted)[admin.Removed]
	if s.held = missing > 0 && !remove && len(refused) == 0; s.held {
		s.log.Info("jobs are missing from the job files. They will be deleted soon, unless you restore them. Nothing is deleted while a job file has an error", "path", s.name(),
			"jobs", missing, "seconds", int(time.Duration(max(untilGone-s.stood, 0))*sourceEvery/time.Second))
	}
	if s.held || len(refused) > 0 {
		waiting := renamed(wanted)
		changes = slices.DeleteFunc(slices.Clone(wanted), func(c admin.Change) bool { return c.Kind == admin.Removed || waiting[c.Name] })
		changes = withoutBrokenNeeds(have, changes, refused)
		s.postpone(origins, wanted, changes)
	}
	timers := s.mutator().StateWarnings(ctx, changes...)
	if err := s.mutator().Write(ctx, s.principal(), changes); err != nil {
		return nil, err
	}
	s.recalls.Go(func() { s.warnOfOldRuns(ctx, changes) })
	for name, warning := range timers {
		s.log.Warn("a job change affects pending timers. Check them with belfry timer list", "job", name, "what", warning)
	}
	s.applied = origins
	s.metrics.writes.Add(float64(len(changes)))
	for i := range changes {
		if warning := mutate.TimingWarning(&changes[i], time.Now()); warning != "" {
			s.log.Warn("a job may not run when you expect it", "job", changes[i].Name, "what", warning)
		}
	}
	if counts := countKinds(changes); len(refused) == 0 || len(changes) > 0 {
		s.log.Info("job files applied", "path", s.name(), "jobs", len(set.Jobs),
			"added", counts[admin.Added], "changed", counts[admin.Changed], "removed", counts[admin.Removed])
	}
	return refused, nil
}

// warnOfOldRuns logs that workers have not given back the runs of changed jobs. It must run in the background,
// because a scheduler that starts only recalls them once the source has settled.
func (s *source) warnOfOldRuns(ctx context.Context, changes []admin.Change) {
	warnings := s.mutator().AwaitRecalls(ctx, changes...)
	if len(warnings) > 0 && ctx.Err() == nil {
		s.log.Warn("a change of the job files has not reached all workers in time", "jobs", len(warnings), "first", warnings[0].Text)
	}
}

func countKinds(changes []admin.Change) map[admin.ChangeKind]int {
	counts := map[admin.ChangeKind]int{}
	for i := range changes {
		counts[changes[i].Kind]++
	}
	return counts
}

// postpone gives the jobs whose changes are wanted but not made the origins that were last applied.
func (s *source) postpone(origins map[string]mutate.Origin, wanted, made []admin.Change) {
	for i := range wanted { // made is a part of it, in the same order
		name := wanted[i].Name
		if len(made) > 0 && made[0].Name == name {
			made = made[1:]
			continue
		}
		delete(origins, name)
		if earlier, ok := s.applied[name]; ok && wanted[i].Kind != admin.Removed {
			origins[name] = earlier
		}
	}
}

// changes returns what the files change. It leaves out jobs whose definitions this source has
// already applied, or that somebody has overridden.
func (s *source) changes(
	have map[string]topic.Job, overrides map[string]mutate.Override, jobs []job.Job, origins map[string]mutate.Origin, prune func(job.Job) bool,
) []admin.Change {
	return slices.DeleteFunc(mutate.Changes(have, jobs, prune), func(c admin.Change) bool {
		origin := origins[c.Name]
		switch {
		case c.Kind == admin.Removed:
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

// keepLegacyWindows is like admin.KeepLegacyWindows. It also recognises the unchanged entry of a job that
// was edited or deleted elsewhere, so that this lasts.
func (s *source) keepLegacyWindows(set *jobfile.Set, have map[string]topic.Job, overrides map[string]mutate.Override) {
	kept := map[string]string{}
	for i := range set.Jobs {
		j := &set.Jobs[i]
		if !set.ImpliesWindow(j) {
			continue
		}
		legacy, stored := j.WithLegacyWindow(), have[j.Name]
		digest := mutate.OriginOf(legacy).Digest
		if admin.StoredWithLegacyWindow(&stored, j) || digest == overrides[j.Name].Digest || digest == s.legacy[j.Name] {
			*j = legacy
			kept[j.Name] = digest
		}
	}
	s.legacy = kept
}

// renew renews the overrides when the files have settled, and then daily.
func (s *source) renew(ctx context.Context) {
	if s.stood < s.renewAt || s.applied == nil {
		return
	}
	own, err := s.absolute()
	if s.status.Load() != nil {
		own = nil // a job that is missing from the files may be in a broken one
	}
	if err == nil {
		err = s.mutator().RenewOverrides(ctx, s.depth.Owned(own), s.applied)
	}
	s.renewAt = s.stood + renewEvery
	if err != nil && ctx.Err() == nil {
		s.renewAt = s.stood + untilSaid
		s.log.Warn("cannot save the list of jobs that were edited or deleted outside their files; retrying", "error", err)
	}
}

func (s *source) mutator() *mutate.Mutator { return mutate.New(mutate.Options{Topics: s.topics}) }

// renamed returns the new jobs that have the schedule of a job missing from the
// same file. They wait until that job is removed: if both were current, the same
// due times would run twice. In a crontab, a job is renamed when its command
// changes.
func renamed(changes []admin.Change) map[string]bool {
	type origin struct{ source, schedule, zone string }
	of := func(c admin.Change) origin { return origin{c.Job.Source, c.Job.Schedule, c.Job.Timezone} }
	missing, names := map[origin]bool{}, map[string]bool{}
	for _, c := range changes {
		if c.Kind == admin.Removed {
			missing[of(c)] = true
		}
	}
	for _, c := range changes {
		if c.Kind == admin.Added && missing[of(c)] {
			names[c.Name] = true
		}
	}
	return names
}

// fingerprint returns a hash of the files, or of the error. It runs at each look, and SHA-256 would take a
// twentieth of a core for 50,000 jobs.
func fingerprint(files *Files, err error) uint64 {
	h := xxhash.New()
	_, _ = fmt.Fprintf(h, "errors %v %v\n", err, files.unreadable)
	for _, f := range files.Read {
		_, _ = fmt.Fprintf(h, "%q %d\n", f.Name, len(f.Data))
		_, _ = h.Write(f.Data)
	}
	return h.Sum64()
}

// logZones warns of each crontab that cron would run in another time zone. It is called before the files are
// applied, and does not repeat itself.
func (s *source) logZones(set *jobfile.Set) {
	notes := set.ZoneNotes(time.Now())
	for _, note := range notes {
		if !slices.Contains(s.zones, note) {
			s.log.Warn("a crontab names no time zone", "what", note)
		}
	}
	s.zones = notes
}
