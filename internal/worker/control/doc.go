// Package control follows the control topic, in which schedulers recall, cancel and confirm runs, and tells
// the loop how far it has read. It must not import loop, claiming, running or heartbeats.
package control
