package requests

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// checkHosts sorts the hosts to which a requested run is limited. It returns a
// *change.InvalidError unless the job runs on every host, and has all of these.
func (p *Preparer) checkHosts(ctx context.Context, r *run.Request, j *job.Job) error {
	if len(r.Hosts) == 0 {
		return nil
	}
	if j.Each == "" {
		return change.Invalid("", "hosts", j.Name+" runs once on any worker, so you cannot choose a host", `add "each: worker" to run it on every host, or use runs_on to choose its workers`)
	}
	st, err := states.One(ctx, p.author.Topics, j.Name)
	if err != nil {
		return err
	}
	known, hint := st.Roster.Expected(), "no worker matches it yet; belfry members lists the workers"
	if len(known) > 0 {
		hint = "it has " + ledger.HostList(known)
	}
	r.Hosts = slices.Compact(slices.Sorted(slices.Values(r.Hosts)))
	for _, host := range r.Hosts {
		if !slices.Contains(known, host) {
			return change.Invalid("", "hosts", fmt.Sprintf("%.64q is not a host of %s", host, j.Name), hint)
		}
	}
	return nil
}

// refOf returns the reference to the existing run that a request is about, such as the one that it requeues.
func refOf(r *run.Request) runs.Ref { return runs.Ref{ID: r.Run, Job: r.Job, Due: r.Due} }

// hostsUnknown returns the error for a requeue of a run on several hosts if its events have expired.
// Running it everywhere could repeat work on hosts where it has succeeded.
func hostsUnknown(r *run.Request) error {
	return &runs.RerunError{Run: r.Run, Reason: `the history no longer shows on which hosts it succeeded. Use "belfry run --host", or a backfill for all hosts`}
}

// useParent redirects the requeue or replay of a run on one host to its parent, the run on
// all hosts. Only the parent counts as the result of the due time.
func (p *Preparer) useParent(ctx context.Context, q *Draft) error {
	r := &q.Request
	if r.Run == run.NewID(r.Job, r.Due, "") || q.Dead != nil && q.Dead.Host == "" {
		return nil
	}
	switch was, err := p.repeatedRun(ctx, q); {
	case err != nil && !errors.As(err, new(*runs.NotFoundError)):
		return err
	case was.IsChild():
		r.ID, r.Run = strings.Replace(r.ID, string(r.Run), string(was.Parent), 1), was.Parent // as for the parent's dead letter
	case q.Dead != nil:
		return hostsUnknown(r)
	}
	return nil
}

// LimitHosts limits the requeue or replay of a job that runs on every host to those on which its due
// time has not succeeded. It refuses if none is left, or some are still running. A run that has
// succeeded everywhere is repeated on the hosts of its original request.
func (p *Preparer) LimitHosts(ctx context.Context, q *Draft) error {
	r := &q.Request
	if !q.each || q.Again {
		return nil
	}
	hosts, err := p.hostsOf(ctx, q)
	if err != nil {
		return err
	}
	l := hosts.ledger
	id, _, _ := r.NewRun()
	earlier, sent := l.Run(id)
	was, known := l.Run(r.Run)
	left := l.HostsLeftOf(r.Run, r.Job, r.Due).Among(hosts.expected)
	switch {
	case sent && len(earlier.Hosts) > 0: // somebody else has found the same letter open
		r.Hosts = earlier.Hosts
	case !known || left.Unknown:
		return hostsUnknown(r)
	case !left.FannedOut, was.State == run.StateSucceeded && was.Reason == "":
	case left.Unfinished:
		return &runs.RerunError{Run: r.Run, Reason: "its due time is still running on some hosts; wait for that run, or cancel it"}
	case len(left.ToRepeat()) == 0:
		return &runs.RerunError{Run: r.Run, Reason: "its due time has succeeded on all hosts that the job still has; a backfill runs it on all of them again"}
	default:
		r.Hosts = left.ToRepeat()
	}
	return nil
}
