// Package suites tests the table in .ci/suites, the script that selects from it, and `make clean`.
// It has only tests, and must not import the packages under internal.
package suites
