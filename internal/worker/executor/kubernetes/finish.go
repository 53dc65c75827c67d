package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// overdue reports whether Kubernetes has failed to enforce the timeout.
func (s *session) overdue() bool {
	return s.a.Timeout > 0 && time.Since(s.beganAt) > s.a.Timeout+s.stopWait
}

// awaitPods returns the outcome of an attempt that is ending, or nil while its pods may run: the next
// attempt must not run beside them.
func (s *session) awaitPods(ctx context.Context, cancelled string, pods []pod) *run.Outcome {
	active := slices.DeleteFunc(slices.Clone(pods), func(p pod) bool { return !p.active() })
	if len(active) == 0 && (s.deleted || s.job.end() != nil) {
		return s.finish(ctx, pods, "")
	}
	grace := s.job.Spec.Template.Spec.TerminationGracePeriodSeconds
	for i := range active {
		p := &active[i]
		if s.deleted && !p.deleted() && p.Status.Phase == "Running" && cancelled == "" && !s.overdue() {
			return nil // after --cascade=orphan, it works on to its end
		}
		grace = max(grace, p.Metadata.DeletionGracePeriodSeconds)
	}
	s.stoppingSince = cmp.Or(s.stoppingSince, time.Now())
	switch {
	case time.Since(s.stoppingSince) <= time.Duration(grace)*time.Second+s.stopWait:
		return nil
	case len(active) == 0:
		return s.finish(ctx, pods, "")
	}
	return s.finish(ctx, pods, active[0].Metadata.Name)
}

// finish returns the outcome after the rest of the logs. stuck names a pod that has not ended, or is "".
func (s *session) finish(ctx context.Context, pods []pod, stuck string) *run.Outcome {
	outcome, note := s.result(pods)
	if !s.interrupted {
		applyExitCodes(s.a.ExitCodes, s.job, pods, &outcome)
	}
	if s.a.ExpectsOutputs(&outcome) {
		if len(pods) == 0 {
			pods = s.lastPods
		}
		file, err := outputFileOf(pods, &outcome)
		s.a.SetOutputs(&outcome, file, err)
	}
	outcome.EndedAt = time.Now().UTC()
	if end := s.job.end(); end != nil && s.createdAt.IsZero() && s.stoppingSince.IsZero() { // it may have finished long ago
		outcome.EndedAt = end.LastTransitionTime.UTC()
	}
	if stuck == "" {
		s.logs.drain()
	}
	s.logs.close()
	switch {
	case stuck != "":
		note = "pod " + stuck + " has not ended and may still run, as happens when its node is lost"
	case outcome.State == run.StateTimedOut && s.waiting != "":
		note = "still pending: " + s.withEvent(ctx, s.waiting)
	case outcome.State != run.StateSucceeded && note == "":
		note = s.blame(pods)
	}
	if note != "" {
		s.logs.note(note)
	}
	return &outcome
}

// result is outcomeOf, corrected by what only this worker has seen.
func (s *session) result(pods []pod) (o run.Outcome, note string) {
	end := s.job.end()
	switch {
	case end != nil:
		o, note = outcomeOf(s.job, pods)
	case s.job.stopped() != stop{}:
		o = s.job.stopped().outcome()
	case s.deleted:
		return *lost(run.ReasonJobDeleted), ""
	default:
		return run.Outcome{State: run.StateTimedOut, ExitCode: run.NoExitCode, Status: "DeadlineExceeded"}, ""
	}
	switch {
	case o.State == run.StateSucceeded && s.interrupted && end.Reason != "SuccessPolicy": // which deletes the other pods
		return evicted(), podDeleted
	case o.StartFailure != "" && s.started && o.StartFailure == s.job.stopped().failure:
		o.StartFailure, note = "", "a container had already started when the Job was stopped: "+o.StartFailure
	}
	return o, note
}

// blame names the container that has failed if there are several, because the last line of the
// output may be another's. It returns "" if that line can stand as the cause.
func (s *session) blame(pods []pod) string {
	for i := range pods {
		p := &pods[i]
		if c := p.culprit(); c != nil && p.Status.Phase == "Failed" && (len(pods) > 1 || len(p.containers()) > 1) {
			return describe("container "+c.Name, fmt.Sprint("exit code ", c.State.Terminated.ExitCode), s.lastLine(source{p.Metadata.Name, c.Name}))
		}
	}
	if s.logs.mixed {
		return describe("container "+s.logs.writer.container, "wrote last", s.lastLine(s.logs.writer))
	}
	return ""
}

// lastLine returns the last line of a log, unless it could hold a part of a secret, which would not be masked.
func (s *session) lastLine(of source) string {
	if f := s.logs.followed[of]; f != nil && len(s.a.SecretValues) == 0 {
		return run.LastLine(string(f.last))
	}
	return ""
}

// withEvent adds the latest warning about the pending pod, or about a Job without pods, to what it
// waits for. Only events tell of a missing volume or an exceeded quota.
func (s *session) withEvent(ctx context.Context, waiting string) string {
	about, namespace := s.name, s.a.Kubernetes.Namespace
	if len(s.lastPods) > 0 {
		about = s.lastPods[max(0, slices.IndexFunc(s.lastPods, func(p pod) bool { return !p.started() }))].Metadata.Name
	}
	var events struct {
		Items []struct{ Reason, Message string }
	}
	query := url.Values{"fieldSelector": {"type=Warning,involvedObject.name=" + about}}
	_ = s.client.get(ctx, corePath(namespace, "events")+"?"+query.Encode(), &events) // the right is optional
	for _, e := range slices.Backward(events.Items) {
		switch {
		case e.Reason == "DeadlineExceeded", strings.HasPrefix(e.Message, "Error: "): // these repeat a status
		case strings.Contains(waiting, e.Message):
			return waiting
		default:
			return shorten(waiting + "; " + e.Message)
		}
	}
	return shorten(waiting + "; see kubectl events --namespace " + namespace)
}
