package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

const (
	// A Job is polled after a tenth of the time since it was found or a log ended, within these bounds.
	minPoll = 200 * time.Millisecond
	maxPoll = 5 * time.Second
	// defaultStopWait is how long after their grace period the pods of a stopped Job may take to end.
	// The pods of a lost node never end.
	defaultStopWait = 30 * time.Second
)

// session is one worker's part in an attempt.
type session struct {
	*Executor
	a    executor.Attempt
	name string
	logs *logs

	// mayExist says that this worker or another may have created the Job. job is nil until it was seen.
	mayExist  bool
	job       *jobObject
	createdAt time.Time // zero if it was adopted
	hasSecret bool
	// posted says that this worker may have created the Job. deleted says that somebody has deleted it.
	posted, deleted bool

	// changedAt sets the pace of polling. The other times are zero unless the state that they name lasts.
	changedAt, failingSince, pendingSince, stoppingSince time.Time

	// lastPods keeps the outputs of the pods that Kubernetes deletes at a timeout.
	lastPods []pod
	// beganAt is when this worker got the attempt. waiting is what last kept a pod from running, or "".
	beganAt time.Time
	waiting string
	// interrupted says that a pod was deleted at work, started that one has begun its work.
	interrupted, started bool
}

// run polls until the attempt has an outcome. When ctx ends, the Job is stopped or left to another
// worker, so requests do not depend on ctx.
func (s *session) run(ctx context.Context) run.Outcome {
	requests, interrupted := context.WithoutCancel(ctx), ctx.Done()
	for {
		cancelled := ""
		if ctx.Err() != nil {
			cancelled = context.Cause(ctx).Error()
		}
		switch {
		case run.HandsOver(cancelled):
			return *lost(cancelled)
		case s.expired():
			return *lost(run.ReasonOutOfTouch)
		}
		step := s.poll
		if s.job == nil {
			step = s.open
		}
		outcome, err := step(requests, cancelled)
		if err != nil && s.job == nil && !s.posted {
			if err := s.probe(requests); err != nil {
				return executor.Unavailable(err)
			}
		}
		if outcome == nil {
			outcome = s.noteError(err)
		}
		if outcome != nil {
			return *outcome
		}
		select {
		case <-interrupted:
			interrupted, s.changedAt = nil, time.Now()
		case <-s.logs.ended:
			s.changedAt = time.Now()
		case <-time.After(min(max(time.Since(s.changedAt)/10, minPoll, s.client.pause()), maxPoll)):
		}
	}
}

func (s *session) expired() bool { return s.a.Lease.Expired != nil && s.a.Lease.Expired() }

func lost(reason string) *run.Outcome {
	return &run.Outcome{State: run.StateLost, ExitCode: run.NoExitCode, Reason: reason}
}

func notStarted(err error) *run.Outcome { return new(executor.NotStarted(err)) }

// noteError returns an outcome if the API server has failed for too long. err may be nil.
func (s *session) noteError(err error) *run.Outcome {
	if err == nil {
		s.failingSince = time.Time{}
		return nil
	}
	s.metrics.errors.Inc()
	if s.failingSince.IsZero() {
		s.failingSince = time.Now()
		s.log.Warn("a request to Kubernetes failed; retrying", "run", s.a.Identity.RunID, "error", err)
	}
	if time.Since(s.failingSince) < s.patience {
		return nil
	}
	err = fmt.Errorf("requests to Kubernetes failed for %s: %s", s.patience, shorten(err.Error()))
	if !s.mayExist {
		return notStarted(err)
	}
	s.logs.note(err.Error() + "; Job " + s.name + " may still run")
	return lost(run.ReasonEngineLost)
}

// open adopts the Job or creates it. Like poll, it returns an outcome if the attempt is over, and an
// error if it is to be called again. cancelled is the reason to end the attempt, or "".
func (s *session) open(ctx context.Context, cancelled string) (*run.Outcome, error) {
	k := s.a.Kubernetes
	if s.mayExist {
		if err := s.adopt(ctx); err != nil || s.job != nil {
			return nil, err
		}
	}
	switch {
	case cancelled != "":
		return new(stop{reason: cancelled}.outcome()), nil
	case s.a.Lease.Takeover && time.Since(s.a.Lease.NotBefore) >= ttl: // it may have run
		return lost(run.ReasonJobDeleted), nil
	}
	var from cronJob
	err := s.client.get(ctx, batchPath(k.Namespace, "cronjobs", k.CronJob()), &from)
	switch {
	case hasCode(err, http.StatusNotFound):
		return notStarted(fmt.Errorf("there is no %s in namespace %s", k.From, k.Namespace)), nil
	case refused(err) && !hasCode(err, http.StatusUnauthorized):
		return notStarted(err), nil
	case err != nil:
		return nil, err
	case !from.Spec.Suspend:
		o := notStarted(fmt.Errorf("%s in namespace %s is not suspended, so it would run twice: set its spec.suspend to true", k.From, k.Namespace))
		o.Permanent = true // Kubernetes runs this due time; a retry after it was suspended would do so again
		return o, nil
	}
	return s.create(ctx, &from)
}

// adopt sets s.job if the attempt has a Job, or if the pods of a deleted one still run.
func (s *session) adopt(ctx context.Context) error {
	found, name, err := s.findJob(ctx, &s.a)
	if err != nil {
		return err
	}
	if s.job, s.name = found, cmp.Or(name, s.name); found != nil {
		s.metrics.adopted.Inc()
		s.logs.note("adopted Job " + s.name + "; its log follows from the start")
		return nil
	}
	gone := &jobObject{}
	gone.Spec.Selector.MatchLabels = map[string]string{"job-name": s.name, labelInstallation: s.installation}
	pods, err := s.podsOf(ctx, gone)
	if slices.ContainsFunc(pods, func(p pod) bool { return p.deleted() }) {
		s.job, s.deleted = gone, true
	}
	return err
}

func (s *session) podsOf(ctx context.Context, j *jobObject) ([]pod, error) {
	var pods struct{ Items []pod }
	query := url.Values{"labelSelector": {j.podSelector()}}
	err := s.client.get(ctx, corePath(s.a.Kubernetes.Namespace, "pods")+"?"+query.Encode(), &pods)
	return pods.Items, err
}

func (s *session) create(ctx context.Context, from *cronJob) (*run.Outcome, error) {
	j, err := newJob(from, &s.a, s.name, s.installation)
	if err != nil {
		return notStarted(err), nil
	}
	if s.expired() {
		return lost(run.ReasonOutOfTouch), nil
	}
	s.mayExist, s.posted = true, true
	created, at := &jobObject{}, time.Now()
	err = s.client.call(ctx, http.MethodPost, batchPath(s.a.Kubernetes.Namespace, "jobs"), j, created)
	if refused(err) {
		return notStarted(err), nil
	}
	if err != nil { // also if it exists already; open then finds it
		return nil, err
	}
	s.job, s.createdAt, s.changedAt = created, at, at
	s.metrics.created.Inc()
	_ = s.createSecret(ctx) // before the pod needs it; poll tries again
	return nil, nil
}

// createSecret creates the Secret of the attempt if that is needed and has not been done.
func (s *session) createSecret(ctx context.Context) error {
	if s.hasSecret || len(s.a.SecretValues) == 0 {
		return nil
	}
	err := s.client.call(ctx, http.MethodPost, corePath(s.a.Kubernetes.Namespace, "secrets"), newSecret(&s.a, s.job), nil)
	if s.hasSecret = err == nil || hasCode(err, http.StatusConflict); s.hasSecret {
		return nil
	}
	return err
}

// poll reads the Job and its pods, and stops the Job if it must end.
func (s *session) poll(ctx context.Context, cancelled string) (*run.Outcome, error) {
	namespace, j := s.a.Kubernetes.Namespace, &jobObject{}
	switch err := s.client.get(ctx, batchPath(namespace, "jobs", s.name), j); {
	case hasCode(err, http.StatusNotFound), err == nil && j.Metadata.UID != s.job.Metadata.UID:
		s.deleted = true
	case err != nil:
		return nil, err
	case !j.Metadata.DeletionTimestamp.IsZero() && (s.deleted || j.end() == nil || j.end().Type != "Complete"):
		s.deleted = true // its conditions now only tell of the pods' deletion
	default:
		s.job = j
	}
	pods, err := s.podsOf(ctx, s.job)
	if err != nil {
		return nil, err
	}
	s.observe(ctx, pods)
	if s.deleted || s.job.end() != nil || s.job.stopped() != (stop{}) || s.overdue() {
		return s.awaitPods(ctx, cancelled, pods), nil
	}
	why, err := s.whyStop(ctx, cancelled, pods)
	if why == (stop{}) || s.expired() {
		return nil, err
	}
	s.changedAt = time.Now()
	err = s.client.call(ctx, http.MethodPatch, batchPath(namespace, "jobs", s.name), stopPatch(j, why), nil)
	if hasCode(err, http.StatusConflict) { // the Job has changed meanwhile
		return nil, nil
	}
	return nil, err
}

// whyStop returns why the Job must end, or zero.
func (s *session) whyStop(ctx context.Context, cancelled string, pods []pod) (stop, error) {
	if cancelled != "" {
		return stop{reason: cancelled}, nil
	}
	if err := s.createSecret(ctx); refused(err) {
		return stop{failure: shorten("the job has secrets, but their Secret cannot be created: " + err.Error())}, nil
	} else if err != nil {
		return stop{}, err
	}
	why, final := pending(s.name, pods)
	// Pods that are gone or going no longer say what they waited for.
	if len(s.lastPods) == 0 || slices.ContainsFunc(pods, func(p pod) bool { return !p.deleted() && p.active() }) {
		s.waiting = why.failure
	}
	if why == (stop{}) {
		s.pendingSince = time.Time{}
		return why, nil
	}
	s.pendingSince = cmp.Or(s.pendingSince, time.Now())
	if !final && time.Since(s.pendingSince) < cmp.Or(s.a.Kubernetes.PendingTimeout, job.DefaultPendingTimeout) {
		return stop{}, nil
	}
	why.failure = s.withEvent(ctx, why.failure)
	return why, nil
}

// observe follows the logs of the pods, and keeps what will be needed when they are gone.
func (s *session) observe(ctx context.Context, pods []pod) {
	s.logs.update(ctx, pods)
	for i := range pods {
		s.lastPods = pods
		s.interrupted = s.interrupted || pods[i].interrupted()
		s.started = s.started || pods[i].started()
	}
}
