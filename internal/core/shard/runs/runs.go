package runs

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/dispatch"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// Runs admits, dispatches, retries and ends the runs of a shard. None of its fields is written to Kafka.
type Runs struct {
	store   *store.Store
	tracker *dispatch.Tracker
	placer  *placement.Placer

	// waiting has the jobs with runs that wait for a reason, and rostered those with hosts.
	waiting, rostered store.Index
	// closed has the reason for each cluster whose queues cannot be written.
	closed map[string]string
	// nextAdmission says for each job with waiting runs when time alone changes an answer, or has zero.
	nextAdmission map[string]time.Time
	// nextTimer has the earliest start that timers.rate allows, by job.
	nextTimer map[string]time.Time

	// arrivals has the new runs of one job until Admit has stored them.
	arrivals []jobstate.Deferred
	// staleReasons has the runs of Links.Waiting whose last event may no longer say what they wait for.
	staleReasons map[run.ID]bool
	// candidates is reused, to save an allocation for each run.
	candidates []admission.Run
}

// New returns the runs of the jobs in s.
func New(s *store.Store, tracker *dispatch.Tracker, placer *placement.Placer) *Runs {
	return &Runs{
		store:         s,
		tracker:       tracker,
		placer:        placer,
		waiting:       store.Index{},
		rostered:      store.Index{},
		closed:        map[string]string{},
		nextAdmission: map[string]time.Time{},
		nextTimer:     map[string]time.Time{},
	}
}

// BeginStep forgets what only holds within a Step.
func (rs *Runs) BeginStep() { rs.staleReasons = nil }

// Index follows a change of the state of j.
func (rs *Runs) Index(j *store.Job) {
	held := func(a *jobstate.Active) bool { return a.Phase.InShard() && a.Reason != "" }
	rs.waiting.Set(j, j.Count(held) > 0)
	rs.rostered.Set(j, j.State.Roster != nil)
}

// Remembered counts the entries of the indexes, so that tests can find leaks.
func (rs *Runs) Remembered() int { return len(rs.nextAdmission) + len(rs.waiting) }
