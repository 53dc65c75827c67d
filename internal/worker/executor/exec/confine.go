package exec

import (
	"cmp"
	"errors"
	"fmt"
	"os"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// nobody is the user that commands without a user have if the worker runs as root
// and may not run commands as root.
const nobody = "nobody"

// accountOf returns the account that c runs as.
func (e *Executor) accountOf(c *executor.Attempt) (account, error) {
	if !e.options.DropRoot || os.Geteuid() != 0 {
		return e.accounts.find(c.User)
	}
	if c.User == "" {
		c.User = nobody
	}
	who, err := e.accounts.find(c.User)
	if err == nil && who.credential.Uid == 0 {
		return account{}, fmt.Errorf("user %q is root, and this worker does not run commands as root: name another user, or start the worker with --allow-root", c.User)
	}
	return who, err
}

// limit prepares the limits of c; nil if it has none. Where a limit cannot be
// had, it fails if limits are required, and otherwise warns once.
func (e *Executor) limit(c *executor.Attempt, cgroup *leaf) (*limited, error) {
	r := WithDefaults(c.Resources, e.options.Resources)
	r.Disk = 0 // see limitDisk
	if r.CPU == 0 && r.Memory == 0 && r.Pids == 0 {
		return nil, cgroup.limit(nil)
	}
	var m *limited
	err := errors.New("resource limits cannot be applied with linger: true")
	if !c.Linger {
		m, err = e.limiter.limit(r, cgroup)
	}
	if err = e.unlimited(err); err != nil {
		return nil, errors.Join(err, e.limiter.giveBack(m))
	}
	return m, nil
}

// diskLimit returns the size of the largest file that c may write; 0 means any.
func (e *Executor) diskLimit(c *executor.Attempt) job.Size {
	return cmp.Or(c.Resources.Disk, e.options.Resources.Disk)
}

// limitDisk limits the files that a command, which has just started, may write. Without a
// pid, the keeper died meanwhile; the kernel would limit this process.
func (e *Executor) limitDisk(c *executor.Attempt, pid int) error {
	most := e.diskLimit(c)
	if most == 0 || pid == 0 {
		return nil
	}
	return e.unlimited(limitFiles(pid, most))
}

// unlimited returns err, which says that a limit cannot be had, if limits are
// required. Otherwise it logs the first.
func (e *Executor) unlimited(err error) error {
	if err == nil || e.options.RequireLimits {
		return err
	}
	e.lax.Do(func() {
		e.options.Log.Warn("some resource limits cannot be enforced, so commands run without them. Run belfry doctor --limits required on this host for details", "error", err)
	})
	return nil
}

// WithDefaults returns r with the fields of d where its own are zero.
func WithDefaults(r, d job.Resources) job.Resources {
	return job.Resources{
		CPU: cmp.Or(r.CPU, d.CPU), Memory: cmp.Or(r.Memory, d.Memory),
		Pids: cmp.Or(r.Pids, d.Pids), Disk: cmp.Or(r.Disk, d.Disk),
	}
}
