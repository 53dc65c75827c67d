// Package outcome says what has come of an action on one job, run, dead letter or worker. Commands
// and pages both use it, so they give the same answer.
//
// A receipt only says that a request was sent. So each function also takes what was true before
// the request, or what the scheduler has decided since. The package does no I/O.
package outcome
