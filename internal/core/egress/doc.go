// Package egress holds what the HTTP calls of jobs and the delivery of notices have in
// common: which addresses Belfry may connect to (Rule), and how long a service may ask
// it to wait (RetryAfter).
//
// The package is pure: callers pass it the address from their dialer's Control, after
// the name was resolved. It imports no package of Belfry.
package egress
