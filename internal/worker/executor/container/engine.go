package container

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"
)

const (
	// callLimit is how long the engine may take to answer a request. Many starts at once
	// keep it busy for seconds.
	callLimit = time.Minute
	// removeRetry is the pause before a removal that failed is tried again.
	removeRetry = 100 * time.Millisecond
	// maxRemovals bounds the removals of a sweep at a time.
	maxRemovals = 32
)

// The labels of a container. That of the worker is the same after a restart, that of the
// instance is not.
const (
	labelWorker       = "belfry.worker"
	labelInstance     = "belfry.instance"
	labelInstallation = "belfry.installation"
	labelDataDir      = "belfry.dir"
	labelJob          = "belfry.job"
	labelRun          = "belfry.run"
	labelAttempt      = "belfry.attempt"
	labelFence        = "belfry.fence"
)

// engine is a client of Docker or Podman.
type engine struct {
	*client.Client
	socket string
}

// newEngine returns a client, which connects with its first request.
func newEngine(socket string) (engine, error) {
	c, err := client.New(client.WithHost("unix://" + socket))
	if err != nil {
		return engine{}, fmt.Errorf("container engine at %s: %w", socket, err)
	}
	return engine{c, socket}, nil
}

// unanswered reports whether a request failed without an answer, so that its effect is unknown.
func unanswered(err error) bool {
	return client.IsErrConnectionFailed(err) || errors.Is(err, context.DeadlineExceeded)
}

// ping returns an error unless the engine answers on a new connection. One that shuts down still
// answers on those that are open.
func (e engine) ping(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, removeLimit)
	defer cancel()
	fresh, err := newEngine(e.socket)
	if err != nil {
		return err
	}
	defer func() { _ = fresh.Close() }()
	if _, err := fresh.Ping(ctx, client.PingOptions{}); err != nil {
		return fmt.Errorf("the container engine at %s does not answer: %w", e.socket, err)
	}
	return nil
}

// explain words the error of a request for users.
func (e engine) explain(doing string, err error) error {
	if unanswered(err) {
		return fmt.Errorf("%s: the container engine at %s does not answer: %w", doing, e.socket, err)
	}
	return fmt.Errorf("%s: %s", doing, strings.TrimPrefix(err.Error(), "Error response from daemon: "))
}

// remove kills and removes a container with its anonymous volumes. It tries until ctx ends,
// because the engine may be restarting, or removing the container for somebody else.
func (e engine) remove(ctx context.Context, name string) error {
	for {
		_, err := e.ContainerRemove(ctx, name, client.ContainerRemoveOptions{Force: true, RemoveVolumes: true})
		if err == nil || errdefs.IsNotFound(err) {
			return nil
		}
		select {
		case <-ctx.Done():
			return e.explain("removing container "+name, err)
		case <-time.After(removeRetry):
		}
	}
}

// sweep removes the containers that have a label with a value, and returns how many it found.
// It leaves those for which spare returns true; spare may be nil.
func (e engine) sweep(ctx context.Context, label, value string, spare func(*container.Summary) bool) (int, error) {
	list, err := e.ContainerList(ctx, client.ContainerListOptions{All: true, Filters: client.Filters{}.Add("label", label+"="+value)})
	if err != nil {
		return 0, e.explain("listing containers", err)
	}
	found, errs := 0, make([]error, len(list.Items))
	var removals sync.WaitGroup
	slots := make(chan struct{}, maxRemovals)
	for i, c := range list.Items {
		if spare != nil && spare(&c) {
			continue
		}
		found++
		slots <- struct{}{}
		removals.Go(func() {
			errs[i] = e.remove(ctx, c.ID)
			<-slots
		})
	}
	removals.Wait()
	return found, errors.Join(errs...)
}

// CleanupArgument implements executor.External.
func (e *Executor) CleanupArgument() []byte { return cleanupArgument(e.instance, e.engine.socket) }

func cleanupArgument(instance, socket string) []byte { return []byte(instance + " " + socket) }

// Cleanup is the executor.Cleanup of containers. It leaves those of the worker's successor alone.
func Cleanup(ctx context.Context, argument []byte) error {
	instance, socket, _ := strings.Cut(string(argument), " ")
	e, err := newEngine(socket)
	if err != nil {
		return err
	}
	defer func() { _ = e.Close() }()
	for {
		if _, err = e.sweep(ctx, labelInstance, instance, nil); err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(removeRetry):
		}
	}
}
