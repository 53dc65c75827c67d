// Package death covers the sudden death of a worker. The worker keeps a message up to date with its keeper,
// which then cleans up and sends the worker's last heartbeat. It must not import the parts that call it.
package death
