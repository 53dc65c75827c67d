// Package suites tests the table in .ci/suites, the scripts that select and run its rows, and `make clean`.
// It has only tests, and must not import the packages under internal.
package suites
