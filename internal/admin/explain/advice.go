package explain

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/advice"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// adviceFacts are what Advice must know besides the chain, so that its commands are not refused.
type adviceFacts struct {
	// requested says that the held run is no due time, and lost that it was lost by a need.
	requested, lost bool
	// The rest is about the cause. period has its due times that are in the way; it is zero if its job has none.
	period run.Range
	// sources are the jobs whose due times it has, from the one with the schedule to its own.
	sources []string
	// outputs are those that its job declares, and lacking those that its success does not have.
	outputs, lacking []string
	// settled says that its dead letter is not open, and manual that it was requested.
	settled, manual bool
	// paused says that its job is paused.
	paused bool
	// objection says why the planner would run nothing for the first remedy.
	objection advice.Advice
	// origins are the jobs with which a run of its pipeline must begin.
	origins []string
	// fork is the first job of the chain that is blocked by several of its needs, or "". forkSince is the earliest due time
	// that is in the way of those which the chain does not follow.
	fork      string
	forkSince time.Time
	// hostsGone says that the hosts on which it has failed were removed, so that nothing can run it again.
	hostsGone bool
}

// gather reads what Advice must know so that the commands which it suggests are not refused: the definitions of the jobs,
// and whether somebody has already repeated the held run or its cause. cause is the run of the last blocker, or nil.
func (c *Chain) gather(ctx context.Context, from Source, held, cause *ledger.Run) (err error) {
	f, last := &c.facts, &c.Blockers[len(c.Blockers)-1]
	f.requested = held.Trigger == run.TriggerManual
	if held.Ended() {
		if c.Repeat, _, err = repeatOf(ctx, from, c.Job, c.Due, held.EndedAt); err != nil {
			return err
		}
		f.lost = held.LostToNeeds() && !f.requested && held.DiscardedAt.IsZero()
	}
	if last.Job == "" || last.Result == run.ResultPending && !c.skipped() && last.Failure == nil {
		return nil
	}
	statuses, err := from.Jobs(ctx, jobs.Filter{Names: []string{c.Job, last.Job}, WithLinked: true})
	if err != nil {
		return err
	}
	c.gatherDefinitions(statuses)
	if err := c.includeOwnPast(ctx, from, statuses); err != nil {
		return err
	}
	if cause != nil {
		f.settled, f.manual = !cause.DiscardedAt.IsZero(), cause.Trigger == run.TriggerManual
		if f.hostsGone, err = hostsGone(ctx, from, cause); err != nil {
			return err
		}
	}
	due := cmp.Or(last.Due, f.period.To)
	if due.IsZero() || last.Result == run.ResultPending || last.Result == run.ResultSucceeded {
		return nil
	}
	var outputs map[string]string
	if last.Repeat, outputs, err = repeatOf(ctx, from, last.Job, due, last.failedAt()); last.Repeat != nil && last.Repeat.Succeeded {
		f.lacking = slices.DeleteFunc(slices.Clone(f.outputs), func(name string) bool { _, ok := outputs[name]; return ok })
	}
	return err
}

// hostsGone reports whether r has only failed on hosts that its job no longer has. A requeue
// could then run nowhere, so the advice is to mark the run as succeeded.
func hostsGone(ctx context.Context, from Source, r *ledger.Run) (bool, error) {
	results := r.HostResults
	if results == nil || results.Failed.Count == 0 || results.Succeeded+len(results.Failed.Names) < results.Total() {
		return false, nil
	}
	j, err := from.Job(ctx, r.Job)
	if errors.As(err, new(*jobs.NotFoundError)) {
		return false, nil
	}
	hosts := j.Job.Hosts
	if inspector, ok := from.(stateReader); ok && err == nil && len(hosts) == 0 {
		var states jobs.JobStates
		states, err = inspector.JobStates(ctx, jobs.Filter{Names: []string{r.Job}})
		if len(states.Jobs) > 0 {
			hosts = (&jobstate.Roster{Hosts: states.Jobs[0].Hosts}).Expected()
		}
	}
	return len(hosts) > 0 && !slices.ContainsFunc(results.Failed.Names, func(host string) bool { return slices.Contains(hosts, host) }), err
}

// includeOwnPast widens the period that the advice backfills, if the cause has no known result and its job has
// depends_on_past. The period then begins after the last success, because the due times in between would block the backfill.
func (c *Chain) includeOwnPast(ctx context.Context, from Source, statuses []jobs.JobStatus) error {
	f, last := &c.facts, &c.Blockers[len(c.Blockers)-1]
	i := slices.IndexFunc(statuses, func(j jobs.JobStatus) bool { return j.Job.Job.Name == last.Job && j.Job.Job.DependsOnPast })
	if i < 0 || last.Result != run.ResultUnknown {
		return nil
	}
	list, err := from.Runs(ctx, runs.Filter{Job: last.Job, States: []run.State{run.StateSucceeded}, Limit: 1})
	if len(list.Runs) > 0 {
		if next := dueTimesAmong(&statuses[i], jobs.GraphOf(statuses)).Next(list.Runs[0].Due); !next.IsZero() && !next.After(f.period.To) {
			f.period.From = next
		}
	}
	return err
}

// gatherDefinitions fills in the facts for Advice that follow from the definitions: the outputs of the job that causes the
// wait, the jobs whose schedule it follows, and which of its due times are in the way. statuses is sorted by name.
func (c *Chain) gatherDefinitions(statuses []jobs.JobStatus) {
	find := func(name string) *jobs.JobStatus {
		if i, ok := slices.BinarySearchFunc(statuses, name, func(j jobs.JobStatus, name string) int { return cmp.Compare(j.Job.Job.Name, name) }); ok {
			return &statuses[i]
		}
		return &jobs.JobStatus{}
	}
	f, last := &c.facts, &c.Blockers[len(c.Blockers)-1]
	cause := find(last.Job)
	f.outputs, f.paused = cause.Job.Job.Outputs, cause.Paused
	for j := &cause.Job.Job; j.Name != "" && !slices.Contains(f.sources, j.Name); j = &find(j.Follows()).Job.Job {
		f.sources = slices.Insert(f.sources, 0, j.Name)
	}
	f.origins = originsOf(c.Job, last.Job, find)
	graph := jobs.GraphOf(statuses)
	times := dueTimesAmong(cause, graph)
	if times.Schedule == nil {
		return
	}
	name, due := c.dependant(len(c.Blockers) - 1)
	if name == last.Job || !times.Has(due) {
		due = times.Previous(due)
	}
	f.period = run.Range{From: cmp.Or(last.Due, due), To: cmp.Or(last.Due, due)}
	for i := range c.Blockers {
		name, due := c.dependant(i)
		all := slices.ContainsFunc(find(name).Job.Job.Needs, func(n job.Need) bool { return n.Job == c.Blockers[i].Job && n.Match == job.MatchAll })
		if previous := dueTimesAmong(find(name), graph).Previous(due); all && !previous.IsZero() {
			if first := times.Next(previous); !first.IsZero() && first.Before(f.period.From) {
				f.period.From = first
			}
		}
	}
}

// originsOf returns the jobs at which a requested run must begin so that the held job gets all its inputs again: the
// topmost jobs without a schedule above the held job and the cause. find looks up a job by its name.
func originsOf(held, cause string, find func(string) *jobs.JobStatus) (origins []string) {
	found := slices.Compact([]string{held, cause})
	for i := 0; i < len(found); i++ {
		first := found[i] != held || held == cause
		for _, need := range find(found[i]).Job.Job.Needs {
			above := find(need.Job)
			hasDueTimes := above.Job.Job.Schedule != "" || above.Inherited != nil
			if above.Job.Job.Name == "" || hasDueTimes {
				continue
			}
			if first = false; !slices.Contains(found, need.Job) {
				found = append(found, need.Job)
			}
		}
		if first {
			origins = append(origins, found[i])
		}
	}
	return origins
}

// dueTimesAmong returns the due times of j, which may be those of a job in the graph that it follows. An invalid job has
// none. If a followed job is hidden from the reader, the result lacks the calendars from there on.
func dueTimesAmong(j *jobs.JobStatus, jobs *job.Graph) (times past.DueTimes) {
	c := job.NewCompiler().Among(jobs.Job)
	times.Schedule, times.Except, _ = c.DueTimes(&j.Job.Job)
	if times.Schedule == nil && j.Inherited != nil {
		times.Schedule, times.Except, _ = c.Inherit(&j.Job.Job, *j.Inherited, nil)
	}
	return times.With(j.Past(), c)
}

// repeatOf looks for another run of a job's due time, so that the advice does not suggest repeating it twice.
// It returns an unfinished one, or else the latest success with its outputs, or nil. A success only counts if it came after
// the given time: a failed recomputation is not made up for by the run whose result it was meant to replace.
func repeatOf(ctx context.Context, from Source, name string, due, after time.Time) (found *Repeat, outputs map[string]string, err error) {
	list, err := from.Runs(ctx, runs.Filter{Job: name, Since: due})
	for i := range list.Runs {
		switch r := &list.Runs[i]; {
		case !r.Due.Equal(due), r.OtherParams, r.Orphaned:
		case !r.Ended():
			return &Repeat{Run: r.ID}, nil, err
		case hasSucceeded(r) && resultAt(r).After(after):
			found, outputs, after = &Repeat{Run: r.ID, Succeeded: true}, r.Outputs(), resultAt(r)
		}
	}
	if errors.As(err, new(*jobs.NotFoundError)) {
		err = nil
	}
	return found, outputs, err
}

// failedAt returns when the upstream run has failed or was skipped, or zero if it has not or that is unknown.
func (b *Blocker) failedAt() time.Time {
	switch {
	case b.Result != run.ResultFailed && b.Result != run.ResultSkipped:
		return time.Time{}
	case b.EndedAt.IsZero() && b.Failure != nil:
		return b.Failure.At
	}
	return b.EndedAt
}

// skipped reports whether a run of the chain was already skipped because of its dependency.
// Fixing the cause then no longer starts it, and it must be repaired too.
func (c *Chain) skipped() bool {
	return slices.ContainsFunc(c.Blockers, func(b Blocker) bool { return b.Skip != "" })
}

// Advice returns what a user can do about the chain, as sentences with commands. They are
// alternatives, unless they begin with "then".
func (c *Chain) Advice() []advice.Advice {
	switch {
	case len(c.Blockers) == 0:
		return nil
	case len(c.Cycle) > 0:
		return only("remove one of these dependencies from needs. Until then, the runs are skipped after needs_timeout")
	case c.Repeat != nil:
		return only("%s", c.Repeat.words("there is nothing to do: this run"))
	}
	all := c.remedies(&c.Blockers[len(c.Blockers)-1])
	if c.facts.objection.Text != "" {
		all[0] = c.facts.objection
	}
	if c.facts.lost {
		all = append(all, advice.Format(`"%s" dismisses the skipped runs without running them`, advice.Dismiss{Job: c.Job}))
	} else if first := &c.Blockers[0]; first.Skip == "" && first.Blocked {
		all = append(all, advice.Format(`"%s" cancels the waiting run`, advice.Cancel{Run: string(c.Run)}))
	}
	return all
}

// only returns a list with a single piece of advice, formatted like advice.Format.
func only(format string, args ...any) []advice.Advice {
	return []advice.Advice{advice.Format(format, args...)}
}

// remedies returns the alternative ways to make the held run start, the best first, or nil if
// there is nothing to do. b is the dependency at the root of the wait.
func (c *Chain) remedies(b *Blocker) []advice.Advice {
	f := &c.facts
	switch {
	case c.Cut:
		return only(`"%s" follows the chain further`, advice.Explain{Run: string(b.Run)})
	case b.Job == "", b.Result == run.ResultNotDue, b.Skip == run.ReasonUpstreamSucceeded, c.Blockers[0].Skip != "" && !f.lost && !f.requested:
		return nil
	case b.Skip == run.ReasonMissingOutput:
		return only("make %s write its outputs before it can fail, or write ${NAME:-} where the command can do without the value", b.Job)
	case b.Result == run.ResultNoJob:
		return only("create %s, or remove it from needs", b.Job)
	case b.Result == run.ResultRefused:
		return only("make some dependants of %s depend on an intermediate job", b.Job)
	case !c.skipped() && (b.Result == run.ResultPending || b.Result == "" || b.Repeat != nil && !b.Repeat.Succeeded):
		return nil // it is under way
	case f.hostsGone && b.Repeat == nil && c.skipped():
		return []advice.Advice{c.mark(b), c.thenRepair(b)}
	case f.hostsGone && b.Repeat == nil:
		return []advice.Advice{c.mark(b)}
	case !c.skipped() && b.Result == run.ResultFailed && b.Run != "":
		return c.releases(b)
	case f.period.To.IsZero() || f.manual || f.requested && c.skipped():
		return []advice.Advice{advise(c.runSpec(b), "runs it together with the jobs that need it")}
	}
	return c.reruns(b)
}

// releases returns the remedies for a failed run b while all its dependants still wait:
// repair the period, requeue the run, or mark it as succeeded.
func (c *Chain) releases(b *Blocker) (all []advice.Advice) {
	f := &c.facts
	if !f.manual && !f.period.To.IsZero() {
		all = append(all, c.repair(b))
	}
	requeue := advice.Requeue{Run: string(b.Run), Again: f.settled}
	return append(all, advice.Format(`"%s" runs %s again, and the chain continues after its success`, requeue, b.Job), c.mark(b))
}

// mark returns the advice to mark the failed run b as succeeded, so that its dependants go on without it.
func (c *Chain) mark(b *Blocker) advice.Advice {
	return advice.Format(`"%s" lets the chain continue without it`, advice.MarkSucceeded{Run: string(b.Run), Outputs: c.facts.outputs})
}

// reruns returns the remedies that run due times of b's job again. That is a repair if possible, and a
// backfill for due times that have succeeded or are unknown, which a repair leaves out.
func (c *Chain) reruns(b *Blocker) []advice.Advice {
	backfill, does := c.backfillSpec(b)
	leavesCauseOut := c.facts.paused && !slices.Contains(c.repairSpec(b).Jobs, b.Job) && b.Repeat == nil
	if does == "" && leavesCauseOut {
		resume := advice.Format(`"%s" resumes the job, because a repair leaves out paused jobs`, advice.Resume{Job: b.Job})
		return []advice.Advice{resume, c.thenRepair(b)}
	}
	if does == "" {
		return []advice.Advice{c.repair(b)}
	}
	all := []advice.Advice{advise(backfill, does)}
	if c.skipped() {
		all = append(all, c.thenRepair(b))
	}
	return all
}

// repair returns the advice to start a repair, which runs the failed and skipped due times of the chain again.
func (c *Chain) repair(b *Blocker) advice.Advice {
	return advise(c.repairSpec(b), "reruns what failed or was skipped, in dependency order")
}

// thenRepair returns the advice to repair as a second step, for runs that were skipped
// and do not start by themselves once the cause is fixed.
func (c *Chain) thenRepair(b *Blocker) advice.Advice { return advice.Format("then %s", c.repair(b)) }
