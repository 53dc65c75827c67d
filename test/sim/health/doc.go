// Package health judges what a real shard shows and sends about its jobs, on random histories.
//
// The judge knows only the job files, what people have asked for, and what the commands have done
// (facts_test.go). It does not read the ledger or the rules. For each condition it says whether that must, may or
// must not be shown (judge_test.go) and sent (notices_test.go). Whatever the manual leaves open is a "may".
//
// Each history has two jobs that break and two that never do, with a schedule between five seconds and a year.
// mutants_test.go plants bugs in the source, and requires that the judge finds each.
// `-run InAYear` plays a year of 200 healthy jobs, which must raise no alarm after the first five weeks.
// There are no lost workers and no failures on single hosts, which the shard's scenarios cover.
package health
