// Package client lets an application use Belfry: it sets and cancels timers, requests runs and waits for them,
// manages jobs, and verifies the calls that Belfry's workers sign. It needs only the standard library.
package client
