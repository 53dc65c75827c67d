//go:build coverage

package main

import "os"

// coverageDir is set by `make coverage`, with the linker's -X.
var coverageDir string

// Many tests start belfry with an empty environment. Without GOCOVERDIR, such a process would print a
// warning and lose its counters. Go reads the variable in an init function, which runs after this.
var _ = os.Setenv("GOCOVERDIR", coverageDir)
