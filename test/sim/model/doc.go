// Package model holds the real shards to a reference model of needs, each, locks and repairs, and of when a
// run starts, on random graphs and histories.
//
// The model (model_test.go) has no shards, no signals and no limits: it remembers every result, and
// says what a need means as docs/jobs/needs.md does. The shards have limits of two or three. Where the
// order of signals decides, several outcomes are right. So the model judges each decision of the
// shards, and when they have come to rest, that none is missing (judge_test.go).
//
// A history has three weeks of failures, outages, pauses, edits, requeues and backfills. Repairs come from the real planner. A plan
// must have all that was lost, nothing that has succeeded, and nothing that would wait in vain. The model has no jitter and no
// deletions, which the simulator has.
//
// past_test.go has histories of its own, with edits of schedules, zones and calendars. It checks the periods of runs, what
// --only-missed and repairs run, and that --downstream leaves no result that is older than its inputs.
package model
