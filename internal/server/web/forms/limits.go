package forms

// MaxTargets is the number of jobs or runs that one form may change.
const MaxTargets = 1000

// RequeueDead is the action of all buttons that requeue. It repeats a run once, whoever asks.
// "requeue" runs it once more, after a confirmation.
const RequeueDead = "requeue-dead"

// AskedFirst is how many due times of a backfill are listed before it begins.
const AskedFirst = 8

// RerunDownstream is the action that runs a due time again together with the jobs downstream. A
// requeue is enough for dependants that still wait; skipped ones need this.
const RerunDownstream = "rerun-downstream"
