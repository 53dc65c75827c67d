package kubernetes

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/policy"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// defaultPatience outlasts the restart of an API server.
const defaultPatience = 5 * time.Minute

// probeEvery is how often an executor asks whether the API server is there.
const probeEvery = 5 * time.Second

// Options says which API server an Executor uses.
type Options struct {
	// Kubeconfig is a file whose current context is used. "" means the service account of this pod.
	Kubeconfig string
	// Patience is how long requests may fail before an attempt is given up; 0 means five minutes.
	Patience time.Duration
}

// Executor runs attempts as Kubernetes Jobs.
type Executor struct {
	executor.HealthState

	installation       string
	stopProbing        func()
	client             *client
	policy             *policy.Policy
	patience, stopWait time.Duration
	metrics            *metrics
	log                *slog.Logger
}

// Plan is the Plan of the executor.Driver. Only its settings make a worker use Kubernetes.
func Plan(h executor.Host) (*executor.Plan, error) {
	s := h.Settings.Kubernetes
	if s.Kubeconfig == "" && !s.InCluster {
		return nil, nil
	}
	if h.Policy == nil || len(h.Policy.Namespaces) == 0 {
		return nil, errors.New("a worker that runs Kubernetes Jobs needs a --policy that lists their namespaces, as in \"namespaces: [db]\"")
	}
	return &executor.Plan{Capabilities: new(Executor).Capabilities(), Setting: []string{s.Kubeconfig}}, nil
}

// Open is the executor.Opener.
func Open(ctx context.Context, h executor.Host) (executor.Executor, error) {
	plan, err := Plan(h)
	if plan == nil {
		return nil, err
	}
	e, err := New(ctx, Options{Kubeconfig: h.Settings.Kubernetes.Kubeconfig}, h)
	if err != nil {
		return nil, err
	}
	return e, nil
}

// New returns an Executor. It fails if the API server does not answer or refuses the credentials.
func New(ctx context.Context, o Options, h executor.Host) (*Executor, error) {
	config, err := loadConfig(o.Kubeconfig)
	if err != nil {
		return nil, err
	}
	c, err := newClient(config)
	if err != nil {
		return nil, fmt.Errorf("connecting to Kubernetes at %s: %w", config.Host, err)
	}
	e := &Executor{
		installation: h.Installation, client: c, policy: h.Policy, patience: cmp.Or(o.Patience, defaultPatience),
		stopWait: defaultStopWait, metrics: newMetrics(h.Registry), log: h.Log,
	}
	err = e.probe(ctx)
	wrongCredentials := hasCode(err, http.StatusUnauthorized) || hasCode(err, http.StatusForbidden)
	if wrongCredentials || errors.As(err, new(x509.UnknownAuthorityError)) {
		return nil, err
	}
	if err != nil {
		return nil, executor.NoAnswer(err)
	}
	ctx, e.stopProbing = context.WithCancel(context.WithoutCancel(ctx))
	go e.keepProbing(ctx)
	return e, nil
}

// Close ends the checks of the executor's health.
func (e *Executor) Close() error {
	e.stopProbing()
	return nil
}

func (e *Executor) keepProbing(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(probeEvery):
			_ = e.probe(ctx) // the worker reads Health
		}
	}
}

// probe sets and returns the executor's health. An API server that is only busy counts as healthy.
func (e *Executor) probe(ctx context.Context) (health error) {
	if err := e.client.call(ctx, http.MethodGet, "/apis/batch/v1", nil, nil); err != nil && !hasCode(err, http.StatusTooManyRequests) {
		health = fmt.Errorf("connecting to Kubernetes at %s: %w", e.client.base, err)
	}
	e.SetHealth(health)
	return health
}

// Capabilities says that an attempt takes nothing of the worker's host, and outlives the worker.
func (*Executor) Capabilities() run.Capabilities {
	return run.Capabilities{Call: true, Adoptable: true}
}

// Run creates or adopts the Job of a and follows it to its end. If the cause of ctx is a reason
// that run.HandsOver, it leaves the Job running and reports state lost.
func (e *Executor) Run(ctx context.Context, a executor.Attempt, out executor.Output) run.Outcome {
	if rule := e.policy.RefusesAction(&a.Action); rule != "" {
		return executor.NotStarted(errors.New("the worker's policy rejects the job: " + rule))
	}
	e.metrics.followed.Inc()
	defer e.metrics.followed.Dec()
	s := &session{
		Executor: e, a: a, name: jobName(a.Identity), logs: newLogs(e.client, a.Kubernetes.Namespace, out),
		mayExist: a.Lease.Takeover, changedAt: time.Now(), beganAt: time.Now(),
	}
	defer s.logs.close()
	o := s.run(ctx)
	if s.job != nil && o.StartFailure == "" {
		o.StartedAt = cmp.Or(s.createdAt, s.job.Metadata.CreationTimestamp).UTC()
	}
	if o.EndedAt.IsZero() {
		o.EndedAt = time.Now().UTC()
	}
	return o
}

// Release deletes the Job of a, with its pods and its Secret.
func (e *Executor) Release(ctx context.Context, a executor.Attempt) error {
	select {
	case <-time.After(min(e.client.pause(), requestTimeout)):
	case <-ctx.Done():
	}
	j, name, err := e.findJob(ctx, &a)
	if j != nil {
		options := object{"propagationPolicy": "Background", "preconditions": object{"uid": j.Metadata.UID}}
		err = e.client.call(ctx, http.MethodDelete, batchPath(a.Kubernetes.Namespace, "jobs", name), options, nil)
	}
	if err != nil && !hasCode(err, http.StatusNotFound) {
		return fmt.Errorf("deleting Job %s: %w", jobName(a.Identity), err)
	}
	return nil
}

// findJob returns the Job of a and its name. If there is none, it returns the name to create it under.
// Installations with a job of the same name have the same run IDs, so that of jobName may be taken.
func (e *Executor) findJob(ctx context.Context, a *executor.Attempt) (j *jobObject, name string, err error) {
	free := ""
	for _, name := range slices.Compact([]string{jobName(a.Identity), qualifiedName(a.Identity, e.installation)}) {
		j = &jobObject{}
		err := e.client.get(ctx, batchPath(a.Kubernetes.Namespace, "jobs", name), j)
		switch owner := j.Metadata.Labels[labelInstallation]; {
		case hasCode(err, http.StatusNotFound):
			free = cmp.Or(free, name)
		case err != nil:
			return nil, "", err
		case owner == e.installation, owner == "" && a.Lease.Takeover: // release 0.3 sets no such label
			return j, name, nil
		}
	}
	return nil, free, nil
}
