// Package platform holds the system calls of tests that only Linux has, so that all tests
// compile on macOS too.
package platform
