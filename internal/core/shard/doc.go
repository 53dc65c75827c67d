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
// # The states of a run
//
//	due ──skipped──▶ (ledger)      ┌──────────── returned, lost unstarted ───────────┐
//	 │                             ▼                                                 │
//	 ├─▶ waiting ──enqueued──▶ queued ──claimed──▶ claimed ──starting──▶ started ──┬─┴▶ succeeded
//	 │     ▲  (backoff, jitter,    │                                    │           ├──▶ cancelled
//	 │     │   no worker)          └── withdrawn ──▶ waiting, ended     │           └──▶ dead
//	 │     └──────────── retrying: failed, timed out, lost ◀────────────┘
//	 └─▶ deferred (overlap: queue, replace; max_parallel) ──▶ as due, when an earlier run has ended
//
// The table says what each input does to a run in each state. "Again" means: handed
// out again, with a new fence. A dash means: nothing changes. A worker's report changes
// nothing, either, if it is about an older dispatch or if another member holds the
// run; the shard then answers with a recall or notes it as late.
//
//	             waiting      queued           claimed     started
//	claimed      -            claimed          -           -
//	starting     -            started          started     -
//	finished     -            by its outcome ¹ the same    the same
//	returned     -            again ²           again        again
//	dropped      -            ended, or again ³ the same    the same
//	holder lost  -            -                again        retried, or dead ⁴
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
//
// A run of a job with needs comes to this diagram only when they are met (links.go). One with a lock waits
// for a permit before each attempt (locks.go). With each, the diagram is that of its children (fan_out.go).
//
// # What holds at all times
//
//   - A run ID and a fence name one dispatch.
//   - A run gets a new fence only when no worker can start it under the old one:
//     its holder gave it back or is gone, or the run was withdrawn (withdraw.go).
//   - A run has one end. The exception is a due time skipped because of an edit:
//     a later edit may bring it back.
//   - No attempt is dispatched unless package admission has said so in the same Step (admit.go).
//   - A run of a job with needs is enqueued only after each upstream job has answered that its
//     need is met, unless its request ignores them. Until then it is no overlap (waiting.go).
//   - The written states and the events beyond them say everything that the shard
//     knows: a new owner decides as the last one would have (replay.go).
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
// or a random source; of Belfry only job, schedule, signature, run, member, needs, lock, timer,
// jobstate and admission.
package shard
