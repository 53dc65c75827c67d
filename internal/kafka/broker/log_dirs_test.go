package broker

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestDescribeLogDirsReportsAFullDisk(t *testing.T) {
	s := &space{dir: t.TempDir(), reserve: 1, log: slog.New(slog.DiscardHandler)}
	require.Nil(t, s.describeLogDirs(kmsg.NewPtrDescribeLogDirsRequest()))
	s.reserve = 1 << 62
	dirs := s.describeLogDirs(kmsg.NewPtrDescribeLogDirsRequest()).(*kmsg.DescribeLogDirsResponse).Dirs
	require.Len(t, dirs, 1)
	require.Positive(t, dirs[0].TotalBytes)
	require.Zero(t, dirs[0].UsableBytes)
}

func TestDeletedFolderStopsTheBroker(t *testing.T) {
	failure := &diskFailure{failed: make(chan struct{})}
	s := &space{dir: t.TempDir() + "/deleted", failure: failure}
	require.False(t, s.hasRoom(1))
	require.ErrorContains(t, failure.err(), "was deleted or moved")
}
