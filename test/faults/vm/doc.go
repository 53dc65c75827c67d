// Package vm tests that an attempt starts at most once when a real machine is paused or loses power. Signals
// cannot imitate that: a stopped process keeps its clock, and a killed one keeps what it has written without a sync.
//
// The machine is emulated by QEMU. Commands write their journal to a serial port, so it is stored outside the guest.
// `make test-vm` runs the tests.
//
// They pause a worker's machine 20 times, and cut the power of that of `belfry up` 20 times, with its own worker and with hosts.
// Each due time must start once. A dead letter is accepted only for a run that was announced, and had not been over for two seconds.
package vm
