package jobsource

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/member"
)

const (
	// pollEvery is how often the source reads the job files. pollsToApply is how many polls in a row must find the same
	// content, because a file that is being written may be incomplete. A change takes effect within three seconds.
	pollEvery    = time.Second
	pollsToApply = 2
	// pollsToRemove is how many polls in a row must find that a job is missing before the source removes it, with its pause
	// and its history. A file that ends within a line must also stay the same that long. This is longer than a slow write,
	// or than moving a file away and back, usually takes.
	pollsToRemove = 10
	// pollsToWarn is after how many consecutive changes the source logs that
	// nothing takes effect.
	pollsToWarn = 30
	// pollsToRecheck is after how many polls the source tries again if something outside the files blocks a change:
	// members of an older release, or a dependency on a job that is defined elsewhere. That may last for hours,
	// and each try reads all jobs.
	pollsToRecheck = 5
	// pollsToRenew is after how many polls the source renews the overrides: a day.
	pollsToRenew = int(24 * time.Hour / pollEvery)
)

// Options say which job files a Source watches, and where it writes their jobs.
type Options struct {
	// Paths are files and folders. Depth says whether subfolders are read.
	Paths []string
	Depth Depth
	// By is the name under which the audit log shows the changes.
	By     string
	Topics *scan.Topics
	// Prepare gets the clusters in the files before their jobs are written, and creates their topics.
	Prepare func(ctx context.Context, clusters []string) error
	// Status is kept up to date by the source.
	Status   *Status
	Registry prometheus.Registerer
	Log      *slog.Logger
}

// Source keeps the stored jobs in line with job files. It writes a job when its definition in the files changes, and removes
// those that have gone. If somebody edits or deletes a job in another way, that override lasts until the job's entry in the files changes.
//
// Two sources with the same content do not conflict: each one acts only when its own files change, and writes only jobs that
// differ from the topic. A Source belongs to the goroutine of its Run.
type Source struct {
	paths   []string
	depth   Depth
	by      string
	topics  *scan.Topics
	prepare func(ctx context.Context, clusters []string) error
	status  *Status
	log     *slog.Logger
	metrics *sourceMetrics
	// recalls has the goroutines of warnOfOldRuns.
	recalls sync.WaitGroup
	// reads and lastSlow belong to scan.
	reads    blocking.Guard
	lastSlow bool

	seen           uint64             // the fingerprint of the files at the last poll
	samePolls      int                // how many polls in a row have found it
	changedPolls   int                // how many polls in a row have found a change
	handled        bool               // this content was applied or reported, except perhaps for removing jobs
	removalPending bool               // jobs are missing from the files, and are not removed yet
	waiting        member.FilesReason // the obstacle outside the files that was logged, or ""
	renewAt        int                // at which value of samePolls the overrides are renewed

	good    map[string]jobfile.File // the files as last applied, by name; nil before the first time
	applied map[string]edits.Origin // their jobs, by name
	legacy  map[string]string       // the digests of those that keep a legacy window
	skipped map[string]bool         // the entries of the folder that were logged as skipped
	zones   []string                // the notes about time zones that were logged for the last files
}

// NewSource returns a source, and registers its metrics. It reads nothing before Run.
func NewSource(o Options) *Source {
	return &Source{
		paths: o.Paths, depth: o.Depth, by: o.By, topics: o.Topics, prepare: o.Prepare,
		status: o.Status, log: o.Log, metrics: newSourceMetrics(o.Registry),
	}
}

// Run polls the files once a second until ctx ends, and applies their changes. A broken file or an outage of Kafka does not end it:
// the error goes to the log and the Status, and the stored jobs go on running.
func (s *Source) Run(ctx context.Context) error {
	defer s.recalls.Wait()
	for {
		began := time.Now()
		s.poll(ctx)
		applied := s.handled && !s.removalPending
		if applied || s.status.Problem() != nil {
			s.status.settled.Store(&began)
		}
		pause := pollEvery - time.Since(began)
		if applied { // while a change is being confirmed, two polls must not be closer than pollEvery
			pause = clock.UntilTick(pollEvery)
		}
		if !clock.Sleep(ctx, pause) {
			return ctx.Err()
		}
	}
}

// name returns the watched paths as one string, as the user gave them, for log lines.
func (s *Source) name() string { return strings.Join(s.paths, ", ") }

// absolute returns the watched paths as absolute ones. Stored jobs name their files in that form, which is how the
// source recognises its own.
func (s *Source) absolute() (all []string, err error) {
	all = make([]string, len(s.paths))
	for i := 0; i < len(all) && err == nil; i++ {
		all[i], err = filepath.Abs(s.paths[i])
	}
	return all, err
}

// poll reads the files once, and applies them if they have stopped changing and are not applied yet. If that fails for
// a reason outside the files, a later poll tries again.
func (s *Source) poll(ctx context.Context) {
	files, err := s.scan(ctx)
	if ctx.Err() != nil {
		return
	}
	s.countPoll(fingerprint(&files, err))
	if s.samePolls < pollsToApply {
		return
	}
	s.logSkipped(&files)
	settled := s.samePolls >= pollsToRemove
	removalIsDue := s.removalPending && settled
	switch {
	case s.handled && !removalIsDue:
		s.renew(ctx)
	case !settled && slices.ContainsFunc(files.Read, s.mayBeIncomplete):
		if s.samePolls == pollsToApply {
			s.log.Info("a job file ends in the middle of a line; waiting for the rest", "path", s.name())
		}
	case err != nil:
		s.handled, s.removalPending = true, false
		s.failed(unreadable(err), err)
	case s.waiting == member.FilesOldMembers && s.samePolls%pollsToRecheck != 0:
	case s.waiting == member.FilesBroken && s.samePolls%pollsToRecheck != 0:
		s.renew(ctx)
	default:
		s.update(ctx, &files, settled)
	}
}

// update parses the files and applies what is usable, with the last good content in place of a broken file. It then
// reports the problems, or that there are none. settled says that the files have been the same for long enough to
// remove missing jobs.
func (s *Source) update(ctx context.Context, files *Files, settled bool) {
	set, used, problems := parseUsable(files, s.good)
	if used != nil {
		// A missing job may have moved into a broken file.
		refused, err := s.apply(ctx, set, files.Skipped, settled && len(problems) == 0)
		if err != nil {
			s.notApplied(ctx, err)
			return
		}
		s.good = used
		if len(refused) > 0 { // jobs outside the files can put that right, so later polls try again
			if s.waiting != member.FilesBroken {
				s.waiting, problems = member.FilesBroken, append(problems, placed(refused, used)...)
				s.failed(brokenFiles(s.paths, problems, true), problems)
			}
			return
		}
	}
	s.handled, s.waiting = true, ""
	if len(problems) > 0 {
		s.removalPending = false
		s.failed(brokenFiles(s.paths, problems, used != nil), problems)
		return
	}
	s.status.problem.Store(nil)
	s.metrics.valid.Set(1)
}

// notApplied reports that valid files could not be applied, because Kafka has failed or older members could not read
// their jobs. The next polls try again, so it only reports a reason that is new.
func (s *Source) notApplied(ctx context.Context, err error) {
	reason := member.FilesUnwritten
	if errors.Is(err, members.ErrOldMembers) {
		reason = member.FilesOldMembers
	}
	if ctx.Err() == nil && s.waiting != reason {
		s.waiting = reason
		s.failed(member.JobFiles{Reason: reason}, err)
	}
}

// countPoll counts for how many polls in a row the files have had the fingerprint sum, or have changed. New content has
// to be applied anew. If the files never stay the same, it reports that, because nothing would take effect.
func (s *Source) countPoll(sum uint64) {
	if sum == s.seen {
		s.samePolls, s.changedPolls = s.samePolls+1, 0
		return
	}
	s.seen, s.samePolls = sum, 1
	s.handled, s.removalPending = false, false
	s.waiting, s.renewAt = "", pollsToRemove
	s.changedPolls++
	if s.changedPolls == pollsToWarn {
		s.failed(member.JobFiles{Reason: member.FilesChanging}, errors.New("the files kept changing while they were read"))
	}
}

// mayBeIncomplete reports whether a file may still be being written: it has just changed, and ends within a line.
// Applying it could run half of a command. JSON that is cut off is invalid, so it needs no line end.
func (s *Source) mayBeIncomplete(f jobfile.File) bool {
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
	return err != nil || time.Since(info.ModTime()) < pollsToRemove*pollEvery
}

// logSkipped warns of the entries of the folders that are not read as job files, so that a wrong ending does not go
// unnoticed. It runs at each poll, and names each entry only once.
func (s *Source) logSkipped(files *Files) {
	skipped := map[string]bool{}
	for _, e := range files.Skipped {
		skipped[e.Name] = true
		if !s.skipped[e.Name] {
			s.log.Warn("skipped a file in the jobs folder", "name", e.Name, "why", e.Why)
		}
	}
	if files.MoreSkipped > 0 {
		skipped[s.name()] = true
		if !s.skipped[s.name()] {
			s.log.Warn("skipped more files in the jobs folder than this log lists", "path", s.name(), "entries", files.MoreSkipped)
		}
	}
	s.skipped = skipped
}

// failed reports that the job files are not applied: in the log, the metrics and the Status. Only the log gets err,
// because heartbeats must not carry the content of files.
func (s *Source) failed(status member.JobFiles, err error) {
	s.setStatus(status)
	s.metrics.errors.Inc()
	s.log.Error("job files were not applied. The previous jobs keep running",
		"why", status.Reason, "others_applied", status.Partial, "path", s.name(), "error", err)
}
