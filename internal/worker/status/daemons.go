package status

import (
	"crypto/sha256"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/keeper"
)

const (
	// warnFromRuns is from how many runs the daemons of a job must be alive for heartbeats to name it. A job
	// that restarts a server has two for a moment.
	warnFromRuns = 3
	// maxNotedRuns bounds the runs that are remembered for a job with linger.
	maxNotedRuns = 100
	// maxDaemonsFile bounds what is read of the file, in bytes.
	maxDaemonsFile = 16 << 20
)

// Daemons remembers which living daemons the runs of each job have left on this host. It is safe for concurrent use.
//
// Daemons outlive the worker, so a copy is in a file for its next process. That file only makes the worker count
// processes, and never stop them.
type Daemons struct {
	file string
	log  *slog.Logger

	mu   sync.Mutex
	jobs map[string]map[run.ID][]keeper.Daemon
}

// DaemonsFile returns the file for a worker of an installation. It is in memory, and so ends with the processes
// when the host restarts.
func DaemonsFile(installation, worker string) string {
	sum := sha256.Sum256([]byte(installation + "/" + worker))
	return fmt.Sprintf("/dev/shm/belfry-daemons-%x", sum[:12])
}

// OpenDaemons returns the daemons that earlier processes of the worker have noted in a file, if that exists.
func OpenDaemons(file string, log *slog.Logger) *Daemons {
	d := &Daemons{file: file, log: log, jobs: map[string]map[run.ID][]keeper.Daemon{}}
	err := d.load()
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		log.Warn("cannot read which daemons earlier runs have left, so they are not counted", "file", file, "error", err)
	}
	return d
}

// load reads the file. Every user may create files in its folder, so it checks the owner.
func (d *Daemons) load() error {
	f, err := os.OpenFile(d.file, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // only read from
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if int(info.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() {
		return errors.New("the file belongs to another user")
	}
	var jobs map[string]map[run.ID][]keeper.Daemon
	err = json.UnmarshalRead(io.LimitReader(f, maxDaemonsFile), &jobs)
	maps.Copy(d.jobs, jobs)
	return err
}

// save replaces the file, or removes it if no daemon is left. It is called with the lock.
func (d *Daemons) save() {
	if len(d.jobs) == 0 {
		_ = os.Remove(d.file) // it may never have been written
		return
	}
	f, err := os.CreateTemp(filepath.Split(d.file))
	if err == nil {
		defer func() { _ = os.Remove(f.Name()) }() // it is gone after the rename
		err = errors.Join(json.MarshalWrite(f, d.jobs), f.Close())
	}
	if err == nil {
		err = os.Rename(f.Name(), d.file)
	}
	if err != nil {
		d.log.Debug("cannot note the daemons of jobs for the worker's next process", "error", err)
	}
}

// living forgets the runs of a job whose daemons have all ended, and returns the others. It is called with the lock.
func (d *Daemons) living(job string) map[run.ID][]keeper.Daemon {
	runs := d.jobs[job]
	maps.DeleteFunc(runs, func(_ run.ID, daemons []keeper.Daemon) bool {
		return !slices.ContainsFunc(daemons, keeper.Daemon.Lives)
	})
	if len(runs) == 0 {
		delete(d.jobs, job)
	}
	return runs
}

func namesOf(runs map[run.ID][]keeper.Daemon) string {
	return keeper.Names(slices.Concat(slices.Collect(maps.Values(runs))...))
}

// Names returns the first names of a job's living daemons, or "".
func (d *Daemons) Names(job string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return namesOf(d.living(job))
}

// Add notes the daemons of a run that has just ended. It returns false instead if the job has reached
// run.MaxDaemonRuns, and does not linger. The caller must then stop them.
func (d *Daemons) Add(r *run.Run, daemons []keeper.Daemon) (mayLive bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for job := range d.jobs {
		d.living(job)
	}
	runs := d.jobs[r.Job]
	switch {
	case len(runs) >= run.MaxDaemonRuns && !r.Linger:
		return false
	case len(runs) >= maxNotedRuns:
		return true
	case runs == nil:
		runs = map[run.ID][]keeper.Daemon{}
		d.jobs[r.Job] = runs
	}
	hasEnded := func(daemon keeper.Daemon) bool { return !daemon.Lives() }
	runs[r.ID] = append(slices.DeleteFunc(runs[r.ID], hasEnded), daemons...)
	d.save()
	return true
}

// PilingUp returns the first jobs that have living daemons from warnFromRuns runs. Each heartbeat names them.
func (d *Daemons) PilingUp() (jobs []member.JobDaemons) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, job := range slices.Sorted(maps.Keys(d.jobs)) {
		if len(d.jobs[job]) < warnFromRuns || len(jobs) == member.MaxLimitedJobs {
			continue
		}
		runs := d.living(job)
		if len(runs) >= warnFromRuns {
			jobs = append(jobs, member.JobDaemons{Job: job, Runs: len(runs), Programs: namesOf(runs)})
		}
	}
	return jobs
}
