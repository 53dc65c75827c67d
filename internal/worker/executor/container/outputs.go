package container

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"io"
	"path"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/client"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// createOutputFile puts an empty output file into a container before its start. Only the engine
// knows the number of the user, so every user of the container may write it.
func (e *Executor) createOutputFile(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	var archive bytes.Buffer
	w, file := tar.NewWriter(&archive), executor.IsolatedOutputFile[1:]
	err := errors.Join(
		w.WriteHeader(&tar.Header{Name: path.Dir(file) + "/", Typeflag: tar.TypeDir, Mode: 0o777}),
		w.WriteHeader(&tar.Header{Name: file, Typeflag: tar.TypeReg, Mode: 0o666}),
		w.Close(),
	)
	if err == nil {
		_, err = e.engine.CopyToContainer(ctx, name, client.CopyToContainerOptions{DestinationPath: "/", Content: &archive})
	}
	if err != nil {
		return e.engine.explain("creating $BELFRY_OUTPUT", err)
	}
	return nil
}

// withOutputs returns the outcome of a container that has ended, with its outputs. It goes on
// if ctx ends, because the command has done its work.
func (e *Executor) withOutputs(ctx context.Context, name string, a *executor.Attempt, o run.Outcome) run.Outcome {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), killLimit)
	defer cancel()
	file, err := e.readOutputFile(ctx, name)
	switch {
	case err == nil, errors.Is(err, executor.ErrOutputNotRegular):
	case o.State != run.StateSucceeded: // the failure is known, so the attempt is not lost
	case errdefs.IsNotFound(err):
		err = nil
	case unanswered(err), errors.Is(err, io.ErrUnexpectedEOF):
		return e.lost(o, a, err)
	default:
		err = e.engine.explain("reading $BELFRY_OUTPUT", err)
	}
	a.SetOutputs(&o, file, err)
	return o
}

func (e *Executor) readOutputFile(ctx context.Context, name string) ([]byte, error) {
	copied, err := e.engine.CopyFromContainer(ctx, name, client.CopyFromContainerOptions{SourcePath: executor.IsolatedOutputFile})
	if err != nil {
		return nil, err
	}
	defer func() { _ = copied.Content.Close() }()
	if !copied.Stat.Mode.IsRegular() || copied.Stat.LinkTarget != "" {
		return nil, executor.ErrOutputNotRegular
	}
	archive := tar.NewReader(copied.Content)
	if _, err := archive.Next(); err != nil {
		return nil, err
	}
	return executor.ReadOutputFile(archive)
}
