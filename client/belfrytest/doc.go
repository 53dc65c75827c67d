// Package belfrytest helps to test an application that uses package client. Fake answers like a server,
// from memory and with a clock that a test can advance. SignedRequest makes the call of a timer.
//
// The fake has no schedules, dependencies, rights or limits, and it retries without a backoff.
// The tests of this package also run against a real server.
package belfrytest
