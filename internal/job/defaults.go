package job

import "time"

// DefaultClusters returns the clusters that exist if no file defines any.
func DefaultClusters() []string { return []string{"cluster-a", "cluster-b"} }

// Default returns a job with the default of every field:
//
//	timezone       UTC, so a job means the same on every host
//	overlap        allow, as in cron
//	catch_up       last, within 1h: a nightly job that a short outage
//	               delayed still runs once
//	retries        0
//	retry_backoff  10s, doubling, at most 1h, ± 20 %
//	on_lost        retry if there are retries, otherwise fail (see WithDefaults)
//
// All other fields are zero: no timeout, no deadline, no jitter, not paused. A
// job without a cluster gets the first one that its file defines, or else the
// first of all.
func Default() Job {
	return Job{
		Timezone:     "UTC",
		Overlap:      OverlapAllow,
		CatchUp:      CatchUp{Policy: CatchUpLast, Window: time.Hour},
		RetryBackoff: Backoff{Initial: 10 * time.Second, Factor: 2, Max: time.Hour, Jitter: 0.2},
	}
}

// WithDefaults returns the job with defaults in empty fields, except the
// cluster. Jobs from Parse are already complete; jobs from records that other
// programs wrote may not be.
func (j Job) WithDefaults() Job {
	d := Default()
	if j.Timezone == "" {
		j.Timezone = d.Timezone
	}
	if j.Overlap == "" {
		j.Overlap = d.Overlap
	}
	if j.CatchUp.Policy == "" {
		j.CatchUp = d.CatchUp
	}
	if j.RetryBackoff == (Backoff{}) {
		j.RetryBackoff = d.RetryBackoff
	}
	j.derive()
	return j
}

// WithoutDefaults returns j without the policies that WithDefaults would fill in.
func (j Job) WithoutDefaults() Job {
	d := Job{Retries: j.Retries}.WithDefaults()
	leaveOut(&j.Overlap, d.Overlap)
	leaveOut(&j.CatchUp, d.CatchUp)
	leaveOut(&j.RetryBackoff, d.RetryBackoff)
	leaveOut(&j.OnLost, d.OnLost)
	return j
}

func leaveOut[T comparable](field *T, usual T) {
	if *field == usual {
		*field = *new(T)
	}
}

// derive sets the fields whose default depends on other fields.
func (j *Job) derive() {
	if j.Isolation == IsolationExec {
		j.Isolation = ""
	}
	if j.OnWorkerExit == ExitEnd {
		j.OnWorkerExit = ""
	}
	if j.Class == ClassNormal {
		j.Class = ""
	}
	if j.CatchUp.Policy == CatchUpNone {
		j.CatchUp.Window = 0
	}
	if j.OnLost == "" {
		j.OnLost = LostFail
		if j.Retries > 0 {
			j.OnLost = LostRetry
		}
	}
}
