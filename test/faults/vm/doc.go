// Package vm tests that an attempt starts at most once when a real machine is paused or loses power. Signals
// cannot imitate that: a stopped process keeps its clock, and a killed one keeps what it has written without a sync.
//
// The machine is emulated by QEMU. Commands write their journal to a serial port, so it is stored outside the guest.
// `make test-vm` runs the tests.
package vm
