package run

import "github.com/belfry-cron/belfry/internal/core/job"

// Capabilities are what an executor declares about its attempts. The worker decides by
// them, never by the executor's kind. The zero value is safe for every executor.
type Capabilities struct {
	// Detaches says that a shim can carry an attempt on while the worker restarts, if the
	// job says on_worker_exit: keep.
	Detaches bool

	// EndsWithWorker says that nothing of an attempt goes on once the worker has died and
	// its keeper has cleaned up, unless the job asks for that. Only then may the keeper
	// report the death, upon which shards start the run elsewhere at once.
	EndsWithWorker bool

	// Call says that an attempt takes a call slot, and nothing of the worker's host.
	Call bool

	// Adoptable says that an attempt goes on without its worker, and that another worker which
	// gets the same attempt adopts it.
	Adoptable bool

	// Reserves returns the processors and the memory of the worker's host that an attempt
	// with these limits takes. Nil means the limits themselves, or the worker's defaults.
	Reserves func(limits job.Resources) job.Resources
}
