// Package spec checks that an attempt starts at most once, in every order of events.
//
// start.pml is a Spin model of the protocol, which the script check searches exhaustively. A model is not the code, so
// TestAllOrders also runs the real packages dispatch and claim through all orders, up to a depth. `make test-spec`
// runs both.
//
// The model includes the fallback and workers of release 0.7. The script also leaves out each of its rules in turn, and must
// then find a double start. The orders have up to 14 events, for one run, two workers and two owners.
package spec
