// Package baddisk runs an unchanged program on a disk that fails or is slow. A seccomp filter passes the program's
// writes, syncs and renames to the test, which lets them continue or returns an error. That needs Linux 5.19.
package baddisk
