// Package dispatch answers three questions about a run that a shard has put on a queue: who holds it, whether it
// may have started, and whether it may be dispatched again. It is the scheduler's counterpart of package claim.
// The shard gives a Tracker each membership snapshot and the facts about a run, and applies the Verdict.
//
// # Why an attempt starts at most once
//
// Kafka's epochs let only one owner commit for a shard. Each dispatch is one record with a new fence, and a claim
// commits with that record's offset, so one worker holds it. It remains to show that an attempt is only
// dispatched again if its last dispatch has not started and never will.
//
// That is so if the holder has given the run back. Otherwise each side first writes, and then reads what the
// other has written:
//
//	shard                                     worker
//	1 commit a recall to control              1 announce the start, in events or in a lane
//	2 read all lanes, and then the events     2 look up the end of control, and read up to there
//	3 take the run unless it is announced     3 start the command unless it is recalled
//
// One of the two writes comes first. If it is the announcement, the shard reads it, and the run counts as started.
// If it is the recall, the worker reads it, and gives the run back. No clock has a part in this. Silence only
// says when the shard asks, so a worker may be paused at any point and for any time.
//
// # When something cannot be read
//
// A shard that lacks the holder's last heartbeats searches the whole topic. If Kafka has deleted them, a run
// that was due counts as started (evidence.go).
//
// A worker that cannot read control must not wait for a dead broker. It may start a run if two things hold. It has read
// control since its claim, so a shard can only have taken the run from it as a silent holder. And one lane shows no
// gap between its heartbeats, up to one that follows the announcement, so no shard has found it silent. That gap is
// measured by the heartbeats of others, and both sides ask member.IsGap.
//
// # What still depends on time
//
//   - Workers without checks_starts skip their step 2. They give up their runs after 4 s of silence, and start none on
//     a look at control that is older than 2.5 s. A shard waits longer than both, which is enough unless their clock stops.
//   - A started command cannot be recalled. Its worker kills it after 15 s of silence if it holds a lock or
//     would be retried, and the shard waits 30 s. A paused machine kills it only when it resumes, and reads the shard's cancel.
//
// # The files
//
//	tracker.go       the verdicts
//	holder.go        whether a snapshot shows that a worker still holds a run
//	evidence.go      whether it has the heartbeats that may announce a start
//	pinned.go        runs that wait for their silent host
//	lost_command.go  commands that outlive their lost runs
//	second_claim.go  two workers have claimed one dispatch
//	unrecorded.go    Kafka has committed a dispatch without its events
//	late_start.go    a start was announced after its run was taken
//
// test/spec checks the argument with a model, and by running this package and claim through all orders of events.
//
// The package is pure. Of Belfry it imports only run, phase, member and instant.
package dispatch
