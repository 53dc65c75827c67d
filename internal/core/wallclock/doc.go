// Package wallclock decides what a wrong clock means for the due times of a job.
//
// Shards wait while a time is in doubt (Gate), so most wrong times decide nothing. Most jumps are right, so that wait
// only delays runs: package admission does not count it. The rest is for the wrong times that last.
//
// A shard cannot tell a clock that is ahead from an outage, and skips the due times in between. If the clock
// comes back, the job would not run until it has reached them again. So the shard notes these periods, and may
// reopen them: their due times are then decided again. A due time is reopened only if all of these hold.
//
//  1. There is Evidence that the clock was ahead. A running scheduler has seen the jump ahead or the step
//     back, or an operator has accepted the present time.
//  2. The due time still lies ahead by the corrected clock.
//  3. It was only missed. Nobody chose to skip it, and no backfill or requeue has run it.
//  4. It is not from before the job was applied, unless the jump ahead was seen too. The job may have run it under another name.
//     A job that takes the name of a deleted one is another job, so only its own creation counts.
//
// A clock that is merely behind at a start proves nothing, because the earlier time may have been the right one.
// The job then waits (WaitsUntil), and nothing in its state changes.
//
//	gate.go      when a scheduler doubts its clock
//	evidence.go  what a scheduler has seen of its clock
//	note.go      which periods may be reopened
//	dropped.go   which of them the state has no room for
//	correct.go   the rule, and what it does to the due times
//	times.go     what it does to the other times in a state
//
// Only what is known not to have started is noted, so whatever a state forgets stays decided. Package shard
// recalls the runs and writes the events (due_clock.go). Which of several schedulers has the right time is a
// question of membership, and member.Clocks answers it.
//
// The package is pure, and must not import health or shard.
package wallclock
