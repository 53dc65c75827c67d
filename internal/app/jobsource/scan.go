package jobsource

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// scanLimit is how long one poll may take to read the files. It is long, because thousands of files on a slow share
// must still be applied.
const scanLimit = 2 * time.Minute

// scan reads the job files for one poll. If that takes longer than lifecycle.FileWait, as on a share that hangs, it
// reports them as unreadable while it goes on waiting. The scheduler then starts with the stored jobs.
func (s *Source) scan(ctx context.Context) (Files, error) {
	before := s.status.Problem()
	reported := make(chan struct{})
	overdue := time.AfterFunc(lifecycle.FileWait, func() {
		defer close(reported)
		err := fmt.Errorf("reading the files has taken more than %s. A network share may be hanging", lifecycle.FileWait)
		if s.lastSlow {
			s.setStatus(unreadable(err))
		} else {
			s.failed(unreadable(err), err)
		}
		s.status.settled.Store(new(time.Now()))
	})
	files, err := blocking.Call(ctx, &s.reads, "", scanLimit, func() (Files, error) { return scanFiles(ctx, s.depth, s.paths...) })
	slow := !overdue.Stop()
	if slow {
		<-reported
	}
	s.lastSlow = slow
	if slow && !errors.Is(err, blocking.ErrTimedOut) {
		s.status.problem.Store(before)
		if before == nil {
			s.metrics.valid.Set(1)
		}
	}
	return files, err
}

// unreadable returns the status for job files that cannot be read. It includes the error, which has names of files but
// none of their content.
func unreadable(err error) member.JobFiles {
	return member.JobFiles{Reason: member.FilesUnreadable, Error: member.PartText(err.Error())}
}

// setStatus makes the Status and the metrics say that the job files are not applied, and adds their paths. Unlike
// failed, it neither logs nor counts an error.
func (s *Source) setStatus(status member.JobFiles) {
	status.Path = shortPath(s.name())
	if all, err := s.absolute(); err == nil {
		status.Path = shortPath(strings.Join(all, ", "))
	}
	s.status.problem.Store(&status)
	s.metrics.valid.Set(0)
}

// fingerprint returns a hash of the files and of the errors in reading them, by which a poll sees whether anything has
// changed. It is no cryptographic hash, because SHA-256 would take a twentieth of a core for 50,000 jobs.
func fingerprint(files *Files, err error) uint64 {
	h := xxhash.New()
	_, _ = fmt.Fprintf(h, "errors %v %v\n", err, files.unreadable)
	for _, f := range files.Read {
		_, _ = fmt.Fprintf(h, "%q %d\n", f.Name, len(f.Data))
		_, _ = h.Write(f.Data)
	}
	return h.Sum64()
}
