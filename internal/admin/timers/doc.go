// Package timers lists, sets and cancels the timers of a job, each of which starts one run at a given time.
//
//	timer.go    the types, and the filter of a list
//	read.go     lists timers from the topic timer-state, where a job may have millions
//	cache.go    lets a server read the timer of one key quickly
//	writer.go   writes requests, and answers.go waits for what their shard answers
//	later.go    finds the requests that have overtaken the timer of a dead letter
//
// Applications send many such requests, so they have no audit records.
package timers
