package app

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// scanLimit is after how long the source gives a look at its files up. It is long, because thousands of
// files on a slow share must still be applied.
const scanLimit = 2 * time.Minute

// scan reads the job files for poll. If that takes longer than fileWait, it reports them as unreadable
// while it goes on waiting, so that the scheduler starts with the stored jobs.
func (s *source) scan(ctx context.Context) (Files, error) {
	before := s.status.Load()
	reported := make(chan struct{})
	overdue := time.AfterFunc(fileWait, func() {
		defer close(reported)
		err := fmt.Errorf("reading the files has taken more than %s. A network share may be hanging", fileWait)
		if s.lastSlow {
			s.setStatus(unreadable(err))
		} else {
			s.failed(unreadable(err), err)
		}
		s.settled.Store(new(time.Now()))
	})
	files, err := blocking.Call(ctx, &s.reads, "", scanLimit, func() (Files, error) { return scanFiles(ctx, s.depth, s.paths...) })
	slow := !overdue.Stop()
	if slow {
		<-reported
	}
	s.lastSlow = slow
	if slow && !errors.Is(err, blocking.ErrTimedOut) {
		s.status.Store(before)
		if before == nil {
			s.metrics.valid.Set(1)
		}
	}
	return files, err
}

// unreadable returns the status of paths that cannot be read. Such an error has names of files, but no content.
func unreadable(err error) member.JobFiles {
	return member.JobFiles{Reason: member.FilesUnreadable, Error: member.PartText(err.Error())}
}

// setStatus reports in heartbeats and metrics that files are not applied.
func (s *source) setStatus(status member.JobFiles) {
	status.Path = shortPath(s.name())
	if all, err := s.absolute(); err == nil {
		status.Path = shortPath(strings.Join(all, ", "))
	}
	s.status.Store(&status)
	s.metrics.valid.Set(0)
}
