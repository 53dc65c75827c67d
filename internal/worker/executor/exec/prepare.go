package exec

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/localfs"
	"github.com/belfry-cron/belfry/internal/worker/executor/lookup"
	"github.com/belfry-cron/belfry/internal/worker/keeper"
)

const (
	// pathWait limits the look-ups before a command starts, and each use of its outputs folder. It leaves
	// time for a slow directory service and for an automounter.
	pathWait = time.Minute
	// sweepWait is how long a new executor waits for the removal of old outputs folders.
	sweepWait = 2 * time.Second
)

// preparation has what a command needs of this machine before its process can be made.
type preparation struct {
	spec keeper.Spec
	// onShare says that the process must begin as a keeper.Launcher.
	onShare bool
	launch  executor.Launch
	// folder is nil unless the command has outputs or a script file.
	folder *outputFolder

	// attempt has the user and the output file that were chosen. remarks are for its standard error.
	attempt executor.Attempt
	remarks []byte
}

// prepare looks up the user, the env files, the working directory and the program of c. Any of them may be
// on a share that hangs, so Run does not wait longer than the job's timeout, pathWait or ctx allow.
func (e *Executor) prepare(ctx context.Context, c *executor.Attempt, out executor.Output) (*preparation, error) {
	ctx, cancel := executor.StartContext(ctx, c.Timeout)
	defer cancel()
	p := &preparation{attempt: *c}
	finished := make(chan struct{})
	err := blocking.Run(ctx, &e.paths, pathsKey(c), pathWait, func() error {
		defer close(finished)
		return e.lookUp(ctx, p)
	})
	select {
	case <-finished:
	default: // the look-ups may still use p
		return nil, fmt.Errorf("looking for the program, its user and its files: %w", err)
	}
	if len(p.remarks) > 0 {
		out(executor.Stderr, p.remarks)
	}
	if err != nil {
		e.removeFolder(p.folder)
		return nil, err
	}
	*c = p.attempt
	return p, nil
}

// pathsKey is equal for attempts that use the same paths. A job that is edited to avoid a share gets another key.
func pathsKey(c *executor.Attempt) string {
	parts := []string{c.Identity.Job, c.User, c.WorkingDir, c.Env["PATH"]}
	parts = append(parts, c.Command[:min(len(c.Command), 1)]...)
	return strings.Join(append(parts, c.EnvFilePaths()...), "\x00")
}

// lookUp fills in p. If ctx ends first, nobody waits for the result any more.
func (e *Executor) lookUp(ctx context.Context, p *preparation) error {
	c := &p.attempt
	remark := func(_ string, text []byte) { p.remarks = append(p.remarks, text...) }
	who, err := e.accountOf(c)
	if err != nil {
		return err
	}
	if who.groupsErr != nil {
		e.options.Log.Warn("group lookup failed, so a command runs with only the groups of /etc/group", "job", c.Identity.Job, "user", who.name, "error", who.groupsErr)
		remark(executor.Stderr, fmt.Appendf(nil, "belfry: user %s has only the groups of /etc/group: %v\n", who.name, who.groupsErr))
	}
	p.launch = c.Launch()
	if p.launch.HasSteps() {
		c.StepReport, err = e.reports.newPath(e.outputPrefix)
		if err != nil { // the job may be the one that cleans up the disk
			remark(executor.Stderr, fmt.Appendf(nil, "belfry: only the last exit code of this script counts, because the worker cannot write to its TMPDIR: %v\n", lookup.Reason(err)))
		}
	}
	var folder *outputFolder
	var scriptFile string
	if len(c.Outputs) > 0 || p.launch.Script != "" {
		folder, err = newOutputFolder(e.outputPrefix, who.credential, p.launch.Script)
		if err != nil {
			return fmt.Errorf("creating $BELFRY_OUTPUT or the script's file in the worker's TMPDIR: %w", err)
		}
		scriptFile = folder.scriptPath()
	}
	if len(c.Outputs) > 0 {
		c.OutputFile = folder.path()
	}
	p.spec, err = resolve(ctx, c, p.launch.Args(c, scriptFile), who, remark)
	if err == nil {
		p.onShare = !localfs.CanStart(p.spec.File, p.spec.Dir)
		err = context.Cause(ctx)
	}
	if err != nil {
		e.removeFolder(folder)
		return err
	}
	p.folder = folder
	return nil
}

// removeFolder removes an outputs folder, which may be nil.
func (e *Executor) removeFolder(folder *outputFolder) {
	if folder == nil {
		return
	}
	err := blocking.Run(context.Background(), &e.paths, e.outputPrefix, pathWait, folder.remove)
	if err != nil {
		e.options.Log.Warn("cannot remove a run's temporary outputs folder", "error", err)
	}
}
