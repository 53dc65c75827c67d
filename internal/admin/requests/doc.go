// Package requests sends requests to the shards of jobs, and has those about existing runs: cancel, requeue, replay, discard
// and mark. Packages adjustments, chains and dead send theirs through it.
//
// A request begins as a Draft, and three types handle it:
//
//	Preparer   checks it and completes it, and recognises a repeated idempotency key
//	Sender     writes it with its audit record, and waits briefly for its effect
//	Advisor    reads what only serves the warnings of its Receipt, and gives up soon
//
// A receipt only says that a request was sent. The shard decides, and the ledger says how.
//
// A requeue takes its variables from the original request (Preparer.PrepareRerun), because events do not hold them.
package requests
