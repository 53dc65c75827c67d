// Package lock decides who holds the permits of a lock. The shard that owns the lock keeps its
// Queue, and exchanges signals with the jobs that take it.
//
// A permit has no lease, and is not released. Each job lists its tickets, and the lock drops those that
// a list lacks. A job derives its list from its unfinished runs, so no way for a run to end can leak a permit.
//
// The package is pure. Of Belfry, it imports only run.
package lock
