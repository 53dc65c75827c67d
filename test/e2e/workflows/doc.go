// Package workflows runs the GitHub workflows with act, in a network namespace that only has loopback.
// Their shell steps, git, .ci/select and `helm package` are real. Stand-ins record the calls of everything
// that builds, tests or publishes, and act copies the clone in place of actions/checkout.
// Only `make suite NAME=workflows` runs the tests.
package workflows
