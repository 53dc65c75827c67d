package diagnosis

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/advice"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// Facts are what Check judges.
type Facts struct {
	Now     time.Time
	Members member.Roster
	// Kafka is the result of topicadmin.Admin.Blockers.
	Kafka []topicadmin.Finding
	// Jobs are the jobs that the caller may see. Those that are fine may be left out.
	Jobs []Job
	// Graph has the jobs that the caller may see, or at least those that have needs or are needed. If
	// it is nil, needs are not checked.
	Graph *job.Graph
	// Delivery is nil if it is not known. Notices are then not checked.
	Delivery *Delivery
	// Standby is nil unless the Kafka is known to be passive.
	Standby *Standby
	// Limited says that the caller has a scope. The findings then name no files, and only the
	// clusters of Jobs.
	Limited bool
	// Filtered says that the caller has chosen to see only some jobs. That hides other clusters, but no details.
	Filtered bool
	// RunsOmitted says that Jobs lacks some jobs that have running attempts.
	RunsOmitted bool
	// WantStandby makes it a problem that there is only one scheduler.
	WantStandby bool
	// MembersUnknown and JobsUnknown say that those could not be read. Check leaves out the
	// checks that need them, instead of calling them passed.
	MembersUnknown, JobsUnknown bool

	// Actions is filled in by Check, with the actions that its remedies advise.
	Actions advice.Index
}

// Job contains the facts about a job.
type Job struct {
	Name, Cluster string
	Need          member.Need
	Paused        bool
	// Retries says that a run can have a second attempt.
	Retries bool
	// Aside is the reason why the job is set aside, or empty.
	Aside string
	// Late says that a dispatched run is overdue.
	Late bool
	// Blocked says that needs block a run or have lost a due time. A status lists such jobs itself, and leaves it unset.
	Blocked bool
	// Running has its started attempts, and Next is the dispatched one that should start first.
	Running []Attempt
	Next    Attempt
	// Heavy says that its class is heavy.
	Heavy bool
	// Hosts are those of a job with each. Lock is the name of its lock, and Starved is as in its state.
	Hosts   []jobstate.Host
	Lock    string
	Starved bool
	Unknown []UnknownRun
	// Each says that it runs on every worker that matches, or on those of OnlyHosts.
	Each      bool
	OnlyHosts []string
	// Targets are its NeededTargets.
	Targets []string
}

// JobOf returns the facts about a job that follow from its definition, such as which
// workers it needs. The caller adds those about its runs.
func JobOf(j *job.Job, paused bool) Job {
	return Job{
		Name: j.Name, Cluster: j.Cluster, Need: member.NeedOfJob(j), Paused: paused, Lock: j.Lock, Each: j.Each != "", OnlyHosts: j.Hosts,
		Retries: j.Retries > 0 || j.OnLost == job.LostRetry, Heavy: j.Class == job.ClassHeavy, Targets: NeededTargets(j),
	}
}

// schedulerSilent is the age of its last heartbeat at which a scheduler counts as missing. The
// roster would call the last scheduler live for a minute, since no other one counts the time.
const schedulerSilent = 15 * time.Second

// Names of checks.
const (
	unservedCheck = "a worker for each job"
	slotsCheck    = "free slots"
	asideCheck    = "jobs set aside"
	needsCheck    = "needs"
	outputCheck   = "output of runs"
)

// ReachableCheck is the check that fails if a server gets no answer from Kafka.
const ReachableCheck = "Kafka"

// namedJobs is how many jobs a finding names.
const namedJobs = 3

// Check judges the facts, and returns a finding for each problem, causes before their effects. A check that has passed gets
// a finding without a problem, so that `belfry doctor` can list it. Checks whose facts are unknown are left out.
func Check(f *Facts) []topicadmin.Finding {
	findings := slices.Clone(f.Kafka)
	if f.ExplainsMark() {
		findings = slices.DeleteFunc(findings, func(one topicadmin.Finding) bool { return one.Check == topicadmin.PassiveCheck })
	}
	active := f.Standby == nil
	members, jobs := !f.MembersUnknown, !f.JobsUnknown
	withoutOutput := checkDeniedOutput(f)
	onHosts := slices.Concat(checkHosts(f), checkUnknownRuns(f), f.byProblem(f.failedHosts), f.byProblem((*Job).starvation))
	for _, c := range []struct {
		name     string
		known    bool
		problems []problem
	}{
		{topicadmin.PassiveCheck, f.ExplainsMark(), checkStandby(f)},
		{"schedulers and workers", members && active, checkLiveSchedulers(f)},
		{"shards", members && active, checkShards(f)},
		{ClockWaitCheck, members && checkClockWaits(f) != nil, checkClockWaits(f)},
		{"job files", members, checkJobFiles(f)},
		{"clusters", members, append(checkClosedAccess(f), checkDeniedWorkers(f)...)},
		{"timers", members && checkTimers(f) != nil, checkTimers(f)},
		{partitionsCheck, members, checkPartitions(f)},
		{ExecutorsCheck, members, checkExecutors(f)},
		{PartsCheck, members && checkParts(f) != nil, checkParts(f)},
		{MemoryCheck, members && checkMemory(f) != nil, checkMemory(f)},
		{outputCheck, members && len(withoutOutput) > 0, withoutOutput},
		{unservedCheck, members && jobs && active, checkUnservedClusters(f)},
		{expectedCheck, jobs && len(onHosts) > 0, onHosts},
		{slotsCheck, members && jobs && !f.kafkaDelaysRuns(), checkOverdueRuns(f)},
		{SharesCheck, members && checkShares(f) != nil, checkShares(f)},
		{DaemonsCheck, members && checkDaemons(f) != nil, checkDaemons(f)},
		{asideCheck, jobs, checkJobsSetAside(f)},
		{needsCheck, jobs && f.Graph != nil, append(checkNeeds(f), checkBlockedJobs(f)...)},
	} {
		if !c.known {
			continue
		}
		if len(c.problems) == 0 {
			findings = append(findings, topicadmin.Finding{Check: c.name})
		}
		for _, p := range c.problems {
			findings = append(findings, topicadmin.Finding{Check: c.name, Problem: p.what, Remedy: p.remedy})
		}
	}
	return append(findings, f.Notices()...)
}

// kafkaDelaysRuns reports whether Kafka refuses writes or has an unavailable queue. Runs are then overdue
// however many slots there are, so the check of slots would blame the wrong thing.
func (f *Facts) kafkaDelaysRuns() bool {
	return slices.ContainsFunc(f.Kafka, func(one topicadmin.Finding) bool {
		aboutWrites := one.Check == topicadmin.WritesCheck || one.Check == topicadmin.QueuesCheck
		return aboutWrites && one.Problem != "" && !one.IsUnchecked()
	})
}

// Title returns the heading under which people see a problem that the named check has found.
// Programs get the name of the check itself, which stays the same.
func Title(check string) string {
	switch check {
	case unservedCheck:
		return "jobs without a worker"
	case partitionsCheck:
		return "workers without a queue partition"
	case slotsCheck:
		return "overdue runs"
	case asideCheck:
		return "jobs stopped by an error"
	case needsCheck:
		return "dependencies"
	}
	return check
}

// problem is what is wrong and what to do about it. The zero value means that nothing is wrong.
type problem struct{ what, remedy string }

// advise returns the text of a remedy, formatted like advice.Format. It keeps the commands
// in it in f.Actions, so that a page can offer them as buttons.
func (f *Facts) advise(format string, args ...any) string {
	remedy := advice.Format(format, args...)
	f.Actions.Add(remedy)
	return remedy.Text
}

// live returns the live members with a role.
func (f *Facts) live(role member.Role) []member.Listed {
	return slices.DeleteFunc(slices.Clone(f.Members.Members), func(m member.Listed) bool {
		return m.Role != role || m.Status != member.StatusLive
	})
}

// workers returns the live workers by cluster.
func (f *Facts) workers() map[string][]*member.Heartbeat {
	all := map[string][]*member.Heartbeat{}
	for _, w := range f.live(member.RoleWorker) {
		all[w.Cluster] = append(all[w.Cluster], &w.Heartbeat)
	}
	return all
}

// checkLiveSchedulers returns a problem if no scheduler or no worker is alive, or if there is
// only one scheduler although the caller wants a spare one.
func checkLiveSchedulers(f *Facts) []problem {
	const start = "start one with \"belfry scheduler\"; see docs/runbooks/NoScheduler.md"
	schedulers := f.live(member.RoleScheduler)
	switch {
	case len(schedulers) == 0:
		return []problem{{"there is no live scheduler", start}}
	case !slices.ContainsFunc(schedulers, func(m member.Listed) bool { return f.Now.Sub(m.HeardAt()) < schedulerSilent }):
		return []problem{{fmt.Sprintf("no scheduler has sent a heartbeat for %s", schedulerSilent), start}}
	case len(f.live(member.RoleWorker))+len(f.Members.Drained) == 0:
		return []problem{{"there is no live worker", f.startWorker("")}}
	case len(schedulers) == 1 && f.WantStandby:
		return []problem{{"there is only one scheduler, so jobs will stop running if its host fails", "start a second scheduler on another host"}}
	}
	return nil
}

// checkShards returns a problem if some shards have no scheduler as their owner, so that their jobs are not scheduled.
func checkShards(f *Facts) []problem {
	if len(f.Members.Unowned) == 0 {
		return nil
	}
	return []problem{{fmt.Sprintf("some jobs are not being scheduled: no scheduler owns %d of the shards (groups of jobs)", len(f.Members.Unowned)), "check the schedulers with \"belfry members\"; see docs/runbooks/ShardsWithoutOwner.md"}}
}

// checkJobFiles returns a problem for each scheduler that cannot apply the job files which it
// watches. A caller with a scope gets one problem without names of files.
func checkJobFiles(f *Facts) []problem {
	var all []problem
	for _, m := range f.live(member.RoleScheduler) {
		switch {
		case m.JobFiles == nil:
		case f.Limited:
			return []problem{{"some changes to job files are not applied", "ask an administrator to run belfry doctor"}}
		default:
			all = append(all, jobFilesProblem(&m.Heartbeat))
		}
	}
	return all
}

// jobFilesProblem puts into words why a scheduler does not apply its job files, as its
// heartbeat reports it, with the places of errors and the remedy.
func jobFilesProblem(b *member.Heartbeat) problem {
	files := b.JobFiles
	p := problem{remedy: fmt.Sprintf("belfry validate %s, on host %s; add --recursive if the scheduler has it", strings.ReplaceAll(files.Path, ", ", " "), b.Host)}
	why, effect := string(files.Reason), "the job files in %[1]s are not applied: %[3]s. Scheduler %[2]s keeps running the previous jobs"
	switch files.Reason {
	case member.FilesBroken:
		var places []string
		for _, e := range files.Errors {
			if e.Line > 0 {
				e.File += fmt.Sprintf(":%d:%d", e.Line, e.Column)
			}
			places = append(places, e.File)
		}
		if why = "there is an error in " + strings.Join(places, ", "); files.More > 0 {
			why += fmt.Sprintf(" and %d more files", files.More)
		}
		if files.Partial {
			effect = "some job files in %[1]s are not applied: %[3]s. Scheduler %[2]s keeps running their previous jobs, and does not remove any job"
		}
	case member.FilesUnreadable:
		why = "the path cannot be read, contains no job file or exceeds a limit"
		if files.Error != "" {
			why += " (" + files.Error + ")"
		}
	case member.FilesChanging:
		why, p.remedy = "the files keep changing", "stop the program that rewrites the files"
	case member.FilesOldMembers:
		why, p.remedy = "a job has fields that older schedulers or workers cannot read", "upgrade the schedulers and workers that are named in the log of "+b.ID
	case member.FilesUnwritten:
		why, p.remedy = "the jobs or their topics cannot be written to Kafka", "see the log of "+b.ID
	}
	p.what = fmt.Sprintf(effect, files.Path, b.ID, why)
	return p
}

// sees reports whether findings may name a cluster. A caller with a scope or a
// filter only learns of the clusters of its own jobs.
func (f *Facts) sees(cluster string) bool {
	return f.seesAllJobs() || slices.ContainsFunc(f.Jobs, func(j Job) bool { return j.Cluster == cluster })
}

// checkClosedAccess returns a problem for each cluster to whose queue a scheduler cannot write, as
// when it lacks a right in Kafka. The runs of that cluster wait.
func checkClosedAccess(f *Facts) []problem {
	var all []problem
	for _, c := range f.Members.Closed {
		p := problem{fmt.Sprintf("runs of %s wait: %s", c.Cluster, c.Why), "grant the rights that belfry acls scheduler prints"}
		if !slices.Contains(all, p) && f.sees(c.Cluster) {
			all = append(all, p)
		}
	}
	return all
}

// checkDeniedWorkers returns a problem for each cluster with workers that look
// alive, but that Kafka does not allow to claim runs.
func checkDeniedWorkers(f *Facts) []problem {
	return f.ofWorkers(func(w *member.Listed) bool { return w.ClaimsDenied },
		"Kafka denies access to these workers of cluster %s, so they cannot start runs",
		`grant the rights that "belfry acls worker" prints. The workers' logs have Kafka's error`)
}

// checkDeniedOutput returns a problem for each cluster with workers that run jobs,
// but that Kafka does not allow to store their output.
func checkDeniedOutput(f *Facts) []problem {
	return f.ofWorkers(func(w *member.Listed) bool { return w.OutputDenied },
		"the logs of runs are incomplete, because Kafka does not let these workers of cluster %s write output",
		`grant the rights that "belfry acls worker" prints. This clears when the worker next writes output`)
}

// ofWorkers returns one problem for each cluster that has affected live workers, followed
// by their first names. what is a format for the cluster's name.
func (f *Facts) ofWorkers(affected func(*member.Listed) bool, what, remedy string) []problem {
	names := map[problem][]string{}
	for _, w := range f.live(member.RoleWorker) {
		if affected(&w) && f.sees(w.Cluster) {
			p := problem{fmt.Sprintf(what, w.Cluster), remedy}
			names[p] = append(names[p], w.ID)
		}
	}
	return withNames(names)
}

// checkUnservedClusters returns the problems of jobs that no live worker can run, such as for a missing label, grouped
// by cause. Paused jobs and those that wait for a drained worker are no problem.
func checkUnservedClusters(f *Facts) []problem {
	workers := f.workers()
	return f.byProblem(func(j *Job) problem {
		switch {
		case j.Paused, f.waitsForDrained(workers[j.Cluster], j):
			return problem{}
		case j.lostItsHosts():
			return problem{"all hosts of these jobs were removed, so they cannot run", "change their hosts in the job file, or delete them"}
		case len(workers[j.Cluster]) == 0:
			return problem{"cluster " + j.Cluster + " has no live worker, so these jobs wait", f.startWorker(j.Cluster)}
		}
		switch m, queue := mismatch(workers[j.Cluster], j); {
		case m == nil:
			return f.hostsWithoutPartition(workers[j.Cluster], j)
		case m.Reason == run.ReasonNoWorker:
			return problem{"the only workers of cluster " + j.Cluster + " that can run these jobs are shutting down", "start them again when they have stopped"}
		case m.Reason == run.ReasonNoPartition:
			return problem{"the matching workers of cluster " + j.Cluster + " are not assigned a partition of the queue " + string(queue) + ", so these jobs wait", m.Remedy}
		default:
			return problem{fmt.Sprintf("no worker of cluster %s %s, which these jobs need", j.Cluster, m.Lack), m.Remedy}
		}
	})
}

// checkJobsSetAside returns the problems of jobs that their scheduler has stopped because of an error, grouped by that error.
func checkJobsSetAside(f *Facts) []problem {
	return f.byProblem(func(j *Job) problem {
		if j.Aside == "" {
			return problem{}
		}
		return problem{"these jobs are stopped by an error (" + run.Words(j.Aside) + ")", "belfry explain JOB; see docs/jobs/troubleshooting.md"}
	})
}

// byProblem asks judge for the problem of each job, and returns each different problem once, followed by the
// names of its first jobs. So one cause gives one line, however many jobs it affects.
func (f *Facts) byProblem(judge func(*Job) problem) []problem {
	jobs := map[problem][]string{}
	for i := range f.Jobs {
		if p := judge(&f.Jobs[i]); p.what != "" {
			jobs[p] = append(jobs[p], f.Jobs[i].Name)
		}
	}
	return withNames(jobs)
}

// withNames returns the problems sorted by their text, each followed by the first names of the jobs or workers that have it.
func withNames(names map[problem][]string) []problem {
	all := slices.SortedFunc(maps.Keys(names), func(a, b problem) int { return strings.Compare(a.what, b.what) })
	for i, p := range all {
		all[i].what += ": " + firstNames(slices.Compact(slices.Sorted(slices.Values(names[p]))))
	}
	return all
}

// firstNames joins the first three names, and adds "and more" if there are others, so that a finding stays one line.
func firstNames(names []string) string {
	if len(names) > namedJobs {
		return strings.Join(names[:namedJobs], ", ") + " and more"
	}
	return strings.Join(names, ", ")
}

// seesAllJobs reports whether the caller has neither a scope nor a filter.
// Only then does a job that the facts lack not exist.
func (f *Facts) seesAllJobs() bool { return !f.Limited && !f.Filtered }
