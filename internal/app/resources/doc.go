// Package resources fits a process to the limits of its machine. It tunes the garbage collector to the memory limit, and
// divides the limit of open files between commands, calls and HTTP connections. It must not import the other packages of app.
package resources
