// Package notice decides who is told what about a job. Package health says what is wrong with it.
//
// After each step, Job.Sync compares the job's conditions with what each target has been told, and sends the
// difference. A mute and a rule's `every` only delay that. Only failed, missed, succeeded and output are
// events: a target that does not get one when it happens never does.
//
//	job.go       Sync, and what an edit, a deletion or the end of a mute changes
//	events.go    a run has ended or printed something, or due times were skipped
//	rules.go     which rules ask for a notice
//	send.go      which targets have yet to be told of a condition
//	throttle.go  a rule's `every`, which limits how often it sends
//	incident.go  who has been told, and the end of incidents
//
// An occasion is a value of a rule's `when`, such as failed or late. An incident lasts from the first notice about a
// problem until the problem is over, and records which targets have been told.
//
// An event that starts a condition, as a failure does, passes it to the same comparison at once. Only the
// event has its cause, and a success may follow in the same step.
//
// The methods of Job record what they have sent in the job's state. The shard commits that state with the
// notices, so each cause has exactly one notice, even if the shard changes its owner.
//
// The package is pure. test/sim/health judges it from outside.
package notice
