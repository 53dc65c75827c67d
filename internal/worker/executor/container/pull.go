package container

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/containerd/errdefs"
	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/moby/moby/api/pkg/authconfig"
	"github.com/moby/moby/api/types/registry"
	"github.com/moby/moby/client"

	"github.com/belfry-cron/belfry/internal/core/job"
)

const (
	// pullLimit is the time limit of a pull, including the wait for its turn.
	pullLimit = 30 * time.Minute
	// maxPulls bounds the pulls at a time.
	maxPulls = 4
)

// errPull is in the error of a pull that failed while the engine was there.
var errPull = errors.New("pulling image")

// image is what an attempt must know about its image.
type image struct {
	id, user, stopSignal string
	entryPoint, env      []string
}

// pull is a look-up of an image in the engine, followed by a pull if it is missing. The runs
// that need the image meanwhile share it, and it goes on if they are cancelled.
type pull struct {
	done  chan struct{} // closed when the other fields are set
	image image
	err   error
}

// Prepare implements executor.Preparer: it begins to pull the image.
func (e *Executor) Prepare(a *job.Action) { e.beginPull(a.Image) }

// awaitImage returns an image as soon as the engine has it.
func (e *Executor) awaitImage(ctx context.Context, ref string) (image, error) {
	p := e.beginPull(ref)
	select {
	case <-p.done:
		return p.image, p.err
	case <-ctx.Done():
		return image{}, context.Cause(ctx)
	}
}

// beginPull returns the pull of ref that is under way, or begins one.
func (e *Executor) beginPull(ref string) *pull {
	e.mu.Lock()
	defer e.mu.Unlock()
	if p := e.pulls[ref]; p != nil {
		return p
	}
	p := &pull{done: make(chan struct{})}
	e.pulls[ref] = p
	e.inBackground(func(ctx context.Context) {
		p.image, p.err = e.inspectOrPull(ctx, ref)
		e.mu.Lock()
		defer e.mu.Unlock()
		delete(e.pulls, ref)
		close(p.done)
	})
	return p
}

func (e *Executor) inspectOrPull(ctx context.Context, ref string) (image, error) {
	found, err := e.inspectImage(ctx, ref)
	if errdefs.IsNotFound(err) {
		if err := e.pull(ctx, ref); err != nil {
			e.metrics.pullErrors.Inc()
			return image{}, fmt.Errorf("%w %w", errPull, e.engine.explain(ref, err))
		}
		e.metrics.pulls.Inc()
		found, err = e.inspectImage(ctx, ref)
	}
	if err != nil {
		return image{}, e.engine.explain("looking for image "+ref, err)
	}
	return found, nil
}

func (e *Executor) inspectImage(ctx context.Context, ref string) (image, error) {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	found, err := e.engine.ImageInspect(ctx, ref)
	if err != nil || found.Config == nil {
		return image{id: found.ID}, err
	}
	return image{id: found.ID, user: found.Config.User, stopSignal: found.Config.StopSignal, entryPoint: found.Config.Entrypoint, env: found.Config.Env}, nil
}

// pull has the engine pull an image.
func (e *Executor) pull(ctx context.Context, ref string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, pullLimit)
	defer cancel()
	defer func() {
		if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
			err = fmt.Errorf("timed out after %s", pullLimit)
		}
	}()
	select {
	case e.pullSlots <- struct{}{}:
		defer func() { <-e.pullSlots }()
	case <-ctx.Done():
		return ctx.Err()
	}
	auth, err := e.credentials(ctx, ref)
	if err != nil {
		return err
	}
	progress, err := e.engine.ImagePull(ctx, ref, client.ImagePullOptions{RegistryAuth: auth})
	if err != nil {
		return err
	}
	return progress.Wait(ctx) // closes it
}

// credentials returns those for the registry of ref, encoded for the engine, which has none of
// its own.
func (e *Executor) credentials(ctx context.Context, ref string) (string, error) {
	parsed, err := name.ParseReference(ref)
	if err != nil {
		return "", err
	}
	who, err := authn.Resolve(ctx, e.o.Keychain, parsed.Context())
	if err != nil {
		return "", fmt.Errorf("reading the credentials of docker login: %w", err)
	}
	if who == authn.Anonymous {
		return "", nil
	}
	c, err := authn.Authorization(ctx, who)
	if err != nil {
		return "", fmt.Errorf("reading the credentials of docker login: %w", err)
	}
	return authconfig.Encode(registry.AuthConfig{
		Username: c.Username, Password: c.Password, IdentityToken: c.IdentityToken, RegistryToken: c.RegistryToken,
		ServerAddress: parsed.Context().RegistryStr(),
	})
}
