// Package contact decides whether it is safe for a worker to start a run: no shard may have given the run to
// another worker, or do so without learning of the start.
//
//	Link     how recent the worker's heartbeats and its reads of the control topic are
//	Starts   announces a start, and then checks that the run is still the worker's own
//	Recalls  the recalls and cancels that the worker has read
//	Repeats  the dispatches that may be polled a second time
//
// Package claim tells them what has happened, and lists the rules that they keep together. They belong to the
// worker's loop, and are not safe for concurrent use.
//
// The package is pure. It knows nothing of slots, and must never import that package.
package contact
