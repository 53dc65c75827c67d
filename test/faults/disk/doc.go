// Package disk runs `belfry up` on a disk that fails one write, sync or rename, and on one that is slow.
// After a failure the process must exit, and after its restart nothing acknowledged may be lost or start twice.
// It also lets root fill an ext4 disk, and a worker run out of file descriptors.
// `make test-disk` tries many failures, and `make bench-disk` measures the slow disk.
package disk
