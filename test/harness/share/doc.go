// Package share imitates a network share whose server has gone, with FUSE. It needs Linux and the right to mount.
package share
