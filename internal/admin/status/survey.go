package status

import (
	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/ledger"
)

// Survey is what a reader knows about the jobs that the caller may see.
type Survey struct {
	Counts Counts
	// Facts lacks Kafka.
	Facts diagnosis.Facts
	// Kafka is what keeps Kafka from taking records, and hosts from connecting.
	Kafka []Problem
	Locks []states.Lock
	// RunningDeleted is the part of Counts.Running whose jobs were deleted.
	RunningDeleted int
	// Ends has those of the jobs. It may be nil.
	Ends   *expiry.List
	Access AccessEnds
	// Retries are the runs that wait for a retry, of the first runs.MaxRetrySample jobs that have any.
	Retries []ledger.Run
	Held    HoldCounter

	jobs []jobs.JobState
}

// SetJobs gives the survey the jobs that the status can name, in the order of their names. They must
// include the first jobs.MaxTroubled jobs of each condition, the first jobs.MaxStalled that are
// stalled, and the first ones with a lost command that is running.
func (v *Survey) SetJobs(jobs []jobs.JobState) {
	v.jobs = jobs
	for i := range jobs {
		v.Facts.Jobs = append(v.Facts.Jobs, FactsOf(&jobs[i]))
	}
}

// attempts counts the running attempts of the jobs in the survey. If more are running in all, the
// survey lacks some jobs, and slots that seem unaccounted for may be theirs.
func (v *Survey) attempts() (n int) {
	for i := range v.Facts.Jobs {
		n += len(v.Facts.Jobs[i].Running)
	}
	return n
}

// FactsOf converts a job into the facts that package diagnosis judges, such as
// the worker that it needs and the slots that it uses.
func FactsOf(j *jobs.JobState) diagnosis.Job {
	facts := diagnosis.JobOf(&j.Job.Job, j.Paused)
	facts.Hosts, facts.Starved, facts.Unknown = j.Hosts, j.Starved, diagnosis.UnknownRuns(j.Active)
	facts.Aside, facts.Late = j.Aside, j.Late && j.Wait.ForWorker()
	facts.SetAttempts(j.Active)
	return facts
}
