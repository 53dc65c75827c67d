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

// openIncident adds a notice to the open incident of its kind, or opens one. It returns its ID.
func (s *sender) openIncident(o *occasion) string {
	const mostTargets = job.MaxNotify * job.MaxTargets // edits can add more than a record holds
	w, kind := s.State.Watch, incidentKind(o.When)
	if w.FindIncident(kind) == nil {
		id := run.NoticeID("incident", s.State.Job, string(kind), strconv.FormatInt(s.now.UnixNano(), 10))
		w.Open = append(w.Open, jobstate.Incident{ID: id, When: kind, Since: s.now.UTC()})
	}
	open := w.FindIncident(kind)
	open.To = jobstate.Union(slices.Clone(open.To), o.To)
	open.To = open.To[max(0, len(open.To)-mostTargets):]
	if about := o.subject(); about != "" && len(o.To) > 0 {
		sent := jobstate.SentNotice{About: about, LateAfter: o.lateAfter(), To: slices.Clone(o.To)}
		open.Sent = append(slices.Clone(open.Sent), sent)
		open.Sent = open.Sent[max(0, len(open.Sent)-jobstate.MaxSent):]
	}
	return open.ID
}

// told returns the targets that have had a notice of the open incident for an occasion.
func (j Job) told(when job.When) []string {
	if open := j.State.Watch.FindIncident(incidentKind(when)); open != nil {
		return open.To
	}
	return nil
}

// toldOf returns the targets that have had a notice of o, and not of its end. The other targets of its
// incident may only know of yesterday's deadline, or of another run.
func (j Job) toldOf(o *occasion) (targets []string) {
	open := j.State.Watch.FindIncident(incidentKind(o.When))
	if open == nil {
		return nil
	}
	about := o.subject()
	if about == "" {
		return open.To
	}
	for _, sent := range open.Sent {
		if sent.About == about && sent.LateAfter >= o.lateAfter() {
			targets = jobstate.Union(targets, sent.To)
		}
	}
	return targets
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
