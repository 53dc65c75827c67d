package cpuuse

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// isBelfry reports whether a program is Belfry by its name. This one may have been renamed.
func isBelfry(path string) bool {
	name := filepath.Base(path)
	return strings.HasPrefix(name, "belfry") || name == filepath.Base(os.Args[0])
}

// waitsForRuns reports whether a command line is one of Belfry that waits until runs have ended.
func waitsForRuns(args []string) bool {
	if len(args) == 0 || !isBelfry(args[0]) {
		return false
	}
	has := func(words ...string) bool {
		return slices.ContainsFunc(args[1:], func(arg string) bool { return slices.Contains(words, arg) })
	}
	return has("run", "backfill", "repair", "chain", "logs") && has("--follow", "--follow-first", "-f")
}
