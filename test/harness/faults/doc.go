// Package faults is the scenario that the tests of all actions share: for 100 seconds, workers,
// schedulers and a real broker are killed and frozen.
package faults
