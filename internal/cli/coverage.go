//go:build coverage

package cli

import "os"

// coverageDir is set by `make coverage`, with the linker's -X.
var coverageDir string

// Many tests start belfry with an empty environment, and so does a worker its keeper. Without GOCOVERDIR, such
// a process would print a warning and lose its counters. Go reads the variable in an init function of package main.
var _ = os.Setenv("GOCOVERDIR", coverageDir)
