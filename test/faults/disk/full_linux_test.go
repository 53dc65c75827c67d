package disk

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// Root fills an ext4 disk, and also the blocks that only root may use. up runs as another user, as in its image.
func TestJobsGoOnWhenRootHasFilledExt4(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("SKIPPED: mounting a disk needs root")
	}
	in := newInstallationOfNobody(t)
	mountExt4(t, in.path("data"))
	up, alive := in.up("up", nil)
	require.NoError(t, in.apply(alive, "beat", "schedule: '@every 1s'"))
	site.Await(t, patience, "the first run", func() bool { return len(in.starts()) > 0 })

	filler := in.path("data/filler")
	fillAsRoot(t, filler)
	// These are larger than the smallest spare files, and go to partitions that have no record yet.
	const added = 12
	for i := range added {
		name := fmt.Sprint("added-", i)
		require.NoError(t, in.apply(alive, name, "env: {A: "+randomText(30_000)+"}"))
		_, err := in.run(alive, "run", name)
		require.NoError(t, err)
	}
	before := len(in.starts())
	site.Await(t, patience, "runs on the full disk", func() bool {
		return strings.Count(in.read("journal"), "added-") == added && len(in.starts()) >= before+20
	})

	require.NoError(t, up.Process.Kill())
	<-alive.Done()
	require.NoError(t, os.Remove(filler))
	_, alive = in.up("restarted", nil)
	runs, err := in.run(alive, "runs", "--job", "added-*", "--limit", "100")
	require.NoError(t, err)
	require.Equal(t, added, strings.Count(runs, "\n")-1, runs)
	before = len(in.starts())
	site.Await(t, patience, "runs after the restart", func() bool { return len(in.starts()) >= before+3 })
	seen := map[string]bool{}
	for _, s := range in.starts() {
		key := fmt.Sprint(s.job, s.due)
		require.False(t, seen[key], "%s has started twice", key)
		seen[key] = true
	}
}

// randomText returns at least n letters and digits that cannot be compressed much.
func randomText(n int) string {
	var text strings.Builder
	for text.Len() < n {
		text.WriteString(rand.Text())
	}
	return text.String()
}

const nobody = 65534

// newInstallationOfNobody returns an installation whose processes run as the user nobody, from a copy of the binary.
func newInstallationOfNobody(t *testing.T) *installation {
	built, err := site.Binary(t.Context(), t.TempDir())
	require.NoError(t, err)
	in := newInstallation(t, "")
	outside := filepath.Clean(os.TempDir()) //nolint:usetesting // the folders of the test end there
	for dir := filepath.Dir(in.dir); dir != outside; dir = filepath.Dir(dir) {
		require.NoError(t, os.Chmod(dir, 0o755))
	}
	require.NoError(t, os.Chown(in.dir, nobody, nobody))
	in.belfry, in.user = in.path("belfry"), &syscall.Credential{Uid: nobody, Gid: nobody}
	mustRun(t, "install", built, in.belfry)
	return in
}

// mountExt4 mounts a new disk for the user nobody. Root has a reserve of 5 %, which is more than up sets aside.
func mountExt4(t *testing.T, dir string) {
	image := filepath.Join(t.TempDir(), "image")
	mustRun(t, "mkfs.ext4", "-q", "-m", "5", "-N", "8192", "-E", fmt.Sprintf("lazy_journal_init=1,root_owner=%d:%d", nobody, nobody), image, "4G")
	require.NoError(t, os.Mkdir(dir, 0o700))
	mustRun(t, "mount", "-o", "loop", image, dir)
	t.Cleanup(func() { require.NoError(t, unix.Unmount(dir, unix.MNT_DETACH)) })
	require.NoError(t, os.Remove(filepath.Join(dir, "lost+found")))
	require.NoError(t, os.Chmod(dir, 0o700))
}

// fillAsRoot gives a file all blocks that are left.
func fillAsRoot(t *testing.T, path string) {
	file, err := os.Create(path)
	require.NoError(t, err)
	var size int64
	for _, step := range []int64{64 << 20, 1 << 20, 4 << 10} {
		for err = nil; err == nil; {
			err = unix.Fallocate(int(file.Fd()), 0, size, step)
			if err == nil {
				size += step
			}
		}
		require.ErrorIs(t, err, unix.ENOSPC)
	}
	require.NoError(t, file.Close())
}

func mustRun(t *testing.T, program string, args ...string) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), program, args...).CombinedOutput()
	require.NoError(t, err, string(out))
}
