// Package placement chooses the worker for a run, and says when a run is better off with another one.
// A Placer learns the workers' slots from each membership snapshot, and counts what it has placed since.
//
//	place.go      which worker and partition get a dispatch
//	unserved.go   why no worker can take a run
//	late.go       when a run that nobody claims should leave its queue
//	rebalance.go  when a claimed run should leave a full worker
//
// These answers only affect how soon a run starts. Whether a run may be dispatched again is for package
// dispatch to say. A Placer is not stored, so the next owner of a shard begins with an empty one.
//
// The package is pure. Of Belfry it imports only job, run, member and instant.
package placement
