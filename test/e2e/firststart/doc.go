// Package firststart runs the README's commands as on other people's machines: as an ordinary user,
// from a clone that Git for Windows has made, and on ARM. Its suites are first-start,
// first-images and arm.
package firststart
