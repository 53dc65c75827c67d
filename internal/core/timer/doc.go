// Package timer holds the timers of a shard, and says what a request does to one. The shard decides
// when they fire (shard/timers).
//
//	topic timers ──▶ Inbox ──committed requests──▶ Table ──due──▶ a run
//	                   │                             │              │
//	                 Cursor                        Write            │
//	                   └──── topic timer-state ──────┘              │
//	                         └──────── one transaction ─────────────┘
//
// A request is therefore applied once, and a timer makes one run. One topic could not hold both the
// requests and the timers: the record of a firing would erase a request that was written just before it.
//
// The package is pure. Of Belfry, it imports only run and job.
package timer
