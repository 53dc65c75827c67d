// Package admission decides when a run starts. Decide gets a job as it is now and its unfinished
// runs, wherever the shard stores them, and says for each waiting run whether it starts, waits or
// ends. What a rule may do to a run follows from the run's Origin alone.
//
// The rules are asked in this order. The first that objects gives the reason.
//
//	rules.go    about the run alone    calendar, pause, needs, start_deadline, catch_up, blackout
//	arrival.go  once, when it is ready max_unfinished, overlap: skip and replace
//	place.go    among the other runs   a place on its host, jitter and backoff, an obstacle (run.Obstacle),
//	                                   max_parallel among the hosts, the lock
//	timers.go   for the runs of timers timers.rate, and what a retry may hold up
//
// A place is the right to be in progress: overlap and max_parallel say how many a host has. A job
// without each has one host, whose name is empty.
//
// The package is pure. Of Belfry it imports only job, run, phase and instant.
package admission
