//go:build !linux

package baddisk

// Main does nothing, because the tests that need it only exist on Linux.
func Main() {}
