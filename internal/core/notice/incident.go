package notice

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// incidentKind returns the kind of incident that an occasion belongs to. failed, failing and a pause after failures
// share one. Each other occasion has its own.
func incidentKind(when job.When) job.When {
	if when == job.WhenFailed || when == run.WhenPaused {
		return job.WhenFailing
	}
	return when
}

// incidentOf returns the open incident that an occasion belongs to, or nil.
func (j Job) incidentOf(when job.When) *jobstate.Incident {
	return j.State.Watch.FindIncident(incidentKind(when))
}

// subject names the run or the deadline that c is about. It is empty if all notices of an incident
// report the same problem, as those of failures do.
func subject(c *health.Condition) string {
	switch c.When { //nolint:exhaustive // the others have no subject
	case job.WhenLate:
		return cmp.Or(string(c.Run), health.KeyOf(c.Due)) // waiting timers have no run
	case job.WhenLong, run.WhenUnknown:
		return string(c.Run) + " " + strconv.Itoa(c.Attempt)
	case job.WhenSkipped:
		return health.KeyOf(c.Since)
	case job.WhenNoSuccess, job.WhenNotDone:
		return health.KeyOf(c.Until)
	}
	return ""
}

// recordTold records that targets were told of c, and returns the ID of the incident. It opens the incident if there is
// none of that kind.
func (s *sender) recordTold(c *health.Condition, targets []string) string {
	const mostTargets = job.MaxNotify * job.MaxTargets // edits can add more than a record holds
	w, kind := s.State.Watch, incidentKind(c.When)
	if w.FindIncident(kind) == nil {
		id := run.NoticeID("incident", s.State.Job, string(kind), strconv.FormatInt(s.now.UnixNano(), 10))
		w.Open = append(w.Open, jobstate.Incident{ID: id, When: kind, Since: s.now.UTC()})
	}
	open := w.FindIncident(kind)
	if about := subject(c); about != "" && len(targets) > 0 {
		sent := jobstate.SentNotice{About: about, LateAfter: lateAfter(c), To: lastOf(jobstate.Union(sentTo(open, c), targets), mostTargets)}
		replaced := func(old jobstate.SentNotice) bool { return old.About == about && old.LateAfter == sent.LateAfter }
		open.Sent = slices.DeleteFunc(slices.Clone(open.Sent), replaced)
		open.Sent = append(withRoom(open.Sent, c.When), sent)
	}
	open.To = lastOf(jobstate.Union(slices.Clone(open.To), targets), mostTargets)
	return open.ID
}

// withRoom makes room for one more entry in an incident's list of sent notices, by dropping the oldest if the list is
// full. It keeps the notice about the latest backlog of timers, which the late runs of those timers would soon push
// out.
func withRoom(sent []jobstate.SentNotice, when job.When) []jobstate.SentNotice {
	if len(sent) < jobstate.MaxSent {
		return sent
	}
	backlog := ""
	for _, old := range sent {
		if when == job.WhenLate && health.IsKeyOfInstant(old.About) {
			backlog = old.About
		}
	}
	drop := max(0, slices.IndexFunc(sent, func(old jobstate.SentNotice) bool { return old.About != backlog }))
	return slices.Delete(sent, drop, drop+1)
}

// lastOf returns the last n elements of all, or all of them if there are fewer.
func lastOf[T any](all []T, n int) []T { return all[max(0, len(all)-n):] }

// told returns the targets that have had any notice of the open incident that an occasion belongs to.
func (j Job) told(when job.When) []string {
	if open := j.incidentOf(when); open != nil {
		return open.To
	}
	return nil
}

// toldOf returns the targets that were told of c itself in the open incident. The incident's other targets may only
// know of yesterday's deadline, or of another run.
func (j Job) toldOf(c *health.Condition) []string {
	open := j.incidentOf(c.When)
	if open == nil || len(open.Sent) == 0 || c.Continues { // releases up to 0.7 record no subjects
		return j.told(c.When)
	}
	return sentTo(open, c)
}

// sentTo returns the targets that an incident lists for the run or the deadline that c is about. A notice for a longer
// late_after also counts for a shorter one.
func sentTo(open *jobstate.Incident, c *health.Condition) (targets []string) {
	about := subject(c)
	for _, sent := range open.Sent {
		if sent.About == about && sent.LateAfter >= lateAfter(c) {
			targets = jobstate.Union(targets, sent.To)
		}
	}
	return targets
}

// knowsWhoWasTold reports whether toldOf can be trusted to list all targets that were told of c. The success of another
// run closes an incident. Without this check, a run that hangs beside successful ones would be reported again after
// each of them.
func (j Job) knowsWhoWasTold(c *health.Condition) bool {
	if !c.Partial {
		return true
	}
	startedEarly := c.Due.Sub(c.Began) > jobstate.ClockTolerance // a clock was ahead, so each success seems older than it
	return c.Run != "" && c.Due.After(j.State.Watch.Success) && !startedEarly
}

// mayHaveForgotten reports whether the open incident's list of sent notices is full, so that older entries may have
// been dropped.
func (j Job) mayHaveForgotten(when job.When) bool {
	open := j.incidentOf(when)
	return open != nil && len(open.Sent) >= jobstate.MaxSent
}

// resolve adds the notice recovered, which ends incidents. success describes the run that has ended them. Only targets
// that were told of an incident get it. Those whose rules do not ask for recovered are listed in Resolve, so that a
// service such as PagerDuty still closes its incident.
func (s *sender) resolve(incidents []jobstate.Incident, success health.Condition) {
	if len(incidents) == 0 {
		return
	}
	success.When = job.WhenRecovered
	var told []string
	for i := range incidents {
		open := &incidents[i]
		success.Closes = append(success.Closes, open.ID)
		told = jobstate.Union(told, open.To)
		if success.Since.IsZero() || open.Since.Before(success.Since) {
			success.Since = open.Since
		}
	}
	missing, waiting := health.Missing(s.State, success.Since)
	success.Missing, success.MissingCut = missing[:min(len(missing), run.MaxMissing)], len(missing) > run.MaxMissing
	success.Blocks = waiting
	wanted := s.targetsOf(&success)
	for _, target := range told {
		if slices.Contains(wanted, target) {
			success.To = append(success.To, target)
		} else {
			success.Resolve = append(success.Resolve, target)
		}
	}
	if len(told) == 0 { // the job has been muted since the incidents began
		success.Muted = wanted
	}
	s.write(success)
}

// forgetWhoWasTold runs when the job is no longer failing. The targets of its failures then take them for resolved, so
// the dependants that these still block must send their own notices. They get the change with their next answers.
func (s *sender) forgetWhoWasTold() {
	for i := range s.State.Links.Results {
		e := &s.State.Links.Results[i]
		if e.Result == run.ResultPending || e.Failure == nil || len(e.Failure.Told) == 0 {
			continue
		}
		e.Failure = new(*e.Failure)
		e.Failure.Told = nil
		s.StateChanged = true
	}
}

// closeIncidents resolves all open incidents of a job that is deleted or has lost its notify rules. No later success
// would end them.
func (s *sender) closeIncidents() {
	w := s.State.Watch
	if w == nil || len(w.Open) == 0 || s.Def == nil {
		return
	}
	s.close(w.Open)
	w.Open = nil
}

// closeEarlyIncidents resolves the incidents about deadlines that only seemed to have passed because the clock was
// ahead. It has an effect once the clock has been corrected.
func (s *sender) closeEarlyIncidents() {
	w := s.State.Watch
	var early, others []jobstate.Incident
	for _, open := range w.Open {
		openedAhead := !w.Corrected.IsZero() && open.Since.Sub(s.now) > jobstate.ClockTolerance
		if openedAhead && isDeadline(open.When) && w.FindOverdue(open.When) == nil {
			early = append(early, open)
		} else {
			others = append(others, open)
		}
	}
	if len(early) > 0 {
		s.close(early)
		w.Open = others
	}
}

// closeHoldIncident resolves the incident late if it is only about holds that have lasted too long, and those have all
// ended. The job may not run for a month, so the incident cannot wait for a success. One that is also about a late run
// stays open.
func (s *sender) closeHoldIncident() {
	w := s.State.Watch
	open := w.FindIncident(job.WhenLate)
	reported := func(h jobstate.NamedHold) bool { return h.Late > 0 }
	if open == nil || len(open.Sent) == 0 || slices.ContainsFunc(s.State.Held, reported) {
		return
	}
	ofHold := subject(&health.Condition{Notice: run.Notice{When: job.WhenLate}}) // it has neither a run nor a due time
	if slices.ContainsFunc(open.Sent, func(sent jobstate.SentNotice) bool { return sent.About != ofHold }) {
		return
	}
	s.close([]jobstate.Incident{*open})
	w.Open = slices.DeleteFunc(slices.Clone(w.Open), func(in jobstate.Incident) bool { return in.When == job.WhenLate })
}

// isDeadline reports whether an occasion is a missed expect_success_within or done_by.
func isDeadline(when job.When) bool { return when == job.WhenNoSuccess || when == job.WhenNotDone }

// knowsOfDeadline reports whether c is a missed deadline that was already reported. After a clock that was ahead has
// been corrected, the job finds that deadline a second time.
func (j Job) knowsOfDeadline(c *health.Condition) bool {
	open := j.incidentOf(c.When)
	return j.State.Rewound() && isDeadline(c.When) && open != nil && len(sentTo(open, c)) > 0
}

// close adds a notice that ends incidents although no run has succeeded. It lists the targets in Resolve only, so that
// services such as PagerDuty close their incidents and nobody reads that the job has recovered.
func (s *sender) close(incidents []jobstate.Incident) {
	n := run.Notice{When: job.WhenRecovered}
	for i := range incidents {
		n.Closes = append(n.Closes, incidents[i].ID)
		n.Resolve = jobstate.Union(n.Resolve, incidents[i].To)
	}
	s.write(health.Condition{Notice: n, Key: "unwatched " + n.Closes[0]})
}
