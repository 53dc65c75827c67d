package broker

import (
	"errors"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"
)

// fullFor is how long a disk counts as full after records were refused. It may have room for none but the smallest.
const fullFor = 2 * time.Second

// describeLogDirs reports a disk without usable bytes while records are refused or files cannot be created,
// which is how clients learn why. Otherwise it returns nil, and kfake reports a disk with room.
func (s *space) describeLogDirs(request kmsg.Request) kmsg.Response {
	refusedLately := time.Since(s.refused) < fullFor
	if s.hasRoom(0) && !refusedLately && !outOfInodes(s.dir) {
		return nil
	}
	resp := request.ResponseKind().(*kmsg.DescribeLogDirsResponse)
	dir := kmsg.NewDescribeLogDirsResponseDir()
	dir.Dir, dir.TotalBytes, dir.UsableBytes = s.dir, int64(s.reserve), 0
	resp.Dirs = append(resp.Dirs, dir)
	return resp
}

// outOfInodes reports whether the file system of dir has no inode left. Some file systems never report
// free inodes, so it confirms that by creating a file.
func outOfInodes(dir string) bool {
	var stat unix.Statfs_t
	err := unix.Statfs(dir, &stat)
	if err != nil || stat.Files == 0 || stat.Ffree > 0 {
		return false
	}
	probe, err := os.CreateTemp(dir, ".probe-*")
	if err != nil {
		return errors.Is(err, unix.ENOSPC)
	}
	_ = probe.Close()
	_ = os.Remove(probe.Name())
	return false
}
