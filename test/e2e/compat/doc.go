// Package compat tests that what a release has stored opens in this tree's
// binary, that its job files keep their meaning, that members of the last release work
// beside new ones, and that a rollback to it repeats no run. docs/operating/upgrade.md describes
// these promises.
//
// The tests run binaries and read their JSON, as a user's program does. They
// must not import the packages under internal: a change to a type would then
// change both sides of the test.
//
// Without BELFRY_TEST_BROKERS, they use data folders and a broker in this
// process. With it, they use only these brokers.
package compat
