package worker

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/worker/death"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/running"
)

// tryWorker is the name of the worker that a tried attempt sees.
const tryWorker = "try"

// hiddenSecret stands for the value of each secret in a description.
const hiddenSecret = "***"

// Trial runs one attempt as a worker would, but without Kafka. It is what `belfry try` uses.
type Trial struct {
	Drivers executor.Drivers
	// Host needs only Keeper, Settings and Log.
	Host     executor.Host
	Commands Commands
}

// Run runs the attempt of r to its end. It returns an error if this machine has no executor for
// r, or if the rules refuse it. Otherwise the outcome says how the attempt has ended.
func (t *Trial) Run(ctx context.Context, r *run.Run, out executor.Output) (o run.Outcome, err error) {
	if err := t.refusal(r); err != nil {
		return o, err
	}
	host := t.host()
	e, err := t.open(ctx, r, host)
	if err != nil {
		return o, err
	}
	opened := executor.Table{r.Kind(): e}
	defer func() { err = errors.Join(err, opened.Close()) }()
	if err := t.addKeeper(ctx, opened, host); err != nil {
		return o, err
	}
	secrets, missing := t.Commands.Secrets.Resolve(ctx, r.SecretNames())
	if missing != nil {
		return executor.NotStarted(missing), nil
	}
	a := running.NewAttempt(r, tryWorker, secrets, t.Commands.Rules.Policy)
	o = running.RunMasked(ctx, e, a, out)
	if releaser, ok := e.(executor.Releaser); ok {
		err = releaser.Release(context.WithoutCancel(ctx), a)
	}
	return o, err
}

// Describe returns the command, the request or the message of r as text, for `belfry try --dry-run`. It starts
// nothing and looks up no secret. It returns an error if the policy refuses r.
func (t *Trial) Describe(r *run.Run) (string, error) {
	if err := t.refusal(r); err != nil {
		return "", err
	}
	a := t.withoutSecrets(r)
	if describe := t.Drivers[r.Kind()].Describe; describe != nil {
		return describe(&a)
	}
	return a.DescribeCommand()
}

// Check returns why r could not start on this machine, as far as its executor can tell without starting it.
// `belfry try --dry-run` calls it, and prints the error as a warning.
func (t *Trial) Check(ctx context.Context, r *run.Run) error {
	check := t.Drivers[r.Kind()].Check
	if check == nil {
		return nil
	}
	return check(ctx, new(t.withoutSecrets(r)))
}

// withoutSecrets returns the attempt of r with hiddenSecret as the value of each secret. Describe and Check
// use it, because they must not look secrets up.
func (t *Trial) withoutSecrets(r *run.Run) executor.Attempt {
	secrets := map[string]string{}
	for key := range r.SecretNames() {
		secrets[key] = hiddenSecret
	}
	return running.NewAttempt(r, tryWorker, secrets, t.Commands.Rules.Policy)
}

// refusal returns why the policy or the run's parameters forbid r, or nil. Run and Describe ask first. Trusted
// keys do not apply, because only `belfry apply` signs a job.
func (t *Trial) refusal(r *run.Run) error {
	rules := Rules{Policy: t.Commands.Rules.Policy}
	if why := rules.Why(r, time.Now(), nil); why != "" {
		return errors.New(why)
	}
	return nil
}

// host returns what the executors of one Run are told about their worker. Each call makes up a new name. An
// executor kills whatever an earlier one of its name has left, so two trials with the same name would kill
// each other's commands.
func (t *Trial) host() executor.Host {
	var id [4]byte
	_, _ = rand.Read(id[:]) // never fails
	host := t.Host
	host.Installation = hex.EncodeToString(id[:])
	host.Name = tryWorker + "-" + host.Installation
	host.Up = true // the services of a developer listen on the loopback address
	host.Policy = t.Commands.Rules.Policy
	host.Registry = prometheus.NewRegistry()
	host.Settings.Exec = t.Commands.execSettings()
	return host
}

// open opens the executor for the kind of r, for Run. It fails if this machine lacks what the kind needs, and
// for a Kafka message, which only an installation can send.
func (t *Trial) open(ctx context.Context, r *run.Run, host executor.Host) (executor.Executor, error) {
	if r.Kind().Transactional() {
		return nil, errors.New("a Kafka message can only be sent by an installation. Add --dry-run to print the message")
	}
	e, err := t.Drivers[r.Kind()].Open(ctx, host)
	if e == nil && err == nil {
		return nil, fmt.Errorf("a job of the kind %s needs %s, as on a worker. With --dry-run, it needs nothing", r.Kind(), r.Kind().Properties().WorkerNeeds)
	}
	return e, err
}

// addKeeper starts a keeper, by adding the executor of commands to opened, if the opened executor needs a
// cleanup after a crash. Run calls it before the attempt. Without it, the container of a killed trial would
// run on, and no later trial would remove it.
func (t *Trial) addKeeper(ctx context.Context, opened executor.Table, host executor.Host) error {
	cleanups := death.CleanupArguments(opened)
	if len(cleanups) == 0 {
		return nil
	}
	message, err := topic.Marshal(death.Message{Cleanups: cleanups})
	if err != nil {
		return err
	}
	e, err := t.Drivers[job.KindExec].Open(ctx, host)
	if err != nil {
		return err
	}
	opened[job.KindExec] = e
	if reporter, ok := e.(executor.DeathReporter); ok {
		reporter.SetDeathMessage(message)
	}
	return nil
}
