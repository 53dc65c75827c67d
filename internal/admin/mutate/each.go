package mutate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// RemoveHost tells the jobs that expect a host not to do so any more, and returns their names.
func (s *Mutator) RemoveHost(ctx context.Context, who access.Principal, host string) (jobs []string, err error) {
	if err := who.May(access.Admin); err != nil {
		return nil, err
	}
	expecting, errStates := s.topics.StatesWhere(ctx, func(st *jobstate.JobState) bool {
		pinned := slices.ContainsFunc(st.Active, func(a jobstate.Active) bool { return a.PinnedTo == host })
		return pinned || slices.Contains(st.Roster.Expected(), host)
	})
	all, errJobs := s.topics.DefinitionsOf(ctx, slices.Collect(maps.Keys(expecting.Jobs)))
	if err := cmp.Or(errJobs, errStates); err != nil {
		return nil, err
	}
	var drafts []draft
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if j := all[name].Job; who.Scope.Covers(j.Cluster, j.Labels) {
			jobs, drafts = append(jobs, name), append(drafts, draft{action: audit.JobRemoveHost, request: run.Request{
				Type: run.RequestRemoveHost, ID: uuid.NewString(), Job: name, Hosts: []string{host}, At: s.instant(), By: who.Name,
			}})
		}
	}
	if len(drafts) == 0 {
		return nil, nil
	}
	return jobs, (&writer{Mutator: s, who: who}).writeRequests(ctx, drafts...)
}

// checkHosts sorts the hosts of a requested run, and returns an error unless its job has them all.
func (s *Mutator) checkHosts(ctx context.Context, r *run.Request, j *job.Job) error {
	if len(r.Hosts) == 0 {
		return nil
	}
	if j.Each == "" {
		return invalid("", "hosts", j.Name+" runs once on any worker, so you cannot choose a host", `add "each: worker" to run it on every host, or use runs_on to choose its workers`)
	}
	st, err := s.topics.State(ctx, j.Name)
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
			return invalid("", "hosts", fmt.Sprintf("%.64q is not a host of %s", host, j.Name), hint)
		}
	}
	return nil
}

func refOf(r *run.Request) admin.RunRef { return admin.RunRef{ID: r.Run, Job: r.Job, Due: r.Due} }

func hostsUnknown(r *run.Request) error {
	return &admin.RerunError{Run: r.Run, Reason: `the history no longer shows on which hosts it succeeded. Use "belfry run --host", or a backfill for all hosts`}
}

// useParent makes a requeue or a replay of a child one of its parent, because only that is a result.
func (s *Mutator) useParent(ctx context.Context, q *draft) error {
	r := &q.request
	if r.Run == run.NewID(r.Job, r.Due, "") || q.dead != nil && q.dead.Host == "" {
		return nil
	}
	switch was, err := s.repeatedRun(ctx, q); {
	case err != nil && !errors.As(err, new(*admin.NoRunError)):
		return err
	case was.IsChild():
		r.ID, r.Run = strings.Replace(r.ID, string(r.Run), string(was.Parent), 1), was.Parent // as for the parent's dead letter
	case q.dead != nil:
		return hostsUnknown(r)
	}
	return nil
}

// limitHosts limits a requeue or a replay to the hosts that are left of its due time. One of a run
// that has succeeded everywhere is no repair, and has the hosts of the original request.
func (s *Mutator) limitHosts(ctx context.Context, q *draft) error {
	r := &q.request
	if !q.each || q.again {
		return nil
	}
	hosts, err := s.hostsOf(ctx, q)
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
		return &admin.RerunError{Run: r.Run, Reason: "its due time is still running on some hosts; wait for that run, or cancel it"}
	case len(left.ToRepeat()) == 0:
		return &admin.RerunError{Run: r.Run, Reason: "its due time has succeeded on all hosts that the job still has; a backfill runs it on all of them again"}
	default:
		r.Hosts = left.ToRepeat()
	}
	return nil
}
