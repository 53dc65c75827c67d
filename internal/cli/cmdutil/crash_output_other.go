//go:build !linux

package cmdutil

import "os"

// unblockCrashes returns standard error as it is. Only Linux can open a pipe again with other flags.
func unblockCrashes() *os.File { return os.Stderr }
