// Package store is the lowest layer of a shard. It has the jobs, and collects the effects of a Step.
//
// A layer that changes the state of a job must say so:
//
//   - Touch is enough if the events of the Step describe the change. A new owner replays them, and a
//     checkpoint writes the state later.
//   - Write puts the whole state into the transaction of the Step.
//
// The tests of package shard check after each Step that no change lacks its call (checked_step_test.go).
//
// The state of an idle job is packed. Job and Open unpack it until the end of the Step.
//
// A membership snapshot does not look at all unfinished runs. A layer that must see a job again calls Revisit (sweep.go).
package store
