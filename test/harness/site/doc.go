// Package site contains the common parts of tests with real processes. It
// builds belfry, and starts, kills and freezes its processes. It reads the
// journal that commands write, and collects the evidence in the topics for
// test/sim/check.
//
// Commands for people use it, too. Only the functions that take a test need one.
package site
