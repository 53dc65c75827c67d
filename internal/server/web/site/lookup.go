package site

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"strconv"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// MayRead returns an error if the reader has a scope that has never covered the job.
func (s *Env) MayRead(ctx context.Context, name string) error {
	if v, err := s.History.Visibility(ctx); err != nil || v.Past(name) {
		return err
	}
	return NotFound(fmt.Sprintf("There is no job %q that you may see.", name))
}

// Links returns the jobs that have needs or are needed.
func (s *Env) Links(ctx context.Context) (history.Links, error) {
	links, err := s.History.Links(ctx)
	if err != nil {
		return links, fmt.Errorf("reading the needs of jobs: %w", err)
	}
	return links, nil
}

// RunIfKept returns a run, or the zero value if the history does not have it or hides it.
func (s *Env) RunIfKept(ctx context.Context, id run.ID) (ledger.Run, error) {
	r, err := s.Reader.Run(ctx, string(id))
	if err != nil && !errors.As(err, new(*runs.NotFoundError)) {
		return r, fmt.Errorf("reading run %s: %w", id, err)
	}
	return r, nil
}

// SearchJobs asks history for jobs.
func (s *Env) SearchJobs(ctx context.Context, rd Reader, f history.JobSearch) (history.JobPage, error) {
	page, err := s.History.SearchJobs(ctx, f, rd.Clock.Now)
	if err != nil {
		return page, fmt.Errorf("reading the jobs: %w", err)
	}
	return page, nil
}

// MembersDigest changes when a member comes, goes or has other shards or problems. The overview passes it
// to its stream: it cannot follow heartbeats, which are too many, and a member that dies sends none.
func (s *Env) MembersDigest(ctx context.Context) string {
	roster, _ := s.Reader.Members(ctx, members.Filter{}) // after an error, the digest differs too
	text := fmt.Append(nil, roster.Unowned, len(roster.Closed), s.History.Delivery(ctx))
	for i := range roster.Members {
		m := &roster.Members[i]
		text = fmt.Appendln(text, m.ID, m.Status, m.Runs.Total, m.Drained)
	}
	text = fmt.Append(text, diagnosis.Check(&diagnosis.Facts{Now: s.Now(), Members: roster, JobsUnknown: true, Limited: true}))
	return strconv.FormatUint(uint64(crc32.ChecksumIEEE(text)), 16)
}

// RunDetail returns a run.
func (s *Env) RunDetail(ctx context.Context, id string) (history.RunDetail, error) {
	d, err := s.History.RunDetail(ctx, id)
	if err != nil {
		return d, fmt.Errorf("reading run %.60s: %w", id, err)
	}
	return d, nil
}

// SearchRuns asks history for runs.
func (s *Env) SearchRuns(ctx context.Context, f history.RunSearch) (history.RunPage, error) {
	page, err := s.History.SearchRuns(ctx, f)
	if err != nil {
		return page, fmt.Errorf("reading the runs: %w", err)
	}
	return page, nil
}
