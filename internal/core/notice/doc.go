// Package notice decides which notices a job sends. It answers two questions separately.
//
// What has happened, and which conditions hold? The answer does not depend on targets or on a mute.
//
//	events.go      a run has ended or printed something, or due times were skipped
//	deadlines.go   time has passed: long and no_success
//	late.go        time has passed: late
//	done_by.go     time has passed: not_done
//	conditions.go  all that is wrong now
//
// What must be sent? That follows from the job's rules, its mute, and what each target has been told.
//
//	send.go        rules and the mute
//	repeat.go      what targets have missed, after a mute or an edit
//	throttle.go    every
//	incident.go    who has been told, and the end of incidents
//
// An occasion is sent when it arises. A target may have missed it, because the job was muted or had other
// rules then. So after a mute or an edit, each condition that still holds goes to the targets that lack it.
//
// The methods of Job record what they have sent in the job's state. The shard commits that state with the
// notices, so each cause has exactly one notice, even if the shard changes its owner.
//
// The package is pure. test/sim/notices compares it with a model of the manual.
package notice
