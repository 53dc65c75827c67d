package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

const (
	// A Job is polled after a tenth of the time since it was found or a log ended, within these bounds.
	minPoll = 200 * time.Millisecond
	maxPoll = 5 * time.Second
	// stopWait is how long after their grace period the pods of a stopped Job may take to end.
	// The pods of a lost node never end.
	stopWait = 30 * time.Second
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

	// changedAt sets the pace of polling. The other times are zero unless the state that they name lasts.
	changedAt, failingSince, pendingSince, stoppingSince time.Time

	// lastPods keeps the outputs of the pods that Kubernetes deletes at a timeout.
	lastPods []pod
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
		case <-time.After(min(max(time.Since(s.changedAt)/10, minPoll), maxPoll)):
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
		s.log.Warn("a request to Kubernetes failed; it is sent again", "run", s.a.Identity.RunID, "error", err)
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
		found := &jobObject{}
		err := s.client.call(ctx, http.MethodGet, batchPath(k.Namespace, "jobs", s.name), nil, found)
		if err == nil {
			s.job = found
			s.metrics.adopted.Inc()
			s.logs.note("adopted Job " + s.name + "; its log follows from the start")
		}
		if !hasCode(err, http.StatusNotFound) {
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
	err := s.client.call(ctx, http.MethodGet, batchPath(k.Namespace, "cronjobs", k.CronJob()), nil, &from)
	switch {
	case hasCode(err, http.StatusNotFound):
		return notStarted(fmt.Errorf("there is no %s in namespace %s", k.From, k.Namespace)), nil
	case refused(err):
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

func (s *session) create(ctx context.Context, from *cronJob) (*run.Outcome, error) {
	j, err := newJob(from, &s.a)
	if err != nil {
		return notStarted(err), nil
	}
	if s.expired() {
		return lost(run.ReasonOutOfTouch), nil
	}
	s.mayExist = true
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
	err := s.client.call(ctx, http.MethodGet, batchPath(namespace, "jobs", s.name), nil, j)
	if hasCode(err, http.StatusNotFound) || err == nil && j.Metadata.UID != s.job.Metadata.UID {
		return lost(run.ReasonJobDeleted), nil
	}
	if err != nil {
		return nil, err
	}
	s.job = j
	var pods struct{ Items []pod }
	query := url.Values{"labelSelector": {"batch.kubernetes.io/controller-uid=" + j.Metadata.UID}}
	if err := s.client.call(ctx, http.MethodGet, corePath(namespace, "pods")+"?"+query.Encode(), nil, &pods); err != nil {
		return nil, err
	}
	s.logs.update(ctx, pods.Items)
	if len(pods.Items) > 0 {
		s.lastPods = pods.Items
	}
	if j.end() != nil {
		return s.finish(pods.Items), nil
	}
	if j.stopped() != (stop{}) {
		s.stoppingSince = cmp.Or(s.stoppingSince, time.Now())
		if time.Since(s.stoppingSince) > time.Duration(j.Spec.Template.Spec.TerminationGracePeriodSeconds)*time.Second+stopWait {
			return new(j.stopped().outcome()), nil
		}
		return nil, nil
	}
	why, err := s.whyStop(ctx, cancelled, pods.Items)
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
	if why == (stop{}) {
		s.pendingSince = time.Time{}
		return why, nil
	}
	s.pendingSince = cmp.Or(s.pendingSince, time.Now())
	if !final && time.Since(s.pendingSince) < cmp.Or(s.a.Kubernetes.PendingTimeout, job.DefaultPendingTimeout) {
		return stop{}, nil
	}
	return why, nil
}

// finish returns the outcome of the finished Job, after the rest of its logs.
func (s *session) finish(pods []pod) *run.Outcome {
	outcome, note := outcomeOf(s.job, pods)
	if s.a.ExpectsOutputs(&outcome) {
		if len(pods) == 0 {
			pods = s.lastPods
		}
		file, err := outputFileOf(pods, &outcome)
		s.a.SetOutputs(&outcome, file, err)
	}
	outcome.EndedAt = time.Now().UTC()
	if s.createdAt.IsZero() { // it may have finished long ago
		outcome.EndedAt = s.job.end().LastTransitionTime.UTC()
	}
	s.logs.drain()
	if note != "" {
		s.logs.note(note)
	}
	return &outcome
}
