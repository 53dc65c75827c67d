//go:build !linux

package localfs

// CanStart returns true. Only on Linux does a start that hangs stop the whole process.
func CanStart(string, string) bool { return true }
