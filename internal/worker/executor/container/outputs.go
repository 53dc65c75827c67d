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

// createFiles puts Belfry's folder into a container before its start, with an empty output file and the script of
// a Launch. Only the engine knows the number of the user, so every user of the container may write there.
func (e *Executor) createFiles(ctx context.Context, name, script string) error {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	var archive bytes.Buffer
	w, file := tar.NewWriter(&archive), executor.IsolatedOutputFile[1:]
	err := errors.Join(
		w.WriteHeader(&tar.Header{Name: path.Dir(file) + "/", Typeflag: tar.TypeDir, Mode: 0o777}),
		w.WriteHeader(&tar.Header{Name: file, Typeflag: tar.TypeReg, Mode: 0o666}),
	)
	if err == nil && script != "" {
		_ = w.WriteHeader(&tar.Header{Name: executor.IsolatedScriptFile[1:], Typeflag: tar.TypeReg, Mode: 0o755, Size: int64(len(script))})
		_, _ = io.WriteString(w, script) // Close returns the errors of both
	}
	err = errors.Join(err, w.Close())
	if err == nil {
		_, err = e.engine.CopyToContainer(ctx, name, client.CopyToContainerOptions{DestinationPath: "/", Content: &archive})
	}
	if err != nil {
		return e.engine.explain("creating the folder of $BELFRY_OUTPUT", err)
	}
	return nil
}

// withOutputs returns the outcome of a container that has ended, with its outputs. It goes on
// if ctx ends, because the command has done its work.
func (e *Executor) withOutputs(ctx context.Context, name string, a *executor.Attempt, o run.Outcome) run.Outcome {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), killLimit)
	defer cancel()
	file, err := e.readFile(ctx, name, executor.IsolatedOutputFile)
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

// withStepReport returns the outcome of a script that has ended, with its failed step. If the engine does not say
// whether there was one, the result of a success is unknown.
func (e *Executor) withStepReport(ctx context.Context, name string, a *executor.Attempt, launch *executor.Launch, o run.Outcome) run.Outcome {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), killLimit)
	defer cancel()
	report, err := e.readFile(ctx, name, a.StepReport)
	switch {
	case err == nil, errors.Is(err, executor.ErrOutputNotRegular):
		launch.FailStep(a, &o, report)
	case errdefs.IsNotFound(err), o.State != run.StateSucceeded:
	default:
		return e.lost(o, a, err)
	}
	return o
}

// readFile returns the beginning of a file in a container, up to executor.OutputReadLimit.
func (e *Executor) readFile(ctx context.Context, name, file string) ([]byte, error) {
	copied, err := e.engine.CopyFromContainer(ctx, name, client.CopyFromContainerOptions{SourcePath: file})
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
