// Package process contains what all goroutines of one scheduler have in common. It must not import the
// packages that start those goroutines: membership, owner and export.
package process
