package exec

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/localfs"
	"github.com/belfry-cron/belfry/internal/worker/executor/lookup"
	"github.com/belfry-cron/belfry/internal/worker/keeper"
)

const (
	// pathWait limits each use of an outputs folder. After it, look-ups that hang also keep further ones of their
	// job from beginning. It leaves time for a slow directory service and for an automounter.
	pathWait = time.Minute
	// lookUpWait limits the look-ups of a job without a timeout. The failover of an NFS server takes minutes.
	lookUpWait = 10 * time.Minute
	// lookUpRetry is how often a look-up asks to begin while an earlier one hangs.
	lookUpRetry = time.Second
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

var errLookUpTimedOut = fmt.Errorf("timed out after %s. A network share may be hanging", job.FormatDuration(lookUpWait))

// prepare looks up the user, the env files, the working directory and the program of c. Any of them may be
// on a share that hangs, so Run does not wait longer than the job's timeout, or else lookUpWait, and ctx allow.
func (e *Executor) prepare(ctx context.Context, c *executor.Attempt, out executor.Output) (*preparation, error) {
	limit, cause := c.Timeout, executor.ErrStartTimedOut
	if limit == 0 {
		limit, cause = lookUpWait, errLookUpTimedOut
	}
	ctx, cancel := context.WithTimeoutCause(ctx, limit, cause)
	defer cancel()
	p := &preparation{attempt: *c}
	var err error
	select {
	case err = <-e.beginLookUp(ctx, p):
	case <-ctx.Done(): // the look-ups may still use p
		return nil, fmt.Errorf("looking for the program, its user and its files: %w", context.Cause(ctx))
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

// beginLookUp calls lookUp on another goroutine, and returns the channel for its result. While an earlier look-up
// with the same paths hangs, it waits instead, because each of them would hold a thread.
func (e *Executor) beginLookUp(ctx context.Context, p *preparation) <-chan error {
	result := make(chan error, 1)
	key := pathsKey(&p.attempt)
	for {
		began := e.paths.Go(key, pathWait, func() { result <- e.lookUp(ctx, p) })
		if began {
			return result
		}
		select {
		case <-time.After(lookUpRetry):
		case <-ctx.Done():
			return result
		}
	}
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
		c.StepReport, err = e.reports.newPath(e.places)
		if err != nil { // the job may be the one that cleans up the disk
			remark(executor.Stderr, fmt.Appendf(nil, "belfry: only the last exit code of this script counts, because the worker cannot write to its TMPDIR: %v\n", lookup.Reason(err)))
		}
	}
	folder, err := e.folderFor(c, &p.launch, who)
	if err != nil {
		return fmt.Errorf("creating $BELFRY_OUTPUT or the script's file in the worker's TMPDIR: %w", err)
	}
	var scriptFile string
	if folder != nil {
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

// folderFor makes the folder for the outputs and the script file of c. It returns nil if c can do without one.
// If the disk is full, the folder is in memory, because this job may be the one that makes room.
func (e *Executor) folderFor(c *executor.Attempt, launch *executor.Launch, who account) (*outputFolder, error) {
	script := launch.Script(c)
	if len(c.Outputs) == 0 && script == "" {
		return nil, nil
	}
	folder, err := newOutputFolder(e.places.temporary(who.credential != nil), who.credential, script)
	if err == nil {
		return folder, nil
	}
	folder, memoryErr := newOutputFolder(e.places.inMemory, who.credential, script)
	isNeeded := len(c.Outputs) > 0 || launch.NeedsFile()
	if memoryErr != nil && isNeeded {
		return nil, err
	}
	return folder, nil
}

// removeFolder removes an outputs folder, which may be nil.
func (e *Executor) removeFolder(folder *outputFolder) {
	if folder == nil {
		return
	}
	err := blocking.Run(context.Background(), &e.paths, e.places.onDisk, pathWait, folder.remove)
	if err != nil {
		e.options.Log.Warn("cannot remove a run's temporary outputs folder", "error", err)
	}
}
