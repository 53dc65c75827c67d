// Package belfrytest helps to test an application that uses package client. Fake answers like a server,
// from memory and with a clock that a test can advance. SignedRequest makes the call of a timer.
//
// The fake has no dependencies, rights or limits, and it retries without a backoff. It stores the jobs that
// you put, but does not run them on their schedules. Of a definition, it checks the name, the URL,
// the time zone and the number of fields in the schedule.
// The tests of this package also run against a real server.
package belfrytest
