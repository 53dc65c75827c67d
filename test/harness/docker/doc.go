// Package docker starts a real container engine for a test, with a registry in the test's
// process. It needs Linux, root, and Debian's docker.io and busybox-static.
//
// The engine has a network namespace of its own, in which only that registry listens, and an
// empty /run. So it can pull nothing from elsewhere, and never meets the host's own engine.
package docker
