package workers

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/app/process"
	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
	"github.com/belfry-cron/belfry/internal/worker"
)

// followRetry is the pause after following the jobs has failed.
const followRetry = time.Second

// PerClusterOptions say which clusters get a worker in belfry up, and what kind.
type PerClusterOptions struct {
	// Clusters are the only clusters that get a worker. If it is empty, every cluster without hosts gets one.
	Clusters []string
	// NoWorkers says that no cluster gets a worker.
	NoWorkers bool
	// Worker has what all the workers have in common, such as their slots and labels.
	Worker worker.Options
}

// PerCluster runs the workers of belfry up: one for each cluster that has jobs. When a cluster gets hosts, its worker
// finishes its commands and stops, because those jobs are meant for other machines. It is safe for concurrent use.
type PerCluster struct {
	p        *process.Process
	launcher *Launcher
	options  PerClusterOptions

	mu sync.Mutex
	// stops has a function for each known cluster that stops its worker, or does nothing if it has none.
	stops   map[string]func(context.Context) error
	stopped bool
	ofHosts map[string]bool // the clusters that are left to hosts
	// finish has a channel for each worker that has not stopped. It is closed when the cluster is left to hosts.
	finish map[string]chan struct{}

	warned map[string]bool // by cluster; only Follow uses it after the start
}

// NewPerCluster returns a set that has no workers yet. Ensure and Follow start them.
func NewPerCluster(launcher *Launcher, o PerClusterOptions) *PerCluster {
	return &PerCluster{
		p: launcher.p, launcher: launcher, options: o,
		stops: map[string]func(context.Context) error{}, ofHosts: map[string]bool{}, finish: map[string]chan struct{}{}, warned: map[string]bool{},
	}
}

// Options returns the options with which the set was created.
func (w *PerCluster) Options() PerClusterOptions { return w.options }

// excluded reports whether a cluster gets no worker because of --clusters or --no-workers.
func (w *PerCluster) excluded(cluster string) bool {
	if len(w.options.Clusters) > 0 {
		return !slices.Contains(w.options.Clusters, cluster)
	}
	return w.options.NoWorkers
}

// WarnExcluded is given clusters that have jobs, and warns once of each that is missing from --clusters. Its jobs would
// otherwise wait without a word. It must not be called once Follow runs.
func (w *PerCluster) WarnExcluded(clusters ...string) {
	for _, c := range clusters {
		if w.excluded(c) && !w.warned[c] && !w.options.NoWorkers {
			w.warned[c] = true
			w.p.Log.Warn("not starting a worker for this cluster because it is not in --clusters. Its jobs wait for another worker", "cluster", c)
		}
	}
}

// Ensure creates the topics of the clusters that are new to this process, and starts a worker for each. A cluster gets
// no worker if the options exclude it, or if it is left to hosts.
func (w *PerCluster) Ensure(ctx context.Context, clusters []string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	fresh := slices.DeleteFunc(slices.Clone(clusters), func(c string) bool { return w.stops[c] != nil })
	if len(fresh) == 0 || w.stopped {
		return nil
	}
	if err := w.p.EnsureTopics(ctx, fresh); err != nil {
		return err
	}
	for _, c := range fresh {
		name := w.p.Name + "-" + c
		onlyOnHosts := w.ofHosts[c] && !w.hasKeptCommands(ctx, name)
		if w.excluded(c) || onlyOnHosts {
			w.stops[c] = func(context.Context) error { return nil }
			continue
		}
		w.start(ctx, name, c)
	}
	return nil
}

// start starts the worker of a cluster. If the cluster is already left to hosts, the worker takes no new runs. It only
// waits for the commands that the previous process has left running, and reports them. The caller holds mu.
func (w *PerCluster) start(ctx context.Context, name, cluster string) {
	finish := make(chan struct{})
	w.finish[cluster] = finish
	if w.ofHosts[cluster] {
		close(finish)
	}
	o := w.options.Worker
	o.Name, o.Cluster = name, cluster
	o.Finish = finish
	o.Finished = func() { go w.stopFinished(cluster) }
	started := w.launcher.Start(ctx, o)
	w.stops[cluster] = func(limit context.Context) error {
		if w.IsLeftToHosts(cluster) {
			return started.retire(limit)
		}
		return started.Stop(limit)
	}
}

// Follow watches the topic of jobs until ctx ends, and starts a worker when a job names a new cluster. That covers jobs that
// are applied by other processes. after has the offsets up to which the clusters are known.
func (w *PerCluster) Follow(ctx context.Context, after map[int32]int64) error {
	for {
		err := w.followOnce(ctx, after)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		w.p.Log.Warn("cannot watch for job changes; retrying", "error", err)
		if fetch.OffsetsInvalid(err) {
			after = nil
		}
		clock.Sleep(ctx, followRetry)
	}
}

// followOnce reads jobs from the offsets in after, and ensures a worker for the cluster of each. It returns the first error
// that another try may cure. Other errors concern one job, and are only logged.
func (w *PerCluster) followOnce(ctx context.Context, after map[int32]int64) error {
	checked := map[string]bool{} // the clusters that a readable job has named
	return fetch.Follow(ctx, w.p.Kafka, w.p.Names.Jobs(), after, fetch.ReadCommitted, func(r *kgo.Record) error {
		if r.Value == nil {
			return nil // the job was deleted
		}
		cluster, err := jobs.ClusterOf(r.Value, checked)
		if err == nil {
			w.WarnExcluded(cluster)
			err = w.Ensure(ctx, []string{cluster})
		}
		if kafka.Classify(err) != kafka.ClassOther {
			return err // nil, or worth another try
		}
		w.p.Log.Warn("cannot start a worker for a job's cluster, so the job does not run", "job", string(r.Key), "error", err)
		return nil
	})
}

// Stop stops all workers when the process ends, and joins their errors. They stop at the same time, so that their drain
// times do not add up.
func (w *PerCluster) Stop(limit context.Context) error {
	w.mu.Lock()
	w.stopped = true
	w.mu.Unlock()
	var all sync.WaitGroup
	failed := make(chan error, len(w.stops))
	for _, stop := range w.stops {
		all.Go(func() { failed <- stop(limit) })
	}
	all.Wait()
	close(failed)
	var errs []error
	for err := range failed {
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// LeaveToHosts is given the clusters that have hosts. Their workers finish their commands and stop, so that jobs for the hosts
// do not run on this machine. It does nothing if --clusters says which clusters run here.
func (w *PerCluster) LeaveToHosts(clusters []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range clusters {
		if w.ofHosts[c] || w.stopped || len(w.options.Clusters) > 0 {
			continue
		}
		w.ofHosts[c] = true
		if w.options.NoWorkers {
			continue
		}
		w.p.Log.Info("jobs in this cluster run only on its hosts. To run them here too, list the cluster in --clusters", "cluster", c)
		if finish := w.finish[c]; finish != nil {
			close(finish)
		}
	}
}

// stopFinished stops the worker of a cluster that is left to hosts, once its last command has ended. If the process begins to
// stop meanwhile, Stop waits for the result.
func (w *PerCluster) stopFinished(cluster string) {
	w.mu.Lock()
	if w.stopped { // all workers are being stopped already
		w.mu.Unlock()
		return
	}
	stop, stopped := w.stops[cluster], make(chan error, 1)
	w.stops[cluster] = func(context.Context) error { return <-stopped }
	delete(w.finish, cluster)
	w.mu.Unlock()

	limit, cancel := context.WithTimeout(context.Background(), w.options.Worker.Drain+lifecycle.StopMargin)
	defer cancel()
	stopped <- stop(limit)
}

// hasKeptCommands reports whether the last process has left a command of the named worker running. Even if its cluster is
// left to hosts, the worker must then start once more to report the result.
func (w *PerCluster) hasKeptCommands(ctx context.Context, name string) bool {
	members, err := metadata.DescribeTopic(ctx, w.p.Client, w.p.Names.Members())
	kept := false
	if err == nil {
		kept, err = worker.HasKeptCommands(members.ID.String(), name)
	}
	if err != nil {
		w.p.Log.Warn("cannot look for commands that the previous process started. Their runs are marked as lost", "worker", name, "error", err)
	}
	return kept
}

// IsRunning reports whether a cluster has a worker in this process. One that is left to hosts has it until its last command has ended.
func (w *PerCluster) IsRunning(cluster string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.finish[cluster] != nil
}

// IsLeftToHosts reports whether LeaveToHosts was called for a cluster and had an effect, so that its new runs only go
// to hosts.
func (w *PerCluster) IsLeftToHosts(cluster string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.ofHosts[cluster]
}
