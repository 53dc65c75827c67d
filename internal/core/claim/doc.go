// Package claim decides for a worker which runs to take, when to start them, what to
// give back and what to end. The shell (package worker/loop) tells it what happened and
// what time it is, and does what it answers:
//
//	Limit → poll → Decide → claim transaction → Step(Claimed) → SendStarting →
//	Step(StartingAcked) → LookUpControl → Step(ControlRead) → Exec on the due time →
//	Step(Exited) → SendFinished → Step(Settled)
//
// Two packages below this one decide: slots who gets a slot, and contact whether a start is safe. Neither knows
// the other. State passes them the inputs, and moves the runs that they name to the next stage.
//
// # The stages of a run that a worker holds
//
//	polled ──▶ claiming ──▶ waiting ──▶ starting ──▶ ready ──▶ running ──▶ ended
//	              │            │            │          │          │          │
//	Unclaimed,    │            ▼            ▼          ▼          ▼          │
//	superseded ◀──┘         settling ◀──────┴──────────┴──────────┴──────────┘
//	(forgotten)                │
//	                           ▼
//	                        Settled (forgotten)
//
// The stage of a run decides what an input does to it. "back" is SendReturned, "drop"
// is SendDropped, "end" is SendFinished; each of them settles the run. A dash means that
// nothing changes.
//
//	                claiming   waiting     starting  ready      running  ended
//	Claimed         waiting    -           -         -          -        -
//	Unclaimed       forgotten  -           -         -          -        -
//	its time comes  -          starting    -         running    -        -
//	StartingAcked   -          -           ready     -          -        end
//	HeartbeatAcked³ -          -           ready     -          -        -
//	StartingFailed  -          -           again     again      again    again
//	Refused         -          -           -         -          ready    -
//	Exited          -          -           -         -          end ⁴    -
//	recall          drop ¹     drop        back      back       -        -
//	cancel          drop ¹     drop        end       end        kill     -
//	out of touch    back ¹     back        back      back       kill ²   -
//	Drain           back ¹     back        back      back       leave ⁵  -
//	Finish          back ¹     back        back      back       -        -
//	DrainExpired    -          -           -         -          kill     -
//	no slot         -          back        -         back       -        -
//	start deadline  -          drop        drop      drop       -        -
//
// ¹ once it is claimed. ² after HeartbeatLost, if on_lost says retry. "kill" has the shell
// end the command; its Exited follows. ³ if the heartbeat announces the run. ⁴ if `starting`
// is not in the log yet, the run is in stage ended until it is. ⁵ if on_worker_exit says
// keep. "leave" lets the command go on without this process and forgets the run.
//
// An attempt whose executor commits `finished` itself ends with Committed instead of Exited, and
// is forgotten (commit.go).
//
// The next process of the worker begins with Adopt: the run is in stage running at once.
//
// # Announcing a start
//
// A start is announced before the command starts, so that no shard dispatches a run that
// may be running. Usually the `starting` event does it. When a broker dies, events stand still for some ten
// seconds. As soon as one `starting` is overdue, heartbeats announce the starts instead: one
// lane of the heartbeats goes on, and acknowledges them within milliseconds. Each heartbeat repeats
// them until events have the `starting`. A shard that judges this worker has read events
// and all lanes.
//
// # What holds at all times
//
//   - A dispatch is known by its run.Key. Each that was claimed ends in exactly one of
//     SendFinished, SendReturned and SendDropped, or in Committed, or is left to the next process.
//   - A dispatch that is polled again does not start again. If its first claim seemed to fail, and the
//     shard may have dispatched the run again without a recall, it needs a confirmation (contact/repeats.go).
//   - A command starts only after its start was announced, and the worker has then checked that the run
//     is still its own (contact/check.go). Package dispatch says why that is enough.
//   - It starts only while the worker has a fresh heartbeat: some lane has acknowledged a heartbeat that
//     is younger than HeartbeatFresh. Package member proves that one lane is enough.
//   - It is announced only if no recall can have been missed. One of two things must hold.
//     Either the worker has read control up to an end that it looked up within
//     ControlFresh and after it had polled the run. Or it has read control up to an end
//     that it looked up within ControlLost and after it had claimed the run: a recall
//     that is younger than that look is younger than the claim, too, and its shard waits
//     for the worker's answer.
//   - The end of a command is reported only once events have its `starting`.
//   - Heartbeats list a run from Decide until its last event is in the log. They list it by
//     the number of its claim, which no other claim ever has.
//   - A run far ahead of its time costs nothing but memory: no step looks at it before it
//     is near, whatever the wall clock does (slots/order.go).
//   - Runs take slots from stage starting through running. No run is announced without one:
//     if the worker dies, every announced run counts as started. The one exception is the
//     lookahead of a worker that ends hundreds of commands a second (slots/lookahead.go).
//   - The worker claims all runs of its partitions, and shares its slots between their jobs (slots/fair.go).
//     Reserved and spare slots are only for jobs that have none (slots/limits.go).
//   - Heavy runs and calls take slots of their own, whichever queue they were polled from.
//     However many of them wait, others start, and the other way round.
//
// # Bounds
//
//	runs held without a slot   80,000 a queue (Ahead), or 128 MB of records
//	runs polled at once        16,000
//	announced without a slot   none; from 200 commands a second on, 4 a slot for 2 s
//	announced, not yet checked 256 a queue
//	slots of a queue           10,000
//	spare slots                64 for all queues
//	rows in a heartbeat             8,000; other runs are counted, not listed
//	recalls and cancels known  100,000 of the last 25 hours
//	started dispatches known   the last 10,000
//	a run's wait for a slot    250 ms if other workers have a free slot, on three
//	                           workers; after that its shard moves it
//	the wait for a shard that  20 s, then the run goes back
//	is to confirm a run
//
// The package is pure. It must never import a clock, a context, the network, a lock, a
// log or a random source, and of Belfry only job, run and member.
package claim
