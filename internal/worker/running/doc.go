// Package running carries out attempts. Each gets a goroutine, which looks up its secrets, gives it to its
// executor, streams its output, and tells the loop how it ended. It must not import loop, control, claiming or
// heartbeats.
package running
