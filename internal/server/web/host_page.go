package web

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// A host's page shows at most so many jobs and runs.
const hostPageJobs, hostPageRuns = 500, 20

// hostBody is a host with its jobs and its latest runs.
type hostBody struct {
	Name, Cluster string
	Mark          mark
	Heartbeat     moment
	Jobs          []hostJobLine
	MoreJobs      int
	Runs          []runRow
}

// hostJobLine is what a line of the host's crontab would say.
type hostJobLine struct {
	jobLine
	User, Command string
	Failing       bool // on this host
}

func (s *Site) host(ctx context.Context, r *http.Request, rd reader) (frame, error) {
	b := hostBody{Name: r.PathValue("name"), Mark: mark{bad, "down"}}
	all, err := s.o.Reader.Members(ctx, admin.MemberFilter{All: true})
	if err != nil {
		return frame{}, fmt.Errorf("reading the members: %w", err)
	}
	jobs, err := s.o.History.JobsOfHost(ctx, b.Name, rd.clock.now)
	if err != nil {
		return frame{}, fmt.Errorf("reading the jobs of the host: %w", err)
	}
	if i := slices.IndexFunc(all.Members, func(m member.Listed) bool { return m.ID == b.Name && m.Role == member.RoleWorker }); i >= 0 {
		m := &all.Members[i]
		b.Cluster, b.Mark, b.Heartbeat = m.Cluster, memberMark(m.Status), rd.clock.moment(m.At)
	} else if len(jobs) == 0 {
		return frame{}, &missingError{fmt.Sprintf("There is no host %q.", b.Name)}
	}
	for _, j := range jobs[:min(len(jobs), hostPageJobs)] {
		b.Jobs = append(b.Jobs, hostJobLine{jobLineOf(&j.JobRow, rd.clock), j.Job.Job.User, j.Job.Job.Summary(), j.FailsHere})
	}
	page, err := s.runPage(ctx, history.RunSearch{Worker: b.Name, Limit: hostPageRuns})
	b.MoreJobs, b.Runs = len(jobs)-len(b.Jobs), s.runRows(page.Runs, rd)
	return frame{Page: "host", Title: b.Name, Nav: "/members", Live: "all=1", Body: b}, err
}
