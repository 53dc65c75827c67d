// Package health says which conditions a job is in. It has one rule: a due time is owed unless somebody
// chose to skip it, and a job is fine only if what it owes is done or still has time.
//
// A requested pause, a skip, a cancel, a calendar, a blackout and an edit are such choices. An overlap, a full
// queue, an outage and a pause after failures are not.
//
//	failing.go     a run has failed, and no success has made up for it
//	late.go        a run or a timer has not started in time
//	hold.go         a hold without an end seems forgotten
//	long.go        an attempt takes longer than it should
//	stall.go       two due times are owed, for longer than the job usually needs
//	stall_run.go    one run takes far longer than it should, whatever the others do
//	no_success.go  expect_success_within has passed
//	done_by.go     done_by has passed, or cannot be met
//	missed.go      which skipped due times count against the job
//	missing.go     which due times a job still lacks after it has recovered
//
// The evidence is the job's state. After each step, the shard calls Job.Update, which records in that state
// what has begun to hold, whether or not the job has notify rules. Package notice sends the Conditions
// that it returns. Commands, the API, pages and metrics read the same state, and show it as a Summary.
//
// Readers judge only one thing by their own clock: whether a job is late (StartBy). That must also
// show while no scheduler runs.
//
// The package is pure, and must not import notice or shard. test/sim/health judges it from outside.
package health
