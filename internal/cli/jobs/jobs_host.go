package jobs

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/text/terminal"
)

// hostFilter selects the jobs of "belfry jobs --host".
type hostFilter struct {
	name    string
	all     bool // also those that are not bound to the host
	members []member.Listed
	worker  *member.Listed // nil if the host has sent no heartbeat

	unbound int      // the jobs that the host can run without being bound to it
	only    []string // those of them that no other live worker can run
}

// newHostFilter returns a filter that selects every job if name is empty.
func newHostFilter(ctx context.Context, from admin.Reader, name string, all bool) (*hostFilter, error) {
	f := &hostFilter{name: name, all: all}
	if name == "" {
		return f, nil
	}
	roster, err := from.Members(ctx, members.Filter{All: true})
	f.members = roster.Members
	f.worker = members.FindWorker(name, roster.Members)
	return f, err
}

// count adds j to the numbers for note.
func (f *hostFilter) count(j *jobs.JobState) {
	if j.BoundTo(f.name) || !f.canRun(j) {
		return
	}
	f.unbound++
	if members.OnlyOn(f.name, &j.Job.Job, f.members) {
		f.only = append(f.only, j.Job.Job.Name)
	}
}

func (f *hostFilter) canRun(j *jobs.JobState) bool {
	return f.worker != nil && members.CanRun(&f.worker.Heartbeat, &j.Job.Job)
}

func (f *hostFilter) selects(j *jobs.JobState) bool {
	if f.name == "" || j.BoundTo(f.name) {
		return true
	}
	return f.all && f.canRun(j)
}

// note names what the list leaves out. An empty list alone would suggest that the host is free to reboot.
func (f *hostFilter) note(s *cmdutil.Session) {
	if f.unbound > 0 && !f.all {
		s.Note(`%s may also be given %s of cluster %s; "belfry jobs --host %s --all" lists all`,
			f.name, cmdutil.Counted(f.unbound, "other job"), f.worker.Cluster, terminal.ShellWords(f.name))
	}
	if len(f.only) > 0 {
		s.Note("if %s stops, no other live worker can run %s", f.name, run.JobList(f.only))
	}
	if f.all && f.worker == nil {
		s.Note("%s has not sent a heartbeat recently, so only the jobs that are pinned to it are listed", f.name)
	}
}
