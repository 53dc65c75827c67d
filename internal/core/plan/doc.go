// Package plan computes when jobs are due over a period. upcoming.go lists the
// next due times and the clock changes between them. compare.go and pair.go
// find how a change of jobs changes their due times. load.go counts due times
// per minute, and heat.go per day and hour.
//
// A job may be due every second, so all results are bounded. Counts are exact;
// lists are cut at a limit that the result shows.
//
// The package is pure and gets due times from functions that are passed to it.
// It must never import a clock, a context, the network, a lock, a random source
// or any package of Belfry other than job and schedule.
package plan
