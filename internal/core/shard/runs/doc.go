// Package runs is the layer of a shard that takes a run from its submission to its end. It does not know where runs
// come from: due times, requests, timers and backfills all call Submit, and then Admit.
//
//	Submit ──▶ waits for its needs ──▶ Admit ──▶ dispatched ──▶ Finished ──▶ End
//	                                     ▲            │             │
//	                                     ├─ TakeBack ─┘             │
//	                                     └────────── retry ─────────┘
//
// Package admission decides whether a run starts, waits or ends, and package placement chooses its worker.
// Timers and backfills ask Offer before they make a run, so that they wait instead of being skipped.
package runs
