//go:build !linux

package disk

// DropCache does nothing. It is Linux that keeps the pages of a failed write as if they were on disk.
func DropCache(string) error { return nil }
