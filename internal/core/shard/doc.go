// Package shard decides what becomes of every due time, attempt and request of
// the jobs in one partition. A Shard takes inputs and the time, and returns
// effects. Its shell (package scheduler) commits the effects of one Step as one
// transaction, so that a decision and its record stand or fall together.
// Workers only report; the shard alone decides.
//
//	  jobs, commands, events, heartbeats
//	               │
//	               ▼
//	Intake ──inputs, when due──▶ Shard.Step ──▶ Effects ──▶ one transaction
//	                                 ▲
//	   states, then events beyond them (Restore, Replay) at take-over
//
// ARCHITECTURE.md draws the layers below Shard.
//
// # The states of a run
//
// Package phase names the phases of a run. Records only tell waiting, queued, claimed and started apart.
//
// The table says what each input does to a run in each state. "Again" means: handed
// out again, with a new fence. A dash means: nothing changes. A worker's report changes
// nothing, either, if it is about an older dispatch or if another member holds the
// run; the shard then answers with a recall or notes it as late.
//
//	             waiting      queued           claimed     started
//	claimed      -            claimed          renumbered  -
//	starting     -            started          started     -
//	finished     -            by its outcome ¹ the same    the same
//	returned     -            again ²           again        again
//	dropped      -            ended, or again ³ the same    the same
//	holder lost ⁶ -           -                again       retried, or dead ⁴
//	not listed ⁶ -            -                again       retried, or dead ⁴
//	cancelled    cancelled    asked back       asked back  asked to end
//	edited ⁵     reconsidered asked back       asked back  -
//	deleted      cancelled    asked back       asked back  -
//	late         -            asked back       asked back  -
//	withdrawn    -            again, or ended ³ -           -
//
//	¹ succeeded, cancelled, waiting for a retry, or dead
//	² asked back instead, if no heartbeat mentions the worker that returned it
//	³ depending on why it was asked back
//	⁴ by the job's on_lost, or on_announced
//	⁵ if it is not due yet, or is overdue
//	⁶ it is asked back first
//
// A run of a job with needs comes to this table only when they are met (due_links.go). One with a lock waits
// for a permit before each attempt (locks.go). With each, the table is that of its children (runs/fan_out.go).
//
// # What holds at all times
//
//   - A run ID and a fence name one dispatch.
//   - A run gets a new fence only when no worker can start it under the old one. Package dispatch
//     says when that is, and reports_verdicts.go applies its verdicts.
//   - A run has one end. The exception is a due time skipped because of an edit:
//     a later edit may bring it back.
//   - No attempt is dispatched unless package admission has said so in the same Step (runs.Admit).
//   - A run of a job with needs is enqueued only after each upstream job has answered that its
//     need is met, unless its request ignores them. Until then it is no overlap (runs/needs_wait.go).
//   - The written states and the events beyond them say everything that the shard
//     knows: a new owner decides as the last one would have (Replay).
//
// # Bounds
//
//	runs that wait for needs        100; beyond it the oldest blocked one is skipped, needs_full,
//	                                or else due times are decided later
//	dependants of a job             100; beyond it dependants_full
//	backfills of a job              5, with 20 unfinished runs each; beyond it backfills_full
//	own environments, definitions   256 KiB for all unfinished runs of a job; beyond it own_full
//	remembered requests of a job    1,000 of the last day
//	remembered ends of a job        10, and 90 more while their due times may be
//	                                decided again
//	records decided in a Step       about 9,000
//	events that a new owner replays those of a minute, or 50,000 changes
//	time of a run on a queue        24 hours, then it is dispatched again
//
// The package is pure: it must never import a clock, a context, the network, a lock
// or a random source; of Belfry only its layers, job, past, schedule, signature, run, member, needs, lock, timer,
// phase, jobstate, admission, dispatch, placement, health and notice.
//
// # What you might not expect
//
//   - A job's state does not include its definition. A new owner reads the definitions from jobs. An
//     offset in the shard's record says which of them were already applied.
//   - The state of a deleted job is kept for five minutes, and its progress for a day. Otherwise a clock that is
//     behind could decide the same due times again for a new job of that name.
//   - Signals between shards are records in events, in the receiver's partition. So needs takes no new
//     topic or right, and the shard's position in events makes each signal count once. Other readers
//     ignore them.
//   - A run that is staged ahead does not count as an overlap. Suppose runs of a job must not overlap,
//     its next run is already staged, and somebody asks for a run now. The shard takes the staged run
//     back and decides it when it is due (ahead). Otherwise half of the runs that people ask of a
//     minutely job would be skipped.
//   - A due time that waits for an earlier run is in the ledger at once, as a deferred event (overlap
//     policies queue and replace).
//   - skipped (edited) is the only final state that can change. If an edit removes a due time and a
//     later edit brings it back before it has passed, the shard decides it again under its old ID.
//     Apart from that, a clock that comes back from the future takes its skips back (package wallclock).
//   - Jitter can move a run beyond the lead. The run then waits in the shard's state and is staged one
//     lead before its own start.
//   - A lost run of an on_lost: retry job gets at least three attempts, even with retries: 0. That is
//     enough for "at least once", and a command that kills its worker still comes to an end. A call
//     without an answer keeps to retries, if the job has any.
//   - The shard does not see single heartbeats. It gets a membership snapshot: what the heartbeats said
//     at one moment, delivered after all events before that moment. One rule then covers silent
//     workers, dead workers, restarted workers, and claims that their worker never learned of (because
//     no heartbeat lists them).
//   - A Kubernetes Job outlives its worker. The shard dispatches the same attempt again instead of
//     asking on_lost (runs.HandOver), and the next worker adopts the Job.
//   - Values of parameters are in events, unlike variables, and are checked again at each dispatch
//     (runs/params.go).
//   - Not every step has a transaction. Effects for which no run waits join the next one, within a
//     second (Commits).
//   - The shards of a scheduler take turns with the steps that a run waits for (TurnWait), so that load
//     makes transactions larger instead of more. They cannot share a transaction, because a shard's
//     transactional ID is its fence.
//   - The runs of five seconds are staged together (BatchWindowFor), and the earlier batch window of
//     all jobs before the next. Workers claim in the order of the queue.
package shard
