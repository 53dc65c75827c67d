package diagnosis

import (
	"fmt"
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// NoticesCheck is the name of the check of Notices.
const NoticesCheck = "notices"

// Delivery describes the servers that deliver notices.
type Delivery struct {
	// Servers is their number. One that starts, or is of an earlier release, has no report.
	Servers int
	Reports []run.DeliveryReport
}

// NeededTargets returns the targets of notices that servers must define for j. A job that is paused in
// its definition needs none, because it may be waiting for them to be set up.
func NeededTargets(j *job.Job) []string {
	if j.Paused {
		return nil
	}
	return j.Targets()
}

// Notices returns the findings about what keeps notices from arriving, such as a missing server or
// target. It needs only Delivery, Limited, and the names and targets of Jobs.
func (f *Facts) Notices() (findings []topicadmin.Finding) {
	if f.Delivery == nil {
		return nil
	}
	jobsOf := map[string][]string{} // by target
	for i := range f.Jobs {
		for _, target := range f.Jobs[i].Targets {
			jobsOf[target] = append(jobsOf[target], f.Jobs[i].Name)
		}
	}
	var all []problem
	if f.Delivery.Servers == 0 && len(jobsOf) > 0 {
		all = withNames(map[problem][]string{{
			"no server is set up to send notices, so nothing is sent to the targets (" + firstNames(slices.Sorted(maps.Keys(jobsOf))) + ") of these jobs",
			"define the targets in " + run.DefaultTargetsFile + " next to your job files, or pass --notices FILE to \"belfry up\" or \"belfry server\"; see docs/jobs/notices.md. " +
				"If you have done that, check the server's log, and that it has the Kafka rights that \"belfry acls server\" prints",
		}: slices.Concat(slices.Collect(maps.Values(jobsOf))...)})
	}
	for i := range f.Delivery.Reports {
		all = append(all, f.undelivered(&f.Delivery.Reports[i], jobsOf)...)
	}
	for _, p := range all {
		findings = append(findings, topicadmin.Finding{Check: NoticesCheck, Problem: p.what, Remedy: p.remedy})
	}
	if len(findings) == 0 && len(f.Delivery.Reports) > 0 {
		return []topicadmin.Finding{{Check: NoticesCheck}}
	}
	return findings
}

// undelivered returns the problems in one server's report about notices: a broken file, a missing right, and targets that
// fail or are not defined. A target's answer can quote the notice of any job, so a caller with a scope does not get it.
func (f *Facts) undelivered(r *run.DeliveryReport, jobsOf map[string][]string) (all []problem) {
	const askAdmin, reloaded = "ask an administrator to run belfry doctor", "; the change applies without a restart"
	server := fmt.Sprintf("server %q", r.Server)
	if r.FileError != "" && !f.Limited {
		if len(r.Targets) == 0 { // the file may well have those that the jobs name
			return []problem{{server + " has no notice targets: " + r.FileError, "correct " + r.File + reloaded}}
		}
		all = append(all, problem{server + " keeps its previous notice targets: " + r.FileError, "correct " + r.File + reloaded})
	}
	if r.WriteDenied && !f.Limited {
		all = append(all, problem{
			server + " may not write to the topic of notices, so it cannot record deliveries or report hosts that are down",
			`grant the rights that "belfry acls server" prints`,
		})
	}
	for _, name := range slices.Sorted(maps.Keys(r.Targets)) {
		what := fmt.Sprintf("%s cannot send notices to the target %q", server, name)
		switch why := r.Targets[name]; {
		case why == "":
		case !f.Limited:
			all = append(all, problem{what + ": " + why, "correct " + r.File + reloaded + ". If the fault was in the receiving service, clear this problem by sending a test notice from the Notices page"})
		case jobsOf[name] != nil:
			all = append(all, problem{what, askAdmin})
		}
	}
	missing := map[problem][]string{}
	for name, jobs := range jobsOf {
		if _, ok := r.Targets[name]; ok {
			continue
		}
		p := problem{fmt.Sprintf("the notice target %q is not defined on %s, so no notices are sent for these jobs", name, server), askAdmin}
		if !f.Limited {
			p.remedy = "correct the name in the jobs' \"notify\" field, or add the target to " + r.File + reloaded
		}
		missing[p] = jobs
	}
	return append(all, withNames(missing)...)
}
