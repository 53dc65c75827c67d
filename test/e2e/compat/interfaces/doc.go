// Package interfaces tests that programs written against a release keep
// working. It treats Belfry as a black box: it runs the binary and reads the
// published charts, schemas and list of metrics.
//
// The last release's interfaces are stored in testdata/COMMIT, one file for each kind of
// interface. A line has a subject, such as a flag or the path of a JSON field,
// and its properties, separated by tabs. The test collects the same facts from
// the present tree and fails if a stored one is missing. Additions pass, unless
// they are constraints that reject input which the release accepted.
//
// Never edit the stored files, and only add to testdata/input and to the
// scenario. To store a new release, delete the folder of the last one, and run this in a checkout of the new one:
//
//	go test ./test/e2e/compat/interfaces -record COMMIT
//
// BELFRY_TEST_BINARY and -source name another binary and its source tree.
//
// The test leaves out text for people (tables, help, errors, logs), fields that
// depend on the host or on timing (see volatile), and the default address of
// --http, which cannot be observed without listening on it.
package interfaces
