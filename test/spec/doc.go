// Package spec checks that an attempt starts at most once, in every order of events.
//
// start.pml is a Spin model of the protocol, which the script check searches exhaustively. A model is not the code, so
// TestAllOrders also runs the real packages dispatch and claim through all orders, up to a depth. `make test-spec`
// runs both.
package spec
