// Package release tests what users install: the archive, the deb and the rpm that
// .goreleaser.yaml describes, and `go install`. Each is installed into a temporary folder, and
// then runs a job from an empty one. Only `make suite NAME=release` runs the tests, because they
// compile Belfry twice.
package release
