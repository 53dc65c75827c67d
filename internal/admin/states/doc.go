// Package states reads what the schedulers know about jobs: their unfinished runs, pauses, holds and locks.
//
// A scheduler saves the state of a job only from time to time. So a read takes the saved states, and replays the events
// since with package shard, as a new owner of the shard would. Package jobs joins the result with the definitions.
package states
