package notice

import (
	"slices"
	"strconv"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// incidentKind returns the kind of incident that an occasion belongs to. All that follows from failures shares one.
func incidentKind(when job.When) job.When {
	if when == job.WhenFailed || when == run.WhenPaused {
		return job.WhenFailing
	}
	return when
}

// openIncident adds targets to the open incident for an occasion, or opens one. It returns its ID.
func (s *sender) openIncident(when job.When, to []string) string {
	const mostTargets = job.MaxNotify * job.MaxTargets // edits can add more than a record holds
	w, kind := s.State.Watch, incidentKind(when)
	if open := w.FindIncident(kind); open != nil {
		open.To = jobstate.Union(slices.Clone(open.To), to)
		open.To = open.To[max(0, len(open.To)-mostTargets):]
		return open.ID
	}
	id := run.NoticeID("incident", s.State.Job, string(kind), strconv.FormatInt(s.now.UnixNano(), 10))
	w.Open = append(w.Open, jobstate.Incident{ID: id, When: kind, Since: s.now.UTC(), To: slices.Clone(to)})
	return id
}

// told returns the targets that have had a notice of the open incident for an occasion.
func (j Job) told(when job.When) []string {
	if open := j.State.Watch.FindIncident(incidentKind(when)); open != nil {
		return open.To
	}
	return nil
}

// toldOf returns the targets that are known to have had a notice of c. The targets of an older incident may
// only know of yesterday's deadline, or of another run.
func (j Job) toldOf(c *condition) []string {
	open := j.State.Watch.FindIncident(incidentKind(c.When))
	if open == nil || c.alwaysRepeated || open.Since.Before(c.began) {
		return nil
	}
	return open.To
}

// isFirstFor reports whether a notice would be the first of its incident for some of these targets. While the
// job is muted, it is enough that one is listed.
func (s *sender) isFirstFor(when job.When, targets []string) bool {
	open := s.State.Watch.FindIncident(incidentKind(when))
	if open == nil {
		return true
	}
	untold := func(target string) bool { return !slices.Contains(open.To, target) }
	return !s.mutedAt(s.now) && slices.ContainsFunc(targets, untold)
}

// resolve writes the notice that ends incidents. success describes the run that has ended them.
func (s *sender) resolve(incidents []jobstate.Incident, success occasion) {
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

// stopWatching resolves the open incidents, because no success will do so.
func (s *sender) stopWatching() {
	w := s.State.Watch
	if w == nil {
		return
	}
	if len(w.Open) > 0 && s.Def != nil {
		n := run.Notice{When: job.WhenRecovered}
		for i := range w.Open {
			n.Closes = append(n.Closes, w.Open[i].ID)
			n.Resolve = jobstate.Union(n.Resolve, w.Open[i].To)
		}
		s.write(occasion{Notice: n, key: "unwatched " + n.Closes[0]})
	}
	s.State.Watch = nil
	s.StateChanged = true
}
